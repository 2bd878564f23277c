/**
 * A source's task. One loop reads and converts. The other stores all that has arrived, with its offsets, in one transaction. So a quiet
 * source has a short delay, and a busy one has large transactions.
 */
import { abortable, abortError, onAbort, throwIfAborted } from '../../base/abort.ts';
import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import { headerBytes, type PackedRecord, PackedRecords, PrefixedText, Slabs } from '../../base/packed-records.ts';
import { Semaphore } from '../../base/semaphore.ts';
import type { Producer, RecordToSend, Transaction } from '../../client/index.ts';
import type { SourceBatch, SourceContext, SourceDefinition } from '../api/connector.ts';
import type { Position } from '../api/destination.ts';
import { ConnectorError, DataError, OutageError } from '../api/errors.ts';
import type { Loss } from '../api/loss.ts';
import type { SourceRecord } from '../api/record.ts';
import type { ResyncSupport } from '../api/resync.ts';
import type { ConfigOf, Settings } from '../api/settings.ts';
import type { SnapshotProgress } from '../api/signals.ts';
import { OFFSETS_TOPIC, writerOf } from '../cluster/names.ts';
import { offsetKey, offsetRecord, readSourceState, takenSignalRecord } from '../cluster/source-offsets.ts';
import { noticeRecord } from '../cluster/sweep-log.ts';
import { topicProblem } from '../config/common.ts';
import { type Attempt, cleanUp, createTaskContext } from './attempt.ts';
import { Backlog } from './backlog.ts';
import { isFaultOfRecord } from './blame.ts';
import { Destinations, specByRules } from './destinations.ts';
import { reportEvent } from './losses.ts';
import { causeOf, Pipeline, type RecordFailure, type SerializedRecord, SILENT, tolerate, withRecordDefaults } from './pipeline.ts';
import { createDestination } from './source-destination.ts';
import { addLoss, SourceLosses } from './source-losses.ts';
import { type OffsetChanges, StaleSummaryWriter, staleChangesIn } from './stale-summary.ts';
import { Routes } from './sweep/routes.ts';
import { createResyncSupport } from './sweep/support.ts';
import type { SweepWriter } from './sweep/sweep.ts';
import { TableTopics } from './tables/table-topics.ts';

/** A record for the topic in which sources' offsets are stored. */
type OffsetRecord = RecordToSend & { readonly key: string };

/** A source's batch after conversion, waiting to be stored. */
interface ConvertedBatch {
  readonly records: PackedRecords<SerializedRecord>;
  readonly offset: OffsetRecord | undefined;
  /** Further records for the offsets topic: the batch's `otherOffsets`, the id of the last handled signal, and a resync's notice. */
  readonly others: readonly OffsetRecord[];
  /** The reports of data that was skipped, lost or ignored in this batch. They are stored in the same transaction. */
  readonly left: Loss[];
  readonly onStored: SourceBatch['onStored'];
  readonly onPlaced: SourceBatch['onPlaced'];
  /** The batch's changes to the offsets of stale tables and resyncs. */
  stale?: OffsetChanges | undefined;
  /** The first record's position and the record count. Set when the batch is sent, if it has `onPlaced`. */
  sent?: { readonly first: Promise<Position>; readonly count: number } | undefined;
}

/** The state that the reading loop and the storing loop share. */
interface BatchQueue {
  readonly backlog: Backlog<ConvertedBatch>;
  readonly slabs: Slabs;
  readonly losses: SourceLosses;
  /** Held while a batch is added to the backlog, and by a sweep that needs the source to wait. */
  readonly turn: Semaphore;
  readonly routes: Routes;
  readonly tables: TableTopics;
  readonly staleSummary: StaleSummaryWriter;
}

/** What an empty batch costs in memory. */
const OVERHEAD = 1_000;
/** A batch's header and a record's framing, which count towards `max.message.bytes`. */
const FRAMING = 100;
/** If a worker dies and no other takes over, its open transaction holds up readers for this long. */
const TRANSACTION_TIMEOUT_MS = 30_000;
/** Limits the snapshots in a status, which is written every few seconds and must stay small. */
const SHOWN_SNAPSHOTS = { count: 40, characters: 500 };
const PRODUCER = { stage: 'KAFKA_PRODUCE', className: 'producer', title: 'Sending' } as const;

export async function runSource(attempt: Attempt): Promise<void> {
  const { client, job, resolved, stopping } = attempt;
  const source = must(resolved.source, "a source's configuration");
  const producer = client.producer({
    transactionalId: writerOf(job.connector, job.task?.number ?? 0),
    transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
    compression: source['producer.override.compression.type'],
  });
  const backlog = new Backlog<ConvertedBatch>(attempt.backlogBytes);
  const releases = [stopping, attempt.signal].map((signal) => onAbort(signal, () => backlog.end()));
  let batches: AsyncIterator<SourceBatch> | undefined;
  try {
    // The task's own pipeline handles one record at a time, and must not count what it does with made-up records.
    let probing: Promise<Pipeline> | undefined;
    const openPipeline = () => {
      probing ??= Pipeline.open(attempt, SILENT);
      return probing;
    };
    const tables = new TableTopics(attempt, openPipeline);
    const destinations = new Destinations(attempt, (topic) => tables.completeSpec(specByRules(source.rules, topic)));
    const turn = new Semaphore(1);
    const routes = new Routes();
    const resyncs = createResyncSupport(attempt, { routes, tables, openPipeline, writer: createSweepWriter(backlog, turn) });
    const { context, losses } = await takeOver(attempt, producer, destinations, resyncs);
    const staleSummary = await StaleSummaryWriter.open(attempt, context.offsets());
    const pipeline = await Pipeline.open(attempt, { warn: context.warn, reportLoss: (loss) => addLoss(losses.ofTransforms, loss) });
    batches = (resolved.plugin as SourceDefinition).read(context)[Symbol.asyncIterator]();
    const queue = { backlog, slabs: new Slabs(), losses, turn, routes, tables, staleSummary };
    const reading = read(attempt, batches, pipeline, queue).finally(() => backlog.end());
    reading.catch(() => {});
    // What was read before a failure is still stored.
    await store(attempt, producer, destinations, queue);
    await abortable(abortable(reading, stopping), attempt.signal);
  } finally {
    attempt.end();
    for (const release of releases) release();
    await Promise.all([
      cleanUp(attempt, () => batches?.return?.()),
      cleanUp(attempt, () => attempt.progress.losses.flush()),
      producer.close({ deadlineMs: 1_000 }).catch(() => {}),
    ]);
  }
}

/** Fences the task's previous producer, and only then reads the offsets. */
async function takeOver(attempt: Attempt, producer: Producer, destinations: Destinations, resyncs: ResyncSupport) {
  const { supervisor, job, progress, stopping: signal } = attempt;
  const confirm = async () => {
    if (!(await supervisor.isCurrent())) throw new OutageError('This worker may have lost the task.');
  };
  // Check that this worker still has the task, before and after fencing. The first check avoids fencing the task's rightful owner. The
  // second catches a task that has moved in between.
  await confirm();
  await producer.initTransactions({ signal });
  await confirm();
  const { offsets, losses: stored, takenSignal } = await readSourceState(attempt, job.connector, signal);
  const losses = new SourceLosses(attempt, stored);
  let lastSignal = takenSignal;
  const context: SourceContext<ConfigOf<Settings>> = {
    ...createTaskContext(attempt),
    reportLoss: (loss) => (loss.id === undefined ? addLoss(losses.reported, loss) : reportEvent(attempt, loss)),
    offset: (partition) => offsets.get(offsetKey(job.connector, partition))?.offset,
    offsets: () => [...offsets.values()],
    destination: createDestination(attempt, destinations),
    resyncs,
    decodeKafkaFetch: (fetched) => attempt.client.decodeKafkaFetch(fetched),
    reportLag: (ms) => {
      progress.lagMs = Math.max(0, Math.round(ms));
    },
    reportSnapshots: (snapshots) => {
      progress.snapshots = snapshots.length === 0 ? undefined : shownSnapshots(attempt, snapshots);
    },
    pendingSignals: () => supervisor.signals(takenSignal),
    async signals() {
      const signals = await supervisor.signals(lastSignal);
      lastSignal = signals.at(-1)?.id ?? lastSignal;
      return signals;
    },
  };
  return { context, losses };
}

function createSweepWriter(backlog: Backlog<ConvertedBatch>, turn: Semaphore): SweepWriter {
  const add = async (given: readonly SerializedRecord[], signal: AbortSignal, onStored?: () => void) => {
    throwIfAborted(signal);
    // The source may be filling the task's own slabs, so these records get new ones.
    const records = new PackedRecords<SerializedRecord>(new Slabs());
    for (const record of given) records.add(record);
    const batch = { records, offset: undefined, others: [], left: [], onStored, onPlaced: undefined };
    if (!(await backlog.add(batch, OVERHEAD + records.weight))) throw abortError(signal);
  };
  return {
    insert: (make, signal) =>
      turn.run(signal, async () => {
        const stored = Promise.withResolvers<void>();
        await add([], signal, stored.resolve);
        await abortable(stored.promise, signal);
        await add(await make(), signal);
      }),
  };
}

function shownSnapshots({ redact }: Attempt, snapshots: readonly SnapshotProgress[]): SnapshotProgress[] {
  const shown = (text: string) => redact(text).slice(0, SHOWN_SNAPSHOTS.characters);
  return snapshots
    .slice(0, SHOWN_SNAPSHOTS.count)
    .map((each) => ({ ...each, id: shown(each.id), table: each.table && shown(each.table), reason: each.reason && shown(each.reason) }));
}

async function read(attempt: Attempt, batches: AsyncIterator<SourceBatch>, pipeline: Pipeline, queue: BatchQueue): Promise<void> {
  const { backlog, slabs, losses, turn } = queue;
  for (let next = await batches.next(); !next.done; next = await batches.next()) {
    const batch = next.value;
    if (!Array.isArray(batch?.records)) throw new ConnectorError('The source yielded something other than `{ records: [...], offset }`.');
    const { partition = {}, offset, otherOffsets = [], takenSignal, onStored, onPlaced } = batch;
    const stored = offset === undefined ? undefined : offsetRecord(attempt.job.connector, partition, offset);
    const others = otherOffsets.map((other) => offsetRecord(attempt.job.connector, other.partition, other.offset));
    if (takenSignal !== undefined) others.push(takenSignalRecord(attempt.job.connector, takenSignal));
    if (batch.resynced !== undefined) others.push(noticeRecord(batch.resynced));
    const records = new PackedRecords<SerializedRecord>(slabs);
    const converted = { records, offset: stored, others, left: losses.reported.splice(0), onStored, onPlaced };
    const converting = abortable(convert(attempt, pipeline, batch.records, converted, queue), attempt.signal);
    await attempt.progress.stall.during('A converter or a transform does not return.', converting);
    for (const loss of losses.ofTransforms.splice(0)) addLoss(converted.left, loss);
    const weight = OVERHEAD * (1 + otherOffsets.length) + records.weight;
    const stale = staleChangesIn(otherOffsets);
    if (!(await turn.run(attempt.signal, () => backlog.add({ ...converted, stale }, weight)))) return;
  }
}

async function convert(
  attempt: Attempt,
  pipeline: Pipeline,
  given: readonly SourceRecord[],
  { records: into, offset, left }: ConvertedBatch,
  { routes, tables }: BatchQueue,
) {
  for (const each of given) {
    const record = withRecordDefaults(each);
    let outgoing: SerializedRecord | null | Promise<SerializedRecord | null>;
    try {
      outgoing = pipeline.toBytes(record);
      if (outgoing instanceof Promise) outgoing = await outgoing;
    } catch (error) {
      const outcome = await pipeline.recover(error, () => pipeline.toBytes(record));
      if (!('result' in outcome)) addLoss(left, skip(attempt, outcome, record.topic, offset, each.hint));
      if (!('result' in outcome)) routes.noteSkipped(record.topic);
      outgoing = 'result' in outcome ? outcome.result : null;
    }
    if (outgoing === null) continue;
    if (!isData(outgoing.key) || !isData(outgoing.value))
      throw new ConnectorError('A converter returned neither bytes, nor a string, nor null.');
    routes.noteRouted(record.topic, outgoing.topic);
    const learning = tables.routes.note(record, outgoing.topic);
    if (learning !== undefined) await learning;
    into.add(outgoing);
  }
}

function skip(attempt: Attempt, failure: RecordFailure, topic: string, offset: ConvertedBatch['offset'], hint?: string): Loss {
  const place = `a record for the topic ${topic}${offset ? `, in the batch that ends at ${offset.value}` : ''}`;
  const advice = 'Correct the configuration or the data, or set errors.tolerance=all to skip such records.';
  tolerate(attempt, failure, place, hint === undefined ? advice : `${hint} ${advice}`, { place: 'a record', advice });
  const remedy = 'Correct the configuration or the data. To read the records again, stop the connector and move its offsets back.';
  return { kind: 'skipped', place, remedy, ...causeOf(failure) };
}

async function store(attempt: Attempt, producer: Producer, destinations: Destinations, queue: BatchQueue): Promise<void> {
  const { backlog, slabs, losses, tables, staleSummary } = queue;
  const { progress, signal } = attempt;
  /** Returns the topic's size limit, or 0 if no topic can have that name. */
  const prepare = async (topic: string) => {
    if (topicProblem(topic)) return 0;
    await tables.prepare(topic);
    return destinations.prepare(topic);
  };
  for (let batches = await backlog.take(); batches.length > 0; batches = await backlog.take()) {
    const limits = new Map<string, number>();
    for (const { records } of batches) for (const topic of records.topics) if (!limits.has(topic)) limits.set(topic, await prepare(topic));
    const isEmpty =
      limits.size === 0 && batches.every(({ offset, others, left }) => offset === undefined && others.length + left.length === 0);
    if (progress.losses.isDue) await abortable(progress.losses.flush(), signal);
    const stale = batches.flatMap((batch) => batch.stale ?? []);
    await staleSummary.beforeCommit(stale);
    const commit = () => producer.transaction((tx) => send(attempt, tx, batches, limits, destinations, queue), { signal });
    const storedRecords = isEmpty ? 0 : await progress.stall.during('The cluster does not take its records.', commit());
    progress.succeeded(storedRecords);
    losses.committed();
    await staleSummary.afterCommit(stale);
    slabs.release(batches.map(({ records }) => records));
    for (const [topic, limit] of limits) if (limit > 0) progress.topics.add(topic);
    for (const { onStored, onPlaced, sent } of batches) {
      if (sent !== undefined) onPlaced?.(await sent.first, sent.count);
      if (onStored !== undefined)
        await progress.stall.during('The other system does not answer an acknowledgement.', abortable(Promise.resolve(onStored()), signal));
    }
  }
}

/** Sends the batches' records, offsets and loss totals in a transaction. Returns the number of records. */
async function send(
  attempt: Attempt,
  tx: Transaction,
  batches: readonly ConvertedBatch[],
  limits: Map<string, number>,
  destinations: Destinations,
  { losses, routes }: BatchQueue,
): Promise<number> {
  const isCompressed = attempt.resolved.source?.['producer.override.compression.type'] !== 'none';
  const offsets = new Map<string, RecordToSend>();
  const confirmed = new Set<string>();
  const left: Loss[] = [];
  let count = 0;
  for (const batch of batches) {
    const { records, offset, onPlaced } = batch;
    const before = count;
    for (const loss of batch.left) addLoss(left, loss);
    let first: Promise<Position> | undefined;
    for (const record of records) {
      let misfit = findSendProblem(record, limits, isCompressed);
      if (misfit !== undefined && limits.get(record.topic) !== 0 && !confirmed.has(record.topic)) {
        // Fetches the size limit again before it skips a record, because the limit may have been raised since it was cached.
        confirmed.add(record.topic);
        destinations.forget(record.topic);
        limits.set(record.topic, await destinations.prepare(record.topic));
        misfit = findSendProblem(record, limits, isCompressed);
      }
      try {
        if (misfit !== undefined) throw new DataError(misfit);
        if (onPlaced !== undefined && first === undefined) {
          // Waits for buffer space first. Otherwise the next record could overtake this one while `send` waits.
          await tx.ready();
          first = tx.send(record.topic, record).then(({ partition, offset }) => ({ topic: record.topic, partition, offset }));
          // A failure aborts the transaction, which reports it.
          first.catch(() => {});
        } else while (!tx.enqueue(record.topic, record)) await tx.ready();
        count++;
      } catch (error) {
        if (tx.signal.aborted || !(error instanceof FlotillaError && isFaultOfRecord(error))) throw error;
        addLoss(left, skip(attempt, { ...PRODUCER, error }, record.topic, offset));
        routes.noteSkipped(record.topic);
      }
    }
    batch.sent = first && { first, count: count - before };
    for (const other of batch.others) offsets.set(other.key, other);
    if (offset !== undefined) offsets.set(offset.key, offset);
  }
  for (const offset of offsets.values()) while (!tx.enqueue(OFFSETS_TOPIC, offset)) await tx.ready();
  const totals = losses.stage(left);
  while (totals !== undefined && !tx.enqueue(OFFSETS_TOPIC, totals)) await tx.ready();
  return count;
}

function isData(data: unknown): boolean {
  return data === null || typeof data === 'string' || data instanceof Uint8Array || data instanceof PrefixedText;
}

/**
 * Returns why a broker would refuse a record, or undefined. The broker's refusal would abort the whole transaction, and not name the
 * record.
 */
function findSendProblem(
  record: PackedRecord<SerializedRecord>,
  limits: ReadonlyMap<string, number>,
  isCompressed: boolean,
): string | undefined {
  const { topic, key, value, headers } = record;
  const limit = limits.get(topic) ?? 0;
  if (limit === 0) return `${topicProblem(topic)} Rename it with the transform RegexRouter.`;
  const size = (key?.length ?? 0) + (value?.length ?? 0) + headerBytes(headers);
  if (isCompressed || size + FRAMING <= limit) return undefined;
  return `The record has ${size} bytes, and the topic's max.message.bytes is ${limit}.`;
}
