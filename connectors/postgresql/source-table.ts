/** Reads a captured table for `flotilla connect verify`. */
import type { Schema, SourceRecord, SourceTable, SourceTableContext } from 'flotilla/connect';
import { dotted } from '../common/debezium/filters.ts';
import { chooseTable, planChecks, storedTopicNames, withRequiredFields } from '../common/debezium/source-table.ts';
import { describeServer, describeTable, listTables, withoutOverlap } from './catalog.ts';
import { checkOf } from './checks.ts';
import type { Config } from './config.ts';
import { Connection, quoted, type TextRow } from './connection.ts';
import { Events } from './events.ts';
import { buildFilters } from './filters.ts';
import { Watermarks } from './incremental/watermarks.ts';
import { parseOffset } from './position.ts';
import { readPublication } from './publication/publication.ts';
import { findRowSecurity, refuse } from './publication/refusals.ts';
import { sourceOf } from './snapshot.ts';
import { Table } from './table.ts';

const BATCH_ROWS = 1_000;

export async function openTable(context: SourceTableContext<Config>, given: string): Promise<SourceTable> {
  using failed = new DisposableStack();
  const { config, sleep } = context;
  const sql = failed.use(await Connection.open(context));
  const server = await describeServer(sql);
  const filters = buildFilters(config);
  const events = new Events(context);
  const publication = await readPublication(sql, server, config['publication.name']);
  const isViaRoot = publication?.isViaRoot ?? config['publish.via.partition.root'];
  const listed = chooseTable(withoutOverlap((await listTables(sql)).filter(filters.table), isViaRoot), dotted, given);
  const action = `read ${dotted(listed)}`;
  refuse(findRowSecurity([listed]));
  const problems = new Set<string>();

  /** Fetches the table's current definition. Returns the query for its rows, and the function that makes a row's record. */
  const prepare = async () => {
    const description = await describeTable(sql, listed);
    const { columns } = description;
    const table = new Table(description, { ...context, filters, moneyScale: server.moneyScale, topics: storedTopicNames(context) });
    for (const [at, { name, type }] of columns.entries())
      if (!table.used.has(at) && filters.column(description, name))
        problems.add(`The column ${name} was not compared, because the connector leaves out its type ${type.name}.`);
    const source = events.source(description, { id: null, time: events.readClock(), previous: null }, 0, 'true');
    const checked = columns.map(({ name, type }, at) => ({
      name,
      selection: table.used.has(at) ? quoted(name) : 'NULL',
      checkOf: (schema: Schema) => checkOf(quoted(name), type, schema, config),
    }));
    const { selections, restore } = planChecks(config, table, checked);
    return {
      select: `SELECT ${selections.join(', ')} FROM ${sourceOf(listed)}`,
      nulls: columns.map(() => null),
      recordOf: (row: TextRow): SourceRecord => restore(events.read(table, row, source), row),
    };
  };

  failed.move();
  return {
    name: dotted(listed),
    get problems() {
      return [...problems];
    },
    async sample() {
      const { select, nulls, recordOf } = await prepare();
      const row = await sql.firstRow(action, `${select} LIMIT 1`);
      return row === undefined ? withRequiredFields(recordOf(nulls)) : recordOf(row);
    },
    async *scan() {
      const { select, recordOf } = await prepare();
      // A commit is in the WAL, and so may be in the copy, a moment before a query sees it.
      await new Watermarks(sql, listed, sleep).untilVisible();
      for await (const rows of sql.rows(action, select).batches(BATCH_ROWS)) yield rows.map(recordOf);
    },
    async position() {
      const lsn = config['snapshot.mode'] === 'initial_only' ? 0 : await new Watermarks(sql, listed, sleep).high();
      return (offsets) => {
        const stored = offsets.find(
          ({ partition }) => partition['server'] === config['topic.prefix'] && Object.keys(partition).length === 1,
        );
        const position = stored && parseOffset(stored.offset);
        return position !== undefined && position.snapshotFrom === undefined && position.commit >= lsn;
      };
    },
    [Symbol.dispose]: sql.close,
  };
}
