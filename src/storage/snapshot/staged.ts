/**
 * A snapshot that is arriving from the leader. The files received so far are in `groups/NAME.staged` and survive a restart. A chunk that is
 * already there is recognized by its checksum and not sent again. Nothing in the directory is trusted until {@link StagedSnapshot.verify}
 * has read all of it.
 */
import { must } from '../../base/assert.ts';
import type { Disk, DiskFile } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { continuesChain } from '../../entry/append-check.ts';
import { LOG_ORIGIN } from '../../entry/chain.ts';
import type { LogPosition } from '../../entry/types.ts';
import { closeAll } from '../disk/files.ts';
import type { Checksums } from '../payload.ts';
import { countStoredRows, type FoundSegment, findSegments } from '../segment/directory.ts';
import type { SegmentBase } from '../segment/files.ts';
import { INDEX_ROW_BYTES } from '../segment/rows.ts';
import { Segment } from '../segment/segment.ts';
import type { SnapshotFile, SnapshotStaging } from '../types.ts';
import { decodeSnapshot, positionOf, readSnapshotFile, releaseState, type SegmentSnapshot } from './record.ts';

/** The maximum number of files in a snapshot. An offer with more is refused. */
const MAX_FILES = 1 << 20;
const FILE_NAME = /^\d{20}-\d{20}(\.[1-9]\d{0,9})?\.(log|entries|control|snapshot)$/;
/** Sync after this many bytes, so that the kernel does not write everything out in one burst. */
const SYNC_AT_BYTES = 8 << 20;
const VERIFY_BYTES = 4 << 20;

export class StagedSnapshot implements SnapshotStaging {
  readonly files: readonly SnapshotFile[];
  readonly directory: string;
  readonly #disk: Disk;
  readonly #checksums: Checksums;
  readonly #group: string;
  readonly #opened = new Map<number, Promise<DiskFile>>();
  #unsyncedBytes = 0;

  private constructor(disk: Disk, directory: string, group: string, files: readonly SnapshotFile[], checksums: Checksums) {
    this.#disk = disk;
    this.directory = directory;
    this.#group = group;
    this.files = files;
    this.#checksums = checksums;
  }

  /**
   * Resumes with the files in the directory, or starts from scratch. Files that are not part of the snapshot are removed.
   * @throws INVALID_REQUEST if the files do not form a snapshot.
   */
  static async open(
    disk: Disk,
    directory: string,
    group: string,
    files: readonly SnapshotFile[],
    checksums: Checksums,
  ): Promise<StagedSnapshot> {
    checkFiles(files);
    await disk.makeDirectory(directory);
    const wanted = new Set(files.map(({ name }) => name));
    for (const name of await disk.list(directory)) if (!wanted.has(name)) await disk.remove(`${directory}/${name}`);
    return new StagedSnapshot(disk, directory, group, files, checksums);
  }

  /** Returns the crc32 of a stored chunk, or undefined if the chunk is incomplete. */
  async storedChecksum(file: number, position: number, length: number): Promise<number | undefined> {
    const stored = await this.#file(file);
    if ((await stored.size()) < position + length) return undefined;
    return this.#checksums.crc32(await stored.read(position, length)) >>> 0;
  }

  async write(file: number, position: number, bytes: Uint8Array, checksum: number): Promise<boolean> {
    if (this.#checksums.crc32(bytes) >>> 0 !== checksum) return false;
    await (await this.#file(file)).write(position, [bytes]);
    this.#unsyncedBytes += bytes.length;
    if (this.#unsyncedBytes >= SYNC_AT_BYTES) await this.#sync();
    return true;
  }

  /**
   * Syncs all files and verifies the rows, the payloads and the hash chain. Also checks that the segments end where the snapshot record
   * says.
   * @throws STORAGE_ERROR if a check fails. The caller should then remove the snapshot and have it sent again.
   */
  async verify(): Promise<SegmentSnapshot> {
    for (const [at, { length }] of this.files.entries()) {
      const file = await this.#file(at);
      if ((await file.size()) > length) await file.truncate(length);
      await file.sync();
    }
    await this.close();
    await this.#disk.syncDirectory(this.directory);
    const snapshot = await this.#record();
    const last = await this.#lastOfSegments(snapshot);
    const { lastIndex, firstIndex, state } = snapshot;
    releaseState(snapshot);
    if (last === undefined && firstIndex <= lastIndex && state === undefined) throw this.#damaged('it has neither segments nor state');
    if (last !== undefined && (last.index !== lastIndex || !samePosition(last, snapshot))) {
      throw this.#damaged(`the last entry of its segments (${last.index}) differs from that of its record (${lastIndex})`);
    }
    return snapshot;
  }

  async close(): Promise<void> {
    const files = [...this.#opened.values()];
    this.#opened.clear();
    await closeAll(files);
  }

  async #sync(): Promise<void> {
    this.#unsyncedBytes = 0;
    for (const file of [...this.#opened.values()]) await (await file).sync();
  }

  #file(at: number): Promise<DiskFile> {
    let file = this.#opened.get(at);
    if (file === undefined) {
      const { name } = must(this.files[at], 'the snapshot has the file', at);
      file = this.#disk.open(`${this.directory}/${name}`, { create: true });
      this.#opened.set(at, file);
    }
    return file;
  }

  async #record(): Promise<SegmentSnapshot> {
    const { name } = must(this.files[0], 'a snapshot has a record');
    const bytes = await readSnapshotFile(this.#disk, `${this.directory}/${name}`);
    const snapshot = decodeSnapshot(bytes, this.#checksums.crc32);
    if (snapshot === undefined) throw this.#damaged('its record is damaged');
    if (snapshot.group !== this.#group) throw this.#damaged(`it belongs to ${snapshot.group}`);
    return snapshot;
  }

  /** Verifies all segments, and returns the position of their last entry. Returns undefined if the snapshot has only state. */
  async #lastOfSegments(snapshot: SegmentSnapshot): Promise<LogPosition | undefined> {
    const { firstIndex, remote } = snapshot;
    // The offset at or before which the first segment must begin. If old records are in the bucket (`remote`), the log may begin long
    // before its segments do.
    const logStartOffset = remote === undefined ? snapshot.logStartOffset : snapshot.nextOffset;
    const { segments, leftovers } = await findSegments(this.#disk, this.directory, await this.#disk.list(this.directory));
    if (leftovers.length > 0) throw this.#damaged(`${leftovers[0]} belongs to no segment`);
    let last: LogPosition | undefined;
    for (const found of segments) {
      const { name } = found;
      const follows = last === undefined ? name.index === firstIndex && name.offset <= logStartOffset : isAfter(last, name);
      if (!follows) throw this.#damaged(`the segment that starts at entry ${name.index} does not follow what is before it`);
      last = await this.#verifySegment(found, last ?? (name.index === 1 ? LOG_ORIGIN : undefined), snapshot);
    }
    return last;
  }

  async #verifySegment(
    { name, cleaned }: FoundSegment,
    before: LogPosition | undefined,
    { firstReplicableIndex }: SegmentSnapshot,
  ): Promise<LogPosition> {
    const end = cleaned?.end;
    if (cleaned !== undefined && (end === undefined || end.index >= firstReplicableIndex))
      throw this.#damaged(`the segment that starts at entry ${name.index} was cleaned, but the record does not say so`);
    const rows = cleaned?.rows ?? (await countStoredRows(this.#disk, this.directory, name));
    const segment = new Segment(this.#disk, this.directory, this.#checksums, name, { rows, ...(end && { end }) });
    let previous = before;
    try {
      for (let place = 0; place < rows;) {
        const entries = await segment.readRows(place, VERIFY_BYTES);
        for (const entry of entries) {
          // A cleaned segment has gaps but keeps the original chain hashes, so its chain cannot be checked.
          if (previous !== undefined && cleaned === undefined && !continuesChain(previous, entry))
            throw this.#damaged(`entry ${entry.index} does not continue the chain`);
          previous = entry;
        }
        place += entries.length;
      }
    } finally {
      await segment.close();
    }
    return must(previous, 'a segment has entries');
  }

  #damaged(how: string): FlotillaError {
    return new FlotillaError('STORAGE_ERROR', `The snapshot in ${this.directory} is not intact: ${how}.`);
  }
}

function checkFiles(files: readonly SnapshotFile[]): void {
  const sound = files.every(
    ({ name, length }) =>
      FILE_NAME.test(name) && Number.isSafeInteger(length) && length > 0 && (!name.endsWith('.entries') || length % INDEX_ROW_BYTES === 0),
  );
  const distinct = new Set(files.map(({ name }) => name)).size === files.length;
  if (sound && distinct && files.length <= MAX_FILES && files[0]?.name.endsWith('.snapshot')) return;
  throw new FlotillaError(
    'INVALID_REQUEST',
    `The leader's offer is not a valid snapshot: it has ${files.length} files, and the first is ${files[0]?.name}.`,
  );
}

function isAfter(last: LogPosition, base: SegmentBase): boolean {
  return base.index === last.index + 1 && base.offset === last.nextOffset;
}

function samePosition(last: LogPosition, snapshot: SegmentSnapshot): boolean {
  const declared = positionOf(snapshot);
  return (
    declared !== undefined &&
    declared.term === last.term &&
    declared.nextOffset === last.nextOffset &&
    declared.chainHigh === last.chainHigh &&
    declared.chainLow === last.chainLow
  );
}
