/** Adds to a capture what the tests of stale tables need. */
import type { GivenConfig, TestConnect, TestConnectOptions } from 'flotilla/connect/testing';
import { expect } from 'vitest';
import { comparable, emptyDropped, holdResyncs, lastRows, releaseResyncs, staleTables } from '../debezium/copies.ts';
import type { PostgresqlServer } from '../postgresql-server.ts';
import { NAME, setUp } from './capture.ts';

export const AUTOMATIC = { 'status.update.interval.ms': 100 };

const horizonIn = (offsets: Awaited<ReturnType<TestConnect['offsets']>>) =>
  Number(offsets.find(({ partition }) => partition['catalog'] === 'baseline')?.offset?.['horizon']);

export async function setUpResyncs(server: PostgresqlServer, statements: string, options?: Partial<TestConnectOptions>) {
  const capture = await setUp(server, statements, options);
  const { connect, sql, until, catchUp } = capture;
  const stale = () => staleTables(connect, NAME);
  const exists = async (table: string) => (await sql(`SELECT WHERE to_regclass('${table}') IS NOT NULL`)).length > 0;
  const rowsOf = async (table: string) => {
    if (!(await exists(table))) return [];
    return (await sql<{ row: Record<string, unknown> }>(`SELECT to_jsonb(found) AS row FROM ${table} found`)).map(({ row }) => row);
  };
  /** Waits until the connector has compared the catalogs as they are now, and has stored its verdicts. */
  const untilCompared = async () => {
    const [now] = await sql<{ id: string }>('SELECT pg_current_xact_id() AS id');
    // After a restore, the stored horizon may be from the lost history, and so later than now.
    const earlier = horizonIn(await connect.offsets(NAME));
    await until(async () => {
      // The baseline is stored only with a batch, and this moves the position on.
      await sql('SELECT pg_current_xact_id()');
      const offsets = await connect.offsets(NAME);
      expect(horizonIn(offsets)).toBeGreaterThan(Number(now?.id));
      expect(horizonIn(offsets)).not.toBe(earlier);
      expect(JSON.stringify(offsets), 'a cause that waits for the stream').not.toMatch(/"cause":\{(?![^}]*isUnlisted)/);
    });
  };
  return {
    ...capture,
    stale,
    untilCompared,
    /** Starts a connector whose stale tables stay stale until {@link resync}. */
    async startHeld(config: GivenConfig = {}) {
      await capture.start({ ...AUTOMATIC, ...config });
      holdResyncs();
    },
    async resync(request: object) {
      await connect.ask((all, call) => all.resync(NAME, request, call));
      releaseResyncs();
    },
    /** Empties the copies of dropped tables, waits until no table is stale, and checks that the topics then equal these tables. */
    async expectEqual(...tables: string[]) {
      await untilCompared();
      await until(async () => {
        await emptyDropped(connect, NAME, exists);
        expect(await stale()).toEqual({});
      });
      await catchUp();
      for (const table of tables)
        expect(comparable(await lastRows(connect, `db.public.${table}`)), table).toEqual(comparable(await rowsOf(table)));
    },
  };
}
