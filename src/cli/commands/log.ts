/** `flotilla log describe | verify | dump DIR`: inspects the data directory of a stopped broker, without changing it. */

import { FlotillaError } from '../../base/errors.ts';
import { decodeGroupKey, formatGroupKey, METADATA_GROUP } from '../../base/ids.ts';
import type { NormalizedOffsetSpec } from '../../client/index.ts';
import { withoutLinkSecrets } from '../../metadata/links.ts';
import { type MetadataRecord, readMetadataEntry } from '../../metadata/records.ts';
import { isSecurityRecord, withoutSecrets } from '../../metadata/security-records.ts';
import { MetadataStore } from '../../metadata/view.ts';
import { allCompressions } from '../../platform/compression/all.ts';
import { crc32 } from '../../platform/crc32.ts';
import { crc32c } from '../../platform/crc32c.ts';
import { ReadOnlyDisk } from '../../platform/disk/disk.ts';
import { decodeBatch, readBatchHeader } from '../../record/batch.ts';
import { CompressionTable } from '../../record/compression.ts';
import { directoryOf, findProcesses } from '../../server/processes/directories.ts';
import { type DirectoryContext, readStored, type StoredDirectory, type StoredReplica } from '../../storage/inspection/directory.ts';
import { type Damage, kindName, type StoredEntry, storedEntries } from '../../storage/inspection/log.ts';
import { StoredTransactions, storedMarker, type TransactionCounts } from '../../storage/inspection/transactions.ts';
import { decodeRemoteTier } from '../../storage/log/remote-tier.ts';
import { isRecordBatch } from '../../storage/payload.ts';
import { Failure, UsageError } from '../failures.ts';
import { coloursOf } from '../output/colours.ts';
import { byteSize, count, integerText } from '../output/format.ts';
import { Progress } from '../output/progress.ts';
import { table } from '../output/table.ts';
import { lineFormat } from '../records/formats.ts';
import type { Session } from '../session.ts';

/** The flags of `flotilla log dump`. */
export interface DumpOptions {
  readonly partition?: string;
  readonly from?: NormalizedOffsetSpec;
  readonly max?: number;
  readonly records?: boolean;
  /** True to read a log that was moved to quarantine/ because the partition continued without it. */
  readonly aside?: boolean;
  readonly encoding: 'text' | 'base64';
}

/** The limit on the decompressed size of a batch. */
const MAX_BATCH_BYTES = 256 * 2 ** 20;

/** A data directory that is open for inspection. */
interface OpenDirectory extends StoredDirectory {
  readonly access: DirectoryContext;
  /** Names a replica TOPIC/PARTITION if the directory also has the metadata log, and otherwise by its topic id. */
  readonly nameOf: (replica: StoredReplica) => string;
}

async function withOpenDirectory<T>(
  session: Session,
  directory: string,
  work: (withOpenDirectory: OpenDirectory) => Promise<T>,
): Promise<T> {
  const access = { disk: new ReadOnlyDisk(), path: directory, crc32, crc32c };
  const release = await lock(access);
  try {
    const others = findProcesses(directory).withData.map((id) => directoryOf(directory, id));
    if (others.length > 0)
      session.note(`This command reads one broker. Run it again for the machine's other brokers: ${others.join(', ')}`);
    const stored = await readStored(access);
    const topics = await topicNames(access, stored);
    const nameOf = ({ group }: StoredReplica) => {
      if (group === METADATA_GROUP) return 'metadata';
      const { topicId, partition } = decodeGroupKey(group);
      const topic = topics.get(topicId);
      return topic === undefined ? formatGroupKey(group) : `${topic}/${partition}`;
    };
    return await work({ ...stored, access, nameOf });
  } finally {
    await release();
  }
}

/** Locks the directory, because a running broker keeps changing its files. A read-only directory needs no lock: no broker can run on it. */
async function lock({ disk, path }: DirectoryContext): Promise<() => Promise<void>> {
  try {
    const held = await disk.lock(path);
    return () => held.release();
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code;
    if (code === 'EROFS' || code === 'EACCES' || code === 'EPERM') return async () => {};
    if (code === 'ENOENT') throw new FlotillaError('DATA_DIRECTORY', `There is no directory ${path}.`);
    throw error;
  }
}

async function topicNames(access: DirectoryContext, { replicas }: StoredDirectory): Promise<Map<string, string>> {
  const metadata = new MetadataStore();
  const own = replicas.find(({ group }) => group === METADATA_GROUP);
  const nothing = new Uint8Array(0);
  try {
    if (own !== undefined) {
      for await (const { row, payload } of entriesOf(access, own, () => {})) {
        metadata.applyEntry(row.index, kindName(row.kind) === 'batch' ? (payload ?? nothing) : nothing);
      }
    }
  } catch {
    // The metadata log is damaged or starts at a snapshot. Use the names read so far.
  }
  return new Map([...metadata.image.topics.values()].map(({ topicId, name }) => [topicId, name]));
}

function entriesOf(
  { disk, crc32c }: DirectoryContext,
  { directory, wal }: StoredReplica,
  report: (damage: Damage) => void,
): AsyncGenerator<StoredEntry> {
  return storedEntries({ disk, directory, synced: wal?.synced, report, crc32, crc32c });
}

export async function describeLogs(session: Session, directory: string): Promise<void> {
  await withOpenDirectory(session, directory, async ({ identity, wal, replicas, aside, quarantine, nameOf }) => {
    const rows = replicas.map((replica) => describeReplica(replica, nameOf(replica)));
    rows.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
    if (session.json) {
      const { files } = wal;
      return void (await session.out.json({ directory, identity, wal: files, replicas: rows, quarantine }));
    }
    const counting = wal.files.filter(({ counts }) => counts).length;
    const bytes = wal.files.reduce((sum, file) => sum + file.bytes, 0);
    const cluster = identity === undefined ? 'no identity' : `broker ${identity.brokerId} of cluster ${identity.clusterId ?? 'none yet'}`;
    await session.out.line(`${directory}: ${cluster}; directory ${identity?.directoryId ?? '?'}`);
    await session.out.line(`write-ahead log: ${count(wal.files.length, 'file')}, ${counting} in use, ${byteSize(bytes)}`);
    if (quarantine.length > 0) await session.out.line(`quarantine: ${count(quarantine.length, 'replica')}, deleted or replaced`);
    if (aside.length > 0)
      await session.out.line(`set aside (read them with \`flotilla log dump --aside\`): ${aside.map(nameOf).join(', ')}`);
    await session.out.line('');
    await session.out.line(replicaTable(rows, session.colour));
    for (const replica of replicas) noteRemote(session, replica, nameOf(replica));
  });
}

/** Returns a replica's log start offset and, with tiers, its local start. The records between the two are only in the bucket. */
function startsOf({ segments, snapshots }: StoredReplica) {
  const newest = snapshots.at(-1);
  if (newest?.remote === undefined) return { logStartOffset: Math.max(segments[0]?.base.offset ?? 0, newest?.logStartOffset ?? 0) };
  const { logStartOffset, nextOffset } = newest;
  return { logStartOffset, localStartOffset: Math.max(logStartOffset, segments[0]?.base.offset ?? nextOffset) };
}

function noteRemote(session: Session, replica: StoredReplica, name: string): void {
  const { logStartOffset, localStartOffset = logStartOffset } = startsOf(replica);
  if (localStartOffset > logStartOffset)
    session.note(`${name}: the records before offset ${localStartOffset} are only in the bucket, which this command does not read.`);
}

function describeReplica(replica: StoredReplica, name: string) {
  const { group, replicaId, segments, snapshots, wal } = replica;
  const newest = snapshots.at(-1);
  const first = segments[0]?.base;
  const last = segments.at(-1);
  const entries = wal?.entries ?? [];
  return {
    name,
    group: formatGroupKey(group),
    replicaId,
    intact: wal?.whole ?? false,
    term: wal?.hardState.term ?? 0,
    vote: wal?.hardState.vote ?? 0,
    commitIndex: wal?.hardState.commit ?? 0,
    firstIndex: first?.index ?? newest?.firstIndex ?? 1,
    lastIndex: entries.at(-1)?.index ?? Math.max(wal?.synced ?? 0, last?.lastIndex ?? 0),
    syncedIndex: wal?.synced ?? 0,
    ...startsOf(replica),
    segments: segments.length,
    cleanedSegments: segments.filter(({ base }) => base.generation > 0).length,
    cleanedIndex: segments.findLast(({ base }) => base.generation > 0)?.lastIndex ?? 0,
    bytes: segments.reduce((sum, segment) => sum + segment.bytes, 0),
    entriesInWal: entries.length,
    snapshots: snapshots.length,
  };
}

function replicaTable(rows: readonly ReturnType<typeof describeReplica>[], colour: boolean): string {
  const { red } = coloursOf(colour);
  return table(
    ['PARTITION', 'REPLICA', 'TERM', 'ENTRIES', 'IN SEGMENTS', 'CLEANED', 'START OFFSET', 'SEGMENTS', 'SIZE', 'IN THE WAL', 'STATE'],
    rows.map((row) => [
      row.name,
      row.replicaId ?? '?',
      row.term,
      `${integerText(row.firstIndex)} to ${integerText(row.lastIndex)}`,
      integerText(row.syncedIndex),
      integerText(row.cleanedIndex),
      integerText(row.logStartOffset),
      row.segments,
      byteSize(row.bytes),
      row.entriesInWal,
      row.intact ? 'intact' : { painted: red('not intact') },
    ]),
    colour,
  );
}

export async function verifyLogs(session: Session, directory: string): Promise<void> {
  await withOpenDirectory(session, directory, async ({ access, replicas, wal, damage, nameOf }) => {
    const found: Damage[] = [];
    const report = async (wrong: Damage): Promise<void> => {
      found.push(wrong);
      if (!session.json) await session.out.line(`${wrong.file}:${wrong.position}: ${wrong.what}`);
    };
    for (const wrong of damage) await report(wrong);
    let entries = 0;
    let bytes = 0;
    const transactions: PartitionTransactions[] = [];
    const total = replicas.reduce((sum, { segments }) => sum + segments.reduce((part, segment) => part + segment.bytes, 0), 0);
    const progress = new Progress(session.streams, 'bytes verified', () => bytes, total);
    try {
      for (const replica of replicas) {
        const pending: Damage[] = [];
        const stored = new StoredTransactions();
        const take = (entry: StoredEntry | WalEntry): void => {
          const batch = batchOf(entry);
          if (batch !== undefined && !stored.add(batch)) pending.push(invalidMarker(replica, entry));
        };
        for await (const entry of entriesOf(access, replica, (wrong) => pending.push(wrong))) {
          entries++;
          bytes += entry.row.length + entry.row.header.length;
          if (session.signal.aborted) throw new Failure('Verification was interrupted before it finished.');
          if (isSynced(replica, entry)) take(entry);
          for (const wrong of pending.splice(0)) await report({ ...wrong, what: `${nameOf(replica)}: ${wrong.what}` });
        }
        walEntriesOf(replica).forEach(take);
        for (const wrong of pending) await report({ ...wrong, what: `${nameOf(replica)}: ${wrong.what}` });
        const { counts } = stored;
        if (counts !== undefined) transactions.push({ name: nameOf(replica), ...counts });
      }
    } finally {
      progress.end();
    }
    const frames = wal.files.reduce((sum, file) => sum + file.frames, 0);
    const summary = { replicas: replicas.length, entries, bytes, walFrames: frames, damage: found, transactions };
    for (const replica of replicas) noteRemote(session, replica, nameOf(replica));
    for (const line of transactions.flatMap(transactionLines)) session.note(line);
    if (session.json) await session.out.json(summary);
    const what = `${count(replicas.length, 'replica')}, ${integerText(entries)} entries in segments, ${count(frames, 'flush frame')}`;
    if (found.length > 0) {
      throw new Failure(
        `Found ${count(found.length, 'damaged place')} in ${what}. Do not edit any file. Damaged data is never served. ` +
          'Start the broker, and run `flotilla log scrub --now` to repair it from the other replicas.',
      );
    }
    session.note(`Verified ${what}. No damage found.`);
  });
}

/** The counts of transactions in one stored partition, with the partition's name. */
interface PartitionTransactions extends TransactionCounts {
  readonly name: string;
}

function transactionLines({ name, committed, aborted, open }: PartitionTransactions): string[] {
  return [
    `${name}: transactions: ${integerText(committed)} committed, ${integerText(aborted)} aborted, ${integerText(open.length)} open`,
    ...open.map(
      ({ producerId, epoch, firstOffset }) => `${name}: producer ${producerId}/${epoch} has an open transaction from offset ${firstOffset}`,
    ),
  ];
}

function invalidMarker({ directory }: StoredReplica, { row }: StoredEntry | WalEntry): Damage {
  const what = `entry ${row.index}, at offset ${row.nextOffset - row.recordCount}, is a control batch but not a transaction marker`;
  return { file: directory, position: 0, what, entries: [row.index, row.index] };
}

export async function dumpLog(session: Session, directory: string, options: DumpOptions): Promise<void> {
  await withOpenDirectory(session, directory, async ({ access, replicas, aside, nameOf }) => {
    const replica = chosen(options.aside === true ? aside : replicas, nameOf, options.partition);
    const { offset, timeMs } = startOf(options.from, replica);
    noteRemote(session, replica, nameOf(replica));
    const toLine = lineFormat({ format: session.json ? 'json' : 'key-value', encoding: options.encoding });
    let left = options.max ?? Number.POSITIVE_INFINITY;
    const damage: Damage[] = [];
    const take = async (entry: StoredEntry | WalEntry): Promise<void> => {
      if (entry.row.recordCount > 0 && (entry.row.nextOffset <= offset || newestOf(entry) < timeMs)) return;
      if (options.records !== true) {
        left--;
        await (session.json ? session.out.json(entryJson(entry)) : session.out.line(entryLine(entry)));
        return;
      }
      // The last entry of a cleaned segment can be empty, and then has no records either.
      if (entry.payload === undefined || entry.payload.length === 0 || kindName(entry.row.kind) !== 'batch') return;
      if (replica.group === METADATA_GROUP) {
        for (const record of readMetadataEntry(entry.payload))
          if (left-- > 0) await session.out.line(metadataLine(entry.row.index, record));
        return;
      }
      for (const record of recordsOf(entry.payload)) {
        if (record.offset < offset || record.timestamp < timeMs || left-- <= 0) continue;
        await session.out.data(toLine({ ...record, topic: nameOf(replica), partition: decodeGroupKey(replica.group).partition }));
      }
    };
    for await (const entry of entriesOf(access, replica, (wrong) => damage.push(wrong))) {
      if (!isSynced(replica, entry) || left <= 0 || session.signal.aborted) break;
      await take(entry);
    }
    for (const entry of walEntriesOf(replica)) {
      if (left <= 0 || session.signal.aborted) break;
      await take(entry);
    }
    if (damage.length > 0) throw new Failure(`Found ${count(damage.length, 'damaged place')}. \`flotilla log verify\` lists the damage.`);
  });
}

/** Returns the offset and time to start at. Records below either are skipped. */
function startOf(from: NormalizedOffsetSpec = 'beginning', { group }: StoredReplica): { readonly offset: number; readonly timeMs: number } {
  const least = { offset: 0, timeMs: Number.NEGATIVE_INFINITY };
  if (from === 'beginning') return least;
  if (from === 'end') throw new UsageError('There is nothing after the end of the log. Give --from an offset or @TIME.');
  if ('offset' in from) return { ...least, offset: from.offset };
  if (group === METADATA_GROUP) throw new UsageError('Entries of the metadata log have no timestamps. Leave out --from.');
  return { ...least, timeMs: from.time };
}

/** Returns the highest timestamp in a batch, or Infinity if the batch is damaged or was compacted away. */
function newestOf({ payload }: StoredEntry | WalEntry): number {
  return payload === undefined || payload.length === 0 ? Number.POSITIVE_INFINITY : readBatchHeader(payload).maxTimestamp;
}

/** A log entry that was read from the write-ahead log, in the same shape as an entry from a segment. */
interface WalEntry {
  readonly row: Pick<StoredEntry['row'], 'index' | 'term' | 'kind' | 'nextOffset' | 'recordCount' | 'length'>;
  readonly payload: Uint8Array | undefined;
  readonly inWal: true;
}

/**
 * Returns true if a segment's entry is at or below the index up to which the segments were synced. Above that index, only the write-ahead
 * log is authoritative.
 */
function isSynced({ wal }: StoredReplica, { row }: StoredEntry): boolean {
  return wal === undefined || row.index <= wal.synced;
}

function walEntriesOf({ wal }: StoredReplica): WalEntry[] {
  return (wal?.entries ?? []).map((entry) => ({ row: { ...entry, length: entry.payload.length }, payload: entry.payload, inWal: true }));
}

/** Returns an entry's record batch, or undefined if the entry is not a batch, is damaged, or was compacted away. */
function batchOf({ row, payload }: StoredEntry | WalEntry): Uint8Array | undefined {
  return isRecordBatch(row) && payload !== undefined && payload.length > 0 ? payload : undefined;
}

function chosen(replicas: readonly StoredReplica[], nameOf: OpenDirectory['nameOf'], name: string | undefined): StoredReplica {
  const names = replicas.map((replica) => nameOf(replica)).sort();
  const found = replicas.filter((replica) => name === undefined || nameOf(replica) === name || formatGroupKey(replica.group) === name);
  const [only] = found;
  if (only !== undefined && found.length === 1) return only;
  const which = names.length === 0 ? 'The directory has none.' : `The directory has ${names.join(', ')}.`;
  throw new Failure(name === undefined ? `Name a partition with --partition. ${which}` : `There is no partition ${name} here. ${which}`);
}

function entryJson({ row, payload, ...rest }: StoredEntry | WalEntry) {
  const { index, term, kind, nextOffset, recordCount, length } = row;
  const base = { index, term, kind: kindName(kind), bytes: length, inWal: 'inWal' in rest, damaged: payload === undefined };
  if (base.kind === 'remoteTier' && payload !== undefined && payload.length > 0) {
    const { localStartOffset, endOffset: remoteEndOffset } = decodeRemoteTier(payload);
    return { ...base, localStartOffset, remoteEndOffset };
  }
  if (recordCount === 0) return base;
  const offsets = { baseOffset: nextOffset - recordCount, lastOffset: nextOffset - 1, records: recordCount };
  if (payload === undefined) return { ...base, ...offsets };
  if (payload.length === 0) return { ...base, ...offsets, records: 0, cleaned: true };
  const {
    compression,
    maxTimestamp,
    producerId,
    producerEpoch,
    baseSequence,
    leaderEpoch,
    recordCount: records,
    isTransactional: transactional,
    isControl: control,
  } = readBatchHeader(payload);
  const batch = { ...base, ...offsets, records, leaderEpoch, compression, maxTimestamp, producerId, producerEpoch, baseSequence };
  const marker = control ? storedMarker(payload) : undefined;
  return { ...batch, transactional, control, marker: marker && { outcome: marker.outcome, serial: marker.serial } };
}

function entryLine(entry: StoredEntry | WalEntry): string {
  const json = entryJson(entry);
  const place = `index ${json.index} term ${json.term}`;
  const state = `${json.inWal ? ' (in the write-ahead log)' : ''}${json.damaged ? ' DAMAGED' : ''}${'cleaned' in json ? ' cleaned' : ''}`;
  if ('remoteEndOffset' in json)
    return `${place} ${json.kind} ${json.bytes} bytes, uploaded below ${json.remoteEndOffset}, local from ${json.localStartOffset}${state}`;
  if (!('baseOffset' in json)) return `${place} ${json.kind} ${json.bytes} bytes${state}`;
  const offsets = `${place} offsets ${json.baseOffset} to ${json.lastOffset} ${json.bytes} bytes`;
  if (!('producerId' in json)) return `${offsets}${state}`;
  const time = json.maxTimestamp === -1 ? '' : ` ${new Date(json.maxTimestamp).toISOString()}`;
  const { producerId, producerEpoch, marker } = json;
  const who = `producer ${producerId}/${producerEpoch}`;
  if (marker !== undefined) return `${offsets} ${marker.outcome} marker${time} ${who} serial ${marker.serial}${state}`;
  if (json.control) return `${offsets} INVALID marker${time} ${who}${state}`;
  const producer = producerId === -1 ? '' : ` ${who} from ${json.baseSequence}${json.transactional ? ' transactional' : ''}`;
  return `${offsets} ${json.compression}${time}${producer}${state}`;
}

function metadataLine(index: number, record: MetadataRecord): string {
  const shown = withoutAnySecrets(record);
  return JSON.stringify({ index, ...shown }, (_key, value: unknown) => (value instanceof Map ? Object.fromEntries(value) : value));
}

function withoutAnySecrets(record: MetadataRecord): object {
  if (record.type === 'setLink') return { ...record, link: { ...record.link, configs: withoutLinkSecrets(record.link.configs) } };
  return isSecurityRecord(record) ? withoutSecrets(record) : record;
}

/** Decodes a batch's records. It skips control batches: a marker contains a record too, but no producer sent it. */
function recordsOf(payload: Uint8Array) {
  if (readBatchHeader(payload).isControl) return [];
  return decodeBatch(payload, {
    compression: new CompressionTable(allCompressions),
    maxBytes: MAX_BATCH_BYTES,
  });
}
