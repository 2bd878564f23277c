/** The text formats of records over HTTP, without a broker. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { CsvRows } from '../../../src/http/api/records/csv.ts';
import { parseExact } from '../../../src/http/api/records/exact-json.ts';
import { linesOf } from '../../../src/http/api/records/lines.ts';
import { SEED } from '../../seeds.ts';

const runs = { seed: SEED, numRuns: Number(process.env['RUNS'] ?? 50) };
const tricky = fc.string({ unit: fc.constantFrom('a', 'é', '😀', '"', '\\', ',', ';', '\r', '\n', '[', '9007199254740993') });

test('JSON keeps every whole number, whatever strings stand beside it', () => {
  const property = fc.property(tricky, fc.bigInt(), fc.jsonValue({ maxDepth: 2 }), (text, number, other) => {
    const json = `[${JSON.stringify(text)},{"__proto__":${number}},${JSON.stringify(other)}]`;
    expect(JSON.stringify(parseExact(json, 'It'))).toBe(json);
  });
  fc.assert(property, runs);
});

test('CSV gives its cells back, wherever its chunks end', async () => {
  const rows = fc.array(fc.tuple(tricky, tricky));
  const property = fc.asyncProperty(rows, fc.integer({ min: 1, max: 9 }), fc.constantFrom('\n', '\r\n'), async (cells, size, end) => {
    const lines = [['a', 'b'], ...cells].map((row) => row.map((cell) => `"${cell.replaceAll('"', '""')}"`).join());
    const bytes = Buffer.from(`\ufeff${lines.join(end)}`);
    async function* chunks() {
      for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
    }
    const csv = new CsvRows(undefined);
    const records: unknown[] = [];
    for await (const some of linesOf(chunks())) records.push(...some.flatMap((line) => csv.take(line, 'It') ?? []));
    csv.end();
    expect(records).toEqual(cells.map(([a, b]) => ({ value: { a, b } })));
  });
  await fc.assert(property, runs);
});

test('a line without an end is refused at its limit', async () => {
  async function* endless() {
    for (;;) yield Buffer.alloc(1 << 20, 'x');
  }
  await expect(linesOf(endless()).next()).rejects.toMatchObject({ code: 'MESSAGE_TOO_LARGE' });
});
