/**
 * The consumer's end of a fetch session (KIP-227), like Kafka's FetchSessionHandler. It builds the next request, and checks the broker's
 * response.
 */
import type { fetch } from '../../src/kafka/api/fetch.ts';
import type { Read, Written } from '../../src/kafka/wire/codec.ts';

const FETCH_SESSION_ID_NOT_FOUND = 70;
const MAX_PARTITION_BYTES = 100_000;

/** Where a consumer reads next. */
export interface ReadPosition {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly offset: number;
  readonly leaderEpoch: number;
}

type Request = Pick<Written<typeof fetch.request>, 'sessionId' | 'sessionEpoch' | 'topics' | 'forgottenTopicsData'>;

export class ReaderSession {
  /** The positions that the broker was told, by partition. */
  #told = new Map<string, ReadPosition>();
  #id = 0;
  /** 0 means that the next request starts a session. */
  #epoch = 0;

  /** The first request names all partitions. Later requests name only the changes. */
  next(wanted: ReadonlyMap<string, ReadPosition>): Request {
    const before = this.#epoch === 0 ? new Map<string, ReadPosition>() : this.#told;
    this.#told = new Map(wanted);
    const isNews = ([key, { offset, leaderEpoch }]: [string, ReadPosition]) => {
      const known = before.get(key);
      return known?.offset !== offset || known.leaderEpoch !== leaderEpoch;
    };
    const forgotten = [...before].filter(([key]) => !wanted.has(key));
    return {
      sessionId: this.#id,
      sessionEpoch: this.#epoch,
      topics: [...wanted].filter(isNews).map(([, { topic, topicId, partition, offset, leaderEpoch }]) => ({
        topic,
        topicId,
        partitions: [{ partition, currentLeaderEpoch: leaderEpoch, fetchOffset: offset, partitionMaxBytes: MAX_PARTITION_BYTES }],
      })),
      forgottenTopicsData: forgotten.map(([, { topic, topicId, partition }]) => ({ topic, topicId, partitions: [partition] })),
    };
  }

  /** Returns the position at which the broker was asked to read a partition. */
  asked(key: string): ReadPosition | undefined {
    return this.#told.get(key);
  }

  /** Returns false if the response is missing or has an error. The next request then starts a new session. */
  hear(answer: Pick<Read<typeof fetch.response>, 'errorCode' | 'sessionId'> | undefined): boolean {
    if (answer?.errorCode !== 0) {
      if (answer?.errorCode === FETCH_SESSION_ID_NOT_FOUND) this.#id = 0;
      this.#epoch = 0;
      return false;
    }
    this.#epoch = answer.sessionId === 0 ? 0 : this.#epoch + 1;
    this.#id = answer.sessionId;
    return true;
  }

  /** Returns what is wrong with a response that names these partitions, if anything. */
  wrongWith(named: ReadonlySet<string>): string | undefined {
    const unasked = [...named].find((key) => !this.#told.has(key));
    if (unasked !== undefined) return `${unasked} was not asked for`;
    const left = this.#epoch === 0 ? [...this.#told.keys()].find((key) => !named.has(key)) : undefined;
    return left === undefined ? undefined : `${left} is missing in the first answer of a session`;
  }
}
