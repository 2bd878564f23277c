import { expect, test } from 'vitest';
import { WriterMessages } from '../../../src/client/schemas/protobuf-writer.ts';
import { loaded, P3, parse } from '../../schema/protobuf/schemas.ts';

const fileWith = (a: string, b: string) =>
  parse(`${P3}message Holder { ${a} a = 1; ${b} b = 2; Holder next = 3; } message Text { string n = 1; } message Count { int32 n = 1; }`);

test.each([
  ['Text Text', 'Text Count', ['Text.n']],
  ['Text Count', 'Text Text', ['Count.n']],
  ['Count Text', 'Text Text', ['Count.n']],
  ['Text Count', 'Text Count', []],
])("a reader's fields %s are each compared with the writer's %s", (reads, writes, paths) => {
  const [reader, writer] = [reads, writes].map((types) => fileWith(...(types.split(' ') as [string, string])));
  const messages = new WriterMessages({ schema: writer!.formatted('serialized')!, references: [] }, loaded(reader!).getMessage('Holder')!);
  expect(messages.differencesAt([0]).map(({ path }) => path)).toEqual(paths);
});
