import { ScalarType } from '@bufbuild/protobuf';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { expect, test } from 'vitest';
import { listMember, messageItem, messageOf, scalarItem, singleMember } from '../../../src/sql/formats/protobuf-wire.ts';

test.each([undefined, 'choice'])('a message field that occurs twice is merged, with the oneof %s', (oneof) => {
  const int = scalarItem(ScalarType.INT32);
  const inner = messageOf([singleMember('a', 1, int, 'implicit'), singleMember('b', 2, int, 'implicit'), listMember('c', 3, int, false)]);
  const outer = messageOf([{ ...singleMember('m', 1, messageItem(inner), 'explicit'), oneof }]);
  const bytes = Uint8Array.of(0x0a, 6, 0x08, 1, 0x10, 2, 0x18, 3, 0x0a, 4, 0x10, 0, 0x18, 4);
  const merged = { m: { a: 1, b: 0, c: [3, 4] } };
  expect(outer.decode(new BinaryReader(bytes), bytes.length)).toEqual(oneof === undefined ? merged : { choice: merged });
});
