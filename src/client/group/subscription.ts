import type { InContext } from '../../base/async-context.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { Status } from '../../base/status.ts';
import type { Assignment } from '../../gen/flotilla/v1/group_pb.ts';
import { type CallOptions, callReads } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { GroupCoordinator } from '../cluster/coordinator.ts';
import { checkedStatus, workerStatus } from '../cluster/status.ts';
import { Fetcher } from '../consumer/fetcher.ts';
import { readPartitions } from '../consumer/options.ts';
import { WriterSchemas } from '../consumer/writer-schemas.ts';
import { Loop, type LoopSource } from '../loop.ts';
import { type OffsetSpec, readSeek } from '../options/place.ts';
import { callback, readOptions } from '../options/values.ts';
import { deadLetter } from '../processing/dead-letter.ts';
import { HandlerCalls } from '../processing/handler-calls.ts';
import { type HandlerContext, type RunOptions, type RunPolicy, readRunPolicy } from '../processing/options.ts';
import type { Outbox, OutboxMember } from '../processing/outbox.ts';
import { encodeOutput } from '../processing/outputs.ts';
import { Run, type RunSource } from '../processing/run.ts';
import type { Producer } from '../producer/producer.ts';
import { CloseDeadline, DEFAULT_CLOSE_DEADLINE_MS, logAbandoned } from '../shutdown.ts';
import { LONG_MS } from '../telemetry/long-waits.ts';
import { defineTopic } from '../topics/topic.ts';
import { abortError, onAbort } from '../wait.ts';
import { MAX_RANGES } from './acknowledgements.ts';
import type { AssignedPartition } from './assigned-partition.ts';
import { flattenPartitions } from './assignor.ts';
import { Commits } from './commits.ts';
import { Deliveries } from './deliveries.ts';
import { storeFirstStart } from './first-start.ts';
import { IdleMember } from './idle-member.ts';
import { Membership } from './membership.ts';
import { Ownership, type RebalanceEvent } from './ownership.ts';
import type { ReceivedBatch, ReceivedRecord, SubscribedTopic } from './received.ts';
import { checkSubscribe, readUserData, type SubscribeOptions, type SubscribeSettings } from './subscribe-options.ts';
import { TransactionCommits } from './transaction-commits.ts';

/** The share of a close's remaining time that the final commit may use. */
const COMMIT_SHARE = 0.75;

const REBALANCE_EVENTS = { assigned: 'partitions.assigned', revoking: 'partitions.revoking', lost: 'partitions.lost' } as const;

/**
 * @internal How a subscription writes records. An ordinary subscription has a producer for its dead letters. One that belongs to
 * `client.process` has an outbox, which writes the outputs and commits the offsets in one transaction.
 */
export type SubscriptionWriter = { readonly deadLetters: () => Producer } | { readonly outbox: (member: OutboxMember) => Outbox };

/** A partition that a subscription holds. */
export interface OwnedPartition {
  readonly topic: string;
  readonly partition: number;
  /** The offset of the next record to deliver, or undefined if it is not known yet. */
  readonly position: number | undefined;
  /** The group's committed offset, or undefined if there is none yet. */
  readonly committed: number | undefined;
  /** The number of records that are delivered but not acknowledged. */
  readonly unacknowledged: number;
  /** The number of records between the position and the high watermark. */
  readonly lag: number;
}

/**
 * Reads topics as a member of a consumer group. Each record goes to one member. Created by {@link Client.subscribe}.
 *
 * Acknowledged records are committed every `commitIntervalMs` and are then not delivered again. If this member stops, unacknowledged
 * records are delivered again, to this process or another.
 */
export class Subscription<Received extends ReceivedRecord<unknown, unknown>> implements AsyncIterable<Received>, AsyncDisposable {
  /** @internal Writes outputs and commits offsets in transactions. Undefined unless the subscription belongs to `client.process`. */
  readonly outbox: Outbox | undefined;
  readonly #cluster: Cluster;
  readonly #settings: SubscribeSettings;
  readonly #fetcher: Fetcher;
  readonly #ownership: Ownership;
  readonly #deliveries: Deliveries;
  readonly #membership: Membership;
  readonly #idleMember: IdleMember;
  readonly #commits: Commits | Outbox;
  readonly #writer: SubscriptionWriter;
  readonly #onClosed: () => void;
  /** Removes the listener from the application's signal. */
  readonly #release: () => void;
  /** Resolves when `from` is stored as the start of the group, or the group has turned out to exist. Undefined for 'beginning'. */
  readonly #firstStart: Promise<void> | undefined;
  #running: Promise<void> | undefined;
  /** The most recent call of {@link run}, kept so that `close` can abandon it. `#calls` tracks its running handlers. */
  #run: { abandon(): void } | undefined;
  #calls: HandlerCalls | undefined;
  /** The running bodies of `for await` loops. */
  readonly #bodies: HandlerCalls;
  /** The error that ended the most recent `run`, if any. */
  #runFailure: unknown;
  /** Runs the application's listeners in the context of the caller that subscribed. */
  readonly #inContext: InContext;
  #stopping = false;
  #isClosed = false;
  #closed: Promise<void> | undefined;

  /** @internal use {@link Client.subscribe} */
  constructor(
    cluster: Cluster,
    subscribed: SubscribedTopic | readonly SubscribedTopic[],
    options: SubscribeOptions,
    writer: SubscriptionWriter,
    onClosed: () => void,
  ) {
    const settings = checkSubscribe(cluster.observer, subscribed, options);
    const { topics, signal } = settings;
    this.#cluster = cluster;
    this.#settings = settings;
    this.#writer = writer;
    this.#inContext = cluster.contexts.capture();
    this.#bodies = new HandlerCalls(cluster.contexts);
    this.#onClosed = onClosed;
    this.#fetcher = new Fetcher(cluster, settings.fetch, () => this.close());
    this.#fetcher.buffer.gate = WriterSchemas.of(cluster, topics, this.#fetcher);
    const coordinator = new GroupCoordinator(cluster, settings.group);
    const typed = new Map(topics.map((topic) => (typeof topic === 'string' ? [topic, defineTopic(topic)] : [topic.name, topic])));
    this.#ownership = new Ownership(cluster, coordinator, this.#fetcher, {
      graceMs: settings.graceMs,
      typed: (topic) => typed.get(topic) ?? defineTopic(topic),
      onRebalance: (event) => {
        const { log } = cluster.observer;
        const partitions = event.partitions.map(({ topic, partition }) => `${topic}-${partition}`).join();
        log[event.kind === 'lost' ? 'warn' : 'info'](REBALANCE_EVENTS[event.kind], { group: settings.group, partitions });
        cluster.observer.publish('flotilla:rebalance', { group: settings.group, ...event });
        return this.#rebalanced(event);
      },
      onAcknowledged: () => this.#deliveries.acknowledged(),
      commit: (timeoutMs) => this.#commits.commit({ timeoutMs }),
      settled: () => this.outbox?.idle(),
      offsetSource:
        'outbox' in writer
          ? undefined
          : new TransactionCommits({
              group: settings.group,
              identity: () => this.#membership,
              committed: () => this.#commits.idle(),
            }),
      hold: (revision, partitions) => this.#membership.hold(revision, partitions),
    });
    this.#deliveries = new Deliveries(cluster.environment, this.#fetcher, () => this.#ownership.partitions, settings.maxUnacknowledged);
    const { group } = settings;
    const member = { ...settings.member, clientId: settings.member.clientId || (cluster.clientId ?? '') };
    const isIdle = () => this.#membership.epoch > 0 && this.partitions.length === 0;
    this.#idleMember = new IdleMember(cluster, { group, ...member, isIdle, closing: this.#fetcher.closing });
    this.#membership = new Membership(cluster, coordinator, member, {
      assigned: (assignment) => this.#assigned(assignment),
      held: () => this.#ownership.held(),
      removed: () => this.#ownership.removed(),
      failed: (error) => this.#fetcher.fail(error),
    });
    const parts = { group, membership: this.#membership, ownership: this.#ownership, fetcher: this.#fetcher };
    this.outbox = 'outbox' in writer ? writer.outbox(parts) : undefined;
    this.#commits =
      this.outbox ??
      new Commits(cluster, coordinator, this.#membership, this.#ownership, settings.commitIntervalMs, (error) => this.#fetcher.fail(error));
    this.#release = signal ? onAbort(signal, () => this.#fetcher.fail(abortError(signal))) : () => {};
    if (signal?.aborted) this.#fetcher.fail(abortError(signal));
    else if (settings.from === 'beginning') this.#join();
    else {
      this.#firstStart = storeFirstStart(cluster, coordinator, this.#fetcher, settings).then(
        () => this.#join(),
        (error: unknown) => this.#fetcher.fail(error),
      );
    }
  }

  /**
   * Iterates over the records until {@link stop} is called. With `ack: 'auto'`, a record is acknowledged when the loop asks for the next
   * one. If you leave the loop with `break`, `return` or an error, the last record is delivered again unless you call `record.ack()` first.
   * @throws FlotillaError CORRUPT_MESSAGE, UNSUPPORTED_COMPRESSION_TYPE, ABORTED, INVALID_REQUEST (`maxUnacknowledged` records are pending
   *   and none was acknowledged for a minute); coordinator errors such as INVALID_GROUP_ID, GROUP_MAX_SIZE_REACHED and FENCED_INSTANCE_ID;
   *   {@link OffsetOutOfRangeError}
   */
  [Symbol.asyncIterator](): AsyncIterableIterator<Received> {
    return this.#iterateRecords(new Loop(this.#bodies));
  }

  /**
   * Iterates over the record batches as producers wrote them, for maximum throughput. A batch is decoded when you read its `records`, and
   * is acknowledged as a whole. Otherwise it behaves like the record iterator.
   */
  batches(): AsyncIterableIterator<ReceivedBatch> {
    const loop = new Loop(this.#bodies);
    return this.#iterate(loop, () => {
      const batch = this.#stopping ? undefined : this.#deliveries.nextBatch();
      if (batch) loop.deliver(batch.topic, batch.partition, batch.header.baseOffset);
      return batch;
    });
  }

  /**
   * Returns the records as a web stream, which Node's `pipeline` also accepts. The stream does not read ahead. If later stages buffer, use
   * `ack: 'manual'` and acknowledge each record in the stage that finishes its work.
   */
  readable(): ReadableStream<Received> {
    const loop = new Loop(this.#bodies);
    const iterator = this.#iterateRecords(loop);
    const stream = new ReadableStream<Received>(
      {
        pull: async (controller) => {
          const { done, value } = await iterator.next();
          if (done) controller.close();
          else controller.enqueue(value);
        },
        cancel: async () => {
          await iterator.return?.();
        },
      },
      { highWaterMark: 0 },
    );
    // A loop over the stream has another context than `pull`, and its body may call `close` too.
    return Object.assign(stream, { [Symbol.asyncIterator]: () => loop.recognize(stream.values() as LoopSource<Received>) });
  }

  /**
   * Handles records concurrently, in order for each key. A retry delays only the records with the same key. A record is acknowledged when
   * its handler resolves. The call resolves after {@link stop} or {@link close}, once no handler is running or the close has abandoned
   * them. Each call of the handler starts in the asynchronous context (`AsyncLocalStorage`) in which `run` was called.
   * @throws {@link RecordFailedError}; the errors of the record iterator; UNKNOWN_TOPIC_OR_PARTITION if the dead-letter topic does not
   *   exist
   */
  async run(handler: (record: Received, context: HandlerContext) => unknown, options?: RunOptions): Promise<void> {
    callback(handler, 'The first argument of run');
    const policy = readRunPolicy(this.#cluster.observer, options);
    if (policy.deadLetter !== undefined) await this.#cluster.metadata.topic(policy.deadLetter, this.#fetcher.closing);
    if (this.#running) throw new FlotillaError('INVALID_REQUEST', 'A run is already in progress. Await it, or give it more concurrency.');
    this.#fetcher.assertOpen();
    const { environment, tracing, contexts } = this.#cluster;
    const { group } = this.#settings;
    const traced = tracing
      ? (record: Received, context: HandlerContext) => tracing.process(record, group, () => handler(record, context))
      : handler;
    const calls = new HandlerCalls(contexts);
    const run = new Run<Received>(environment, this.#runSource(policy), traced, policy, calls);
    this.#run = run;
    this.#calls = calls;
    this.#runFailure = undefined;
    // Start the run in a later microtask, after `#running` is assigned, because its first handler may call `close` at once.
    const running = Promise.resolve().then(() => run.done());
    this.#running = running;
    try {
      await running;
    } catch (error) {
      this.#runFailure = error;
      throw error;
    } finally {
      this.#running = undefined;
      if (!this.#stopping) this.#deliveries.takeBack();
      if (this.#fetcher.failure || calls.isClosedByHandler) await this.shutDown(DEFAULT_CLOSE_DEADLINE_MS);
    }
    if (this.#fetcher.failure) throw this.#fetcher.failure;
  }

  /**
   * Commits the acknowledged records of the partitions that this member holds. `onRebalance` reports the partitions that it lost before.
   * @throws {@link PartialCommitError} (STALE_MEMBER_EPOCH if another member has the partition); FlotillaError REQUEST_TIMED_OUT,
   *   UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH
   */
  async commit(options?: CallOptions): Promise<void> {
    await this.#commits.commit(readOptions(this.#cluster.observer, 'commit', options, callReads));
  }

  /** The partitions that this member holds now. */
  get partitions(): OwnedPartition[] {
    return [...this.#ownership.partitions].map((each) => ({
      topic: each.topic,
      partition: each.partition,
      position: each.position < 0 ? undefined : each.position,
      committed: each.committed < 0 ? undefined : each.committed,
      unacknowledged: each.acknowledgements.count,
      lag: each.lag,
    }));
  }

  /** @internal The number of bytes that were received but not yet read. */
  get unreadBytes(): number {
    return this.#fetcher.unreadBytes;
  }

  /** The number of records between the position and the high watermark, summed over all partitions that this member holds. */
  get lag(): number {
    return this.partitions.reduce((sum, { lag }) => sum + lag, 0);
  }

  /**
   * Moves the position of a partition that this member holds, forwards or backwards. The next commit stores the new position. Acknowledging
   * a record that was delivered before the seek has no effect. If calls overlap, the last call wins.
   * @throws FlotillaError INVALID_REQUEST (the partition is not held), REQUEST_TIMED_OUT (after 30 s), CLOSED
   */
  async seek(topic: string, partition: number, to: number | OffsetSpec): Promise<void> {
    this.#fetcher.assertOpen();
    const [target] = this.#select(topic, [partition]);
    const where = readSeek(to, 'The seek target');
    if (target !== undefined) await this.#fetcher.seek(target, where);
  }

  /** Stops delivery from the given partitions of a topic (default: all that are currently held). The member keeps the partitions. */
  pause(topic: string, partitions?: readonly number[]): void {
    for (const partition of this.#select(topic, partitions)) this.#fetcher.pause(partition);
  }

  /** Resumes delivery where `pause` stopped it. */
  resume(topic: string, partitions?: readonly number[]): void {
    for (const partition of this.#select(topic, partitions)) this.#fetcher.resume(partition);
  }

  /**
   * Replaces this member's `userData`. If it differs, the group runs its assignor again. The call does not wait for that.
   * @throws FlotillaError INVALID_REQUEST (more than 64 KiB), CLOSED
   */
  setUserData(userData: Uint8Array): void {
    this.#fetcher.assertOpen();
    this.#membership.setUserData(readUserData(userData, 'userData'));
  }

  /** Stops delivering records. Iterations and runs end when their current work is done. Call {@link close} afterwards. */
  stop(): void {
    this.#stopping = true;
    this.#fetcher.wake();
  }

  /**
   * Returns whether the subscription can get records, for a readiness probe. It asks the brokers, because a frozen cluster looks like an
   * idle one. It resolves within a second, and never rejects.
   */
  status(): Promise<Status> {
    return checkedStatus(this.#cluster.probe, () => this.ownStatus);
  }

  /** @internal The name of the consumer group. */
  get group(): string {
    return this.#settings.group;
  }

  /** @internal True once {@link run} has been called with a handler. */
  get hasHandler(): boolean {
    return this.#calls !== undefined;
  }

  /** @internal The subscription's status as far as it knows without asking the brokers. */
  get ownStatus(): Status {
    const { failure } = this.#fetcher;
    return workerStatus({
      subject: `The subscription of the group '${this.#settings.group}'`,
      failure: failure?.code === 'ABORTED' ? undefined : (failure ?? this.#runFailure),
      isClosed: this.#isClosed,
      isStopping: this.#stopping,
      isJoining: !this.#membership.isLive,
      trouble: this.#membership.trouble ?? this.#fetcher.trouble,
    });
  }

  /**
   * Waits for running handlers, commits the acknowledged records and leaves the group, so that other members take over immediately. It
   * never takes longer than `deadlineMs` (default 10,000), even if the whole cluster is down. Handlers get all of that time except its last
   * tenth, or its last second. Those that are still running then are logged as `handlers.abandoned`, and their signals fire.
   *
   * If a handler calls it, it resolves once the other handlers' records are committed. The caller's record is committed when its handler
   * returns, and `run` resolves after that. The body of a `for await` loop counts as a handler in all of this.
   */
  close(options?: { readonly deadlineMs?: number | undefined }): Promise<void> {
    const closed = this.shutDown(options?.deadlineMs ?? DEFAULT_CLOSE_DEADLINE_MS);
    return this.noteCloseByHandler() ? this.untilOthersAreStored() : closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** @internal Starts closing, if it has not started yet, and resolves when the subscription has fully closed. */
  shutDown(deadlineMs: number): Promise<void> {
    this.#closed ??= this.#close(new CloseDeadline(this.#cluster.environment, deadlineMs));
    return this.#closed;
  }

  /**
   * @internal Returns true if the caller is one of this subscription's handlers. If so, remembers not to wait for that handler in its
   * `close` call.
   */
  noteCloseByHandler(): boolean {
    return this.#activeCalls.noteCloseByHandler();
  }

  /** @internal For a `close` that a handler called: resolves once the other handlers have ended and their records are committed. */
  untilOthersAreStored(): Promise<void> {
    const closed = this.shutDown(DEFAULT_CLOSE_DEADLINE_MS);
    return this.#activeCalls.untilOthersAreStored(closed, () => this.#commits.commit({}));
  }

  /** The calls of the run in progress, or else the bodies of loops. */
  get #activeCalls(): HandlerCalls {
    return (this.#running && this.#calls) ?? this.#bodies;
  }

  #join(): void {
    if (this.#closed !== undefined) return;
    this.#membership.join();
    this.#idleMember.watch();
  }

  async #close(deadline: CloseDeadline): Promise<void> {
    this.stop();
    this.#release();
    this.#idleMember.close();
    // Let a new group's start be stored, so that its next run gets the records that arrive meanwhile.
    if (this.#firstStart) await deadline.wait(deadline.leftForHandlersMs, this.#firstStart);
    if (this.#running) await deadline.wait(deadline.leftForHandlersMs, this.#running);
    else if (this.#bodies.isRunning) await deadline.wait(deadline.leftForHandlersMs, this.#bodies.ended());
    logAbandoned(this.#cluster.observer.log, this.#settings.group, this.#activeCalls.records);
    this.#ownership.close();
    // Commit within a share of the remaining time, and keep the rest for leaving the group.
    const commitMs = deadline.leftMs * COMMIT_SHARE;
    await deadline.wait(commitMs, this.#commits.commit({ timeoutMs: commitMs }));
    this.#commits.close();
    await this.#membership.leave(deadline.leftMs);
    this.#deliveries.close();
    this.#fetcher.close();
    this.#run?.abandon();
    this.#isClosed = true;
    this.#onClosed();
  }

  #runSource({ deadLetter: topic = '' }: RunPolicy): RunSource<Received> {
    const { outbox } = this;
    const writer = this.#writer;
    const { observer } = this.#cluster;
    const { group } = this.#settings;
    const isStopping = () => this.#stopping || this.#fetcher.failure !== undefined;
    return {
      take: () => this.#deliveries.next() as Received | undefined,
      partitionCount: () => this.#ownership.partitionCount,
      // A commit holds at most MAX_RANGES ranges of finished offsets. If `process` lost one, it would write those records' outputs twice.
      maxRecordsOfPartition: outbox ? MAX_RANGES : Number.POSITIVE_INFINITY,
      defer: (partition, mayDrop) => this.#fetcher.defer(partition, mayDrop),
      undefer: (partition) => this.#fetcher.undefer(partition),
      changed: () => this.#fetcher.changed(),
      get stopping() {
        return isStopping();
      },
      get isFull() {
        return outbox?.isFull === true;
      },
      sendToDeadLetter: async (record, attempts, error) => {
        const letter = deadLetter(record, group, attempts, error, record.source.id);
        if ('deadLetters' in writer) await writer.deadLetters().send(topic, letter);
        else outbox?.add(record, [encodeOutput(topic, letter, this.#cluster.environment)]);
      },
      failed: (record, attempt, error, outcome) => {
        const failure = { group, topic: record.topic, partition: record.partition, offset: record.offset, attempt, outcome, error };
        observer.log[outcome === 'retry' ? 'info' : 'warn']('record.failed', failure);
        observer.publish('flotilla:failure', failure);
        if (outcome === 'skip') outbox?.add(record, []);
      },
      stalled: (handlers) => {
        const advice = `No handler of the group '${group}' has finished for a minute. Check that each handler resolves.`;
        observer.warnOnce('handlers.stalled', { group, handlers, advice });
      },
    };
  }

  #assigned(assignment: Assignment): void {
    try {
      this.#inContext(() => this.#settings.onAssignment?.({ partitions: flattenPartitions(assignment.partitions), data: assignment.data }));
    } catch (error) {
      this.#fetcher.fail(error);
    }
    this.#ownership.assigned(assignment);
    if (assignment.partitions.length === 0) this.#idleMember.watch();
  }

  /** Calls the application's listener. Newly assigned partitions are read only after it finishes. */
  #rebalanced(event: RebalanceEvent): void | Promise<void> {
    const done = this.#inContext(() => this.#settings.onRebalance(event));
    if (event.kind !== 'assigned' || !(done instanceof Promise)) return done;
    const { environment, observer } = this.#cluster;
    const timer = environment.after(LONG_MS, () => {
      const advice = `onRebalance has not finished after ${LONG_MS / 1_000} s. The assigned partitions deliver no records until it does.`;
      observer.log.warn('rebalance-listener.stalled', { ...event, advice });
    });
    return done.finally(() => timer.cancel());
  }

  #iterate<T extends { ack(): void }>(loop: Loop, next: () => T | undefined): AsyncIterableIterator<T> {
    const auto = this.#settings.ack === 'auto';
    let last: T | undefined;
    this.#runFailure = undefined;
    const take = () => {
      if (this.#running) throw new FlotillaError('INVALID_REQUEST', 'A run is consuming this subscription. Await it before you iterate.');
      if (auto) last?.ack();
      last = next();
      return last;
    };
    const source: LoopSource<T> = {
      ...this.#fetcher.iterate(take, () => this.#stopping),
      return: () => {
        if (auto && last) this.#deliveries.takeBack();
        last = undefined;
        return Promise.resolve({ done: true, value: undefined });
      },
    };
    return loop.follow(source, () => this.#closed);
  }

  #iterateRecords(loop: Loop): AsyncIterableIterator<Received> {
    return this.#iterate(loop, () => {
      const record = this.#stopping ? undefined : this.#deliveries.nextRecord();
      if (record === undefined) return undefined;
      this.#cluster.tracing?.receive(record, this.#settings.group);
      loop.deliver(record.topic, record.partition, record.offset);
      return record as Received;
    });
  }

  #select(topic: string, partitions: readonly number[] | undefined): AssignedPartition[] {
    const chosen = readPartitions(topic, partitions);
    const held = [...this.#ownership.partitions].filter((each) => each.topic === topic && each.owned);
    if (chosen === undefined) return held;
    return chosen.map((partition) => {
      const found = held.find((each) => each.partition === partition);
      if (found) return found;
      throw new FlotillaError('INVALID_REQUEST', `This member does not currently hold ${topic}-${partition}.`);
    });
  }
}
