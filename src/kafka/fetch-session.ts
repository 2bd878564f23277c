/**
 * Fetch sessions (KIP-227): a consumer names its partitions once, and from then on only what changed; it is told only of what is new. There is one at a time for each
 * connection, and it ends with it: a client that comes back is told so, and begins anew.
 */
import { type Environment, randomBelow } from '../base/environment.ts';

const FETCH_SESSION_ID_NOT_FOUND = 70;
const INVALID_FETCH_SESSION_EPOCH = 71;
const FETCH_SESSION_TOPIC_ID_ERROR = 106;

/** A client with more partitions names them all each time. */
export const MAX_SESSION_PARTITIONS = 10_000;

/** Of a request that is no session's. */
export const NO_SESSION = 0;
/** A new session is to begin. */
const FIRST_EPOCH = 0;
/** None is wanted. */
const LAST_EPOCH = -1;
const MAX_EPOCH = 2 ** 31 - 1;

/** What a partition is known by within a session. */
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
  /** Topics are known by their ids, not by their names. */
  readonly byId: boolean;
}

/** What a client was told of a partition, or is to be told. */
export interface Told {
  readonly errorCode: number;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly logStartOffset: number;
  /** There is something that it must learn whatever it was told before: records, or another place to read. */
  readonly isNews: boolean;
}

interface Member<P> {
  position: P;
  told: Told | undefined;
}

/** What one request reads, and under which session it is answered. */
export interface Opened<P> {
  readonly errorCode: number;
  readonly sessionId: number;
  readonly positions: readonly P[];
  /** Whether the client is to be told this of the partition. */
  readonly tells: (position: P, told: Told) => boolean;
}

const everything = () => true;

export class FetchSessions<P extends SessionPosition> {
  readonly #environment: Environment;
  #id = NO_SESSION;
  /** Of the next request. */
  #epoch = LAST_EPOCH;
  #byId = false;
  /** Those with records go to the end, so that the others have their turn. */
  readonly #members = new Map<string, Member<P>>();

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  open(request: SessionRequest<P>): Opened<P> {
    const { sessionId, sessionEpoch, positions } = request;
    const isWhole = sessionEpoch === FIRST_EPOCH || sessionEpoch === LAST_EPOCH;
    if (!isWhole) return this.#goOn(request);
    if (sessionEpoch === FIRST_EPOCH || sessionId === this.#id) this.#end();
    if (sessionEpoch === FIRST_EPOCH && positions.length > 0 && positions.length <= MAX_SESSION_PARTITIONS) return this.#begin(request);
    return { errorCode: 0, sessionId: NO_SESSION, positions, tells: everything };
  }

  #begin({ positions, byId }: SessionRequest<P>): Opened<P> {
    this.#id = 1 + randomBelow(this.#environment, MAX_EPOCH);
    this.#epoch = 1;
    this.#byId = byId;
    for (const position of positions) this.#members.set(keyOf(position), { position, told: undefined });
    return this.#opened((position, told) => {
      this.#tells(position, told);
      return true;
    });
  }

  #goOn({ sessionId, sessionEpoch, positions, forgotten, byId }: SessionRequest<P>): Opened<P> {
    if (sessionId !== this.#id || sessionId === NO_SESSION) return refused(FETCH_SESSION_ID_NOT_FOUND);
    if (sessionEpoch !== this.#epoch) return refused(INVALID_FETCH_SESSION_EPOCH);
    if (byId !== this.#byId) return refused(FETCH_SESSION_TOPIC_ID_ERROR);
    for (const position of positions) {
      const member = this.#members.get(keyOf(position));
      if (member === undefined) this.#members.set(keyOf(position), { position, told: undefined });
      else member.position = position;
    }
    for (const position of forgotten) this.#members.delete(keyOf(position));
    if (this.#members.size === 0 || this.#members.size > MAX_SESSION_PARTITIONS) {
      const left = Array.from(this.#members.values(), ({ position }) => position);
      this.#end();
      return { errorCode: 0, sessionId: NO_SESSION, positions: left, tells: everything };
    }
    this.#epoch = this.#epoch === MAX_EPOCH ? 1 : this.#epoch + 1;
    return this.#opened((position, told) => this.#tells(position, told));
  }

  #opened(tells: Opened<P>['tells']): Opened<P> {
    const positions = Array.from(this.#members.values(), ({ position }) => position);
    return { errorCode: 0, sessionId: this.#id, positions, tells };
  }

  #tells(position: P, told: Told): boolean {
    const key = keyOf(position);
    const member = this.#members.get(key);
    if (member === undefined) return true;
    const before = member.told;
    member.told = told;
    if (told.isNews) {
      this.#members.delete(key);
      this.#members.set(key, member);
    }
    // After an error the client is told of the partition again, so that it knows that it is over.
    return (
      told.isNews ||
      told.errorCode !== 0 ||
      before === undefined ||
      before.errorCode !== 0 ||
      before.highWatermark !== told.highWatermark ||
      before.lastStableOffset !== told.lastStableOffset ||
      before.logStartOffset !== told.logStartOffset
    );
  }

  #end(): void {
    this.#id = NO_SESSION;
    this.#epoch = LAST_EPOCH;
    this.#members.clear();
  }
}

function refused<P>(errorCode: number): Opened<P> {
  return { errorCode, sessionId: NO_SESSION, positions: [], tells: everything };
}

function keyOf({ name, topicId, partition }: SessionPosition): string {
  return `${partition} ${topicId} ${name}`;
}
