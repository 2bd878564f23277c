import { ConnectorError, Decimal, JsonNumber, LOGICAL } from 'flotilla/connect';
import { describe, expect, it } from 'vitest';
import { configured, struct } from './configured.ts';

const FIELDS = [
  { field: 'id', type: 'int64' },
  { field: 'price', type: 'bytes', name: LOGICAL.decimal, parameters: { scale: '2' } },
  { field: 'day', type: 'int32', name: LOGICAL.date },
  { field: 'note', type: 'string', optional: true },
  { field: 'tags', type: 'array', items: { type: 'string' } },
];
const TYPED = { 'schema.content': JSON.stringify({ type: 'struct', fields: FIELDS }) };
const ORDER = { id: 2n ** 63n - 1n, price: Decimal.parse('1.50') as Decimal, day: 1, note: null, tags: ['a'] };

describe('the CSV converter', () => {
  it("reads a row by schema.content, and writes it by the record's schema", async () => {
    const row = '9223372036854775807,1.50,"1970-01-02",,"[""a""]"';
    const { schema, value } = await (await configured('csv', TYPED)).read(row);
    expect(value).toEqual(ORDER);
    expect(String(await (await configured('csv')).write(schema, value))).toBe(row);
  });

  it('reads text by columns, and writes those columns of any record', async () => {
    const { read, write } = await configured('csv', { columns: 'b,a,constructor', separator: 'tab' });
    expect((await read('007\t"x\ty"\t')).value).toEqual({ b: '007', a: 'x\ty', constructor: null });
    expect(String(await write(undefined, { a: { x: [1] }, b: new JsonNumber('12345678901234567890'), z: 1 }))).toBe(
      '12345678901234567890\t"{""x"":[1]}"\t',
    );
    await expect(read('a\tb')).rejects.toThrow('the row has 2 cells');
  });

  it('says which key is missing', async () => {
    const { read, write } = await configured('csv');
    await expect(read('a,b')).rejects.toThrow(ConnectorError);
    await expect(write(undefined, { a: 1 })).rejects.toThrow('Set value.converter.columns');
    await expect(write({ type: 'string' }, 'a')).rejects.toThrow('HoistField');
    await expect(configured('csv', { 'schema.content': '{"type":"string"}' })).rejects.toThrow('is a struct');
  });
});

describe('the XML converter', () => {
  it('reads by schema.content what it wrote', async () => {
    const { read, write } = await configured('xml', TYPED);
    const { schema, value } = await read('<o id="9223372036854775807"><price>1.5</price><day>1970-01-02</day><tags>a</tags></o>');
    expect(value).toEqual(ORDER);
    expect((await read(await write(schema, value))).value).toEqual(ORDER);
  });

  it('reads text without a schema, and writes JSON as elements', async () => {
    const { read, write } = await configured('xml', { root: 'order' });
    expect(await read('<o><id>007</id></o>')).toEqual({ value: { id: '007' } });
    expect(String(await write(undefined, { id: 1.5, lines: [{ a: '<' }, { a: 'b' }] }))).toBe(
      '<order><id>1.5</id><lines><item><a>&lt;</a></item><item><a>b</a></item></lines></order>',
    );
    await expect(write(struct({ 'a b': 'int8' }), { 'a b': 1 })).rejects.toThrow('cannot be the name of an XML element');
  });

  it('keeps a list of objects with nothing in common short', async () => {
    const objects = Array.from({ length: 2_000 }, (_, at) => ({ [`k${at}`]: at }));
    expect((await (await configured('xml')).write(undefined, objects))?.length).toBeLessThan(200_000);
  });
});
