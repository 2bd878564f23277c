/** The remote tier: a manifest in an entry and in a snapshot, and the objects in the bucket. */
import { concat } from '../../src/base/bytes.ts';
import { ObjectWriter, openBlocks } from '../../src/bucket/blocks.ts';
import { decodeManifest, decodePage, encodeManifest, encodePage, type Manifest, type ManifestRow } from '../../src/bucket/manifest.ts';
import { decodeSegmentIndex, writeSegment } from '../../src/bucket/segment.ts';
import { crc32 } from '../../src/platform/crc32.ts';
import { decodeRemoteTier, encodeRemoteTier } from '../../src/storage/log/remote-tier.ts';
import { decodeSnapshot, encodeSnapshot } from '../../src/storage/snapshot/record.ts';
import { batch } from '../broker/batches.ts';
import { snapshotWithOffsets } from './examples.ts';
import type { Format } from './formats.ts';

const codec = { crc32, cipher: undefined };
const own = { origin: '', path: `${'a'.repeat(32)}/topics/${'b'.repeat(32)}/7/` };
const borrowed = { origin: 's3://old/flotilla', path: `${'c'.repeat(32)}/topics/${'b'.repeat(32)}/7/` };
const segment: ManifestRow = {
  level: 0,
  folder: borrowed,
  name: '0000000000000300-0-2-00112233445566ff.segment',
  baseOffset: 100,
  nextOffset: 300,
  bytes: 8_000_000,
  maxTimestamp: -1,
  lastBlock: { position: 8_000_128, length: 190, checksum: 0xfedc_ba98 },
};
const page: ManifestRow = {
  level: 2,
  folder: own,
  name: '0000005000000000-1-1004-8899aabbccddeeff.page',
  baseOffset: 300,
  nextOffset: 5_000_000_000,
  bytes: 2 ** 40,
  maxTimestamp: 1_800_000_000_000,
  lastBlock: { position: 0, length: 2_500, checksum: 7 },
};
const manifest: Manifest = {
  localStartOffset: 4_999_999_000,
  isTiered: true,
  rewoundAtMs: 1_700_000_000_000,
  expiries: [{ offset: 120, atMs: 1_750_000_000_000 }],
  folders: [borrowed, own],
  rows: [segment, page],
  unusedFolders: [],
  lost: [],
};
const withLoss: Manifest = {
  ...manifest,
  folders: [borrowed, own, { origin: 's3://older', path: 'older/' }],
  unusedFolders: [{ origin: 's3://older', path: 'older/' }],
  lost: [
    { baseOffset: 120, nextOffset: 400, reason: 'missing' },
    { baseOffset: 400, nextOffset: 900, reason: 'undecryptable' },
    { baseOffset: 4_000_000_000, nextOffset: 4_999_999_500, reason: 'damaged' },
  ],
};
const snapshot = { ...snapshotWithOffsets, remote: encodeManifest(manifest) };
const batches = batch(2);
const aborted = [{ producerId: 9, firstOffset: 0, lastOffset: 12 }];

function objectOf(write: (object: ObjectWriter) => void): Uint8Array {
  const object = new ObjectWriter('key', codec);
  write(object);
  return concat(object.parts);
}

export const tierFormats: readonly Format[] = [
  {
    name: 'remote-tier-v1',
    write: () => encodeRemoteTier(encodeManifest(manifest)),
    read: (bytes) => [decodeRemoteTier(bytes).endOffset, decodeManifest(decodeRemoteTier(bytes))],
    says: [page.nextOffset, manifest],
    uncovered: 'all',
  },
  {
    name: 'remote-tier-lost-v1',
    write: () => encodeRemoteTier(encodeManifest(withLoss)),
    read: (bytes) => decodeManifest(decodeRemoteTier(bytes)),
    says: withLoss,
    uncovered: 'all',
  },
  {
    name: 'segment-snapshot-v5',
    write: () => encodeSnapshot(snapshot, crc32),
    read: (bytes) => decodeSnapshot(bytes, crc32),
    says: snapshot,
    uncovered: [],
  },
  {
    name: 'remote-page-v1',
    write: () => objectOf((object) => object.add(encodePage(manifest.rows))),
    read: (bytes) => decodePage(concat(openBlocks('key', bytes, codec)), page),
    says: manifest.rows,
    uncovered: [],
  },
  {
    name: 'remote-segment-v1',
    write: () => objectOf((object) => writeSegment(object, [{ bytes: batches, nextOffset: 2 }], aborted)),
    read(bytes) {
      const [first, last] = openBlocks('key', bytes, codec) as [Uint8Array, Uint8Array];
      const index = decodeSegmentIndex(last, 'key');
      return [[...first], index.blocks.map(({ checksum: _, ...block }) => block), index.aborted];
    },
    says: [[...batches], [{ nextOffset: 2, maxTimestamp: 1_000_000, position: 0, length: 16 + batches.length }], aborted],
    uncovered: [],
  },
];
