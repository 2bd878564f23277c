/** The settings with which a table's topic keeps all rows. docs/reference/connect/table-topics.md is the manual. */
import type { RawConfig } from '../../api/settings.ts';

/** `compact` keeps the last record of each key, and `keep` keeps every record. */
export type TableRetention = 'compact' | 'keep';

/** Stands for "no limit". Unlike -1, no user sets it, so as `retention.ms` it also marks a policy that a source has chosen. */
const CENTURY_MS = '3153600000000';
const POLICY = 'cleanup.policy';
const UNLIMITED = { 'retention.ms': CENTURY_MS, 'retention.bytes': '-1' };
/** A reader that has been away for any time still gets each delete. */
const TOMBSTONES = { 'delete.retention.ms': CENTURY_MS };

/** Whether a topic's own settings have a policy that a source has chosen. */
export function isChosenBySource(configs: RawConfig): boolean {
  const isUnlimited = Object.entries(UNLIMITED).every(([key, value]) => configs[key] === value);
  return isUnlimited && (configs[POLICY] ?? 'compact') === 'compact';
}

/** Whether a topic's own settings say nothing about which records it keeps. */
export function hasNoPolicy(configs: RawConfig): boolean {
  return [POLICY, ...Object.keys(UNLIMITED)].every((key) => configs[key] === undefined);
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
  if (!hasNoPolicy(configs) && !isChosenBySource(configs)) return isCompacted(configs) ? { ...TOMBSTONES, ...configs } : configs;
  const { [POLICY]: _, ...others } = configs;
  const kept = { ...TOMBSTONES, ...others, ...UNLIMITED };
  const wantsCompaction = retention === undefined ? isCompacted(configs) : retention === 'compact';
  // A broker refuses to compact a tiered topic.
  return wantsCompaction && configs['remote.storage.enable'] !== 'true' ? { ...kept, [POLICY]: 'compact' } : kept;
}
