/**
 * Runs the PRINT statement, which shows any record as text. A record is decoded with its schema from the registry, or else shown as it is.
 */
import { viewOf } from '../../base/bytes.ts';
import { BoundedCache } from '../../base/cache.ts';
import { isTopicName } from '../../base/group-name.ts';
import type { SourceRecord } from '../../streams/topology/node.ts';
import { utf8Of } from '../../values/primitives.ts';
import { PSEUDO_COLUMNS } from '../catalog/source.ts';
import { SqlError, suggestion } from '../errors.ts';
import { bodyOf, idOf } from '../formats/framed.ts';
import { inferTopic } from '../formats/index.ts';
import { jsonWriterOf, RECORD_STYLE } from '../formats/json-text.ts';
import type { Layout } from '../formats/layout.ts';
import { fetchSchemaById, hasCode, type Schema } from '../formats/schemas.ts';
import type { StatementContext } from '../statements/context.ts';
import type { StatementOf } from '../syntax/tree.ts';
import { type Row, STRING } from '../types.ts';
import type { ResultBatch } from './calls.ts';
import { Feed, type RecordConsumer } from './feed.ts';
import type { PreparedQuery, QuerySlot } from './open-queries.ts';
import type { ClusterTopics } from './topics.ts';

const COLUMNS = [...PSEUDO_COLUMNS, { name: 'KEY', type: STRING }, { name: 'VALUE', type: STRING }];
const BATCH_ROWS = 1_000;
const PARTS = ['key', 'value'] as const;

export async function preparePrint(
  statement: StatementOf<'print'>,
  context: StatementContext,
  cluster: ClusterTopics,
  slot: QuerySlot,
): Promise<PreparedQuery> {
  const { topics, signal } = context;
  const { topic: name, isFromBeginning, interval = 1, limit = Number.POSITIVE_INFINITY } = statement;
  const topic = name.name;
  if (isTopicName(topic)) await topics.require('read', topic);
  if (!isTopicName(topic) || (await topics.describe(topic)) === undefined) {
    const meant = suggestion(topic, await topics.names()) || ' SHOW TOPICS lists them.';
    throw new SqlError(`There is no topic ${topic}.${meant}`, name);
  }
  const sample = await topics.sample(topic);
  const layouts = await inferTopic(
    { topic, keys: sample.map(({ key }) => key), values: sample.map(({ value }) => value) },
    topics.registry,
    signal,
  );
  const printer = new Printer(topic, context);
  const feed = await Feed.open(cluster, slot, [{ topic, from: isFromBeginning ? 'beginning' : 'end', load: printer.load }]);
  async function* batches(): AsyncGenerator<ResultBatch> {
    const rows: Row[] = [];
    let seen = 0;
    let left = limit;
    const take: RecordConsumer = ({ timestamp, partition, offset, key, value }) => {
      if (seen++ % interval !== 0) return true;
      rows.push([timestamp, partition, offset, key && printer.textOf(key), value && printer.textOf(value)]);
      left--;
      return left > 0 && rows.length < BATCH_ROWS;
    };
    while (left > 0) {
      await feed.next(take);
      yield { rows: rows.splice(0) };
    }
  }
  const formats = {
    key: formatOf(layouts.key),
    value: sample.length === 0 && layouts.value.format.name === 'KAFKA' ? 'UNKNOWN' : formatOf(layouts.value),
  };
  return { columns: COLUMNS, formats, topics: [topic], batches: batches(), failures: () => ({ count: 0 }) };
}

function formatOf({ format: { name }, columns: [column] }: Layout): string {
  return column === undefined ? 'UNKNOWN' : name === 'KAFKA' ? `KAFKA_${column.type.kind}` : name;
}

/** Turns keys and values into text. `load` must have fetched the schemas of a record before `textOf` can use them. */
class Printer {
  readonly #topic: string;
  readonly #context: StatementContext;
  /** The schemas by id. The value is null if the id names no schema that the caller can use. */
  readonly #schemas = new BoundedCache<number | string, Schema | null>();

  constructor(topic: string, context: StatementContext) {
    this.#topic = topic;
    this.#context = context;
  }

  readonly load = async (records: readonly SourceRecord[], signal: AbortSignal): Promise<void> => {
    for (const record of records) {
      for (const part of PARTS) {
        const bytes = record[part];
        const id = bytes === null || isNumber(bytes) ? undefined : idOf(bytes);
        if (id === undefined || this.#schemas.get(id) !== undefined) continue;
        const schema = await fetchSchemaById(id, { topic: this.#topic, part }, this.#context.topics.registry, signal).catch(
          (error: unknown) => {
            if (!hasCode(error, 'INVALID_SCHEMA', 'UNSUPPORTED_VERSION', 'TOPIC_AUTHORIZATION_FAILED')) throw error;
          },
        );
        this.#schemas.set(id, schema ?? null, schema?.spec.schema.length ?? 0);
      }
    }
  };

  textOf(bytes: Uint8Array): string {
    const schema = this.#schemas.get(idOf(bytes) ?? '');
    try {
      const codec = schema?.codecs.of(bodyOf(bytes));
      if (codec?.isPlainJson) return utf8Of(bodyOf(bytes));
      if (codec !== undefined) return jsonWriterOf(codec.type, RECORD_STYLE)(codec.read(bodyOf(bytes)));
      const text = utf8Of(bytes);
      if (!text.includes('\0')) return text;
    } catch {
      // The bytes are not text, or only look as if they had a schema id. They are printed as a number or in hex below.
    }
    const view = viewOf(bytes);
    return bytes.length === 4 ? String(view.getInt32(0)) : bytes.length === 8 ? String(view.getBigInt64(0)) : `0x${bytes.toHex()}`;
  }
}

/**
 * Whether the bytes are probably a BIGINT, such as a timestamp. Such a value starts with a zero byte, as a schema id does, and would cause
 * a registry lookup for each record. The apparent id is then far higher than real ids usually are.
 */
function isNumber(bytes: Uint8Array): boolean {
  return bytes.length === 8 && (idOf(bytes) as number) >= 1 << 16;
}
