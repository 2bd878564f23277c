/**
 * Talks to a group's coordinator for all of the group's queues on this broker. It takes permits only while a worker's request is being
 * served, and returns unused ones at once. For waiting workers it asks for a turn instead, which is a notice that permits are free.
 */
import type { Environment } from '../../../base/environment.ts';
import type { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId } from '../../../base/ids.ts';
import { pause } from '../../../base/pause.ts';
import { withTimeout } from '../../../base/timeout.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import { partitionKey } from '../../../coordinator/group/state/partition-key.ts';
import type { Gate, GateClient } from './gate.ts';
import { type LimitPeer, PERMIT_MS, PROBLEM_AFTER_MS, type Sender, TURN_WAIT_MS } from './protocol.ts';

const RETRY_MS = 100;
/** A request waits this long for a partition's earlier changes to commit. */
const COMMIT_MS = 500;
/** A problem with the group's limits is shown to operators for this long after the last call to the coordinator that observed it. */
const PROBLEM_MS = 15_000;
/** The most permits that one request asks for on a partition. No partition can have more locks than this. */
const MAX_WANTED = 100_000;

/** What a broker needs to ask a group's coordinator for permits to lock records, if the group has a rate or concurrency limit. */
export interface PermitClientOptions {
  readonly environment: Environment;
  readonly brokerId: BrokerId;
  readonly metadataVersion: () => number;
  /** @throws COORDINATOR_NOT_AVAILABLE. */
  readonly coordinatorOf: (groupId: string) => LimitPeer;
  readonly failureOf: (error: unknown) => FlotillaError;
}

/** A worker's request that is waiting for permits. */
interface PermitDemand {
  readonly gates: readonly Gate[];
  readonly maxRecords: number;
  readonly select: () => Promise<void>;
}

export function keyOf({ topicId, partition }: Partition): string {
  return partitionKey(topicId, partition);
}

/**
 * Collects workers' requests into rounds, with one call to the coordinator in each. Only one round runs at a time. While the coordinator
 * does not answer, requests proceed without permits, and so take no records.
 */
export class PermitClient implements GateClient {
  readonly gates = new Set<Gate>();
  readonly #options: PermitClientOptions;
  readonly #groupId: string;
  readonly #closing = new AbortController();
  readonly #demands: PermitDemand[] = [];
  /** The gates (one for each partition) that wait to hear that permits are free. `#wait` is the newest call that waits on their behalf. */
  readonly #waiting = new Set<Gate>();
  #wait: { isSent: boolean } | undefined;
  #isRunning = false;
  #unused = 0;
  #failingSinceMs: number | undefined;
  #problem = { text: '', atMs: 0 };

  constructor(options: PermitClientOptions, groupId: string) {
    this.#options = options;
    this.#groupId = groupId;
  }

  get problem(): string {
    return this.#options.environment.monotonicMs() - this.#problem.atMs < PROBLEM_MS ? this.#problem.text : '';
  }

  /**
   * Asks the coordinator for permits to lock records in these queues, and calls `select` while the permits are valid. There may be none.
   */
  async withPermits<T>(all: readonly Gate[], maxRecords: number, select: () => Promise<T>): Promise<T> {
    // While the coordinator is failing, proceed without permits, which locks no records. The worker's request may also carry
    // acknowledgements, and those must not wait for the coordinator.
    if (this.#failingSinceMs !== undefined) {
      for (const gate of all) unanswered(gate);
      this.reportSoon();
      return select();
    }
    const gates = await this.#committed(all);
    return new Promise((resolve, reject) => {
      this.#demands.push({ gates, maxRecords, select: () => select().then(resolve, reject) });
      this.reportSoon();
    });
  }

  reportSoon(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#options.environment.nextTurn(() => void this.#run());
  }

  awaitTurn(gate: Gate): void {
    if (this.#waiting.has(gate)) return;
    this.#waiting.add(gate);
    if (this.#wait?.isSent === false) return;
    const wait = { isSent: false };
    this.#wait = wait;
    this.#options.environment.nextTurn(() => void this.#awaitTurns(wait));
  }

  close(): void {
    this.#closing.abort();
  }

  /**
   * Waits briefly for the partitions' pending changes to commit, so that the worker's own acknowledgements first free room under the limit.
   * Returns the gates of the partitions that committed in time.
   *
   * A slower partition gets no permits. Its locks would pile up uncommitted, and their records would later be delivered in one burst.
   */
  async #committed(gates: readonly Gate[]): Promise<Gate[]> {
    const ready: Gate[] = [];
    const commits = () => Promise.allSettled(gates.map((gate) => gate.queue.context.writer.committed().then(() => ready.push(gate))));
    await withTimeout(this.#options.environment, COMMIT_MS, this.#closing.signal, 'a commit', commits).catch(this.#options.failureOf);
    return [...ready];
  }

  /**
   * Calls the coordinator repeatedly, until there are no permits to ask for and no locks to report. The calls never overlap, because each
   * call gives up the permits from the previous one.
   */
  async #run(): Promise<void> {
    while (this.#demands.length > 0 || this.#unused > 0 || this.#owing().length > 0) {
      const demands = this.#demands.splice(0);
      let taken = await this.#take(demands);
      // Asks again if the coordinator counted our locks during the call, which invalidates the permits of that call. This happens at a
      // group's first request.
      if (taken.isSuperseded && taken.permits === 0) taken = await this.#take(demands);
      if (this.#failingSinceMs !== undefined) demands.push(...this.#demands.splice(0));
      await Promise.all(demands.map(({ select }) => select()));
      this.#unused = taken.gates.reduce((left, gate) => left - gate.dropPermits(), taken.permits);
      for (const { queue } of taken.gates) queue.wakeWorkers();
      if (this.#failingSinceMs !== undefined) await pause(this.#options.environment, RETRY_MS, this.#closing.signal);
    }
    this.#isRunning = false;
  }

  #owing(): Gate[] {
    return [...this.gates].filter(({ owesReport }) => owesReport);
  }

  async #take(demands: readonly PermitDemand[]): Promise<{ gates: Gate[]; permits: number; isSuperseded: boolean }> {
    const asked = new Map(this.#owing().map((gate) => [gate, 0]));
    for (const { gates, maxRecords } of demands)
      for (const gate of gates) if (gate.mode === 'permits') asked.set(gate, Math.min(MAX_WANTED, (asked.get(gate) ?? 0) + maxRecords));
    const sent = Array.from(asked, ([gate, most]) => {
      return { gate, report: gate.report(most && Math.max(0, Math.min(most, gate.queue.available(most)))) };
    });
    const maxPermits = demands.reduce((sum, { maxRecords }) => sum + maxRecords, 0);
    const request = { reports: sent.map(({ report }) => report), maxPermits, unused: this.#unused };
    const response = await this.#call(PERMIT_MS, (peer, sender, signal) => peer.takePermits({ ...sender, ...request }, signal));
    const permits = response?.permits.reduce((sum, each) => sum + each, 0) ?? 0;
    let isSuperseded = false;
    for (const [at, { gate, report }] of sent.entries()) {
      const own = response?.permits[at];
      if (own === undefined) unanswered(gate);
      else if (!gate.granted(report, own)) isSuperseded = true;
      else if (own < report.wanted && permits < maxPermits) gate.heldBack();
    }
    return { gates: [...asked.keys()], permits, isSuperseded };
  }

  async #awaitTurns(wait: { isSent: boolean }): Promise<void> {
    wait.isSent = true;
    const gates = new Map(Array.from(this.#waiting, (gate) => [keyOf(gate.queue.context.partition), gate]));
    const partitions = [...gates.keys()];
    const response = await this.#call(2 * TURN_WAIT_MS, (peer, sender, signal) => peer.awaitTurns({ ...sender, partitions }, signal));
    if (response === undefined) await pause(this.#options.environment, RETRY_MS, this.#closing.signal);
    for (const turn of response?.turns ?? []) gates.get(turn.partition)?.beginTurn(turn);
    if (this.#wait !== wait) return;
    this.#waiting.clear();
    // Wakes the queues that waited. A queue that still has records and waiting workers then asks the coordinator again.
    for (const gate of gates.values()) {
      if (!response?.turns.length) gate.heldBack();
      gate.queue.wakeWorkers();
    }
  }

  /** Calls the coordinator, and records any problem for operators. Resolves with undefined if the call fails. */
  async #call<Response extends { readonly problem: string }>(
    timeoutMs: number,
    send: (peer: LimitPeer, sender: Sender, signal: AbortSignal) => Promise<Response>,
  ): Promise<Response | undefined> {
    const { environment, brokerId, metadataVersion, coordinatorOf, failureOf } = this.#options;
    if (this.#closing.signal.aborted) return undefined;
    const sender = { groupId: this.#groupId, brokerId, metadataVersion: metadataVersion() };
    try {
      const response = await withTimeout(environment, timeoutMs, this.#closing.signal, 'asking for permits', (signal) =>
        send(coordinatorOf(this.#groupId), sender, signal),
      );
      this.#failingSinceMs = undefined;
      this.#problem = { text: response.problem, atMs: environment.monotonicMs() };
      return response;
    } catch (error) {
      const text = `Broker ${brokerId} gets no permits from the group's coordinator, so it starts no job. ${failureOf(error).message}`;
      const atMs = environment.monotonicMs();
      this.#failingSinceMs ??= atMs;
      if (atMs - this.#failingSinceMs >= PROBLEM_AFTER_MS) this.#problem = { text, atMs };
      return undefined;
    }
  }
}

/** Notes that a queue's lock report got no answer, so that the queue keeps reporting until the coordinator answers. */
function unanswered(gate: Gate): void {
  gate.reportedLocks = Number.POSITIVE_INFINITY;
  gate.heldBack();
}

/**
 * Calls `select`, which locks records in these queues of one group. If the group has limits, it first gets permits from the coordinator.
 */
export function withPermits<T>(gates: readonly Gate[], maxRecords: number, select: () => Promise<T>): Promise<T> {
  const limited = gates.filter((gate) => maxRecords > 0 && gate.mode === 'permits' && gate.queue.available(1) > 0);
  const [client] = limited.map((gate) => gate.client);
  return client === undefined ? select() : client.withPermits(limited, maxRecords, select);
}
