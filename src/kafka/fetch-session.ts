/**
 * Fetch sessions (KIP-227). A consumer lists its partitions once and then sends only changes, and it receives only what is new. A
 * connection has at most one session, which ends with it. A client that reconnects gets an error and starts a new session.
 */
import { type Environment, randomBelow } from '../base/environment.ts';

const FETCH_SESSION_ID_NOT_FOUND = 70;
const INVALID_FETCH_SESSION_EPOCH = 71;
const FETCH_SESSION_TOPIC_ID_ERROR = 106;

/** A client with more partitions must list them all in every request. */
export const MAX_SESSION_PARTITIONS = 10_000;

/** The session id of a request without a session. */
export const NO_SESSION = 0;
/** Requests a new session. */
const FIRST_EPOCH = 0;
/** Requests no session. */
const LAST_EPOCH = -1;
const MAX_EPOCH = 2 ** 31 - 1;

/** Identifies a partition within a session. */
export interface SessionPosition {
  readonly name: string;
  readonly topicId: string;
  readonly partition: number;
}

export interface SessionRequest<P extends SessionPosition> {
  readonly sessionId: number;
  readonly sessionEpoch: number;
  readonly positions: readonly P[];
  readonly forgotten: readonly SessionPosition[];
  /** Topics are identified by id, not by name. */
  readonly byId: boolean;
}

/** The partition state that was sent, or is about to be sent, to the client. */
export interface SentState {
  readonly errorCode: number;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly logStartOffset: number;
  /** The result must be sent regardless of earlier responses, because it has records or a redirect. */
  readonly mustRespond: boolean;
}

interface CachedPartition<P> {
  position: P;
  sent: SentState | undefined;
}

/** The partitions that one request reads, and the session of its response. */
export interface FetchContext<P> {
  readonly errorCode: number;
  readonly sessionId: number;
  readonly positions: readonly P[];
  /** Reports whether the response must include this state of the partition. */
  readonly mustInclude: (position: P, state: SentState) => boolean;
}

const everything = () => true;

export class FetchSessions<P extends SessionPosition> {
  readonly #environment: Environment;
  #id = NO_SESSION;
  /** The expected epoch of the next request. */
  #epoch = LAST_EPOCH;
  #byId = false;
  /** Partitions that returned records move to the end, so that the others get their turn. */
  readonly #members = new Map<string, CachedPartition<P>>();

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  open(request: SessionRequest<P>): FetchContext<P> {
    const { sessionId, sessionEpoch, positions } = request;
    const isWhole = sessionEpoch === FIRST_EPOCH || sessionEpoch === LAST_EPOCH;
    if (!isWhole) return this.#continue(request);
    if (sessionEpoch === FIRST_EPOCH || sessionId === this.#id) this.#end();
    if (sessionEpoch === FIRST_EPOCH && positions.length > 0 && positions.length <= MAX_SESSION_PARTITIONS) return this.#begin(request);
    return { errorCode: 0, sessionId: NO_SESSION, positions, mustInclude: everything };
  }

  #begin({ positions, byId }: SessionRequest<P>): FetchContext<P> {
    this.#id = 1 + randomBelow(this.#environment, MAX_EPOCH);
    this.#epoch = 1;
    this.#byId = byId;
    for (const position of positions) this.#members.set(keyOf(position), { position, sent: undefined });
    return this.#opened((position, state) => {
      this.#mustInclude(position, state);
      return true;
    });
  }

  #continue({ sessionId, sessionEpoch, positions, forgotten, byId }: SessionRequest<P>): FetchContext<P> {
    if (sessionId !== this.#id || sessionId === NO_SESSION) return refused(FETCH_SESSION_ID_NOT_FOUND);
    if (sessionEpoch !== this.#epoch) return refused(INVALID_FETCH_SESSION_EPOCH);
    if (byId !== this.#byId) return refused(FETCH_SESSION_TOPIC_ID_ERROR);
    for (const position of positions) {
      const member = this.#members.get(keyOf(position));
      if (member === undefined) this.#members.set(keyOf(position), { position, sent: undefined });
      else member.position = position;
    }
    for (const position of forgotten) this.#members.delete(keyOf(position));
    if (this.#members.size === 0 || this.#members.size > MAX_SESSION_PARTITIONS) {
      const left = Array.from(this.#members.values(), ({ position }) => position);
      this.#end();
      return { errorCode: 0, sessionId: NO_SESSION, positions: left, mustInclude: everything };
    }
    this.#epoch = this.#epoch === MAX_EPOCH ? 1 : this.#epoch + 1;
    return this.#opened((position, state) => this.#mustInclude(position, state));
  }

  #opened(mustInclude: FetchContext<P>['mustInclude']): FetchContext<P> {
    const positions = Array.from(this.#members.values(), ({ position }) => position);
    return { errorCode: 0, sessionId: this.#id, positions, mustInclude };
  }

  #mustInclude(position: P, state: SentState): boolean {
    const key = keyOf(position);
    const member = this.#members.get(key);
    if (member === undefined) return true;
    const before = member.sent;
    member.sent = state;
    if (state.mustRespond) {
      this.#members.delete(key);
      this.#members.set(key, member);
    }
    // Include the partition again after an error, so that the client knows that the error is over.
    return (
      state.mustRespond ||
      state.errorCode !== 0 ||
      before === undefined ||
      before.errorCode !== 0 ||
      before.highWatermark !== state.highWatermark ||
      before.lastStableOffset !== state.lastStableOffset ||
      before.logStartOffset !== state.logStartOffset
    );
  }

  #end(): void {
    this.#id = NO_SESSION;
    this.#epoch = LAST_EPOCH;
    this.#members.clear();
  }
}

function refused<P>(errorCode: number): FetchContext<P> {
  return { errorCode, sessionId: NO_SESSION, positions: [], mustInclude: everything };
}

function keyOf({ name, topicId, partition }: SessionPosition): string {
  return `${partition} ${topicId} ${name}`;
}
