/** The server's SELECT is the oracle: a row must be the same from the binlog as from a snapshot. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { SEED } from '../../../seeds.ts';
import { DEBEZIUM_DEFAULTS } from '../debezium-cases.ts';
import { KINDS, NAME, setUp, withBinlog } from './scene.ts';

const EXACT = { 'decimal.handling.mode': 'string', 'binary.handling.mode': 'hex' };
const MANY = Array.from({ length: 300 }, (_, at) => `'l${at}'`);

/** Each type has literals, and the values that they must give. */
const TYPES: Record<string, readonly (readonly [string, unknown])[]> = {
  tinyint: [['-128', -128]],
  'tinyint unsigned': [['255', 255]],
  'mediumint unsigned': [['16777215', 16_777_215]],
  'int(5) zerofill': [['42', 42]],
  bigint: [['-9007199254740991', -9_007_199_254_740_991]],
  'bigint unsigned': [['18446744073709551615', 'AP//////////']],
  'decimal(65,30)': [[`-${'9'.repeat(35)}.${'0'.repeat(29)}1`, `-${'9'.repeat(35)}.${'0'.repeat(29)}1`]],
  'decimal(4,4)': [['-0.0012', '-0.0012']],
  'decimal(18,0)': [['1000000000', '1000000000']],
  'decimal(6,2) zerofill': [['1.5', '1.50']],
  float: [['1.2345678', 1.2345678]],
  double: [['-1.7976931348623157e308', -Number.MAX_VALUE]],
  'bit(10)': [[`b'1000000001'`, 'AQI=']],
  year: [
    ['2155', 2155],
    ['0', 0],
  ],
  date: [
    [`'1000-01-01'`, -354_285],
    [`'0050-01-01'`, -701_265],
    [`'0000-01-01'`, -719_528],
  ],
  time: [[`'-838:59:59'`, -3_020_399e6]],
  'time(1)': [[`'-00:00:00.1'`, -100_000]],
  'time(4)': [[`'-01:00:01.0001'`, -3_601_000_100]],
  'time(6)': [[`'-100:00:00.000001'`, -360_000_000_001]],
  'datetime(1)': [[`'9999-12-31 23:59:59.9'`, 253_402_300_799_900]],
  'datetime(5)': [[`'1969-12-31 23:59:59.99999'`, -10]],
  'timestamp(2)': [[`'2024-03-31 01:30:00.05'`, '2024-03-31T01:30:00.05Z']],
  'char(255)': [[`'🚢 a  '`, '🚢 a']],
  'varchar(70)': [[`' é '`, ' é ']],
  'binary(4)': [[`x'0100'`, '01000000']],
  longblob: [[`x'00ff'`, '00ff']],
  [`enum(${MANY})`]: [
    [`'l299'`, 'l299'],
    [`'wrong'`, ''],
  ],
  "enum('😀', '?', 'a😀')": ['😀', '?', 'a😀'].map((each) => [`_utf8mb4'${each}'`, each]),
  "set('x', '😀')": [['3', 'x,😀']],
  [`set(${MANY.slice(0, 64)})`]: [[`'l63,l0,l32'`, 'l0,l32,l63']],
};
const OWN_TYPES: Record<(typeof KINDS)[number], typeof TYPES> = {
  MySQL: { 'vector(2)': [[`STRING_TO_VECTOR('[1.5,-2]')`, [1.5, -2]]] },
  MariaDB: {
    uuid: ['123e4567-e89b-12d3-a456-426655440000', '123e4567-e89b-42d3-a456-426655440000'].map((each) => [`'${each}'`, each]),
    inet4: [[`'10.0.0.0'`, '10.0.0.0']],
    inet6: ['::', '::1', '1::', '2001:db8::1:0:0:1', '::ffff:1.2.3.4', '1:2:3:4:5:6:7:8'].map((each) => [`'${each}'`, each]),
    'text compressed': ['', 'a', 'ab'.repeat(200)].map((each) => [`'${each}'`, each]),
    'varchar(500) compressed': [[`REPEAT('ab', 200)`, 'ab'.repeat(200)]],
  },
};

const quoted = (text: string) => `'${text}'`;
const between = (first: string, last: string) =>
  fc
    .date({ min: new Date(first), max: new Date(last), noInvalidDate: true })
    .map((date) => date.toISOString().slice(0, 19).replace('T', ' '));
const withFraction = (whole: fc.Arbitrary<string>) => fc.tuple(whole, fc.nat(999_999)).map(([text, micros]) => quoted(`${text}.${micros}`));
const TIMES = {
  time: fc.tuple(fc.constantFrom('', '-'), fc.nat(837), fc.nat(59), fc.nat(59)).map(([sign, ...parts]) => sign + parts.join(':')),
  datetime: between('1000-01-01', '9999-12-30'),
  timestamp: between('1970-01-02', '2038-01-18'),
};

/** A type, and literals for it. */
const RANDOM_COLUMN: fc.Arbitrary<readonly [string, fc.Arbitrary<string>]> = fc.oneof(
  fc.tuple(fc.integer({ min: 1, max: 35 }), fc.nat(30)).map(([whole, scale]) => {
    const limit = 10n ** BigInt(whole + scale) - 1n;
    return [`decimal(${whole + scale},${scale})`, fc.bigInt(-limit, limit).map((unscaled) => quoted(`${unscaled}e-${scale}`))] as const;
  }),
  fc
    .tuple(fc.constantFrom('time', 'datetime', 'timestamp'), fc.nat(6))
    .map(([type, scale]) => [`${type}(${scale})`, withFraction(TIMES[type])] as const),
  fc.integer({ min: 1, max: 64 }).map((bits) => [`bit(${bits})`, fc.bigInt(0n, 2n ** BigInt(bits) - 1n).map(String)] as const),
  fc.constant(['float', fc.float({ noNaN: true, noDefaultInfinity: true }).map((number) => number.toExponential())] as const),
  fc.constant(['bigint unsigned', fc.bigInt(0n, 2n ** 64n - 1n).map(String)] as const),
);

describe.each(KINDS)('with %s', (kind) => {
  const server = withBinlog(kind);

  /** Returns the rows of `t` from a snapshot, and then from the binlog. */
  async function bothWays(columns: readonly string[], rows: readonly (readonly string[])[], config = {}) {
    const insert = `INSERT INTO t VALUES ${rows.map((row, id) => `(${id}, ${row})`)}`;
    const create = `CREATE TABLE t (id int PRIMARY KEY, ${columns.map((type, at) => `c${at} ${type} NULL`)}) CHARSET utf8mb4`;
    const scene = await setUp(server(), `${create}; ${insert}`);
    await scene.start({ ...EXACT, 'skipped.operations': 'd', ...config });
    await scene.sql(`DELETE FROM t; ${insert}`);
    const values = (await scene.changes('t', 2 * rows.length)).map((change) => Object.values(change?.after ?? {}).slice(1));
    return { ...scene, read: values.slice(0, rows.length), streamed: values.slice(rows.length) };
  }

  it.each(['MINIMAL', 'FULL'])('gives the edges of each type exactly, with binlog_row_metadata=%s', async (metadata) => {
    await server().admin.query(`SET GLOBAL binlog_row_metadata = ${metadata}`);
    const types = Object.entries({ ...TYPES, ...OWN_TYPES[kind] });
    const rows = Array.from({ length: 7 }, (_, row) => types.map(([, cases]) => cases[row] ?? (['NULL', null] as const)));
    const { read, streamed, shows } = await bothWays(
      types.map(([type]) => type),
      rows.map((row) => row.map(([literal]) => literal)),
    );
    const expected = rows.map((row) => row.map(([, value]) => value));
    expect({ read, streamed }).toEqual({ read: expected, streamed: expected });
    await shows();
  });

  it('gives random values of random types as a snapshot does', async () => {
    const columns = await fc.sample(RANDOM_COLUMN, { seed: SEED, numRuns: 100 });
    const row = fc.tuple(...columns.map(([, literals]) => fc.option(literals, { nil: 'NULL' })));
    const { read, streamed, shows } = await bothWays(
      columns.map(([type]) => type),
      await fc.sample(row, { seed: SEED, numRuns: 100 }),
    );
    expect(streamed).toEqual(read);
    await shows();
  });

  it('decodes each character set as the server does', async () => {
    const [found] = await server().admin.query(`SHOW CHARACTER SET WHERE Charset <> 'binary'`);
    const charsets = (found as { Charset: string }[]).map(({ Charset }) => Charset);
    const text = `'a\\\\~[é€ŠЖωאشก日本語ｱ한丂①𠀀🚢\u0081'`;
    const { read, streamed } = await bothWays(
      charsets.flatMap((charset) => [`varchar(30) CHARSET ${charset}`, `char(30) CHARSET ${charset}`]),
      [charsets.flatMap((charset) => [`CONVERT(${text} USING ${charset})`, `'a '`])],
    );
    expect(streamed).toEqual(read);
    expect(read[0]?.[2 * charsets.indexOf('sjis')]).toContain('日本語ｱ');
  });

  it('reads a statement in the character set of its client', async () => {
    const { start, sql, changes } = await setUp(server(), '');
    await start();
    // The client then sends latin1.
    await sql(`SET NAMES latin1`);
    await sql(`CREATE TABLE t (id int, e enum('é')); INSERT INTO t VALUES (1, 1)`);
    expect((await changes('t', 1))[0]?.after).toEqual({ id: 1, e: 'é' });
  });

  // MariaDB's JSON is text.
  if (kind === 'MySQL')
    it('gives JSON as the server prints it', async () => {
      const large = `JSON_OBJECT('a', REPEAT('x', 70000), 'n', 70000, 'm', JSON_ARRAY(-70000, true))`;
      const opaque = `JSON_ARRAY(1.50, DATE '2024-02-29', CAST('-100:00:01.5' AS TIME(1)), TIMESTAMP '2024-02-29 01:02:03', x'cafe')`;
      const documents = [
        `'[1e15, 1e14, 1.2345678901234568e17, 1.5e300, 1e-15, -1e-16, -0.0, 5e-324, 1234567890123456.7, 0.00012, 0.0, 12.5]'`,
        `'[18446744073709551615, -9223372036854775808, 1.0, -32768, 65535, 0.1, null, {}, []]'`,
        `'"\\\\u0001\\\\"é"'`,
        large,
        opaque,
      ];
      const { read, streamed } = await bothWays(
        ['json'],
        documents.map((each) => [each]),
      );
      expect(streamed).toEqual(read);
    });

  it.each([
    ['date', `'0000-00-00'`, 'a date that no calendar has', null],
    ['datetime NOT NULL', `'2024-00-05'`, 'a date that no calendar has', 0],
  ])('stops at a %s of %s, until the user lets it be replaced', async (type, value, reason, replacement) => {
    const { start, create, sql, failure, changes, connect } = await setUp(server(), '');
    await start();
    await sql(`CREATE TABLE t (id int PRIMARY KEY, c ${type}); INSERT INTO t VALUES (1, ${value})`);
    expect(await failure()).toContain(`.t.c has ${reason}`);
    await create({ 'event.converting.failure.handling.mode': 'warn' });
    await connect.cluster.until(async () => (await connect.status(NAME)).tasks[0]?.state === 'RUNNING');
    expect((await changes('t', 1))[0]?.after).toEqual({ id: 1, c: replacement });
  });

  it("obeys the settings that change values as Debezium's defaults do, and counts those values", async () => {
    const { streamed, validate, shows, losses } = await bothWays(
      ['bigint unsigned', 'date', 'time', 'datetime(6)', 'int DEFAULT 5'],
      [['18446744073709551615', `'0050-01-01'`, `'25:00:00'`, 'NULL', '1']],
      { ...DEBEZIUM_DEFAULTS, 'time.precision.mode': 'connect' },
    );
    expect(streamed).toEqual([[-1, 29_220, null, null, 1]]);
    await shows(/c0 is 2\^63 or more/, /c1 has a year below 100/, /c2 does not fit/);
    await losses('skipped 6 values');
    const { warnings } = await validate({ ...DEBEZIUM_DEFAULTS, 'time.precision.mode': 'connect' });
    expect(warnings.map((line) => line.split(':')[0])).toEqual(['bigint.unsigned.handling.mode', 'time.precision.mode']);
  });
});
