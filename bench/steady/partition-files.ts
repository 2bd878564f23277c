/**
 * What the system `minimal` adds to the bare broker: the work on each batch that Kafka's brokers do too. The leader checks the checksum,
 * walks the records and gives them offsets. A follower checks the checksum. Each appends the batch to a file of its partition.
 *
 * The files are written and synced as rarely as Flotilla's segments. They have no index. Between the brokers, a batch has its partition in
 * place of its leader epoch.
 */
import { rm } from 'node:fs/promises';
import type { DiskFile } from '../../src/base/environment.ts';
import { nativeCrc32c } from '../../src/platform/crc32c.ts';
import { NodeDisk } from '../../src/platform/disk/disk.ts';
import { BatchField, batchSize, stampBatch, validateBatch } from '../../src/record/batch.ts';
import { CompressionTable, MAX_DECOMPRESSED_BYTES } from '../../src/record/compression.ts';
import { inspectBatch } from '../../src/record/inspection.ts';
import type { BatchHeader } from '../../src/record/types.ts';
import { SYNC_AT_BYTES } from '../../src/storage/log/segment-writer.ts';

const WRITE_AFTER_MS = 200;
const WRITE_AT_BYTES = 384 << 10;
/** All files are deleted once they hold this much, as retention would. */
const RETENTION_BYTES = 1 << 30;
const CHECKS = { maxBytes: Number.POSITIVE_INFINITY, crc32c: nativeCrc32c, compression: new CompressionTable() };
const INSPECTION = { maxBytes: MAX_DECOMPRESSED_BYTES, needsKeys: false };

/** Checks the checksum of a producer's batch, and walks its records. */
export function checkProduced(batch: Uint8Array): BatchHeader {
  const header = validateBatch(batch, CHECKS);
  inspectBatch(batch, header, CHECKS, INSPECTION);
  return header;
}

class PartitionFile {
  nextOffset = 0;
  readonly #path: string;
  readonly #file: Promise<DiskFile>;
  /** One is filled while the other is written. */
  #buffers: [Buffer, Buffer] = [Buffer.alloc(0), Buffer.alloc(0)];
  #filled = 0;
  #position = 0;
  #syncedTo = 0;
  #writing: Promise<void> | undefined;

  constructor(path: string) {
    this.#path = path;
    this.#file = new NodeDisk().open(path, { create: true });
  }

  append(batch: Uint8Array): void {
    const filled = this.#filled + batch.length;
    if (filled > this.#buffers[0].length) this.#buffers[0] = Buffer.concat([this.#buffers[0].subarray(0, this.#filled)], 2 * filled);
    this.#buffers[0].set(batch, this.#filled);
    this.#filled = filled;
    if (filled >= WRITE_AT_BYTES) this.flush();
  }

  flush(): void {
    if (this.#filled > 0) this.#writing ??= this.#write();
  }

  async remove(): Promise<void> {
    await this.#writing;
    await (await this.#file).close();
    await rm(this.#path);
  }

  async #write(): Promise<void> {
    const [[full, empty], length] = [this.#buffers, this.#filled];
    [this.#buffers, this.#filled] = [[empty, full], 0];
    const file = await this.#file;
    await file.write(this.#position, [full.subarray(0, length)]);
    this.#position += length;
    if (this.#position - this.#syncedTo >= SYNC_AT_BYTES) {
      this.#syncedTo = this.#position;
      await file.sync();
    }
    this.#writing = undefined;
  }
}

export class PartitionFiles {
  readonly #prefix: string;
  #files: (PartitionFile | undefined)[] = [];
  #created = 0;
  #bytes = 0;

  /** Each file's path begins with `prefix`. */
  constructor(prefix: string) {
    this.#prefix = prefix;
    setInterval(() => this.#flush(), WRITE_AFTER_MS);
  }

  /** Takes a producer's batch, and stamps it in place. */
  lead(partition: number, batch: Uint8Array): void {
    const header = checkProduced(batch);
    const file = this.#fileOf(partition);
    stampBatch(batch, file.nextOffset, partition);
    file.nextOffset += header.recordCount;
    file.append(batch);
    this.#bytes += batch.length;
  }

  /** Takes the batches of a leader's frame. */
  follow(batches: Buffer): void {
    for (let at = 0; at < batches.length; ) {
      const batch = batches.subarray(at, at + batchSize(batches, at));
      validateBatch(batch, CHECKS);
      this.#fileOf(batch.readInt32BE(BatchField.leaderEpoch)).append(batch);
      at += batch.length;
    }
    this.#bytes += batches.length;
  }

  #fileOf(partition: number): PartitionFile {
    this.#files[partition] ??= new PartitionFile(`${this.#prefix}-${++this.#created}`);
    return this.#files[partition];
  }

  #flush(): void {
    for (const file of this.#files) file?.flush();
    if (this.#bytes < RETENTION_BYTES) return;
    for (const file of this.#files) void file?.remove();
    [this.#files, this.#bytes] = [[], 0];
  }
}
