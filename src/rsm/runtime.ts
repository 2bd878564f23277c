/**
 * The runtime for replicated state machines, shared by the metadata quorum, the group coordinators and the transaction coordinators. Kafka
 * implements the same design twice, as QuorumController and CoordinatorRuntime.
 *
 * On the leader, an operation runs on the newest state, which is the applied state plus the pending records. Its records become one entry,
 * and its response is parked until that entry is applied. A leader that steps down drops its pending operations. All replicas apply the
 * same entries in the same order, so they all have the same state.
 *
 * The state is checkpointed lazily, together with its index, in one value of the StateStore (hazard B28). A restart loads the checkpoint
 * and reads the rest from the log.
 */

import { assert, must } from '../base/assert.ts';
import { runInSlices, runToEnd, type Sliced } from '../base/effort.ts';
import type { StateStore, Timer } from '../base/environment.ts';
import { FlotillaError, messageOf, sentenceOf } from '../base/errors.ts';
import { decodeConfiguration } from '../entry/configuration.ts';
import { type Entry, EntryKind } from '../entry/entry.ts';
import type { Leadership, ReplicaOwner } from '../raft/types.ts';
import { decodeCheckpoint, encodeCheckpoint } from './checkpoint.ts';
import { decodeRecords, encodeRecords } from './codec.ts';
import { PendingOperations } from './pending.ts';
import type { Committed, CommittedLog, Operation, RuntimeOptions, StateMachine, StateMachineReplica } from './types.ts';

/** The default size limit for an operation's entry. Entries are copied to every follower and held in memory. */
export const MAX_OPERATION_BYTES = 1 << 20;
/** A checkpoint is written once this many entries have been applied since the last one. */
export const CHECKPOINT_ENTRIES = 1_000;
/** A checkpoint is also written this long after the first entry that no checkpoint covers yet. */
export const CHECKPOINT_IDLE_MS = 5_000;
const REPLAY_PAGE_BYTES = 1 << 20;

/**
 * Runs one state machine on one replica. It first *replays* the log after its checkpoint, and then applies entries as they commit. It is
 * *active*, and accepts operations, while its replica leads and has applied all entries of earlier leaders. It stops permanently when it is
 * closed or cannot apply an entry.
 */
export class StateMachineRuntime<State, R, Delta> implements ReplicaOwner {
  readonly #options: RuntimeOptions<State, R, Delta>;
  readonly #pending: PendingOperations;
  #replica: StateMachineReplica | undefined;
  #leadership: Leadership = { role: 'follower', term: 0, leader: undefined, ready: false };
  #active = false;

  #state: State;
  #appliedIndex: number;
  /** The applied state plus all pending records. It equals #state when nothing is pending. */
  #newest: State;

  /** The commit index as reported by the host. It is ahead of #appliedIndex while the log is being replayed. */
  #knownCommit = 0;
  #replaying = false;
  readonly #closeRequested = new AbortController();
  #checkpointIndex: number;
  #checkpointing: Promise<void> | undefined;
  #checkpointTimer: Timer | undefined;
  #failure: Error | undefined;
  #closing: Promise<void> | undefined;

  /** Loads the newest checkpoint. The caller must `attach` the replica next. */
  static async load<State, R, Delta>(options: RuntimeOptions<State, R, Delta>): Promise<StateMachineRuntime<State, R, Delta>> {
    const bytes = await readCheckpoint(options);
    if (bytes === undefined) return new StateMachineRuntime(options, options.machine.empty, 0);
    const { index, state } = decodeCheckpoint(bytes);
    return new StateMachineRuntime(options, options.machine.decodeState(state), index);
  }

  private constructor(options: RuntimeOptions<State, R, Delta>, state: State, appliedIndex: number) {
    this.#options = options;
    this.#state = state;
    this.#newest = state;
    this.#appliedIndex = appliedIndex;
    this.#checkpointIndex = appliedIndex;
    this.#pending = new PendingOperations(options.environment);
  }

  /** Binds the replica (ReplicaOptions.owner) and replays the entries of its log after the checkpoint. */
  attach(replica: StateMachineReplica): this {
    assert(this.#replica === undefined, 'a runtime has one replica', this.#options.name);
    this.#replica = replica;
    this.#adopt(replica);
    void this.#replay(replica);
    return this;
  }

  /** The applied state, which reflects only committed entries. */
  get state(): State {
    return this.#state;
  }

  /** The state including pending records. The leader's next entry builds on it. */
  get newest(): State {
    return this.#newest;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  get leadership(): Leadership {
    return this.#leadership;
  }

  /** True while operations are accepted: this replica leads, the no-op of its term has committed, and all earlier entries are applied. */
  get active(): boolean {
    return this.#active;
  }

  /**
   * Runs the operation on the newest state, and resolves once its records are committed and applied.
   *
   * An operation that has no records, or is refused, is answered only once everything that it saw has committed and a majority has
   * confirmed this leader. A deposed leader would otherwise answer from stale state (hazard B19).
   *
   * Rejects with:
   * - any error that the operation throws.
   * - `notLeader` if this replica is not the leader or steps down. The records may still commit.
   * - THROTTLING_QUOTA_EXCEEDED.
   * - REQUEST_TIMED_OUT or ABORTED. The records may still commit.
   */
  async run<Response>(operation: Operation<State, R, Response>, signal: AbortSignal): Promise<Committed<Response>> {
    if (signal.aborted) throw new FlotillaError('ABORTED', 'The call was aborted before it began.');
    if (this.#failure !== undefined) throw this.#notLeader(`stopped: ${sentenceOf(this.#failure)}`);
    if (!this.#active) throw this.#notLeader(this.#whyNotActive());
    this.#pending.checkCapacity();
    const decided = decide(operation, this.#newest);
    if ('refusal' in decided) {
      await this.#confirmed(undefined, signal);
      throw decided.refusal;
    }
    const { records, response } = decided;
    if (records.length === 0) return this.#confirmed(response, signal);
    const { machine, checksum, maxOperationBytes = MAX_OPERATION_BYTES } = this.#options;
    const payload = encodeRecords(machine.codec, records);
    if (payload.length > maxOperationBytes) {
      throw new FlotillaError(
        'INVALID_REQUEST',
        `The request takes ${payload.length} bytes of ${this.#options.name} log, but at most ${maxOperationBytes} are allowed. Split it.`,
      );
    }
    // Apply before proposing, so that records that cannot be applied never reach the log.
    const next = machine.apply(this.#newest, (this.#pending.last?.index ?? this.#appliedIndex) + 1, records).state;
    const replica = must(this.#replica, 'active without a replica');
    const { index, term } = this.#propose(replica, payload, checksum(payload));
    this.#newest = next;
    return this.#pending.park(index, term, response, signal);
  }

  /**
   * Returns a response that writes nothing to the log, once it is safe to send. Two things must hold: all pending entries that the
   * operation saw have committed, and a ReadIndex round that starts now confirms that this replica still leads.
   *
   * The commit alone is not enough. It may result from old acknowledgements, and another leader may have been elected since.
   */
  async #confirmed<Response>(response: Response, signal: AbortSignal): Promise<Committed<Response>> {
    const { last } = this.#pending;
    const decided = { response, index: last?.index ?? this.#appliedIndex };
    const committed = last === undefined ? decided : this.#pending.park(last.index, last.term, response, signal);
    const confirmed = must(this.#replica, 'active without a replica').readIndex(signal);
    try {
      const [answer] = await Promise.all([committed, confirmed]);
      return answer;
    } catch (error) {
      throw this.#notLeaderIf(error);
    }
  }

  #propose(replica: StateMachineReplica, payload: Uint8Array, payloadChecksum: number): { readonly index: number; readonly term: number } {
    try {
      return replica.propose({ kind: EntryKind.batch, payload, recordCount: 0, payloadChecksum }, true);
    } catch (error) {
      throw this.#notLeaderIf(error);
    }
  }

  /** Converts the replica's NOT_LEADER_OR_FOLLOWER into the error code that this state machine's clients expect. */
  #notLeaderIf(error: unknown): unknown {
    return error instanceof FlotillaError && error.code === 'NOT_LEADER_OR_FOLLOWER' ? this.#notLeader(error.message) : error;
  }

  // ReplicaOwner, called by the Raft host in log order.

  apply(entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last === undefined) return;
    this.#knownCommit = Math.max(this.#knownCommit, last.index);
    if (this.#closed || this.#failure !== undefined || this.#replaying) return;
    const first = must(entries[0], 'entries are not empty').index;
    if (first > this.#appliedIndex + 1) {
      void this.#replay(must(this.#replica, 'entries before the replica was attached'));
      return;
    }
    this.#guard(() => this.#applyAll(entries));
  }

  leadershipChanged(leadership: Leadership): void {
    this.#leadership = leadership;
    // The Raft host may report `ready` before it delivers the entries up to this term's no-op. Record the commit index now, so that
    // operations wait until those entries are applied.
    if (leadership.ready) this.#knownCommit = Math.max(this.#knownCommit, this.#replica?.commitIndex ?? 0);
    const stillLeads = leadership.role === 'leader' && leadership.ready;
    const last = this.#pending.last;
    if (!stillLeads || (last !== undefined && last.term !== leadership.term)) this.#dropPending('stepped down');
    this.#updateActive();
    this.#options.observer.leadershipChanged?.();
  }

  appended(): void {}

  async restored(): Promise<void> {
    const replica = must(this.#replica, 'a snapshot before the replica was attached');
    this.#dropPending('got a snapshot');
    this.#guard(() => this.#adopt(replica));
  }

  truncated(index: number): void {
    const last = this.#pending.last;
    if (last !== undefined && last.index > index) this.#dropPending('stepped down');
  }

  progressed(): void {}

  /** Writes a last checkpoint and stops. Parked responses reject. A repeated call resolves when the first one does. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  get #closed(): boolean {
    return this.#closeRequested.signal.aborted;
  }

  async #close(): Promise<void> {
    this.#closeRequested.abort();
    this.#checkpointTimer?.cancel();
    this.#dropPending('closed');
    await this.#checkpointing;
    if (this.#failure === undefined && this.#appliedIndex > this.#checkpointIndex) await this.#writeCheckpoint();
  }

  /** Writes the applied state now. Resolves once a checkpoint holds it, or the replica has stopped. */
  async checkpoint(): Promise<void> {
    const index = this.#appliedIndex;
    while (this.#checkpointIndex < index && this.#failure === undefined) await (this.#checkpointing ?? this.#startCheckpoint());
  }

  /**
   * Connects the runtime to the replica's log. If the next entry to apply is no longer in the log, restores the state from the log's
   * snapshot.
   */
  #adopt({ log }: StateMachineReplica): void {
    const { machine, observer } = this.#options;
    this.#knownCommit = log.lastIndex;
    log.snapshotSource = (_offset, index) =>
      index === this.#appliedIndex && this.#failure === undefined && this.#mayCheckpoint
        ? encodeCheckpoint(index, machine.encodeState(this.#state))
        : undefined;
    const isGone = this.#appliedIndex + 1 < log.firstReplicableIndex;
    const isBehind = this.#options.store === undefined && (log.snapshot?.index ?? 0) > this.#appliedIndex;
    if (!(isGone || isBehind) || this.#closed) return;
    const { index, state } = decodeCheckpoint(must(log.snapshot, 'a log whose beginning is gone has a checkpoint').state);
    this.#state = machine.decodeState(state);
    this.#newest = this.#state;
    this.#appliedIndex = index;
    observer.restored(this.#state);
    this.#scheduleCheckpoint();
  }

  #applyAll(entries: readonly Entry[]): void {
    for (const entry of entries) if (entry.index > this.#appliedIndex) this.#applyOne(entry);
    if (this.#pending.last === undefined) this.#newest = this.#state;
    this.#updateActive();
    this.#scheduleCheckpoint();
  }

  #applyOne(entry: Entry): void {
    assert(entry.index === this.#appliedIndex + 1, 'entries apply without gaps', { applied: this.#appliedIndex, entry: entry.index });
    const { machine, observer } = this.#options;
    const records = entryRecords(machine, entry);
    const applied = machine.apply(this.#state, entry.index, records);
    // Raft's own entries did not pass through run(), so the newest state does not include them yet.
    if (entry.kind === EntryKind.config && records.length > 0) this.#newest = machine.apply(this.#newest, entry.index, records).state;
    this.#state = applied.state;
    this.#appliedIndex = entry.index;
    observer.applied(applied);
    this.#pending.complete(entry.index, entry.term);
  }

  /** Reads committed entries from the log until it has caught up. Meanwhile, `apply` only records the commit index. */
  async #replay(replica: StateMachineReplica): Promise<void> {
    this.#replaying = true;
    try {
      while (!this.#closed && this.#appliedIndex < this.#knownCommit) {
        const entries = await this.#readOn(replica.log);
        if (this.#closed) return;
        const committed = entries.filter((entry) => entry.index <= this.#knownCommit);
        if (committed.length === 0) await new Promise<void>((resolve) => this.#options.environment.after(1, resolve));
        else this.#applyAll(committed);
      }
    } catch (error) {
      // Ignore errors after close, because the log may be closed too.
      if (!this.#closed) this.#fail(error);
    } finally {
      this.#replaying = false;
    }
    this.#updateActive();
  }

  /** Reads the next entries to apply. Returns none while a snapshot is replacing the log. */
  async #readOn(log: CommittedLog): Promise<readonly Entry[]> {
    try {
      return await log.readEntries(this.#appliedIndex + 1, REPLAY_PAGE_BYTES);
    } catch (error) {
      if (error instanceof FlotillaError && error.retriable) return [];
      throw error;
    }
  }

  #guard(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    if (this.#failure !== undefined) return;
    const name = this.#options.name;
    this.#failure = new Error(`${name}: cannot apply entry ${this.#appliedIndex + 1}: ${sentenceOf(error)}`, { cause: error });
    this.#checkpointTimer?.cancel();
    this.#options.logger.error('state-machine.stopped', { name, index: this.#appliedIndex + 1, error: messageOf(error) });
    this.#dropPending('stopped');
    this.#options.observer.failed(this.#failure);
  }

  #updateActive(): void {
    const { role, ready } = this.#leadership;
    const caughtUp = !this.#replaying && this.#appliedIndex >= this.#knownCommit;
    // Once active, stay active without being caught up. Any committed but unapplied entry is this leader's own and is already in `#newest`.
    const active = role === 'leader' && ready && !this.#closed && this.#failure === undefined && (this.#active || caughtUp);
    if (active === this.#active) return;
    this.#active = active;
    this.#newest = this.#state;
    this.#options.observer.activeChanged(active);
  }

  #dropPending(reason: string): void {
    const error = this.#notLeader(`${reason} while the operation was pending. It may have been committed, so check before you retry.`);
    this.#newest = this.#state;
    // Report that the runtime is inactive even if this replica already leads again. It may have lost and regained leadership between two
    // notifications, and observers must discard their state in that case too.
    if (this.#active) {
      this.#active = false;
      this.#options.observer.activeChanged(false);
    }
    this.#pending.rejectAll(error);
  }

  #notLeader(reason: string): FlotillaError {
    return new FlotillaError(this.#options.notLeader, `${this.#options.name}: ${reason}`);
  }

  #whyNotActive(): string {
    const { role, leader, ready } = this.#leadership;
    if (role === 'leader' && (!ready || !this.#active)) return 'this broker was just elected and is not ready yet.';
    return leader === undefined ? 'no leader is known.' : `broker ${leader.brokerId} is the leader.`;
  }

  #scheduleCheckpoint(): void {
    if (
      this.#options.store === undefined ||
      this.#closed ||
      this.#failure !== undefined ||
      this.#checkpointing !== undefined ||
      this.#appliedIndex === this.#checkpointIndex
    )
      return;
    if (this.#appliedIndex - this.#checkpointIndex >= CHECKPOINT_ENTRIES) {
      void this.#startCheckpoint();
    } else {
      this.#checkpointTimer ??= this.#options.environment.after(CHECKPOINT_IDLE_MS, () => void this.#startCheckpoint());
    }
  }

  async #startCheckpoint(): Promise<void> {
    this.#checkpointTimer?.cancel();
    this.#checkpointTimer = undefined;
    this.#checkpointing = this.#writeCheckpoint();
    try {
      await this.#checkpointing;
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#checkpointing = undefined;
    }
    this.#scheduleCheckpoint();
  }

  get #mayCheckpoint(): boolean {
    return this.#options.mayCheckpoint?.(this.#state) ?? true;
  }

  async #writeCheckpoint(): Promise<void> {
    const { name, machine, store, checksum } = this.#options;
    const index = this.#appliedIndex;
    if (!this.#mayCheckpoint) {
      // Count it as written, so that the next attempt waits for new entries.
      this.#checkpointIndex = index;
      return;
    }
    const encoding = machine.encodeStateInSlices?.(this.#state);
    const value = encodeCheckpoint(index, encoding === undefined ? machine.encodeState(this.#state) : await this.#finish(encoding));
    await store?.write([
      { key: storeKey(name), value },
      { key: checksumKey(name), value: checksumOf(value, checksum) },
    ]);
    this.#checkpointIndex = index;
  }

  /**
   * Runs an encoding in slices. Entries may be applied between them, because a state is immutable. Once the runtime closes, the rest runs
   * without pauses.
   */
  async #finish(encoding: Sliced<Uint8Array>): Promise<Uint8Array> {
    const finished = await runInSlices(encoding, this.#options.environment, this.#closeRequested.signal);
    return finished?.result ?? runToEnd(encoding);
  }
}

/** Returns the state machine's records for a committed entry. */
export function entryRecords<State, R, Delta>(machine: StateMachine<State, R, Delta>, { kind, payload }: Entry): readonly R[] {
  if (kind === EntryKind.batch) return decodeRecords(machine.codec, payload);
  return kind === EntryKind.config ? (machine.configured?.(decodeConfiguration(payload)) ?? []) : [];
}

/** Runs the operation. A FlotillaError is a refusal to report to the client, and counts as a decision. Other errors propagate. */
function decide<State, R, Response>(
  operation: Operation<State, R, Response>,
  state: State,
): ReturnType<typeof operation> | { readonly refusal: FlotillaError } {
  try {
    return operation(state);
  } catch (error) {
    if (error instanceof FlotillaError) return { refusal: error };
    throw error;
  }
}

/** Deletes the checkpoint of a deleted replica, so that a later replica starts from its own log. */
export async function forgetCheckpoint(store: StateStore, name: string): Promise<void> {
  await store.write([storeKey(name), checksumKey(name)].map((key) => ({ key, value: undefined })));
}

function storeKey(name: string): string {
  return `rsm/${name}/checkpoint`;
}

/**
 * Returns the store key of the checkpoint's checksum. It is written in the same batch as the checkpoint, because the store may not notice
 * corruption.
 */
function checksumKey(name: string): string {
  return `rsm/${name}/checkpoint-crc32`;
}

function checksumOf(value: Uint8Array, checksum: (payload: Uint8Array) => number): Uint8Array {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setUint32(0, checksum(value));
  return bytes;
}

/** Reads and verifies the checkpoint. Returns undefined if it is missing or corrupt, in which case the state is rebuilt from the log. */
async function readCheckpoint<State, R, Delta>({
  name,
  store,
  checksum,
  logger,
}: RuntimeOptions<State, R, Delta>): Promise<Uint8Array | undefined> {
  if (store === undefined) return undefined;
  const value = await store.get(storeKey(name));
  const stated = await store.get(checksumKey(name));
  if (value === undefined) return undefined;
  const actual = checksumOf(value, checksum);
  // A missing checksum also counts as corruption, because one fault may have hit both values.
  if (stated?.length === actual.length && stated.every((byte, at) => byte === actual[at])) return value;
  logger.error('checkpoint.damaged', { name, advice: 'The state is rebuilt from the log.' });
  return undefined;
}
