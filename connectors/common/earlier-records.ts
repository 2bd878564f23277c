/** Looks at the records that a sink has already had, to learn what its copies should hold. */
import { ConnectorError, DataError, type SinkContext, type SinkRecord } from 'flotilla/connect';
import { envelopeOf } from './debezium/events.ts';

type ReadingContext = Pick<SinkContext<unknown>, 'readAgain' | 'acknowledged' | 'topicId'>;

/** How far the acknowledged records of one topic have been read, and which copies their rows go to. */
interface Search {
  /** The next offset to read, by partition. */
  readonly positions: Map<number, number>;
  readonly copies: Set<string>;
}

/** A table or an index that a sink is about to create. */
export interface NewCopy {
  /** Its name, in the form that the guard's `copiesOf` returns. */
  readonly id: string;
  /** The subject of a sentence about it, such as `The index orders`. */
  readonly title: string;
  /** The record for which it is created. */
  readonly first: SinkRecord;
  exists(): Promise<boolean>;
}

/**
 * Calls `visit` with each record until it returns true, and returns whether it did. Skips a record for which it throws `DataError`.
 * @param limit The most records to visit. Default: all.
 */
export async function someRecord(
  records: AsyncIterable<SinkRecord>,
  visit: (record: SinkRecord) => boolean,
  limit = Number.POSITIVE_INFINITY,
): Promise<boolean> {
  let count = 0;
  for await (const record of records) {
    if (++count > limit) break;
    try {
      if (visit(record)) return true;
    } catch (error) {
      if (!(error instanceof DataError)) throw error;
    }
  }
  return false;
}

/**
 * Yields the records of a topic that the sink's tasks have acknowledged, in all partitions.
 * @param positions Where to begin in each partition. Each is moved on once its partition has been read.
 */
export async function* readAcknowledged(
  context: ReadingContext,
  topic: string,
  positions = new Map<number, number>(),
): AsyncGenerator<SinkRecord> {
  for (const [partition, end] of await context.acknowledged(topic)) {
    const offset = positions.get(partition) ?? 0;
    if (offset >= end) continue;
    yield* context.readAgain({ topic, partition, offset }, end);
    positions.set(partition, end);
  }
}

/**
 * Refuses to create the copy of a table or a view in the middle of its topic, as after the copy was dropped or its address has changed.
 * It would lack every row that does not change again. The guard remembers what it has read, because one topic may lead to many copies.
 */
export class PartialCopyGuard {
  readonly #context: ReadingContext;
  readonly #copiesOf: (record: SinkRecord) => readonly string[];
  /** By the topic's id. */
  readonly #searches = new Map<string, Search>();

  /** @param copiesOf Returns the names of the copies that a record goes to. */
  constructor(context: ReadingContext, copiesOf: (record: SinkRecord) => readonly string[]) {
    this.#context = context;
    this.#copiesOf = copiesOf;
  }

  /** @throws ConnectorError if the sink is past a row of the copy */
  async check(copy: NewCopy): Promise<void> {
    if (!(await this.#isPastRows(copy))) return;
    // Another task may have created the copy since this one looked, and then acknowledged those rows.
    if (await copy.exists()) return;
    throw new ConnectorError(
      `${copy.title} does not exist, and the connector is past some rows of ${copy.first.origin.topic}, which a new one would lack. ` +
        'Stop the connector, reset its offsets and resume it. To do without those rows, create it yourself.',
    );
  }

  async #isPastRows({ id, first: { origin } }: NewCopy): Promise<boolean> {
    const context = this.#context;
    const { positions, copies } = this.#searches.getOrInsertComputed(context.topicId(origin), newSearch);
    const note = (record: SinkRecord) => {
      for (const copy of this.#copiesOfRow(record)) copies.add(copy);
      return copies.has(id);
    };
    if (copies.has(id) || (await someRecord(readAcknowledged(context, origin.topic, positions), note))) return true;
    // This task may have written further rows, whose acknowledgement is not stored yet.
    const offset = positions.get(origin.partition) ?? 0;
    if (offset >= origin.offset) return false;
    return someRecord(context.readAgain({ ...origin, offset }, origin.offset), (record) => this.#copiesOfRow(record).includes(id));
  }

  #copiesOfRow(record: SinkRecord): readonly string[] {
    const hasRow = record.key !== null && record.value !== null && envelopeOf(record)?.['op'] !== 'd';
    return hasRow ? this.#copiesOf(record) : [];
  }
}

function newSearch(): Search {
  return { positions: new Map(), copies: new Set() };
}
