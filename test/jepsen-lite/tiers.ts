/** A run with `--tiered`: its settings, and the proof that its final read came from the bucket. */
import { randomBytes } from 'node:crypto';
import type { Client } from '../../src/client/index.ts';
import { attempt } from './faults/fault.ts';
import { recovers } from './workloads/recovery.ts';

/** Those whose final read waits for {@link ColdRead.prepare}. */
export const TIERED_WORKLOADS = ['log', 'kafkajs', 'idempotence', 'txn', 'txn-java'];

export const TIERED_SETTINGS = [
  'flotilla.log.remote.storage.enable=true',
  'log.local.retention.bytes=1',
  'log.segment.bytes=100KiB',
  'log.roll.ms=2s',
  'log.retention.check.interval.ms=1s',
  'flotilla.remote.segment.bytes=64KiB',
  'flotilla.remote.segment.ms=1s',
  'flotilla.remote.cache.bytes=256KiB',
  'flotilla.remote.storage.timeout.ms=3s',
  'flotilla.remote.audit.interval.ms=10s',
  `flotilla.remote.storage.encryption.keys=${randomBytes(32).toString('base64')}`,
];

/** The share of each partition's offsets that must have left the leader's disk. */
const COLD_SHARE = 0.8;
const COLD_WITHIN_MS = 90_000;

export class ColdRead {
  failures: readonly string[] = ['the final read did not wait for the records to move to the bucket'];
  summary: readonly string[] = [];

  /** Call it after the last send. It waits until a read from the beginning has no source but the bucket for most records. */
  async prepare(client: Client, topic: string): Promise<void> {
    const stillLocal = async () => {
      const { partitions } = (await attempt(client.admin.describeTopic(topic))) ?? {};
      if (partitions === undefined) return [`${topic} cannot be described`];
      const states = partitions.map(({ partition, tiers, highWatermark }) => {
        const cold = tiers?.localStartOffset ?? 0;
        return { isCold: cold > COLD_SHARE * highWatermark, text: `${cold} of ${highWatermark} in partition ${partition}` };
      });
      this.summary = [`offsets that the final read could get only from the bucket: ${states.map(({ text }) => text).join(', ')}`];
      return states.filter(({ isCold }) => !isCold).map(({ text }) => text);
    };
    this.failures = await recovers('too few offsets that are only in the bucket', stillLocal, COLD_WITHIN_MS);
  }
}
