/**
 * Decides which of a source topic's settings for tiers and backups its mirror gets. They are copied only when the mirror is created, so
 * that each cluster can then have its own.
 */
import type { SourceSetting } from '../mirrors/source.ts';

/** The settings that decide how much of a topic the disks hold. A tiered topic's mirror also gets them from the source's defaults. */
const DISK_KEYS = ['remote.storage.enable', 'local.retention.ms', 'local.retention.bytes'];

type Values = ReadonlyMap<string, string | undefined>;

export function isTiered(values: Values): boolean {
  return values.get('remote.storage.enable') === 'true' && !values.get('cleanup.policy')?.includes('compact');
}

export function valuesOf(settings: readonly SourceSetting[]): Values {
  return new Map(settings.map(({ key, value }) => [key, value]));
}

/** Returns the source's defaults that decide how much of the topic its disks hold. */
export function inheritedDiskSettings(settings: readonly SourceSetting[]): SourceSetting[] {
  return isTiered(valuesOf(settings)) ? settings.filter(({ key, isOwn }) => !isOwn && DISK_KEYS.includes(key)) : [];
}

/** Returns the source's settings, as `KEY=VALUE`, by which its disks hold less of the topic than the mirror's. */
export function findSmallerDiskLimits(source: Values, mirror: Values): string[] {
  if (!isTiered(source)) return [];
  if (!isTiered(mirror)) return ['remote.storage.enable=true'];
  const units = ['ms', 'bytes'].filter(
    (unit) => localLimitOf(source, unit) < Math.min(localLimitOf(mirror, unit), limitOf(source, `retention.${unit}`)),
  );
  return units.map((unit) => `local.retention.${unit}=${source.get(`local.retention.${unit}`)}`);
}

/** Returns the mirror's own local limits that exceed its whole retention, which this cluster would refuse. */
export function findExcessiveLocalLimits(own: Values): string[] {
  const units = ['ms', 'bytes'].filter((unit) => Number(own.get(`local.retention.${unit}`)) > limitOf(own, `retention.${unit}`));
  return units.map((unit) => `local.retention.${unit}`);
}

function localLimitOf(values: Values, unit: string): number {
  return limitOf(values, `local.retention.${unit}`);
}

/** A negative or missing value sets no limit. */
function limitOf(values: Values, key: string): number {
  const value = Number(values.get(key));
  return value >= 0 ? value : Number.POSITIVE_INFINITY;
}
