/** Reads a captured table for `flotilla connect verify`. */
import { ConnectorError, type Schema, type SourceRecord, type SourceTable, type SourceTableContext } from 'flotilla/connect';
import { chooseTable, planChecks, storedTopicNames, withRequiredFields } from '../common/debezium/source-table.ts';
import { checkOf } from './checks.ts';
import type { Config } from './config.ts';
import { Connection, qualified, type RawRow } from './connection.ts';
import { describeTable, listTables } from './describe.ts';
import { Events } from './events.ts';
import { buildFilters, dottedName } from './filters.ts';
import type { Flavor } from './gtids.ts';
import { untilVisible } from './incremental/watermarks.ts';
import { parseOffset } from './position.ts';
import { describeServer, fetchBinlogStatus, isBefore } from './server.ts';
import { CapturedTable } from './table.ts';

const BATCH_ROWS = 1_000;

export async function openTable(context: SourceTableContext<Config>, connector: Flavor, given: string): Promise<SourceTable> {
  using failed = new DisposableStack();
  const { config } = context;
  const sql = failed.use(await Connection.open(context));
  const server = await describeServer(sql);
  const filters = buildFilters(config);
  const events = new Events(context, connector);
  const name = chooseTable((await listTables(sql, filters)).filter(filters.captures), dottedName, given);

  /** Fetches the table's current definition. Returns the query for its rows, and the function that makes a row's record. */
  const prepare = async () => {
    const described = await describeTable(sql, server, name);
    if (typeof described === 'string') throw new ConnectorError(`The table ${dottedName(name)} cannot be read. ${described}`);
    const table = new CapturedTable(described.table, { context, config, filters, events, topics: storedTopicNames(context) });
    const origin = { time: events.readClock(), serverId: 0, gtid: null, file: '', pos: 0, thread: null, query: null };
    const source = events.source(name.database, name.name, origin, 0, 'true');
    const checked = described.table.columns.map((column, at) => ({
      name: column.name,
      selection: table.selections[at] as string,
      checkOf: (schema: Schema) => checkOf(column, schema, config, server.flavor),
    }));
    const { selections, restore } = planChecks(config, table, checked);
    const recordOf = (row: RawRow): SourceRecord => restore(events.read(table, table.rowOfResult(row), source), row);
    return { select: `SELECT ${selections.join(', ')} FROM ${qualified(name)}`, recordOf };
  };

  failed.move();
  return {
    name: dottedName(name),
    problems: [],
    async sample() {
      const { select, recordOf } = await prepare();
      let first: RawRow | undefined;
      for await (const [row] of sql.rows(`${select} LIMIT 1`).batches(1)) first ??= row;
      return first === undefined ? withRequiredFields(recordOf([])) : recordOf(first);
    },
    async *scan() {
      const { select, recordOf } = await prepare();
      // A transaction is in the binlog, and so may be in the copy, a moment before a query sees it.
      await untilVisible({ server, context }, sql);
      for await (const rows of sql.rows(select).batches(BATCH_ROWS)) yield rows.map(recordOf);
    },
    async position() {
      const end = config['snapshot.mode'] === 'initial_only' ? undefined : await fetchBinlogStatus(sql, server);
      return (offsets) => {
        const stored = offsets.find(
          ({ partition }) => partition['server'] === config['topic.prefix'] && Object.keys(partition).length === 1,
        );
        const position = stored && parseOffset(stored.offset);
        if (position === undefined || position.snapshotFrom !== undefined) return false;
        return end === undefined || ((position.origin ?? server.identity) === server.identity && !isBefore(position, end));
      };
    },
    [Symbol.dispose]: () => sql.close(),
  };
}
