/**
 * Gives each captured table a topic of its own. Debezium's name for a topic is not unique: it has `_` for each character that a topic
 * cannot have, and does not show where the schema's name ends. So the first table gets that plain name, and any other gets it with a
 * suffix. Names that differ only in `.` and `_` count as equal, as they do in Kafka and in the names of the sinks' tables.
 *
 * An assignment that a later run could not work out again is an offset of its own:
 *
 *   {"server", "topic"}   {"version": 1, "schema", "table"}
 */
import { createHash } from 'node:crypto';
import { ConnectorError, type SourceBatch, type SourceContext, type Struct } from 'flotilla/connect';
import { dotted, type TableName } from './filters.ts';
import type { RecordConfig } from './keys.ts';
import { fetchFirstValues } from './topic-contents.ts';

/** The parts of a task's context that are needed to name topics. */
type NamingContext = Pick<
  SourceContext<Pick<RecordConfig, 'topic.prefix' | 'topic.delimiter'>>,
  'config' | 'offsets' | 'destination' | 'resyncs' | 'log'
>;

/** Why the tables that {@link TopicNames.reserve} returns are stale. */
export const SHARED_TOPIC = 'It had the same topic as another table. Now each has its own.';

const VERSION = 1;
const MAX_TOPIC_LENGTH = 249;
const SUFFIX_DIGITS = 8;

const keyOf = ({ schema, name }: TableName) => JSON.stringify([schema, name]);
/** Returns the text that is equal for the names of topics that collide. */
const folded = (topic: string) => topic.replaceAll('.', '_');
/** Whether a table's plain name hides something: a character that was replaced, or a dot that does not end the schema's name. */
const isAmbiguous = ({ schema, name }: TableName) => /[^\w-]/.test(schema + name);

function parseAssignment({ version, schema, table }: Struct): TableName | undefined {
  return version === VERSION && typeof schema === 'string' && typeof table === 'string' ? { schema, name: table } : undefined;
}

export function isTopicPartition({ server, topic, ...rest }: Struct, prefix: string): boolean {
  return server === prefix && typeof topic === 'string' && Object.keys(rest).length === 0;
}

/** Implements `checkOffset` for a source partition that assigns a topic to a table. */
export function topicOffsetProblem(offset: Struct): string | undefined {
  return parseAssignment(offset)
    ? undefined
    : 'The offset of a topic names its table, as in {"version": 1, "schema": "shop", "table": "a b"}.';
}

/** Runs a source's `read` with its topic names, and stores their assignments with its batches. */
export async function* withTopicNames(
  context: NamingContext,
  read: (topics: TopicNames) => AsyncIterable<SourceBatch>,
): AsyncGenerator<SourceBatch> {
  const topics = new TopicNames(context);
  yield* topics.storedWith(read(topics));
}

/** The topics of a connector's tables, for one run of its task. Call {@link reserve} once, before the first {@link topicOf}. */
export class TopicNames {
  readonly #context: NamingContext;
  readonly #topics = new Map<string, string>();
  /** The folded names of the topics in `#topics`. */
  readonly #taken = new Set<string>();
  readonly #owned = new Set<string>();
  readonly #byDottedName = new Map<string, string>();
  readonly #unstored: { readonly partition: Struct; readonly offset: Struct }[] = [];

  /** @throws ConnectorError if a stored assignment has an unknown form */
  constructor(context: NamingContext) {
    this.#context = context;
    for (const { partition, offset } of context.offsets()) {
      if (!isTopicPartition(partition, context.config['topic.prefix'])) continue;
      const table = parseAssignment(offset);
      if (table === undefined)
        throw new ConnectorError(
          `The offset of ${JSON.stringify(partition)} has an unknown form. Upgrade this worker, or remove that offset.`,
        );
      const topic = String(partition['topic']);
      // An assignment from before a change of `topic.delimiter` no longer applies.
      if (topic.startsWith(this.#stemOf(table))) this.#remember(table, topic);
    }
  }

  /**
   * Assigns topics to the tables that exist now, so that no table that appears later can take one of theirs. Returns the tables that an
   * earlier run may have written to one topic together. One of those keeps that topic, and all are stale.
   */
  async reserve(tables: readonly TableName[]): Promise<TableName[]> {
    const fresh = tables.filter((table) => !this.#topics.has(keyOf(table)));
    const ranked = fresh.toSorted((a, b) => Number(isAmbiguous(a)) - Number(isAmbiguous(b)) || (keyOf(a) < keyOf(b) ? -1 : 1));
    const mixed: TableName[] = [];
    for (const [name, rivals] of Map.groupBy(ranked, (table) => folded(this.#plainNameOf(table)))) {
      if (rivals.length > 1 || this.#taken.has(name)) mixed.push(...(await this.#settle(rivals, this.#taken.has(name))));
      else for (const table of rivals) this.topicOf(table);
    }
    await this.#context.resyncs?.expectTables(tables.map((table) => this.topicOf(table)));
    return mixed;
  }

  /** Returns a table's topic, and assigns one if it has none yet. */
  topicOf(table: TableName): string {
    const known = this.#topics.get(keyOf(table));
    if (known !== undefined) return known;
    const plain = this.#plainNameOf(table);
    let topic = plain;
    for (let attempt = 0; this.#taken.has(folded(topic)); attempt++) topic = this.#suffixedNameOf(table, attempt);
    if (topic !== plain || isAmbiguous(table)) this.#assign(table, topic);
    else this.#remember(table, topic);
    return topic;
  }

  /**
   * Like {@link topicOf}, for a table that is named as `schema.table`. The schema of a table that is not known yet ends at the first dot.
   */
  topicOfDotted(table: string): string {
    const [schema = '', ...name] = table.split('.');
    return this.#byDottedName.get(table) ?? this.topicOf({ schema, name: name.join('.') });
  }

  /** Passes on a source's batches, and adds each new assignment to the next one. So it is stored no later than the table's first record. */
  async *storedWith(batches: AsyncIterable<SourceBatch>): AsyncGenerator<SourceBatch> {
    for await (const batch of batches) {
      if (this.#unstored.length === 0) yield batch;
      else yield { ...batch, otherOffsets: [...(batch.otherOffsets ?? []), ...this.#unstored.splice(0)] };
    }
  }

  /**
   * Assigns topics to tables whose plain names collide. A table keeps a topic that it has from an older release, or from before a reset of
   * the offsets. `isAssigned` says whether a stored assignment collides with them too.
   */
  async #settle(rivals: readonly TableName[], isAssigned: boolean): Promise<TableName[]> {
    const left: TableName[] = [];
    for (const table of rivals) {
      const suffixed = this.#suffixedNameOf(table, 0);
      if (!this.#owned.has(suffixed) && (await fetchFirstValues(this.#context, suffixed)) !== undefined) this.#assign(table, suffixed);
      else left.push(table);
    }
    // A transform may have renamed the topics, so a connector that has run without assignments counts as having written to them.
    const hasWritten = !isAssigned && this.#context.offsets().length > 0;
    const mixed: TableName[] = [];
    for (const [plain, sharers] of Map.groupBy(left, (table) => this.#plainNameOf(table))) {
      if (this.#owned.has(plain)) continue;
      const values = await fetchFirstValues(this.#context, plain);
      if (values === undefined && !hasWritten) continue;
      const first = Buffer.from(values?.find((value) => value !== null) ?? []);
      // Each converter writes `source.table` as UTF-8. An unambiguous name is also in the schemas' names, so it proves nothing.
      const keeper = sharers.find((table) => isAmbiguous(table) && first.includes(table.name)) ?? sharers[0];
      if (keeper !== undefined) this.#assign(keeper, plain);
      if (sharers.length > 1) mixed.push(...sharers);
    }
    for (const table of left) this.topicOf(table);
    return mixed;
  }

  #assign(table: TableName, topic: string): void {
    const { config, log } = this.#context;
    this.#remember(table, topic);
    this.#unstored.push({
      partition: { server: config['topic.prefix'], topic },
      offset: { version: VERSION, schema: table.schema, table: table.name },
    });
    log.info('debezium.topic-assigned', { table: dotted(table), topic });
  }

  #remember(table: TableName, topic: string): void {
    this.#topics.set(keyOf(table), topic);
    this.#taken.add(folded(topic));
    this.#owned.add(topic);
    this.#byDottedName.set(dotted(table), topic);
  }

  #plainNameOf({ schema, name }: TableName): string {
    const { config } = this.#context;
    return [config['topic.prefix'], schema, name].join(config['topic.delimiter']).replace(/[^\w.-]/g, '_');
  }

  /** Returns as much of the plain name as leaves room for a suffix. */
  #stemOf(table: TableName): string {
    return this.#plainNameOf(table).slice(0, MAX_TOPIC_LENGTH - SUFFIX_DIGITS - 1);
  }

  /** The suffix depends only on the table's name, so that the table gets the same one again after a reset of the offsets. */
  #suffixedNameOf(table: TableName, attempt: number): string {
    const digest = createHash('sha256')
      .update(`${keyOf(table)}${attempt}`)
      .digest('hex');
    return `${this.#stemOf(table)}_${digest.slice(0, SUFFIX_DIGITS)}`;
  }
}
