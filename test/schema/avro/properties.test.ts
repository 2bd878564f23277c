/** Random schemas and values, with avsc as the reference. */

import avsc from 'avsc';
import { describe, expect, test } from 'vitest';
import { avroSerdeFormat } from '../../../src/client/schemas/avro.ts';
import { ownSchema } from '../../../src/client/schemas/serde.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { converting } from '../../values/converting.ts';
import { refusal, SOME_SEEDS, times } from '../written.ts';
import { arrayOf, avro, enumOf, fixedOf, mapOf, record } from './schemas.ts';

const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'];
const DEFAULTS: Record<string, unknown> = { null: null, boolean: true, int: 1, long: 2, float: 0.5, double: 1.5, bytes: 'a', string: 'b' };

/** Two schemas from one seed are the same, except for the changes that `drift` makes. Names come from the position, so they are unique. */
function schemaOf(shape: SeededRandom, drift: SeededRandom | undefined, name = 'T', inUnion = false): unknown {
  const random = drift?.chance(0.12) ? drift.fork() : shape;
  const children = times(3, () => random.fork());
  const child = (at: number, isBranch = false) => schemaOf(children[at]!, drift, `${name}${at}`, isBranch);
  const some = <T>(items: T[]) => items.filter((_, at) => at === 0 || !drift?.chance(0.2));
  const kind = random.below(name.length > 3 ? 4 : 11);
  if (kind < 3) return random.pick(PRIMITIVES);
  if (kind === 3) return random.chance(0.5) ? enumOf(name, some(['A', 'B', 'C'])) : fixedOf(name, drift?.chance(0.2) ? 1 : 2);
  if (kind === 4) return arrayOf(child(0));
  if (kind === 5) return mapOf(child(0));
  if (kind < 8 && !inUnion)
    return [
      ...new Map(
        some([0, 1, 2])
          .map((at) => child(at, true))
          .map((each) => [labelOf(each), each]),
      ).values(),
    ];
  const fields = some([0, 1, 2]).map((at) => [['int', 'map', 'c'][at]!, child(at)] as const);
  const defaults = fields
    .filter(([, type]) => typeof type === 'string' && random.chance(0.7))
    .map(([key, type]) => [key, DEFAULTS[String(type)]]);
  return record(name, Object.fromEntries(fields), Object.fromEntries(defaults));
}

function labelOf(schema: unknown): string {
  const { name, type } = schema as { name?: string; type?: string };
  return name ?? type ?? String(schema);
}

/** Returns a value in avsc's form, with every union wrapped. */
function sampleOf(schema: unknown, random: SeededRandom): unknown {
  if (Array.isArray(schema)) {
    const branch = random.pick(schema);
    return branch === 'null' ? null : { [labelOf(branch)]: sampleOf(branch, random) };
  }
  const { type = schema, items, values, symbols, size, fields } = schema as Record<string, never>;
  const makers: Record<string, () => unknown> = {
    null: () => null,
    boolean: () => random.chance(0.5),
    int: () => (random.uint32() | 0) >> random.below(32),
    long: () => Math.trunc(random.between(-1, 1) * 2 ** random.below(52)) + 0,
    float: () => Math.fround(random.between(-1e6, 1e6)),
    double: () => random.pick([random.between(-1, 1), 3]),
    bytes: () => Buffer.from(times(random.below(4), () => random.below(256))),
    string: () => random.pick(['', 'A', '12', 'NaN', 'é😀']),
    enum: () => random.pick(symbols!),
    fixed: () => Buffer.from(times(size!, () => random.below(256))),
    array: () => times(random.below(3), () => sampleOf(items, random)),
    map: () => Object.fromEntries(times(random.below(3), () => [random.pick(['int', 'map', 'null', 'k']), sampleOf(values, random)])),
    record: () =>
      Object.fromEntries((fields! as { name: string; type: unknown }[]).map((field) => [field.name, sampleOf(field.type, random)])),
  };
  return makers[type as string]!();
}

const typeOf = (schema: unknown) => avsc.Type.forSchema(schema as avsc.Schema, { wrapUnions: true });

function hasAlikeBranches(schema: unknown): boolean {
  if (typeof schema !== 'object' || schema === null) return false;
  const count = (kinds: string) => (Array.isArray(schema) ? schema.filter((each) => kinds.split(' ').includes(each)).length : 0);
  return count('int long float double') > 1 || count('bytes string') > 1 || Object.values(schema).some(hasAlikeBranches);
}

/** Buffers, maps and records become plain JSON. */
const plain = (value: unknown) => JSON.parse(JSON.stringify(value));
const sdk = (schema: unknown) => avroSerdeFormat(ownSchema(JSON.stringify(schema)), 'standard');

describe.each(SOME_SEEDS)('random Avro, seed %i', (seed) => {
  test('what avsc writes goes to JSON and back to the same bytes, and a damaged body is read or refused', () => {
    const random = new SeededRandom(seed);
    for (let round = 0; round < 40; round++) {
      const schema = schemaOf(random.fork(), undefined);
      const parsed = avro(schema);
      const type = typeOf(schema);
      expect(avro(JSON.parse(parsed.normalized)).canonical).toBe(parsed.canonical);
      const codec = { ...parsed.codec(), ...converting(parsed) };
      const value = sampleOf(schema, random);
      const body = type.toBuffer(value);
      expect(codec.fromJson(JSON.parse(JSON.stringify(codec.toJson(body)))).toHex(), parsed.canonical).toBe(body.toHex());
      expect(codec.fromJson(JSON.parse(type.toString(value))).toHex()).toBe(body.toHex());
      body[random.below(body.length)] = random.below(256);
      if (codec.mismatch(body) === undefined) expect(codec.toJson(codec.fromJson(codec.toJson(body)))).toEqual(codec.toJson(body));
    }
  });

  test("the SDK's values and bytes are those of avsc without options", () => {
    const random = new SeededRandom(seed);
    for (let round = 0; round < 60; round++) {
      const schema = schemaOf(random.fork(), undefined);
      const body = typeOf(schema).toBuffer(sampleOf(schema, random));
      const theirs = avsc.Type.forSchema(schema as avsc.Schema).fromBuffer(body);
      const format = sdk(schema);
      expect(plain(format.reader(format.own)(body)), JSON.stringify(schema)).toEqual(plain(theirs));
      expect(format.encode(theirs).toHex(), JSON.stringify(schema)).toBe(body.toHex());
    }
  });

  test("another version's bytes are read as a value that avsc would read too", () => {
    const random = new SeededRandom(seed);
    let compared = 0;
    for (let round = 0; round < 150; round++) {
      const shape = random.uint32();
      const [writer, reader] = times(2, () => schemaOf(new SeededRandom(shape), random));
      if (avro(reader).differences(avro(writer)).length > 0) continue;
      const body = typeOf(writer).toBuffer(sampleOf(writer, random));
      const format = sdk(reader);
      const read = () => format.reader(sdk(writer).own)(body);
      // Random bytes are seldom text.
      if (refusal(read).includes('not UTF-8')) continue;
      const ours = typeOf(reader).fromBuffer(Buffer.from(format.encode(read())));
      // avsc takes the first branch that can read a value, where Avro prefers the one with the same type.
      if (hasAlikeBranches(reader)) continue;
      const readerType = typeOf(reader);
      const theirs = readerType.fromBuffer(body, readerType.createResolver(typeOf(writer)));
      expect(typeOf(reader).toBuffer(ours).toHex(), JSON.stringify({ writer, reader })).toBe(readerType.toBuffer(theirs).toHex());
      compared++;
    }
    expect(compared).toBeGreaterThan(10);
  });

  test('a reader reads what the writer writes if, and only if, it has no differences', () => {
    const random = new SeededRandom(seed);
    const verdicts = new Set<boolean>();
    for (let round = 0; round < 80; round++) {
      const shape = random.uint32();
      const [writer, reader] = times(2, () => schemaOf(new SeededRandom(shape), random));
      const isCompatible = avro(reader).differences(avro(writer)).length === 0;
      verdicts.add(isCompatible);
      const writerType = typeOf(writer);
      const readerType = typeOf(reader);
      const read = () => readerType.fromBuffer(writerType.toBuffer(sampleOf(writer, random)), readerType.createResolver(writerType));
      if (isCompatible) expect(read, JSON.stringify({ writer, reader })).not.toThrow();
      else expect(read, JSON.stringify({ writer, reader })).toThrow();
    }
    expect(verdicts.size).toBe(2);
  });
});
