/** Clients that use read_committed during transactions. They read records from any replica, last stable offsets, and group offsets. */
import type { Client } from '../../../src/client/client.ts';
import { fetch } from '../../../src/kafka/api/fetch.ts';
import { listOffsets } from '../../../src/kafka/api/list-offsets.ts';
import { offsetFetch } from '../../../src/kafka/api/offset-fetch.ts';
import type { Read } from '../../../src/kafka/wire/codec.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { decodeBatch, readBatchHeader, splitBatches } from '../../../src/record/batch.ts';
import { CompressionTable } from '../../../src/record/compression.ts';
import { readMarker } from '../../../src/record/marker.ts';
import { rackOf } from '../../../src/testing/world/cluster.ts';
import type { ClusterClient } from '../../kafka/cluster-client.ts';
import type { CommittedLog } from './committed-log.ts';
import type { TransactionContext } from './context.ts';
import { Reading } from './reading.ts';
import { contentOf } from './records.ts';
import { KEPT } from './shape.ts';

type Fetched = Read<typeof fetch.response>['responses'][number]['partitions'][number];

const READ_COMMITTED = 1;
const LATEST = -1;
const OFFSET_OUT_OF_RANGE = 1;
const UNSTABLE_OFFSET_COMMIT = 88;
const decoding = { compression: new CompressionTable(), maxBytes: 1 << 20, crc32c };

/** Reads all logs from the start with the SDK. Stops at the signal or, without one, at the last stable offsets. */
export async function readWithSdk(scene: TransactionContext, client: Client, signal?: AbortSignal): Promise<void> {
  const { cluster, random, logs, findings } = scene;
  const readings = new Map(logs.map((log) => [log.name, { due: log.stableAt(), reading: new Reading(log, 'of the SDK', findings) }]));
  const consumer = client.consumer({
    topics: [...new Set(logs.map(({ place }) => place.topic))],
    ...({ from: 'beginning', onOutOfRange: 'beginning', isolation: 'read_committed' } as const),
    creditBytes: random.pick([1_000, 100_000]),
    rack: random.chance(0.7) ? rackOf(1 + random.below(cluster.machines.length)) : undefined,
    ...(signal === undefined ? { until: 'end' as const } : { signal }),
  });
  try {
    for await (const { topic, partition, records } of consumer.batches()) {
      for (const record of records) readings.get(`${topic}-${partition}`)?.reading.got(record.offset, contentOf(record).id);
      findings.count('batches read by the SDK');
    }
    for (const { due, reading } of readings.values()) reading.cameTo(due);
  } catch (error) {
    if (!signal?.aborted) throw error;
  } finally {
    await consumer.close();
  }
}

/** Fetches once from a broker, and filters as Kafka's consumer does. Resolves with whether the reader advanced. */
export async function fetchFrom(
  scene: TransactionContext,
  client: ClusterClient,
  brokerId: number,
  reading: Reading,
  maxWaitMs = 0,
): Promise<boolean> {
  const { log, position: fetchOffset } = reading;
  const { topic, partition } = log.place;
  const partitions = [{ partition, fetchOffset, partitionMaxBytes: scene.random.pick([300, 3_000, 100_000]) }];
  const asked = { maxWaitMs, minBytes: 1, maxBytes: 1 << 20, isolationLevel: READ_COMMITTED, topics: [{ topic, partitions }] };
  const answer = (await client.ask(brokerId, fetch, 12, asked))?.responses[0]?.partitions[0];
  if (answer?.errorCode === OFFSET_OUT_OF_RANGE) reading.cameTo(log.startOffset);
  if (answer?.errorCode === 0) {
    const { lastStableOffset: stable, highWatermark } = answer;
    log.checkStable(`in a fetch from broker ${brokerId}`, { stable, highWatermark, before: 0 });
    take(reading, answer);
    if (reading.position > fetchOffset && brokerId !== client.leaderOf(topic, partition)?.brokerId)
      scene.findings.count('fetches from followers');
  }
  return reading.position > fetchOffset;
}

function take(reading: Reading, { records, abortedTransactions }: Fetched): void {
  const coming = new Set(abortedTransactions);
  const aborted = new Set<number>();
  for (const batch of splitBatches(records?.[0] ?? new Uint8Array())) {
    const header = readBatchHeader(batch);
    const lastOffset = header.baseOffset + header.lastOffsetDelta;
    for (const each of coming) if (each.firstOffset <= lastOffset && coming.delete(each)) aborted.add(each.producerId);
    if (header.isControl) {
      if (header.recordCount > 0 && readMarker(batch).outcome === 'abort') aborted.delete(header.producerId);
    } else if (!header.isTransactional || !aborted.has(header.producerId)) {
      for (const record of decodeBatch(batch, decoding, header))
        if (record.offset >= reading.position) reading.got(record.offset, contentOf(record).id);
    }
    reading.cameTo(lastOffset + 1);
  }
}

/** ListOffsets is linearizable, so its response must cover everything that committed before the request. */
export async function fetchStableOffset({ findings }: TransactionContext, client: ClusterClient, log: CommittedLog): Promise<void> {
  const { topic: name, partition: partitionIndex } = log.place;
  const before = log.stableAt();
  const asked = { replicaId: -1, isolationLevel: READ_COMMITTED, topics: [{ name, partitions: [{ partitionIndex, timestamp: LATEST }] }] };
  const answer = await client.ask(client.leaderOf(name, partitionIndex)?.brokerId ?? -1, listOffsets, 7, asked);
  const told = answer?.topics[0]?.partitions[0];
  if (told?.errorCode !== 0) return;
  log.checkStable('in ListOffsets', { stable: told.offset, highWatermark: log.endOffset, before });
  if (told.offset < log.endOffset) findings.count('stable offsets below the end');
}

/** Resolves with whether the group's coordinator returned a stable offset. */
export async function fetchGroupOffset(
  { attempts, findings }: TransactionContext,
  client: ClusterClient,
  groupId: string,
): Promise<boolean> {
  const coordinator = (await client.coordinatorOf(groupId)) ?? -1;
  const judge = attempts.askOffset(groupId);
  const groups = [{ groupId, memberId: null, topics: [{ name: KEPT, partitionIndexes: [0] }] }];
  const [group] = (await client.ask(coordinator, offsetFetch, 9, { groups, requireStable: true }))?.groups ?? [];
  const told = group?.errorCode === 0 ? group.topics[0]?.partitions[0] : undefined;
  if (told?.errorCode === UNSTABLE_OFFSET_COMMIT) findings.count('offsets found pending');
  if (told?.errorCode === 0) judge(told.committedOffset);
  return told?.errorCode === 0;
}
