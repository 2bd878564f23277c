import { describe, expect, it } from 'vitest';
import { lz4Blocks, withHeaderChecksum } from '../../src/record/lz4-frame.ts';

const bytesOf = (hex: string) => Uint8Array.from(Buffer.from(hex, 'hex'));

/** What lz4 1.9.4 writes for a file that holds `hello`, and where the block's data starts. */
const FRAMES = [
  { command: 'lz4', at: 11, hex: '04224d186440a70500008068656c6c6f00000000f97700fb' },
  { command: 'lz4 --no-frame-crc', at: 11, hex: '04224d186040820500008068656c6c6f00000000' },
  { command: 'lz4 --content-size', at: 19, hex: '04224d186c4005000000000000002c0500008068656c6c6f00000000f97700fb' },
  { command: 'lz4 --content-size -BX', at: 19, hex: '04224d187c400500000000000000030500008068656c6c6ff97700fb00000000f97700fb' },
];

describe.each(FRAMES)('a frame of $command', ({ at, hex }) => {
  const frame = bytesOf(hex);

  it('has its block and its end found, whatever follows it', () => {
    const expected = { blocks: [{ at, length: 5, isCompressed: false }], blockBytes: 65_536, end: frame.length };
    expect(lz4Blocks(frame)).toEqual(expected);
    expect(lz4Blocks(bytesOf(hex + hex))).toEqual(expected);
  });

  it('is refused if it is cut short or has another magic', () => {
    for (let length = 0; length < frame.length; length++) expect(lz4Blocks(frame.subarray(0, length))).toBeUndefined();
    expect(lz4Blocks(frame.with(0, 5))).toBeUndefined();
  });

  it('gets its header checksum back', () => {
    expect(withHeaderChecksum(frame.with(at - 5, 0))).toEqual(frame);
  });
});

it('includes each byte of a large content size in the header checksum', () => {
  // `lz4 --content-size` starts a file of 0x01020304 bytes like this.
  const header = bytesOf('04224d186c70040302010000000048');
  expect(withHeaderChecksum(header.with(-1, 0))).toEqual(header);
});

it('accepts a block of the size that the descriptor allows, and no larger one', () => {
  const frameWith = (length: number) => {
    const block = Buffer.alloc(4 + length);
    block.writeUInt32LE(length);
    return Buffer.concat([bytesOf('04224d18604082'), block, Buffer.alloc(4)]);
  };
  expect(lz4Blocks(frameWith(65_536))?.blocks).toEqual([{ at: 11, length: 65_536, isCompressed: true }]);
  expect(lz4Blocks(frameWith(65_537))).toBeUndefined();
});
