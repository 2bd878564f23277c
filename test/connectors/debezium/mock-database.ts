/** A mock of a database with a log of changes, and a source for it that is built from the parts of the real change capture connectors. */
import { ConnectorError, defineSource, type Schema, type SourceRecord, type Struct } from 'flotilla/connect';
import { sourceSchema, tableSchemas } from '../../../connectors/common/debezium/envelope.ts';
import {
  isSnapshotPartition,
  SIGNAL_KEYS,
  signalProblem,
  snapshotOffsetProblem,
} from '../../../connectors/common/debezium/incremental/keys.ts';
import { NO_KEY, NOT_CAPTURED, type TableReader } from '../../../connectors/common/debezium/incremental/reader.ts';
import { IncrementalSnapshots, withStep } from '../../../connectors/common/debezium/incremental/snapshots.ts';
import { NAME_KEYS, prefixKey, RECORD_KEYS, type RecordConfig } from '../../../connectors/common/debezium/keys.ts';
import { Records, type RowTable } from '../../../connectors/common/debezium/records.ts';
import { type Correction, withRevision } from '../../../connectors/common/debezium/resync/corrections.ts';
import { lostPositionAdvice, mayContinueFromNow } from '../../../connectors/common/debezium/resync/lost-position.ts';
import { describeChangeEvent } from '../../../connectors/common/debezium/row-kinds.ts';

/** A row is its id and its value. */
type Row = readonly [number, number];
/** `wide` makes the id a BIGINT, and `composite` adds a constant column to the key. */
export type KeyKind = 'narrow' | 'wide' | 'composite' | 'none';
type RowChange = { table: string; key: KeyKind; before?: Row | undefined; after?: Row | undefined };
type LogEntry = RowChange | { table: string; stale: string } | { table: string; isDropped: true };

const SOURCE = sourceSchema('mock', { table: { type: 'string' } });
const POLL_MS = 20;

export class MockDatabase {
  readonly tables = new Map<string, { key: KeyKind; rows: Map<number, number> }>();
  readonly log: LogEntry[] = [];
  /** The first position that the log still has. */
  firstPosition = 0;
  corrections: readonly Correction[] = [];
  /** Called with the size of each chunk that is read. */
  onChunk: (rows: number) => void = () => {};

  create(table: string, rows = 0, key: KeyKind = 'narrow'): void {
    this.tables.set(table, { key, rows: new Map() });
    for (let id = 1; id <= rows; id++) this.put(table, id, 0);
  }

  /** Creates a table whose name a dropped one has had. */
  createAgain(table: string, rows: number): void {
    this.log.push({ table, stale: 'It was dropped and created again.' });
    this.create(table, rows);
  }

  put(table: string, id: number, value: number): void {
    const { key, rows } = this.#table(table);
    const old = rows.get(id);
    rows.set(id, value);
    this.log.push({ table, key, before: old === undefined ? undefined : [id, old], after: [id, value] });
  }

  delete(table: string, id: number): void {
    const { key, rows } = this.#table(table);
    const old = rows.get(id);
    if (rows.delete(id)) this.log.push({ table, key, before: [id, old as number] });
  }

  /** Changes rows without row events, as a migration does. `change` returns a row's new value, or undefined to remove the row. */
  rewrite(table: string, change: (id: number, value: number) => number | undefined, key = this.#table(table).key): void {
    const changed = [...this.#table(table).rows].map(([id, value]) => [id, change(id, value)] as const);
    this.tables.set(table, { key, rows: new Map(changed.filter((row): row is Row => row[1] !== undefined)) });
    this.log.push({ table, stale: 'It was rewritten.' });
  }

  drop(table: string): void {
    this.tables.delete(table);
    this.log.push({ table, isDropped: true });
  }

  /** Forgets the whole log, as a purge does. */
  purge(): void {
    this.firstPosition = this.log.length;
  }

  rowsOf(table: string): Record<number, number> {
    return Object.fromEntries(this.tables.get(table)?.rows ?? []);
  }

  /** The connector `mock-changes`. A table's topic is `PREFIX.TABLE`. */
  readonly plugin = defineSource({
    name: 'mock-changes',
    doc: 'Captures a mock of a database.',
    guarantee: 'exactly-once',
    config: { 'topic.prefix': prefixKey('table'), ...RECORD_KEYS, ...NAME_KEYS, ...SIGNAL_KEYS },
    describeRow: (record) => describeChangeEvent(record, {}),
    checkSignal: (signal) => signalProblem(signal, { 'snapshot.mode': 'initial' }),
    checkOffset: (partition, offset, config) =>
      isSnapshotPartition(partition, config['topic.prefix']) ? snapshotOffsetProblem(offset) : undefined,
    read: (context) => withRevision(context, capture(this, context)),
  });

  #table(name: string) {
    const table = this.tables.get(name);
    if (table === undefined) throw new Error(`There is no table ${name}.`);
    return table;
  }
}

function rowTableOf(config: RecordConfig, name: string, kind: KeyKind): RowTable<Row> {
  const topic = `${config['topic.prefix']}.${name}`;
  const id = { name: 'id', schema: { type: kind === 'wide' ? 'int64' : 'int32' } as Schema };
  const zone = { name: 'zone', schema: { type: 'string' } as Schema };
  const key = kind === 'none' ? undefined : kind === 'composite' ? [id, zone] : [id];
  return {
    topic,
    ...tableSchemas(config, topic, SOURCE, key, [id, { name: 'value', schema: { type: 'int32' } }]),
    hasOldKey: true,
    key: ([id]): Struct | null => (kind === 'none' ? null : kind === 'composite' ? { id, zone: 'north' } : { id }),
    row: ([id, value]) => ({ id, value }),
    isSameKey: (before, after) => before[0] === after[0],
    isSameRow: () => false,
  };
}

type Context = ConstructorParameters<typeof IncrementalSnapshots>[0] & { readonly config: RecordConfig };

async function* capture(database: MockDatabase, context: Context) {
  const { config } = context;
  const server = config['topic.prefix'];
  const events = new Records(context, 'mock');
  const rowTables = new Map<string, RowTable<Row>>();
  const rowTable = (name: string, kind: KeyKind) => {
    if (!rowTables.has(`${name} ${kind}`)) rowTables.set(`${name} ${kind}`, rowTableOf(config, name, kind));
    return rowTables.get(`${name} ${kind}`) as RowTable<Row>;
  };
  const sourceOf = (table: string) => ({ version: '1', connector: 'mock', name: server, ts_ms: 0, snapshot: 'false', db: 'mock', table });
  let position = Number(context.offset({ server })?.['position'] ?? 0);
  const open = async ({ name }: { readonly name: string }): Promise<TableReader<number, RowChange>> => {
    const kind = database.tables.get(name)?.key;
    if (kind === undefined || kind === 'none') throw new ConnectorError(kind === undefined ? NOT_CAPTURED : NO_KEY);
    return {
      order: 'id',
      async read(cursor, limit) {
        await context.sleep(POLL_MS);
        const all = [...(database.tables.get(name)?.rows ?? [])].sort(([a], [b]) => a - b);
        const until = cursor?.until ?? [String(all.at(-1)?.[0] ?? 0)];
        const rows = all.filter(([id]) => id > Number(cursor?.after[0] ?? 0) && id <= Number(until[0])).slice(0, limit);
        const high = database.log.length;
        database.onChunk(rows.length);
        return {
          rows,
          next: rows.length < limit ? undefined : { after: [String(rows.at(-1)?.[0])], until },
          isReached: () => position >= high,
        };
      },
      see: ({ before, after }) => ({ before, after, isFullyRecorded: true }),
      idOf: ([id]) => String(id),
      recordsOf: (rows) => rows.map((row) => events.read(rowTable(name, kind), row as Row, sourceOf(name))),
      [Symbol.dispose]() {},
    };
  };
  const tables = async () => [...database.tables.keys()];
  const topicOf = (table: string) => `${server}.${table}`;
  await context.resyncs?.expectTables((await tables()).map(topicOf));
  using snapshots = new IncrementalSnapshots<number, RowChange>(context, { tables, open, topicOf, corrections: database.corrections });
  if (position < database.firstPosition) {
    if (!(await mayContinueFromNow(context))) throw new ConnectorError(`The position is lost. ${lostPositionAdvice(context.name)}`);
    position = database.log.length;
    snapshots.markAllStale('The position was lost.');
  }
  for (let stored = -1; ; await context.sleep(POLL_MS)) {
    events.readClock();
    const records: SourceRecord[] = [];
    for (const entry of database.log.slice(position, position + 2_000)) {
      position++;
      const { table } = entry;
      if ('stale' in entry) snapshots.markStale(table, entry.stale);
      else if ('isDropped' in entry) snapshots.markDropped(table);
      else {
        const operation = entry.after === undefined ? 'd' : entry.before === undefined ? 'c' : 'u';
        events.addChange(records, rowTable(table, entry.key), operation, entry.before, entry.after, sourceOf(table));
        if (snapshots.table === table) snapshots.see(entry);
      }
      if (!('key' in entry)) snapshots.spoil(table);
    }
    const step = await snapshots.advance();
    if (step !== undefined || position !== stored) yield withStep({ records, partition: { server }, offset: { position } }, step);
    stored = position;
  }
}
