/** Translates a queue group's settings at the source into this cluster's. Settings for consumer and streams groups are not touched. */
import { FlotillaError } from '../../../../base/errors.ts';
import { groupSettingKeys } from '../../../../broker/config/group-settings.ts';
import { isQueueKey, queueSettings } from '../../../../broker/config/queue-settings.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import type { SetGroupConfigs } from '../../../../controller/types.ts';
import type { MetadataImage } from '../../../../metadata/image.ts';
import { portableOwner } from '../../../../security/owner.ts';
import { DEAD_LETTER_TOPIC } from '../../../queues/operations/dead-letter-rights.ts';
import { deadLetterTopic } from '../../../queues/operations/dead-letter-topic.ts';
import type { SourceQueueSettings } from '../../mirrors/queues/survey.ts';
import { findingAbout } from '../findings.ts';
import type { SyncRound } from '../sync.ts';

const KNOWN_KEYS = new Set(groupSettingKeys.map(({ key }) => key).filter(isQueueKey));

/** Returns the change that gives a group the source's queue settings. It changes nothing if the link may not read them. */
export function planSettingsChange(
  round: SyncRound,
  { groupConfigs }: MetadataImage,
  source: SourceQueueSettings,
  groupId: string,
): SetGroupConfigs {
  const before = Object.fromEntries(groupConfigs.get(groupId) ?? []);
  if (source.hidden.has(groupId)) return { type: 'setGroupConfigs', groupId, before, configs: before };
  const wanted = translateQueueSettings(round, source, groupId);
  const configs = Object.fromEntries([...Object.entries(before).filter(([key]) => !isQueueKey(key)), ...wanted]);
  const owned = Object.entries(source.groups.get(groupId)?.owners ?? {}).filter(([key]) => wanted.has(key));
  const owners = Object.fromEntries(owned.map(([key, owner]) => [key, portableOwner(owner)]));
  return { type: 'setGroupConfigs', groupId, before, configs, owners };
}

export function isCopied(round: SyncRound, image: MetadataImage, source: SourceQueueSettings, groupId: string): boolean {
  const { before, configs, owners = {} } = planSettingsChange(round, image, source, groupId);
  const known = image.security.settingOwners.get(groupId);
  return (
    Object.keys({ ...before, ...configs }).every((key) => before[key] === configs[key]) &&
    Object.entries(owners).every(([key, { principal, host, stamp }]) => {
      const owner = known?.get(key);
      return owner?.principal === principal && owner.host === host && portableOwner(owner).stamp === stamp;
    })
  );
}

export function findingsOfSettings(round: SyncRound, source: SourceQueueSettings, groupIds: readonly string[]): LinkFinding[] {
  const { hidden = [], shown = [] } = Object.groupBy(groupIds, (groupId) => (source.hidden.has(groupId) ? 'hidden' : 'shown'));
  const unread = "The link's user may not read the settings of these groups. Give it the right describe-configs on them at the source.";
  const differ =
    "These queues would run with other settings here. Make the brokers' group.share.* settings those of the source, and upgrade this cluster if it is older.";
  const noTopic =
    "These queues have a dead letter topic that this cluster lacks or does not allow, so their dead letters would wait. Let the link copy it, or change the group's setting after the promotion.";
  const differing = shown.filter((groupId) => runsDifferently(round, source, groupId));
  const withoutTopic = shown.filter((groupId) => lacksDeadLetterTopic(round, source, groupId));
  return [
    ...findingAbout(hidden, 'error', 'queue-settings-hidden', unread),
    ...findingAbout(differing, 'warning', 'queue-settings-differ', differ),
    ...findingAbout(withoutTopic, 'warning', 'no-dead-letter-topic', noTopic),
  ];
}

function translateQueueSettings({ settings }: SyncRound, { groups }: SourceQueueSettings, groupId: string): Map<string, string> {
  const wanted = new Map(Object.entries(groups.get(groupId)?.configs ?? {}).filter(([key]) => KNOWN_KEYS.has(key)));
  const target = wanted.get(DEAD_LETTER_TOPIC)?.trim();
  if (target && settings.prefix !== '') wanted.set(DEAD_LETTER_TOPIC, settings.prefix + target);
  return wanted;
}

function runsDifferently(round: SyncRound, source: SourceQueueSettings, groupId: string): boolean {
  const { configs = {}, bounds = source.defaults } = source.groups.get(groupId) ?? {};
  const here = queueSettings(round.context.broker.config.queues, translateQueueSettings(round, source, groupId));
  const names = ['lockMs', 'deliveryLimit', 'maxLocks', 'maxWaiting'] as const;
  return Object.keys(configs).some((key) => !KNOWN_KEYS.has(key)) || names.some((name) => bounds?.[name] !== here[name]);
}

function lacksDeadLetterTopic(round: SyncRound, source: SourceQueueSettings, groupId: string): boolean {
  const { context, settings, purpose } = round;
  const target = translateQueueSettings(round, source, groupId).get(DEAD_LETTER_TOPIC)?.trim();
  if (!target) return false;
  const isAwaited = !context.broker.metadata.image.topicIds.has(target) && settings.topics(target.slice(settings.prefix.length));
  if (isAwaited && purpose !== 'final' && settings.createsTopics) return false;
  try {
    deadLetterTopic(context.broker, target);
    return false;
  } catch (error) {
    if (error instanceof FlotillaError) return true;
    throw error;
  }
}
