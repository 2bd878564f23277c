/** A sink's task. It is a member of the connector's consumer group, and acknowledges a record once the sink has written it. */

import { abortable, onAbort, throwIfAborted } from '../../base/abort.ts';
import { must } from '../../base/assert.ts';
import { pause } from '../../base/pause.ts';
import { recordChecksum } from '../../base/record-checksum.ts';
import type { ReceivedBatch, ReceivedRecord, Record as StoredRecord, Subscription } from '../../client/index.ts';
import { MISSING_TOPICS } from '../../contracts/connect-losses.ts';
import type { SinkContext, SinkDefinition, SinkPartition } from '../api/connector.ts';
import { ConnectorError, findBrokenInvariant, isOutage, OutageError } from '../api/errors.ts';
import type { SinkRecord } from '../api/record.ts';
import { isSweepRecord } from '../api/resync.ts';
import type { ConfigOf, Settings } from '../api/settings.ts';
import { StoredNotes } from '../cluster/sink-notes.ts';
import { groupOf, type SinkConfig } from '../config/common.ts';
import { classOf } from '../config/plugins.ts';
import { type Attempt, cleanUp, createJobContext, createTaskContext } from './attempt.ts';
import { Backlog } from './backlog.ts';
import { isRefusedLogin } from './blame.ts';
import { describeConversion } from './conversion.ts';
import { DeadLetters } from './dead-letters.ts';
import { isDiscarded } from './discarded.ts';
import { HeldRecords } from './held-records.ts';
import { keepsTables, Pipeline } from './pipeline.ts';
import { ReadAhead, sizeOf } from './read-ahead.ts';
import { Reports } from './reports.ts';
import { type ResyncReader, readAgain } from './resync-reader.ts';
import { SinkLosses } from './sink-losses.ts';
import { fetchCommitted, SinkSweeps } from './sink-sweeps.ts';
import { findMissingTopics, listSinkTopics, missingWarning, NO_MATCH } from './sink-topics.ts';
import { wouldDeleteLiveRow } from './sweep/superseded.ts';
import { requireWholeTables } from './tables/lost-rows.ts';
import { aborted } from './waits.ts';

const DEFAULT_BATCH_SIZE = 500;
/** The backlog holds at most this many batches, so that the subscription's `maxUnacknowledged` is never reached. */
const MAX_BATCHES = 2_048;
/** A write ends at this size whatever the batch size, so that large records do not fill the memory. */
const MAX_WRITE_BYTES = 8 << 20;
/** The most records that are converted in advance while the sink's `flush` is running. */
const MAX_AHEAD_OF_FLUSH = 20_000;
/** How often `topics.regex` is matched against the cluster's topics. */
const MATCH_MS = 5_000;
/** How often `flush` is called while the sink has accepted records that it has not stored yet. */
const HELD_MS = 500;
/** How often a sink looks for a topic that does not exist. */
const MISSING_MS = 1_000;
const MAX_MISSING = 20;
const IGNORED = 'If the sink should write such records, change that key.';
const UNNAMED = {
  kind: 'skipped',
  place: 'the other system',
  cause: 'The other system took records, and then left them out.',
  remedy: "See the connector's warnings, and the other system's log.",
} as const;

export async function runSink(attempt: Attempt): Promise<void> {
  const { job, resolved, rights, stopping } = attempt;
  const sink = must(resolved.sink, "a sink's configuration");
  const group = groupOf(job.connector, sink['consumer.override.group.id']);
  await rights.require('read', 'group', group, stopping);
  for (const topic of sink.topics) await rights.require('read', 'topic', topic, stopping);
  const writer = new SinkWriter(attempt, await Pipeline.open(attempt, createJobContext(attempt)), group);
  // The sink closes as soon as the attempt ends, even if the cluster does not answer.
  const closed = aborted(attempt.signal).then(() => writer.close());
  try {
    await writer.open();
    while (!stopping.aborted) await consume(attempt, sink, group, writer);
  } finally {
    attempt.end();
    await closed;
  }
}

/** Resolves when the task is to stop, or when `topics.regex` matches other topics. */
async function consume(attempt: Attempt, sink: SinkConfig, group: string, writer: SinkWriter): Promise<void> {
  const { client, job, environment, progress, stopping, sessionTimeoutMs, backlogBytes } = attempt;
  const topics = await listSinkTopics(attempt, sink);
  await writer.sweeps?.register(topics);
  if (topics.length === 0) {
    showMissing(attempt, [], NO_MATCH);
    return pause(environment, MATCH_MS, stopping);
  }
  if (keepsTables(attempt.resolved.plugin)) await requireWholeTables(attempt, group, topics);
  const subscription = client.subscribe(topics, {
    group,
    sessionTimeoutMs,
    ack: 'manual',
    creditBytes: backlogBytes,
    clientId: `connector-consumer-${job.connector}-${job.task?.number}`,
    from: sink['consumer.override.auto.offset.reset'] === 'latest' ? 'end' : 'beginning',
    isolation: sink['consumer.override.isolation.level'],
    // Retention has deleted unread records. If the sink still buffers earlier ones, count the loss from the first of those: the sink drops
    // its buffer, and they cannot be read again.
    onGap: (gap) => writer.losses.overtaken(gap, Math.min(gap.from, writer.held.firstOf(gap) ?? gap.from), gap.to),
  });
  const lag = () => subscription.lag + writer.unwritten + writer.held.count;
  progress.lag = lag;
  const backlog = new Backlog<ReceivedBatch>(backlogBytes);
  const ahead = writer.newReadAhead();
  const done = new AbortController();
  const release = stopping.aborted ? backlog.end() : onAbort(stopping, () => backlog.end());
  const sweeping = writer.sweeps?.follow(topics, (resync) => writer.sweep(resync), done.signal);
  const watching = [watchTopics(attempt, sink, topics, done.signal), ...(sweeping === undefined ? [] : [sweeping])];
  const reading = Promise.race([receive(subscription, backlog, writer, ahead), ...watching]);
  reading.catch(() => {}).finally(() => backlog.end());
  try {
    while (!backlog.isDone) {
      const timer = writer.held.count > 0 ? environment.after(HELD_MS, () => backlog.interrupt()) : undefined;
      const batches = await backlog.take().finally(() => timer?.cancel());
      const write = () =>
        progress.stall.during('A converter, a transform or a call to the cluster does not return.', writer.write(batches));
      if (batches.length > 0 || !backlog.isDone) await writer.inTurn(write);
    }
    if (!stopping.aborted) await reading;
  } finally {
    release?.();
    done.abort();
    backlog.end();
    // During an outage, the status keeps the last lag that is known.
    const last = lag();
    progress.lag = () => last;
    await writer.keepPlace(subscription);
    await subscription.close({ deadlineMs: 3_000 });
  }
}

async function receive(subscription: Subscription<ReceivedRecord>, backlog: Backlog<ReceivedBatch>, writer: SinkWriter, ahead: ReadAhead) {
  for await (const batch of subscription.batches()) {
    writer.unwritten += batch.header.recordCount;
    ahead.add(batch);
    if (!(await backlog.add(batch, Math.max(backlog.maxWeight / MAX_BATCHES, batch.bytes.length)))) return;
  }
}

async function watchTopics(attempt: Attempt, sink: SinkConfig, topics: readonly string[], done: AbortSignal): Promise<void> {
  const { environment, progress } = attempt;
  do {
    // An outage of this check is ignored: records may still be flowing, and the check is repeated soon.
    await checkTopics({ ...attempt, stopping: done }, sink).catch((error: unknown) => isOutage(error) || Promise.reject(error));
    await pause(environment, progress.missingTopics === undefined ? MATCH_MS : MISSING_MS, done);
  } while (!done.aborted && (await listSinkTopics(attempt, sink)).join() === topics.join());
}

/** Warns of configured topics that do not exist. Only task 0 checks, on behalf of all tasks. */
async function checkTopics(attempt: Attempt, sink: SinkConfig): Promise<void> {
  const missing = attempt.job.task?.number === 0 ? await findMissingTopics(attempt, sink.topics) : [];
  const shown = missing.slice(0, MAX_MISSING).map(attempt.redact);
  if (missing.length === 0) showMissing(attempt, undefined, undefined);
  else if (shown.join() !== attempt.progress.missingTopics?.join()) showMissing(attempt, shown, await missingWarning(attempt, missing));
}

function showMissing(attempt: Attempt, topics: readonly string[] | undefined, warning: string | undefined): void {
  attempt.progress.missingTopics = topics;
  createJobContext(attempt).warn(MISSING_TOPICS, warning);
}

/**
 * Converts the batches from the topic, and passes them to the sink in its own batch size.
 *
 * A record is converted, then written (`write`), then made durable (`flush`). A batch is acknowledged only after the flush that covers its
 * last record, and after its dead letters and losses are stored. Once a partition with unflushed records has moved to another task, no
 * further write starts.
 */
class SinkWriter {
  /** The records that were received and are not written. */
  unwritten = 0;
  /** For a batch that is written in part, how many of its records are already taken off {@link unwritten}. */
  readonly #countedAsWritten = new WeakMap<ReceivedBatch, number>();
  readonly held = new HeldRecords();
  readonly losses: SinkLosses;
  /** Undefined unless the sink has a `sweep`. */
  readonly sweeps: SinkSweeps | undefined;
  readonly #attempt: Attempt;
  readonly #pipeline: Pipeline;
  readonly #group: string;
  readonly #plugin: SinkDefinition;
  readonly #context: SinkContext<ConfigOf<Settings>>;
  readonly #deadLetters: DeadLetters;
  readonly #reports: Reports;
  readonly #batchSize: number;
  #ahead: ReadAhead;
  #opening: Promise<unknown> | undefined;
  #state: unknown;
  /** The last write or sweep that has asked for its turn. Once one has failed, all later ones fail too. */
  #turn: Promise<unknown> = Promise.resolve();
  /** The converted records for the next write. */
  #records: SinkRecord[] = [];
  /** The position and the original bytes of each record in `#records`. Most sinks never need them, so the lookup map is built on demand. */
  #origins: SinkRecord['origin'][] = [];
  #stored: StoredRecord[] = [];
  #storedByOrigin: Map<SinkRecord['origin'], StoredRecord> | undefined;
  /** The rejected records of this write, so that each counts once even if the sink retries and rejects it again. */
  readonly #rejected = new Set<StoredRecord>();
  /** A broken invariant that the sink passed to `reject` or `skip`. It fails the write even if the sink catches it. */
  #brokenInvariant: Error | undefined;
  /** The number of records that the sink has accepted, and the bytes that were converted, since the last flush. */
  #taken = 0;
  #bytes = 0;
  /** By topic and partition, the first offset since the last flush. */
  readonly #unflushed = new Map<string, number>();
  /** The batches whose last records are in the next flush. */
  #converted: ReceivedBatch[] = [];
  /** The batch that is being converted, and the offset up to which it is written. */
  #current: { readonly batch: ReceivedBatch; written: number | undefined } | undefined;

  constructor(attempt: Attempt, pipeline: Pipeline, group: string) {
    const { plugin, config, sink } = attempt.resolved;
    this.#attempt = attempt;
    this.#pipeline = pipeline;
    this.#group = group;
    this.#plugin = plugin as SinkDefinition;
    this.#context = {
      ...createTaskContext(attempt, () => this.#isStale()),
      reject: (record, error) => this.#reject(record, error, false),
      skip: (record, error) => this.#reject(record, error, true),
      topicId: (origin) => this.held.topicIdOf(origin),
      hasChangeSource: async (topic) => (await attempt.supervisor.otherSources(topic)).some((prefix) => prefix !== ''),
      checksum: ({ origin }) => recordChecksum(this.#storedOf(origin, 'asked for the checksum of')),
      isDiscarded: (stored, checksum) => isDiscarded(attempt, this.held.topicIdOf(stored), stored, checksum),
      readAgain: (start, end) => readAgain(attempt, this.held.idOfTopic(start.topic), start, end),
      acknowledged: (topic) => fetchCommitted(attempt, group, topic),
      notes: new StoredNotes(attempt, attempt.job.connector, attempt.signal),
      conversion: describeConversion(attempt.resolved),
      clusterId: attempt.client.clusterId,
      isStale: () => this.#isStale(),
      ignore: ({ origin }, cause) => this.losses.add('ignored', this.held.topicIdOf(origin), origin, () => ({ cause, remedy: IGNORED })),
      countSkipped: (count) => this.#context.reportLoss({ ...UNNAMED, count }),
      report: (topic, reports) => this.#reports.store(topic, reports),
    };
    this.#reports = new Reports(attempt);
    this.losses = new SinkLosses(attempt);
    this.sweeps = this.#plugin.sweep && new SinkSweeps(attempt, group);
    this.#deadLetters = new DeadLetters(attempt, this.losses, (origin) => this.held.topicIdOf(origin));
    const limits = [this.#plugin.batchSize?.(config), sink?.['consumer.override.max.poll.records']].filter((each) => each !== undefined);
    this.#batchSize = limits.length === 0 ? DEFAULT_BATCH_SIZE : Math.max(1, Math.min(...limits));
    this.#ahead = this.newReadAhead();
  }

  /**
   * Creates the read-ahead, which converts records while the sink waits for its server. A sink with `flush` waits only in that call, which
   * covers many writes, so more than one write's records are converted ahead.
   */
  newReadAhead(): ReadAhead {
    const maxRecords = this.#plugin.flush === undefined ? this.#batchSize : Math.max(this.#batchSize, MAX_AHEAD_OF_FLUSH);
    this.#ahead = new ReadAhead(this.#pipeline, this.#attempt.environment, maxRecords);
    return this.#ahead;
  }

  async open(): Promise<void> {
    await this.#deadLetters.open();
    await this.#reports.open();
    this.#opening = Promise.resolve(this.#plugin.open?.(this.#context));
    this.#state = await this.#answer('connect', this.#opening, this.#attempt.stopping);
  }

  async write(batches: readonly ReceivedBatch[]): Promise<void> {
    const { rights, progress, signal } = this.#attempt;
    await rights.require('read', 'group', this.#group, signal);
    for (const topic of new Set(batches.map((batch) => batch.topic))) {
      await rights.require('read', 'topic', topic, signal);
      progress.topics.add(topic);
    }
    this.#releaseRevoked();
    for (const batch of batches) {
      if (batch.revoked) this.#countWritten(batch);
      else await this.#convert(batch);
      this.#ahead.drop();
    }
    await this.#flush();
  }

  /** Runs `work` once the writes and sweeps before it have ended. */
  inTurn(work: () => Promise<void>): Promise<void> {
    const result = this.#turn.then(work);
    this.#turn = result;
    return result;
  }

  async sweep(resync: ResyncReader): Promise<void> {
    const { progress, signal } = this.#attempt;
    const call = async () => abortable(Promise.resolve(this.#plugin.sweep?.(resync, this.#context, this.#state)), signal);
    if (this.#plugin.sweepsWhileWriting) return call();
    const sweeping = this.inTurn(() => progress.stall.during("The sink's sweep does not return.", call()));
    // The writes continue if the sweep has failed only because the topic cannot be read.
    this.#turn = sweeping.catch((error: unknown) => resync.obstacle ?? Promise.reject(error));
    this.#turn.catch(() => {});
    await sweeping;
  }

  /** Moves the group's offset past the written part of a partly written batch, because a subscription acknowledges only whole batches. */
  async keepPlace(subscription: Subscription<ReceivedRecord>): Promise<void> {
    const { batch, written } = this.#current ?? {};
    this.unwritten = 0;
    if (batch?.revoked !== false || written === undefined) return;
    await subscription.seek(batch.topic, batch.partition, this.held.firstOf(batch) ?? written).catch(() => {});
  }

  async close(): Promise<void> {
    const closing = () => this.#opening?.then((state) => this.#plugin.close?.(state));
    const counting = () => this.#attempt.progress.losses.flush();
    await Promise.all([
      this.#deadLetters.close(),
      this.#reports.close(),
      cleanUp(this.#attempt, closing),
      cleanUp(this.#attempt, counting),
    ]);
  }

  async #answer<Result>(verb: string, call: Result | Promise<Result>, signal: AbortSignal): Promise<Result> {
    const { stall } = this.#attempt.progress;
    const answer = this.#ahead.during(abortable(Promise.resolve(call), signal));
    const result = await stall.during(`The sink's call to ${verb} does not return.`, answer);
    stall.moved();
    return result;
  }

  #releaseRevoked(): void {
    for (const partition of this.held.takeRevoked()) this.#plugin.release?.(partition, this.#state);
  }

  async #convert(batch: ReceivedBatch): Promise<void> {
    const { topic, partition } = batch;
    this.held.watch(batch);
    this.#current = { batch, written: undefined };
    const key = `${topic} ${partition}`;
    for (const stored of this.#ahead.open(batch)) {
      if (this.#bytes >= MAX_WRITE_BYTES) await this.#flush(stored.offset);
      else if (this.#records.length >= this.#batchSize)
        await (this.#plugin.flush === undefined || this.#attempt.stopping.aborted ? this.#flush(stored.offset) : this.#write());
      const read = this.#ahead.take();
      let record: SinkRecord | null | Promise<SinkRecord | null>;
      try {
        record = read === undefined ? this.#pipeline.fromBytes(topic, partition, stored) : this.#pipeline.transformed(read);
        if (record instanceof Promise) record = await record;
      } catch (error) {
        record = await this.#recover(batch, stored, error);
      }
      this.#bytes += sizeOf(stored);
      if (record === null || (stored.value === null && wouldDeleteLiveRow(this.#attempt.resolved, stored))) continue;
      if (this.sweeps !== undefined && isSweepRecord(record)) this.sweeps.noteSweepRecord(record);
      if (!this.#unflushed.has(key)) this.#unflushed.set(key, stored.offset);
      this.#records.push(record);
      this.#origins.push(record.origin);
      this.#stored.push(stored);
    }
    this.#converted.push(batch);
    this.#current = undefined;
  }

  async #recover({ topic, partition }: ReceivedBatch, stored: StoredRecord, error: unknown): Promise<SinkRecord | null> {
    const outcome = await this.#pipeline.recover(error, () => this.#pipeline.fromBytes(topic, partition, stored));
    if ('result' in outcome) return outcome.result;
    // The task is about to fail. It stops exactly at the bad record, so that the user can move the offset past it.
    if (this.#attempt.resolved.common['errors.tolerance'] === 'none') {
      await this.#flush(stored.offset);
      await this.#drain();
    }
    this.#deadLetters.add({ topic, partition, offset: stored.offset }, stored, outcome, this.#firstUnstored({ topic, partition }));
    return null;
  }

  async #drain(): Promise<void> {
    if (this.#plugin.drain === undefined) return;
    // Dead letters and losses are stored first, as in a flush, because the sink may never see those records again.
    await this.#deadLetters.flush();
    await this.losses.flush();
    await this.#answer('flush', this.#plugin.drain(this.#context, this.#state), this.#attempt.signal);
  }

  /** Returns the partition's first offset that may be unstored if a bad record fails the task now. Undefined if there is none. */
  #firstUnstored(partition: SinkPartition): number | undefined {
    if (this.#plugin.drain !== undefined || this.#attempt.resolved.common['errors.tolerance'] !== 'none') return undefined;
    return this.held.firstOf(partition) ?? this.#unflushed.get(`${partition.topic} ${partition.partition}`);
  }

  async #write(): Promise<void> {
    const { signal } = this.#attempt;
    throwIfAborted(signal);
    if (this.#isStale()) throw new OutageError('A partition has moved to another task.');
    try {
      if (this.#records.length > 0) await this.#answer('write', this.#plugin.write(this.#records, this.#context, this.#state), signal);
    } catch (error) {
      if (this.#brokenInvariant !== undefined) throw this.#brokenInvariant;
      if (this.#attempt.progress.badRecord !== undefined) await this.#drain();
      throw error;
    }
    if (this.#brokenInvariant !== undefined) throw this.#brokenInvariant;
    this.#taken += this.#records.length - this.#rejected.size;
    this.#records = [];
    this.#origins = [];
    this.#stored = [];
    this.#storedByOrigin = undefined;
    this.#rejected.clear();
  }

  /** Makes all converted records durable, and acknowledges them. `next` is the first offset of the current batch that is not converted. */
  async #flush(next?: number): Promise<void> {
    const { progress, signal, stopping } = this.#attempt;
    await this.#write();
    // Store the dead letters before the sink flushes. The sink may store an offset up to which all records count as handled, and would then
    // never see the bad ones again.
    await this.#deadLetters.flush();
    await this.losses.flush();
    if (this.#plugin.flush !== undefined) {
      await this.#answer('flush', this.#plugin.flush(this.#context, this.#state), signal);
      await this.losses.flush();
    }
    progress.storedLetters.clear();
    this.#unflushed.clear();
    const heldBefore = this.held.count;
    if (this.#plugin.held !== undefined) this.held.update(this.#plugin.held(this.#state));
    progress.succeeded(this.#taken + heldBefore - this.held.count);
    for (const batch of this.#converted.splice(0)) {
      batch.ack();
      this.#countWritten(batch);
    }
    if (this.#current !== undefined) {
      this.#current.written = next;
      if (next !== undefined) this.#countWritten(this.#current.batch, next);
    }
    this.#taken = 0;
    this.#bytes = 0;
    // A stopping task ends here, in the middle of a batch: a slow sink may have minutes of work left, and stopping now repeats nothing.
    throwIfAborted(next === undefined ? undefined : stopping);
  }

  /** Takes a batch's records before the offset `next` off the lag. In a compacted batch, that is an estimate. */
  #countWritten(batch: ReceivedBatch, next = Number.POSITIVE_INFINITY): void {
    const { baseOffset, recordCount } = batch.header;
    const written = Math.min(recordCount, next - baseOffset);
    this.unwritten -= written - (this.#countedAsWritten.get(batch) ?? 0);
    if (next !== Number.POSITIVE_INFINITY) this.#countedAsWritten.set(batch, written);
  }

  #isStale(): boolean {
    return this.#current?.batch.revoked === true || this.#converted.some((batch) => batch.revoked);
  }

  #reject({ origin }: SinkRecord, error: Error, isTolerated: boolean): void {
    this.#brokenInvariant ??= findBrokenInvariant(error);
    if (this.#brokenInvariant !== undefined) throw this.#brokenInvariant;
    if (!isTolerated && (isOutage(error) || isRefusedLogin(error))) throw error;
    const stored = this.#storedOf(origin, 'rejected');
    if (this.#rejected.has(stored)) return;
    const failure = { stage: 'TASK_PUT', className: classOf(this.#plugin), title: 'The sink', error, isTolerated } as const;
    this.#deadLetters.add(origin, stored, failure, this.#firstUnstored(origin));
    this.#rejected.add(stored);
  }

  #storedOf(origin: SinkRecord['origin'], deed: string): StoredRecord {
    // A fast path that avoids building the map: a storage sink asks for the last record of each write.
    if (origin !== undefined && origin === this.#origins.at(-1)) return this.#stored.at(-1) as StoredRecord;
    this.#storedByOrigin ??= new Map(this.#stored.map((each, at) => [this.#origins[at] as SinkRecord['origin'], each]));
    const stored = this.#storedByOrigin.get(origin);
    if (stored === undefined) throw new ConnectorError(`The sink ${deed} a record that is not in the batch that it is writing.`);
    return stored;
  }
}
