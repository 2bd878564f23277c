import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodeManifest, decodePage, encodeManifest, encodePage, type ManifestRow, objectKeyOf } from '../../../src/bucket/manifest.ts';
import { bytesOf, FAN_OUT, leavesFrom, replaceLeaves, rowsBefore, rowsFrom, spillIntoPages } from '../../../src/bucket/row-tree.ts';

const folder = { origin: '', path: 'c/topics/t/0/' };
const lastBlock = { position: 0, length: 20, checksum: 1 };

function segments(from: number, count: number): ManifestRow[] {
  return Array.from({ length: count }, (_, at) => {
    const baseOffset = from + 10 * at;
    const sizes = { bytes: 1 + (at % 7), maxTimestamp: ((baseOffset * 7919) % 1000) - 1 };
    return { level: 0, folder, name: `${baseOffset}`, baseOffset, nextOffset: baseOffset + 10, ...sizes, lastBlock };
  });
}

class Pages {
  readonly stored: Uint8Array[] = [];
  readonly write = async (rows: readonly ManifestRow[]) => ({ folder, name: `${this.stored.push(encodePage(rows)) - 1}.page`, lastBlock });
  readonly read = async (page: ManifestRow) => decodePage(this.stored[Number.parseInt(page.name, 10)] as Uint8Array, page);

  async leaves(rows: readonly ManifestRow[], offset = 0): Promise<ManifestRow[]> {
    const leaves: ManifestRow[] = [];
    for await (const row of leavesFrom(rows, offset, this.read)) leaves.push(row);
    return leaves;
  }
}

it('holds the same segments as a plain list, after any appends, expiries, rewinds and replacements', async () => {
  const step = fc.tuple(fc.constantFrom('append', 'append', 'expire', 'rewind', 'replace'), fc.nat(1_200));
  const property = fc.property(fc.array(step, { maxLength: 8 }), async (steps) => {
    const pages = new Pages();
    let rows: readonly ManifestRow[] = [];
    let plain: ManifestRow[] = [];
    for (const [kind, count] of steps) {
      const start = plain[0]?.baseOffset ?? 0;
      const end = plain.at(-1)?.nextOffset ?? 0;
      if (kind === 'append') {
        rows = [...rows, ...segments(end, count)];
        plain = [...plain, ...segments(end, count)];
      }
      if (kind === 'expire') {
        rows = await rowsFrom(rows, start + 5 * count, pages.read);
        plain = plain.slice(count >> 1);
      }
      if (kind === 'rewind') {
        rows = await rowsBefore(rows, start + 10 * count, pages.read);
        plain = plain.slice(0, count);
      }
      if (kind === 'replace') {
        const chosen = plain.filter((_, at) => at % (count + 1) === 0);
        const replacements = new Map(chosen.map((row) => [objectKeyOf(row), { ...row, name: `${row.name} again`, bytes: count }]));
        rows = await replaceLeaves(rows, replacements, pages.read, pages.write);
        plain = plain.map((row) => replacements.get(objectKeyOf(row)) ?? row);
      }
      rows = decodeManifest(encodeManifest({ ...decodeManifest(undefined), rows: await spillIntoPages(rows, pages.write) })).rows;
      expect(rows[0]).toEqual(plain[0]);
      expect(bytesOf(rows)).toBe(bytesOf(plain));
      expect(rows.length).toBeLessThan(5 * FAN_OUT);
    }
    expect(JSON.stringify(await pages.leaves(rows, 4_000))).toBe(JSON.stringify(plain.filter(({ nextOffset }) => nextOffset > 4_000)));
    for (const row of rows) {
      const leaves = await pages.leaves([row]);
      const maxTimestamp = Math.max(...leaves.map((leaf) => leaf.maxTimestamp));
      expect(row).toMatchObject({ baseOffset: leaves[0]?.baseOffset, nextOffset: leaves.at(-1)?.nextOffset, maxTimestamp });
    }
  });
  await fc.assert(property, { numRuns: 25 });
});

it('keeps a lost page as one row, until the log starts after it', async () => {
  const rows = await spillIntoPages(segments(0, FAN_OUT + 2), new Pages().write);
  const lost = async () => undefined;
  expect((await rowsFrom(rows, 50, lost)).map(({ level }) => level)).toEqual([1, 0]);
  expect((await rowsFrom(rows, 10 * (FAN_OUT + 1), lost)).map(({ level }) => level)).toEqual([0]);
});

it("looks for a restored log's segments in the store that has their page", async () => {
  const pages = new Pages();
  const rows = await spillIntoPages(segments(0, FAN_OUT + 1), pages.write);
  const restored = decodeManifest(encodeManifest({ ...decodeManifest(undefined), rows }), 's3://first');
  const again = decodeManifest(encodeManifest(restored), 's3://second');
  expect(new Set((await pages.leaves(again.rows)).map((row) => row.folder.origin))).toEqual(new Set(['s3://first']));
});
