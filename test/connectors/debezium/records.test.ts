/** The timestamps of a captured table's records. */
import { expect, test } from 'vitest';
import { Records } from '../../../connectors/common/debezium/records.ts';

test('a change has the time of its commit, but none ahead of the clock or behind an earlier record', () => {
  let nowMs = 5_000;
  const config = { 'skipped.operations': [], 'tombstones.on.delete': true };
  const builder = new Records({ config, clock: { wallMs: () => nowMs } } as never, 'postgresql');
  const table = { topic: 'people', hasOldKey: true, key: (row) => row, row: (row) => row } as never;
  const row = { id: 1 };
  const records = [];
  builder.readClock();
  builder.addChange(records, table, 'c', undefined, row, { ts_ms: 1_000 });
  builder.addChange(records, table, 'd', row, undefined, { ts_ms: 2_000 });
  builder.addChange(records, table, 'c', undefined, row, { ts_ms: 1_500 });
  records.push(builder.read(table, row, { ts_ms: 0 }));
  nowMs = 6_000;
  builder.readClock();
  builder.addChange(records, table, 'u', undefined, row, { ts_ms: 9_000 });
  expect(records.map(({ timestamp }) => timestamp)).toEqual([1_000, 2_000, 2_000, 2_000, 5_000, 6_000]);
});
