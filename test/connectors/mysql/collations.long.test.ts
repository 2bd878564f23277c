/** The server is the oracle of how its texts compare. SQL gets the collation from the change events. */
import { describe, expect, it } from 'vitest';
import { comparatorOf, identityOf } from '../../../src/sql/expressions/compare.ts';
import { rowTypeOf } from '../../../src/sql/formats/changes/events.ts';
import { EnvelopeOpener } from '../../../src/sql/formats/connect/envelope.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { SEED } from '../../seeds.ts';
import { KINDS, setUp, withBinlog } from './changes/scene.ts';

const LATIN = [...'aAbBsSßäÄáåæzZ09 \t-_.,%lL·'];
const OTHERS = [...'иИй\u0306\u0301\u200bıİσςΣเกข가각中丁ａ😀😁\u{20000}\ufffd'];
const SHARED = ['utf8mb4_general_ci', 'utf8mb4_unicode_ci', 'utf8mb4_unicode_520_ci', 'utf8mb4_bin', 'latin1_swedish_ci'];

describe.each(KINDS)('%s', (kind) => {
  const server = withBinlog(kind);

  it('orders and groups the texts of each collation as SQL does, in snapshots and in the binlog', async () => {
    const random = new SeededRandom(SEED);
    const collations = kind === 'MySQL' ? [...SHARED, 'utf8mb4_0900_ai_ci', 'utf8mb4_0900_bin'] : [...SHARED, 'utf8mb4_uca1400_ai_ci'];
    const columns = collations.map((collation) => `${collation} varchar(9) COLLATE ${collation}`);
    const { start, sql, rows, records, database } = await setUp(server(), `CREATE TABLE t (id int PRIMARY KEY, ${columns})`);
    const textOf = (characters: string[]) => Array.from({ length: random.below(4) }, () => random.pick(characters)).join('');
    const texts = Array.from({ length: 1_500 }, () =>
      collations.map((name) => textOf(/^latin/.test(name) ? LATIN : [...LATIN, ...OTHERS])),
    );
    const literal = (text: string) => `_utf8mb4 x'${Buffer.from(text).toString('hex')}'`;
    await sql('INSERT INTO t (id) VALUES (-1)');
    await start({ 'key.converter.schemas.enable': true, 'value.converter.schemas.enable': true });
    await sql('UPDATE t SET id = -2');
    const events = (await records(`db.${database}.t`, 4)).filter(({ value }) => value !== null);
    expect(events.map(({ key }) => key).join()).not.toContain('collation');
    const opener = new EnvelopeOpener((stored) => rowTypeOf(stored!)!);
    const [ofSnapshot, ofBinlog] = [events[0], events.at(-1)].map((event) => opener.open(Buffer.from(event!.value!))!.compiled);
    expect(ofBinlog).toEqual(ofSnapshot);

    await sql(`SET sql_log_bin = 0; INSERT INTO t VALUES ${texts.map((row, id) => `(${id}, ${row.map(literal)})`)}`);
    for (const [at, collation] of collations.entries()) {
      const { type } = ofBinlog!.fields[at + 1]!;
      const compare = comparatorOf({ ...type, collation: 'C' } as typeof type);
      const identity = identityOf(type);
      const sorted = texts.map((row, id) => ({ id, text: row[at]! })).sort((a, b) => compare(a.text, b.text));
      // Each text is compared with its neighbour, because a server's own sort may round weights.
      const pairs = sorted.slice(1).map((next, place) => [sorted[place]!, next] as const);
      const asked = pairs.map(([a, b], place) => `SELECT ${place} AS place, ${a.id} AS a, ${b.id} AS b`).join(' UNION ALL ');
      const answers = await rows(
        `SELECT STRCMP(x.${collation}, y.${collation}) FROM (${asked}) pairs JOIN t x ON x.id = a JOIN t y ON y.id = b ORDER BY place`,
      );
      const wrong = pairs.filter(([a, b], place) => answers[place] !== (identity(a.text) === identity(b.text) ? '0' : '-1'));
      expect.soft(wrong.slice(0, 5), collation).toEqual([]);
    }
  });
});
