/** A simulated cluster with backups, and a reader of its bucket. */
import { expect } from 'vitest';
import { must } from '../../../src/base/assert.ts';
import type { BrokerContext } from '../../../src/broker/operations/context.ts';
import { Buckets } from '../../../src/bucket/bucket.ts';
import { backupPartitionKey, type PartitionEntry } from '../../../src/features/backups/backup/format.ts';
import type { BackupStatus } from '../../../src/features/backups/backup/status.ts';
import { listBackups, listClusters, openBackup, type StoredBackup } from '../../../src/features/backups/backup/stored-backup.ts';
import { verifyBackup } from '../../../src/features/backups/backup/verify.ts';
import { crc32 } from '../../../src/platform/crc32.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { batchSize, decodeBatch, isControlBatch } from '../../../src/record/batch.ts';
import { CompressionTable } from '../../../src/record/compression.ts';
import type { SimObjectStore } from '../../../src/testing/world/object-store.ts';
import { SimWorld, textOf } from '../sim-world.ts';

const URL = 's3://sim/flotilla';
export const { signal } = new AbortController();

export class BackupWorld implements AsyncDisposable {
  readonly sim: SimWorld;
  readonly store: SimObjectStore;
  readonly buckets: Buckets;

  private constructor(sim: SimWorld) {
    this.sim = sim;
    this.store = sim.cluster.stores.at(URL);
    this.store.pageSize = 1_000;
    const { environment } = sim.cluster.client('reader');
    const platform = { openStore: async () => this.store.open(environment), cipher: undefined };
    this.buckets = new Buckets(URL, { platform, environment, crc32, timeoutMs: () => 30_000 });
  }

  static async start(settings: Readonly<Record<string, string | number>> = {}, earlier?: BackupWorld): Promise<BackupWorld> {
    const few = { 'transaction.state.log.num.partitions': 1, 'offsets.topic.num.partitions': 1 };
    const backups = {
      'flotilla.remote.storage.url': URL,
      'flotilla.remote.storage.encryption.keys': 'none',
      'flotilla.backup.interval.ms': '1h',
    };
    return new BackupWorld(
      await SimWorld.start({ settings: { ...few, ...backups, ...settings }, ...(earlier && { stores: earlier.sim.cluster.stores }) }),
    );
  }

  get admin() {
    return this.sim.client.admin;
  }

  run(ms: number) {
    return this.sim.cluster.time.run(ms);
  }

  async create(full = false): Promise<StoredBackup> {
    return this.open((await this.sim.settle(this.admin.createBackup({ full, timeoutMs: 120_000 }), 130_000)).id);
  }

  turnOff() {
    return this.sim.settle(this.admin.alterBrokerConfigs(undefined, { set: { 'flotilla.backup.interval.ms': '0' } }));
  }

  async ids(): Promise<string[]> {
    const [clusterId] = await this.sim.settle(listClusters(this.buckets.own, signal));
    return clusterId === undefined ? [] : this.sim.settle(listBackups(this.buckets.own, clusterId, signal));
  }

  async open(id: string | undefined): Promise<StoredBackup> {
    const [clusterId] = await this.sim.settle(listClusters(this.buckets.own, signal));
    return this.sim.settle(openBackup(this.buckets.own, must(clusterId, 'a cluster'), must(id, 'a backup'), signal));
  }

  async problems(backup: StoredBackup, isQuick = false) {
    return (await this.sim.settle(verifyBackup(backup, { buckets: this.buckets, crc32c, isQuick, signal }))).problems;
  }

  /** The batches in the local part of a topic's partition 0. */
  async batches(backup: StoredBackup, topic: string): Promise<Uint8Array[]> {
    const batches: Uint8Array[] = [];
    const read = async () => {
      for await (const { bytes } of backup.batches(entryOf(backup, topic), signal))
        for (let at = 0; at < bytes.length; at += batchSize(bytes, at)) batches.push(bytes.subarray(at, at + batchSize(bytes, at)));
    };
    await this.sim.settle(read());
    return batches;
  }

  async values(backup: StoredBackup, topic: string): Promise<string[]> {
    const options = { compression: new CompressionTable([]), maxBytes: 1 << 24 };
    return (await this.batches(backup, topic)).flatMap((batch) => (isControlBatch(batch) ? [] : decodeBatch(batch, options).map(textOf)));
  }

  async broker(id: number): Promise<BrokerContext> {
    return (await must(this.sim.cluster.machine(id).operations, 'a running broker')).broker;
  }

  /** The active controller, and what it says. */
  async status(): Promise<(BackupStatus & { readonly brokerId: number }) | undefined> {
    for (const { id, isUp } of this.sim.cluster.machines) {
      const status = isUp ? (await must(this.sim.cluster.machine(id).operations, 'a running broker')).store.backups?.status() : undefined;
      if (status !== undefined) return { ...status, brokerId: id };
    }
    return undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    expect(this.sim.cluster.failures).toEqual([]);
    await this.sim[Symbol.asyncDispose]();
  }
}

export function entryOf({ image, entries }: StoredBackup, topic: string, partition = 0): PartitionEntry {
  return must(
    entries.get(backupPartitionKey({ topicId: must(image.topicIds.get(topic), 'a topic', topic), partition })),
    'an entry',
    topic,
  );
}
