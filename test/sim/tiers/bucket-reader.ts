/** Reads the simulated bucket without requests, so that checking it changes nothing in the world. */
import { concat } from '../../../src/base/bytes.ts';
import { type BlockCodec, type BlockReference, openBlock, openBlocks } from '../../../src/bucket/blocks.ts';
import { clusterOf, packKey } from '../../../src/bucket/keys.ts';
import { decodeManifest, decodePage, type ManifestRow, objectKeyOf } from '../../../src/bucket/manifest.ts';
import {
  type BackupRoot,
  backupPartitionKey,
  decodeHistory,
  decodeRoot,
  decodeTable,
  type PackRange,
  packRangesOf,
} from '../../../src/features/backups/backup/format.ts';
import { decodeImage } from '../../../src/metadata/checkpoint.ts';
import type { RemoteTier } from '../../../src/storage/log/remote-tier.ts';
import type { SimObjectStore } from '../../../src/testing/world/object-store.ts';

/** Its methods throw if they need an object that the bucket does not have. */
export class BucketReader {
  readonly #store: SimObjectStore;
  readonly #codec: BlockCodec;
  readonly #pages = new Map<string, readonly ManifestRow[]>();

  constructor(store: SimObjectStore, codec: BlockCodec) {
    this.#store = store;
    this.#codec = codec;
  }

  /** A manifest's segments and pages, at all levels, that end above the offset. */
  rowsOf(tier: RemoteTier | undefined, offset = 0): ManifestRow[] {
    const opened = (rows: readonly ManifestRow[]): ManifestRow[] =>
      rows.filter(({ nextOffset }) => nextOffset > offset).flatMap((row) => (row.level === 0 ? row : [row, ...opened(this.#page(row))]));
    return opened(decodeManifest(tier).rows);
  }

  root(key: string): BackupRoot {
    return decodeRoot(concat(openBlocks(key, this.#object(key), this.#codec)), key);
  }

  /** The keys of all that a restore of this backup needs. */
  keysOfBackup(key: string): Set<string> {
    const root = this.root(key);
    const packOf = ({ pack }: PackRange) => packKey(clusterOf(key), pack);
    const read = (places: readonly PackRange[]) => concat(places.map((place) => this.#block(packOf(place), place)));
    const { topics } = decodeImage(read(root.metadata));
    const table = root.table.length === 0 ? [] : decodeTable(read(root.table));
    const keys = [...root.metadata, ...root.table].map(packOf);
    for (const entry of new Map([...table, ...root.changes].map((each) => [backupPartitionKey(each), each])).values()) {
      if (!topics.has(entry.topicId)) continue;
      const { remote } = decodeHistory(read([entry.history]));
      keys.push(...packRangesOf(entry).map(packOf), ...this.rowsOf(remote, entry.logStartOffset).map(objectKeyOf));
    }
    return new Set(keys);
  }

  #page(page: ManifestRow): readonly ManifestRow[] {
    const key = objectKeyOf(page);
    const rows = this.#pages.get(key) ?? decodePage(this.#block(key, page.lastBlock), page);
    this.#pages.set(key, rows);
    return rows;
  }

  #block(key: string, block: BlockReference): Uint8Array {
    return openBlock(key, this.#object(key).subarray(block.position, block.position + block.length), block, this.#codec);
  }

  #object(key: string): Uint8Array {
    const object = this.#store.objects.get(key);
    if (object === undefined) throw new Error(`a manifest or a backup names ${key}, which the bucket does not have`);
    return object.bytes;
  }
}
