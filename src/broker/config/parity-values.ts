/**
 * Setting values that are refused until the cluster has reached a feature level. An earlier release ignores a value that it cannot read,
 * and uses the default instead. For example, an empty `cleanup.policy` keeps every record, but such a release would delete records after a
 * week.
 */
import { FlotillaError } from '../../base/errors.ts';
import { LEADER_RACKS } from '../../base/leader-racks.ts';
import { BALANCER_LEVEL, KAFKA_PARITY_LEVEL, MIGRATION_LEVEL, TIERS_LEVEL } from '../../metadata/feature-levels.ts';
import { noEffectTopicKey } from './no-effect-topic-keys.ts';
import { rowOf } from './sources.ts';
import { topicRows } from './topic-config.ts';
import { type ConfigKey, parseOwnValue } from './value.ts';

/** The ranges that these settings allowed before the feature level KAFKA_PARITY_LEVEL widened them. */
const formerRanges: Readonly<Record<string, Pick<ConfigKey, 'min' | 'max'>>> = {
  'cleanup.policy': { min: 1 },
  'log.cleanup.policy': { min: 1 },
  'group.consumer.max.size': { max: 5_000 },
  'min.insync.replicas': { max: 7 },
  'default.replication.factor': { max: 7 },
};

/** Throws INVALID_CONFIG if one of the settings, which are otherwise valid for a topic or a broker, needs a higher feature level. */
export function checkValuesLevel(featureLevel: number, settings: Iterable<readonly [key: string, value: string]>): void {
  if (featureLevel >= BALANCER_LEVEL) return;
  for (const [key, value] of settings) {
    const level = levelOf(key, value);
    if (featureLevel >= level) continue;
    const advice = 'When all brokers are upgraded, raise it with flotilla feature upgrade.';
    throw new FlotillaError(
      'INVALID_CONFIG',
      `${key}=${value} needs feature level ${level}, but the cluster is at ${featureLevel}. ${advice}`,
    );
  }
}

function levelOf(key: string, value: string): number {
  if (key === LEADER_RACKS) return MIGRATION_LEVEL;
  if (key === 'group.share.expire.unfinished' || key === 'flotilla.backup.keep' || key.endsWith('backup.enable')) return BALANCER_LEVEL;
  if (key.endsWith('remote.storage.enable')) return value.trim().toLowerCase() === 'true' ? TIERS_LEVEL : 0;
  if (key === 'flotilla.backup.interval.ms') return Number.parseFloat(value) === 0 ? 0 : TIERS_LEVEL;
  const row = topicRows.find((each) => each.key === key) ?? noEffectTopicKey(key) ?? rowOf(key);
  try {
    if (row !== undefined) parseOwnValue({ ...row, ...formerRanges[key] }, value);
    return 0;
  } catch {
    return KAFKA_PARITY_LEVEL;
  }
}
