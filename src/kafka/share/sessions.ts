/**
 * Share sessions (KIP-932): the partitions that a member fetches from this broker. A session ends with its connection, and its records are
 * then released.
 */

import { onAbort } from '../../base/abort.ts';
import { byIdentity } from '../../base/cache.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { ServedOperations } from '../../features/operations.ts';
import { MAX_HOLDER_LENGTH, type Outcome, type Queue, type QueuePartition } from '../../features/queues/operations/deliveries.ts';
import type { KafkaCall } from '../api.ts';
import type { SessionSlots } from '../fetch-session.ts';

export const OPENS = 0;
export const CLOSES = -1;
const MAX_EPOCH = 2 ** 31 - 1;

/**
 * What happens to the records that a member still holds when it closes its session. They are released, and as in Kafka 4.3 the delivery
 * counts as an attempt, because one of the records may have caused the close.
 */
export const CLOSED: Outcome = { type: 'abandon', message: 'The worker closed.' };
/**
 * What happens to the records that a member holds when its connection is lost. They are released, and the delivery counts as an attempt,
 * because one of the records may have crashed the member.
 */
const LOST: Outcome = { type: 'abandon', message: 'The connection to the worker was lost.' };

export interface SessionName {
  readonly groupId: string;
  readonly memberId: string;
}

/** One member's share session: its partitions, its epoch, and the queues in which it holds locks. Ending it releases those locks. */
export class ShareSession {
  /** The epoch of the next request. */
  epoch = 1;
  readonly #memberId: string;
  readonly #slots: SessionSlots | undefined;
  readonly #partitions = new Map<string, QueuePartition>();
  /** The queues in which the member may have locks, by partition. */
  readonly #queues = new Map<object, Queue>();
  readonly #onEnd: () => void;
  #turn = 0;
  #isEnded = false;

  constructor(memberId: string, slots: SessionSlots | undefined, onEnd: () => void) {
    this.#memberId = memberId;
    this.#slots = slots;
    this.#onEnd = onEnd;
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  /**
   * Adds and removes the session's partitions.
   * @throws SHARE_SESSION_LIMIT_REACHED, which ends the session.
   */
  update(added: readonly QueuePartition[], forgotten: readonly QueuePartition[]): void {
    const before = this.#partitions.size;
    for (const { topicId, partition } of added) this.#partitions.set(`${topicId}${partition}`, { topicId, partition });
    for (const { topicId, partition } of forgotten) this.#partitions.delete(`${topicId}${partition}`);
    if (this.#slots === undefined) return;
    this.#slots.used += this.#partitions.size - before;
    if (this.#partitions.size <= Math.max(before, 1) || this.#slots.used <= this.#slots.max()) return;
    this.end({ type: 'return' });
    throw new FlotillaError('SHARE_SESSION_LIMIT_REACHED', "This broker's sessions have too many partitions. Try again later.");
  }

  /** Returns the session's partitions. Each call begins with another partition, so that none starves. */
  nextPartitions(): QueuePartition[] {
    const all = [...this.#partitions.values()];
    const first = this.#turn++ % Math.max(1, all.length);
    return [...all.slice(first), ...all.slice(0, first)];
  }

  /**
   * Notes a queue from which the member is about to take records. The first call for a queue also releases the locks that the member got
   * from an earlier partition leader, instead of letting them expire. The member will never acknowledge those records here: Kafka's clients
   * do not send an acknowledgement to another leader, and fetch again only when they are done with their records.
   */
  attach(queue: Queue): void {
    const { partition } = queue.context;
    if (this.#queues.get(partition) === queue) return;
    this.#queues.set(partition, queue);
    const inherited = queue.locks.of(this.#memberId).filter(({ isInherited }) => isInherited);
    queue.settle(inherited, { type: 'return' });
  }

  /** Ends the session, and settles the member's locks with `outcome`. */
  end(outcome: Outcome): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    if (this.#slots !== undefined) this.#slots.used -= this.#partitions.size;
    this.#onEnd();
    for (const queue of this.#queues.values()) queue.settle(queue.locks.of(this.#memberId), outcome);
  }
}

/**
 * Returns all share sessions of a broker. They are kept per broker and not per connection, because a member's requests may arrive on a new
 * connection.
 */
const sessionsOf = byIdentity((_: ServedOperations) => new Map<string, ShareSession>());

/**
 * Returns the group id and the member id of a request.
 * @throws INVALID_REQUEST if one is missing, or the member id is too long.
 */
export function sessionNameOf({ groupId, memberId }: { readonly groupId: string | null; readonly memberId: string | null }): SessionName {
  if (groupId !== null && memberId !== null && memberId !== '' && memberId.length <= MAX_HOLDER_LENGTH) return { groupId, memberId };
  throw new FlotillaError('INVALID_REQUEST', `The request needs a group id, and a member id of 1 to ${MAX_HOLDER_LENGTH} characters.`);
}

/**
 * Opens a session for the member, which replaces any earlier one.
 * @throws SHARE_SESSION_LIMIT_REACHED
 */
export function openSession({ operations, session: connection }: KafkaCall, name: SessionName): ShareSession {
  const sessions = sessionsOf(operations);
  const key = keyOf(name);
  sessions.get(key)?.end(LOST);
  const { maxSessions } = operations.broker.config.queues;
  if (sessions.size >= maxSessions)
    throw new FlotillaError(
      'SHARE_SESSION_LIMIT_REACHED',
      `This broker has group.share.max.share.sessions=${maxSessions} sessions. Try again later.`,
    );
  const session = new ShareSession(name.memberId, connection.sessionSlots, () => {
    sessions.delete(key);
    release();
  });
  // A closed connection ends the session. If the broker is stopping, the member is probably alive, so its locks are kept for the next
  // leader.
  const release = onAbort(connection.signal, () => session.end(operations.stopping.aborted ? { type: 'renew' } : LOST));
  sessions.set(key, session);
  return session;
}

/**
 * Returns the member's session after checking the request's epoch, and advances the epoch.
 * @throws SHARE_SESSION_NOT_FOUND or INVALID_SHARE_SESSION_EPOCH.
 */
export function continueSession({ operations }: KafkaCall, name: SessionName, epoch: number): ShareSession {
  const session = sessionsOf(operations).get(keyOf(name));
  const outOfStep = () =>
    new FlotillaError('INVALID_SHARE_SESSION_EPOCH', `The share session epoch ${epoch} is not the next one. Open a new session.`);
  if (epoch === OPENS) throw outOfStep();
  if (session === undefined)
    throw new FlotillaError('SHARE_SESSION_NOT_FOUND', `Member ${name.memberId} has no share session here. Open a new one.`);
  if (epoch !== CLOSES && epoch !== session.epoch) throw outOfStep();
  session.epoch = session.epoch === MAX_EPOCH ? 1 : session.epoch + 1;
  return session;
}

function keyOf({ groupId, memberId }: SessionName): string {
  return `${memberId.length}/${memberId}/${groupId}`;
}
