/** Translates the limit on timestamps that Kafka had before 4.0 into the two limits that have replaced it (KIP-937). */
import type { SourceSetting } from '../mirrors/source.ts';

/**
 * Returns the settings with `message.timestamp.before.max.ms` and `after.max.ms` in place of `message.timestamp.difference.max.ms`. Kafka
 * 3.6 to 3.9 has all three, and uses the old one where a new one is unlimited.
 * @param prefix `log.` for a broker's settings, and empty for a topic's.
 */
export function withTimestampLimits(settings: readonly SourceSetting[], prefix = ''): readonly SourceSetting[] {
  const keyOf = (word: string) => `${prefix}message.timestamp.${word}.max.ms`;
  const byKey = new Map(settings.map((setting) => [setting.key, setting]));
  const difference = byKey.get(keyOf('difference'));
  if (difference === undefined) return settings;
  byKey.delete(difference.key);
  for (const key of [keyOf('before'), keyOf('after')]) {
    const isLimited = Number(byKey.get(key)?.value) < Number.MAX_SAFE_INTEGER;
    if (!isLimited) byKey.set(key, { ...difference, key });
  }
  return [...byKey.values()];
}
