/** Predicts, before sending, which records a topic may reject. */
import { FlotillaError } from '../../base/errors.ts';
import { type ConfigType, parseConfigValue } from '../../broker/config/value.ts';
import type { Admin } from '../../client/index.ts';
import { BATCH_HEADER_BYTES } from '../../record/batch.ts';
import { recordSizeBound } from '../../record/builder.ts';
import type { Call } from '../session.ts';
import type { LineRecord } from './json.ts';

export interface TopicLimits {
  /** Reports whether the topic may reject this record. Settings that are unknown count as no limit. */
  mayRefuse(record: LineRecord): boolean;
}

export async function fetchTopicLimits(admin: Admin, topic: string, partitions: number, call: Call): Promise<TopicLimits> {
  const settings = await fetchTopicSettings(admin, topic, call);
  const limit = (key: string, type: ConfigType): number => {
    const text = settings.get(key);
    return text === undefined
      ? Number.POSITIVE_INFINITY
      : Number(parseConfigValue({ key, type, default: undefined, dynamic: true, doc: '' }, text));
  };
  const largest = limit('max.message.bytes', 'bytes');
  const oldestMs = limit('message.timestamp.before.max.ms', 'duration');
  const youngestMs = limit('message.timestamp.after.max.ms', 'duration');
  const compacts = settings.get('cleanup.policy')?.includes('compact') === true;
  return {
    mayRefuse: ({ key = null, value, headers = [], timestamp, partition = 0 }) => {
      if (partition >= partitions || (compacts && key === null)) return true;
      if (BATCH_HEADER_BYTES + recordSizeBound(key, value, headers) > largest) return true;
      const ageMs = timestamp === undefined ? 0 : Date.now() - timestamp;
      return ageMs > oldestMs || -ageMs > youngestMs;
    },
  };
}

async function fetchTopicSettings(admin: Admin, topic: string, call: Call): Promise<ReadonlyMap<string, string | undefined>> {
  try {
    const { configs } = await admin.describeConfigs({ topic }, call);
    return new Map(configs.map(({ key, value }) => [key, value]));
  } catch (error) {
    // The caller may lack the right to describe the topic's settings.
    if (error instanceof FlotillaError && !call.signal.aborted) return new Map();
    throw error;
  }
}
