/** The settings with which a table's topic keeps all rows. docs/reference/connect/table-topics.md is the manual. */
import { CENTURY_MS, LASTING_TOMBSTONES } from '../../../contracts/table-topics.ts';
import type { RawConfig } from '../../api/settings.ts';

/** `compact` keeps the last record of each key, and `keep` keeps every record. */
export type TableRetention = 'compact' | 'keep';

const POLICY = 'cleanup.policy';
const POLICY_KEYS = [POLICY, 'retention.ms', 'retention.bytes'];
/**
 * Unlike -1, no user sets a century as `retention.ms`, so it marks a policy that a source has chosen. A user who changes one key of either
 * policy gets neither, and so the source leaves the topic alone.
 */
const POLICIES: Readonly<Record<TableRetention, RawConfig>> = {
  compact: { [POLICY]: 'compact', 'retention.ms': CENTURY_MS },
  keep: { 'retention.ms': CENTURY_MS, 'retention.bytes': '-1' },
};

/** Whether a topic's own settings have a policy that a source has chosen. */
export function isChosenBySource(configs: RawConfig): boolean {
  return Object.values(POLICIES).some((policy) => POLICY_KEYS.every((key) => configs[key] === policy[key]));
}

/** Whether a topic's own settings say nothing about which records it keeps. */
export function hasNoPolicy(configs: RawConfig): boolean {
  return POLICY_KEYS.every((key) => configs[key] === undefined);
}

/** Whether a topic's own settings keep each row's last record. */
export function keepsRows(configs: RawConfig): boolean {
  return configs[POLICY] === 'compact' || isChosenBySource(configs);
}

export function isCompacted(configs: RawConfig): boolean {
  return configs[POLICY]?.includes('compact') === true;
}

/**
 * Returns the settings that a table's topic should have in place of its own `configs`. Whatever its user has set stays. If `retention` is
 * not known yet, a topic that is not compacted keeps every record.
 */
export function withTableRetention(configs: RawConfig, retention: TableRetention | undefined): RawConfig {
  if (!hasNoPolicy(configs) && !isChosenBySource(configs)) return isCompacted(configs) ? { ...LASTING_TOMBSTONES, ...configs } : configs;
  const others = Object.entries(configs).filter(([key]) => !POLICY_KEYS.includes(key));
  const wanted = retention ?? (isCompacted(configs) ? 'compact' : 'keep');
  // A broker refuses to compact a tiered topic.
  const policy = POLICIES[configs['remote.storage.enable'] === 'true' ? 'keep' : wanted];
  return { ...LASTING_TOMBSTONES, ...Object.fromEntries(others), ...policy };
}
