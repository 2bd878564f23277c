/**
 * The connectors' definitions. Any worker may change one, without a leader: it takes the writers' transactional id, reads to the end, and
 * writes in a transaction. If another worker takes the id meanwhile, the commit fails and the change starts again.
 */
import { abortable, abortError } from '../../base/abort.ts';
import { backoffMs } from '../../base/backoff.ts';
import { FlotillaError } from '../../base/errors.ts';
import { randomUuid } from '../../base/ids.ts';
import { pause } from '../../base/pause.ts';
import type { Transaction } from '../../client/index.ts';
import { type Access, CompactedLog } from './compacted-log.ts';
import { type Definition, slotCount } from './definition.ts';
import { CONFIGS_TOPIC, CONFIGS_WRITER, writerOf } from './names.ts';

/**
 * Returns the new definition, undefined to delete it, or `current` to leave it. It may be called several times. `stamp` is greater than in
 * any earlier change. What it writes through `tx` commits only if no definition has changed since `current` was read.
 */
export type Change = (
  current: Definition | undefined,
  stamp: number,
  tx: Transaction,
) => Definition | undefined | Promise<Definition | undefined>;

/** With the longest names, this many just fit into the list of the workers' group. */
export const MAX_CLUSTER_TASKS = 6_000;
const MAX_WAITING = 1_000;
const MAX_ATTEMPTS = 50;
/** A worker that dies in a change holds up the readers of offsets for at most this long. */
const TRANSACTION_TIMEOUT_MS = 15_000;

/** Whether a transaction failed for a reason that a new producer does not meet again. */
export function isTransactionLost(error: unknown): boolean {
  const lost = /^(?:PRODUCER_FENCED|TRANSACTION_(?:ABORTED|OUTCOME_UNKNOWN)|INVALID_(?:PRODUCER_(?:EPOCH|ID_MAPPING)|TXN_STATE))$/;
  return error instanceof FlotillaError && lost.test(error.code);
}

export class ConfigLog extends CompactedLog<Definition> {
  readonly #access: Access;
  /** The changes of one worker take turns, so that they do not fence each other. */
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;

  constructor(access: Access) {
    super(access, CONFIGS_TOPIC);
    this.#access = access;
  }

  /** Resolves with the definition after the change. @throws what `change` throws; FlotillaError REQUEST_TIMED_OUT, ABORTED */
  async update(name: string, change: Change, signal: AbortSignal): Promise<Definition | undefined> {
    if (this.#waiting >= MAX_WAITING)
      throw new FlotillaError('THROTTLING_QUOTA_EXCEEDED', `${MAX_WAITING} changes of connectors are waiting. Try again later.`);
    this.#waiting++;
    const done = this.#last.then(() => this.#update(name, change, signal)).finally(() => this.#waiting--);
    this.#last = done.catch(() => {});
    return abortable(done, signal);
  }

  /** Resolves when no task of a source that has started so far can commit. */
  async fenceTasks(name: string, { type, unfenced }: Definition, signal: AbortSignal): Promise<void> {
    for (let task = 0; type === 'source' && task < unfenced; task++) {
      await using producer = this.#access.client.producer({ transactionalId: writerOf(name, task) });
      await producer.initTransactions({ signal });
    }
  }

  async #update(name: string, change: Change, signal: AbortSignal): Promise<Definition | undefined> {
    const { environment } = this.#access;
    const attempt = { id: randomUuid(() => environment.uint32()), hasDeleted: false };
    for (let failures = 0; ; failures++) {
      try {
        const definition = await this.#attempt(name, change, attempt, signal);
        await this.sync(signal);
        return definition;
      } catch (error) {
        if (!isTransactionLost(error)) throw error;
        if (failures === MAX_ATTEMPTS)
          throw new FlotillaError('REQUEST_TIMED_OUT', 'Other workers keep changing connectors. Try again.', { cause: error });
      }
      await pause(environment, backoffMs(failures, environment), signal, abortError);
    }
  }

  async #attempt(name: string, change: Change, attempt: { readonly id: string; hasDeleted: boolean }, signal: AbortSignal) {
    await using producer = this.#access.client.producer({ transactionalId: CONFIGS_WRITER, transactionTimeoutMs: TRANSACTION_TIMEOUT_MS });
    await producer.initTransactions({ signal });
    await this.sync(signal);
    const current = this.entries.get(name);
    if (current === undefined ? attempt.hasDeleted : current.change === attempt.id) return current;
    const write = async (tx: Transaction) => {
      const next = await change(current, this.version + 1, tx);
      if (next === current) return current;
      this.#checkRoom(slotCount(next) - slotCount(current));
      attempt.hasDeleted = next === undefined;
      await tx.send(CONFIGS_TOPIC, { key: name, value: next === undefined ? null : JSON.stringify({ ...next, change: attempt.id }) });
      return next;
    };
    return await producer.transaction(write, { signal });
  }

  #checkRoom(added: number): void {
    const total = [...this.entries.values()].reduce((sum, each) => sum + slotCount(each), added);
    if (added <= 0 || total <= MAX_CLUSTER_TASKS) return;
    const advice = 'Lower tasks.max, or stop another connector.';
    throw new FlotillaError('POLICY_VIOLATION', `The cluster would have ${total} tasks, and the limit is ${MAX_CLUSTER_TASKS}. ${advice}`);
  }
}
