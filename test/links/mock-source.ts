/** A mock of a link's source: one topic of one partition, whose log a test writes batch by batch, as odd as Kafka's can be. */
import { readInt64, writeInt32, writeInt64 } from '../../src/base/big-endian.ts';
import { concat } from '../../src/base/bytes.ts';
import type { Environment } from '../../src/base/environment.ts';
import { FlotillaError } from '../../src/base/errors.ts';
import { pause } from '../../src/base/pause.ts';
import type {
  FetchedPartition,
  FetchPosition,
  ItemOutcome,
  LinkSource,
  LogBound,
  ShareStart,
  SourcePartition,
} from '../../src/features/links/mirrors/source.ts';
import { nodeCompressions } from '../../src/platform/compression/codecs.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { BatchField, emptyBatch, readBatchHeader, stampBatch, stampCrc, stampProducer } from '../../src/record/batch.ts';
import { BatchBuilder } from '../../src/record/builder.ts';
import { cleanBatch } from '../../src/record/clean.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import { MarkerBuilder, type TransactionOutcome } from '../../src/record/marker.ts';
import { VarintReader, varlongSize, writeVarint, writeVarlong } from '../../src/record/varint.ts';
import type { Acl } from '../../src/security/acl.ts';

export const TOPIC = 'orders';
export const TIME = 1_700_000_000_000;
const POLL_MS = 20;
const REMOTE_WAIT_MS = 500;
const DELETE_HORIZON = 0x40;

/** A message in an older format has the offset of its last record. */
const endOf = (batch: Uint8Array) => readInt64(batch, 0) + 1 + (batch[BatchField.magic] === 2 ? readBatchHeader(batch).lastOffsetDelta : 0);

export class MockSource {
  clusterId = 'mock-cluster';
  topicId = 'a'.repeat(32);
  brokers = [1];
  replicas = 3;
  settings: Record<string, string> = {};
  /** Its brokers' defaults. Its records are years old. */
  defaults: Record<string, string> = { 'retention.ms': '-1' };
  readonly shareGroups = new Map<string, ItemOutcome<readonly ShareStart[]>>();
  users: string[] = [];
  acls: Acl[] | undefined;
  quotaEntities: string[] = [];
  brokerSettings: Record<string, string> = {};
  /** The producers whose open transactions its coordinators list. */
  coordinated: number[] = [];
  batches: Uint8Array[] = [];
  start = 0;
  end = 0;
  isDown = false;
  /** A response ends after this many bytes, even within a batch, but has at least one. */
  maxBytes = Number.POSITIVE_INFINITY;
  /** Changes a response on its way. */
  damage: (records: Uint8Array) => void = () => {};
  fetchError: FlotillaError | undefined;
  /** The leader epochs that some brokers name instead of the true one. The first broker is asked first. */
  readonly staleEpochs = new Map<number, number>();
  /** A fetch that asks for more of a partition gets no records, as from a slow remote tier. */
  slowAboveBytes = Number.POSITIVE_INFINITY;
  /** Raise it, and the fetchers have reconnected without an error. */
  connections = 1;
  #epochs = [{ epoch: 0, offset: 0 }];

  get epoch(): number {
    return this.#epochs.at(-1)?.epoch ?? 0;
  }

  /** A new leader takes over, and may lack the records from an offset on. It may have `others` there, from an earlier leader. */
  elect(keptTo = this.end, others: readonly string[] = []): void {
    const epoch = this.epoch + 1;
    this.batches = this.batches.filter((batch) => endOf(batch) <= keptTo);
    this.end = keptTo;
    this.#epochs = this.#epochs.filter(({ offset }) => offset < keptTo);
    for (const value of others) this.write([value]);
    this.#epochs.push({ epoch, offset: this.end });
  }

  /** Goes back to an earlier state, as a restore of its disks does. No epoch or id shows it. */
  restore(keptTo: number): void {
    this.batches = this.batches.filter((batch) => endOf(batch) <= keptTo);
    this.end = keptTo;
    this.start = Math.min(this.start, keptTo);
  }

  /** Forgets all leader epochs, as a topic that is created again does. */
  resetEpochs(): void {
    this.#epochs = [{ epoch: 0, offset: 0 }];
  }

  /** Appends messages in an older format, which have their offsets already. */
  appendLegacy(...messages: Uint8Array[]): void {
    this.batches.push(...messages);
    this.end = endOf(messages.at(-1) as Uint8Array);
  }

  writeTombstone(key: string): Uint8Array {
    const builder = new BatchBuilder({ crc32c });
    builder.append(Buffer.from(key), null, [], TIME);
    return this.append(builder.build());
  }

  /** A record's key is what comes before a colon. */
  write(values: readonly string[], producer?: { id: number; sequence?: number; isTransactional?: boolean }): Uint8Array {
    const builder = new BatchBuilder({ crc32c, isTransactional: producer?.isTransactional });
    for (const value of values) builder.append(Buffer.from(value.replace(/:.*/s, '')), Buffer.from(value), [], TIME);
    if (producer !== undefined) builder.setProducer(producer.id, 0, producer.sequence ?? 0);
    return this.append(builder.build());
  }

  mark(producerId: number, outcome: TransactionOutcome): Uint8Array {
    return this.append(new MarkerBuilder(crc32c).build({ producerId, epoch: 0, serial: 0, outcome }, TIME));
  }

  append(batch: Uint8Array): Uint8Array {
    stampBatch(batch, this.end, this.epoch);
    this.batches.push(batch);
    this.end = endOf(batch);
    return batch;
  }

  /** Removes the records at these offsets, as compaction does. */
  compact(...offsets: number[]): void {
    const options = { crc32c, compression: new CompressionTable(nodeCompressions), maxBytes: 1 << 20 };
    this.batches = this.batches.flatMap((batch) => cleanBatch(batch, ({ offset }) => !offsets.includes(offset), options) ?? []);
  }

  /** Kafka keeps the header of a producer's last batch, and of its last marker. */
  empty(batch: Uint8Array): void {
    const { baseOffset, leaderEpoch, producerId, attributes } = readBatchHeader(batch);
    const header = emptyBatch(baseOffset, endOf(batch), leaderEpoch, crc32c);
    header[BatchField.attributes + 1] = attributes;
    stampProducer(header, producerId, 0, -1, crc32c);
    this.batches[this.batches.indexOf(batch)] = header;
  }

  /** Kafka's cleaner stores the time of a marker's removal as its base timestamp, which gives the record a long delta (KIP-534). */
  setDeleteHorizon(marker: Uint8Array): void {
    const delta = -86_400_000;
    const reader = new VarintReader(marker, 61, marker.length);
    const length = reader.varint() - 1 + varlongSize(delta);
    const batch = new Uint8Array(62 + length);
    batch.set(marker.subarray(0, 61));
    batch.set(marker.subarray(64), writeVarlong(batch, writeVarint(batch, 61, length) + 1, delta));
    batch[BatchField.attributes + 1] = (batch[BatchField.attributes + 1] as number) | DELETE_HORIZON;
    writeInt32(batch, BatchField.batchLength, batch.length - 12);
    writeInt64(batch, BatchField.baseTimestamp, TIME - delta);
    stampCrc(batch, crc32c);
    this.batches[this.batches.indexOf(marker)] = batch;
  }

  deleteBefore(offset: number): void {
    this.start = offset;
    this.end = Math.max(this.end, offset);
    this.batches = this.batches.filter((batch) => endOf(batch) > offset);
  }

  /** The source as one broker's process sees it. */
  open(environment: Environment): LinkSource {
    const answer = async <T>(signal: AbortSignal, result: () => T): Promise<T> => {
      await pause(environment, 1, signal, () => new FlotillaError('ABORTED', 'The call was aborted.'));
      if (this.isDown) throw new FlotillaError('LINK_SOURCE_FAILED', 'The mock does not answer.');
      return result();
    };
    const each = <P extends SourcePartition, T>(all: readonly P[], result: (partition: P) => T) =>
      all.map((partition) => this.#refusal(partition) ?? result(partition));
    const connections = () => this.connections;
    let rotations = 0;
    const source: Pick<
      LinkSource,
      | 'metadata'
      | 'rotateBroker'
      | 'openFetcher'
      | 'offsets'
      | 'epochEnds'
      | 'topicConfigs'
      | 'users'
      | 'quotaEntities'
      | 'acls'
      | 'brokerConfigs'
      | 'transactionProducers'
      | 'groups'
      | 'groupOffsets'
      | 'shareStarts'
      | 'close'
    > = {
      metadata: (signal) => answer(signal, () => this.#metadata(this.brokers[rotations % this.brokers.length])),
      rotateBroker: () => void rotations++,
      offsets: (_, all, which, signal) => answer(signal, () => each(all, () => this.#bound(which))),
      epochEnds: (_, all, signal) => answer(signal, () => each(all, ({ epoch }) => this.#endOfEpoch(epoch))),
      topicConfigs: (topics, signal) => answer(signal, () => topics.map(() => this.#configs())),
      users: (signal) => answer(signal, () => this.users),
      quotaEntities: (signal) => answer(signal, () => this.quotaEntities),
      acls: (signal) => answer(signal, () => this.acls),
      brokerConfigs: (signal) =>
        answer(signal, () => Object.entries(this.brokerSettings).map(([key, value]) => ({ key, value, isOwn: false }))),
      transactionProducers: (signal) => answer(signal, () => this.coordinated),
      groups: (signal) => answer(signal, () => ({ groups: this.#groups(), failure: undefined, isFiltered: false })),
      groupOffsets: (groups, _, signal) => answer(signal, () => groups.map(() => [])),
      shareStarts: (groups, signal) => answer(signal, () => groups.map(({ groupId }) => this.shareGroups.get(groupId) ?? [])),
      openFetcher: () => ({
        get connections() {
          return connections();
        },
        fetch: async (positions, { maxBytes }, signal) => {
          if (positions.every(({ offset }) => offset === this.end)) await pause(environment, POLL_MS, signal);
          const isSlow = (position: FetchPosition) => Math.min(maxBytes, position.maxBytes ?? maxBytes) > this.slowAboveBytes;
          if (positions.some(isSlow)) await pause(environment, REMOTE_WAIT_MS, signal);
          return answer(signal, () =>
            positions.map((position) => ({ ...this.#fetch(position), ...(isSlow(position) && { records: new Uint8Array() }) })),
          );
        },
        close: () => {},
      }),
      close: () => {},
    };
    // The tests turn off the syncs that need the other methods.
    return source as LinkSource;
  }

  #bound(which: LogBound): number {
    if (which !== 'stable') return this[which];
    const open = new Map<number, number>();
    const current = this.batches.filter((batch) => batch[BatchField.magic] === 2);
    for (const { isTransactional, isControl, producerId, baseOffset } of current.map((batch) => readBatchHeader(batch))) {
      if (isControl) open.delete(producerId);
      else if (isTransactional && !open.has(producerId)) open.set(producerId, baseOffset);
    }
    return Math.min(this.end, ...open.values());
  }

  #groups() {
    return Array.from(this.shareGroups.keys(), (groupId) => ({ groupId, coordinator: 1, protocolType: 'share', hasMembers: false }));
  }

  #metadata(answeredBy: number | undefined) {
    const leaderEpoch = this.staleEpochs.get(answeredBy ?? -1) ?? this.epoch;
    const partitions = [{ leader: this.brokers[0] ?? -1, leaderEpoch, replicas: this.replicas }];
    const topics = new Map([[TOPIC, { name: TOPIC, topicId: this.topicId, partitions }]]);
    return { clusterId: this.clusterId, isFlotilla: false, brokers: this.brokers, answeredBy, topics };
  }

  #configs() {
    const own = Object.entries(this.settings).map(([key, value]) => ({ key, value, isOwn: true }));
    return [...Object.entries(this.defaults).map(([key, value]) => ({ key, value, isOwn: false })), ...own];
  }

  #refusal({ topicId, leaderEpoch }: SourcePartition): FlotillaError | undefined {
    if (topicId !== this.topicId) return new FlotillaError('UNKNOWN_TOPIC_ID', 'The mock has no such topic.');
    return leaderEpoch === this.epoch || leaderEpoch === -1
      ? undefined
      : new FlotillaError('FENCED_LEADER_EPOCH', 'The mock has another epoch.');
  }

  #endOfEpoch(wanted: number) {
    const at = this.#epochs.findLastIndex(({ epoch }) => epoch <= wanted);
    return { epoch: this.#epochs[at]?.epoch ?? wanted, endOffset: this.#epochs[at + 1]?.offset ?? this.end };
  }

  #fetch<P extends FetchPosition>(position: P): FetchedPartition<P> {
    const isOutside = position.offset < this.start || position.offset > this.end;
    const error = this.#refusal(position) ?? (isOutside ? new FlotillaError('OFFSET_OUT_OF_RANGE', 'Out of range.') : this.fetchError);
    const batches = error === undefined ? this.batches.filter((batch) => endOf(batch) > position.offset) : [];
    const records = concat([...batches, new Uint8Array()]).slice(0, Math.max(this.maxBytes, batches[0]?.length ?? 0));
    this.damage(records);
    return { position, error, logStartOffset: this.start, highWatermark: this.end, records };
  }
}
