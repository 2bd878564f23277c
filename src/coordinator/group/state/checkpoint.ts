/**
 * Encodes all groups of a partition, as the state in its log's snapshots.
 *
 *   u8 format: 8. Earlier formats are still read.
 *   varint groups, for each by id:
 *     the body of a `group` record (records.ts)
 *     varint members, for each by id: member details, varint epoch, target partitions,
 *       held partitions, each with: varint the epoch at which it was assigned
 *       since format 5: varint length, assignment data bytes
 *     since format 2: u8 0, or u8 1 and the classic generation: string leader, u8 isOver,
 *       varint members, for each by id: classic member (records.ts), varint length, assignment bytes
 *     partitions with offsets, each with: varint committedAtMs, the offset as in an `offsets` record
 *     since format 3: partitions with pending offsets, each with: varint offsets,
 *       for each in order: varint producerId, an offset as above
 *     since format 7: u8 0, or u8 1 and the streams group: the bodies of its records 22 and 23, varint revision, varint members,
 *       for each by id: the bodies of its records 24, 25 and 26. No body has the group id, and only the first has the member id.
 *     since format 7: the partitions whose offsets a link wrote
 *   since format 3, each sorted by producer id as text:
 *     varint open transactions, for each: transaction (records.ts), varint groups, for each by id: string groupId
 *     varint last markers, for each: transaction, varint writtenAtMs
 *   since format 5: u8 1, or u8 0 if there is no offsets log
 *   since format 4, the offsets log:
 *     varint endOffset, varint clockMs, the topics of an `offsetsLog` record
 *     varint groups, for each by id: string groupId, varint records, for each by key: string key, varint offset, varint timestampMs, and
 *       u8 0 for a tombstone, or
 *       u8 1, varint offset, varint leaderEpoch + 1, string metadata, or
 *       u8 2, string protocolType, varint generation, string protocol, the classic generation as above
 *   since format 6: varint share groups, for each by id: the body of a `shareGroup` record, varint members,
 *     for each by id: the body of a `shareMember` record without the group id
 *     since format 8: idle times (records.ts)
 */

import { PersistentMap } from '../../../metadata/persistent-map.ts';
import { ByteReader, ByteWriter, MalformedRecordError } from '../../../rsm/codec.ts';
import { array, blob, converted, type Layout, names, struct, varint } from '../../../rsm/layout.ts';
import { readShareGroups, writeShareGroups } from '../share/image.ts';
import { streamsGroup } from '../streams/records.ts';
import { noGroups, nothingYet, withCopied } from './apply.ts';
import type {
  ClassicGeneration,
  ClassicMember,
  CommittedOffset,
  Group,
  GroupsImage,
  LoggedGroup,
  LoggedRecord,
  Member,
  OffsetsLog,
} from './image.ts';
import { lastActiveMs, sizeOf } from './image.ts';
import { PackedMap, type Packing } from './packed-map.ts';
import { byPartition, type PartitionKey, partitionList, partitionSet } from './partition-key.ts';
import {
  classicMemberDetails,
  groupDetails,
  heldPartitions,
  memberDetails,
  topicNames as storedNames,
  transaction as transactionIdentity,
  writtenOffset,
} from './records.ts';

const FIRST_FORMAT = 1;
const CLASSIC_FORMAT = 2;
/** The format that adds transactions and markers. */
const TRANSACTIONS_FORMAT = 3;
const OFFSETS_LOG_FORMAT = 4;
/** The format that adds assignment data. */
const DATA_FORMAT = 5;
const SHARE_FORMAT = 6;
/** The format that adds streams groups and copied offsets. */
const STREAMS_FORMAT = 7;
/** The format that is written. It adds the idle times of queues. */
const FORMAT = 8;

const TOMBSTONE = 0;
const COMMIT = 1;
const METADATA = 2;

const committedOffset: Layout<CommittedOffset> = {
  minBytes: 1 + writtenOffset.minBytes,
  write: (w, committed) => writtenOffset.write(w.varint(committed.committedAtMs), committed),
  read(r) {
    const committedAtMs = r.varint();
    return { ...writtenOffset.read(r), committedAtMs };
  },
};
const committedOffsets = byPartition(committedOffset);
const pendingOffsets = byPartition(array(struct({ producerId: varint, offset: committedOffset })));

const groupIds = converted(
  names,
  (set: ReadonlySet<string>) => [...set].sort(),
  (list) => new Set(list),
);
const openTransactions = array(struct({ ...transactionIdentity.fields, groupIds }));
const lastMarkers = array(struct({ ...transactionIdentity.fields, writtenAtMs: varint }));

const noPending: Group['pending'] = PersistentMap.empty();

function copiedOf({ offsets }: Group): PartitionKey[] {
  return [...offsets].filter(([, { isCopied }]) => isCopied).map(([key]) => key);
}

/** A snapshot's reader packs after this many groups, and after the last. */
const PACKED_TOGETHER = 10_000;

const groupPacking: Packing<Group> = {
  isIdle: (group) => sizeOf(group) + group.pending.size === 0 && !group.classic && !group.streams && copiedOf(group).length === 0,
  write: writeWholeGroup,
  read: (r) => readWholeGroup(r, FORMAT),
  timeOf: lastActiveMs,
};

const loggedPacking: Packing<LoggedGroup> = {
  isIdle: ({ records }) => [...records.values()].every(({ value }) => value === undefined || 'offset' in value || !value.classic),
  write: writeLoggedGroup,
  read: readLoggedGroup,
  // The time of the oldest tombstone, by which their expiry finds them.
  timeOf: ({ records }) =>
    [...records.values()].reduce((oldest, { value, timestampMs }) => (value ? oldest : Math.min(oldest, timestampMs)), Infinity),
};

/** Returns an image with the same contents, which keeps its idle groups encoded. */
export function packIdleGroups(image: GroupsImage): GroupsImage {
  const { groups, offsetsLog } = image;
  const logged = offsetsLog?.groups.packed(loggedPacking);
  const packed = groups.packed(groupPacking);
  if (packed === groups && logged === offsetsLog?.groups) return image;
  return { ...image, groups: packed, offsetsLog: offsetsLog && logged && { ...offsetsLog, groups: logged } };
}

/** Yields all groups, without decoding the offsets of idle ones. Those then seem to have none. */
export function* listGroupsOf({ groups }: GroupsImage): Generator<Group, undefined> {
  for (const stored of groups.storedByKey())
    yield stored instanceof Uint8Array ? Object.assign(groupDetails.read(new ByteReader(stored)), nothingYet) : stored;
}

export function encodeGroups(image: GroupsImage): Uint8Array {
  const { groups } = image;
  const w = new ByteWriter().u8(FORMAT).varint(groups.size);
  for (const stored of groups.storedByKey()) {
    if (stored instanceof Uint8Array) w.bytes(stored);
    else writeWholeGroup(w, stored);
  }
  writeTransactions(w, image);
  w.u8(Number(image.offsetsLog !== undefined));
  if (image.offsetsLog !== undefined) writeOffsetsLog(w, image.offsetsLog);
  writeShareGroups(w, image.shareGroups);
  return w.finish();
}

export function decodeGroups(bytes: Uint8Array): GroupsImage {
  const r = new ByteReader(bytes);
  const format = r.u8();
  if (format < FIRST_FORMAT || format > FORMAT)
    throw new MalformedRecordError(`The groups checkpoint has format ${format}, which this broker cannot read. Upgrade the broker.`);
  let groups = PackedMap.empty<Group>();
  for (let left = r.count(10); left > 0; left--) {
    const group = readWholeGroup(r, format);
    groups = groups.with(group.groupId, group);
    if (left % PACKED_TOGETHER === 1) groups = groups.packed(groupPacking);
  }
  const image = { ...noGroups, groups, ...(format >= TRANSACTIONS_FORMAT && readTransactions(r)) };
  const hasOffsetsLog = format >= DATA_FORMAT ? r.u8() !== 0 : format === OFFSETS_LOG_FORMAT;
  const offsetsLog = hasOffsetsLog ? readOffsetsLog(r) : undefined;
  const shareGroups = format >= SHARE_FORMAT ? readShareGroups(r, format >= FORMAT) : undefined;
  r.end();
  return { ...image, offsetsLog, shareGroups };
}

function writeWholeGroup(w: ByteWriter, group: Group): void {
  groupDetails.write(w, group);
  w.varint(group.members.size);
  for (const member of group.members.valuesByKey()) {
    memberDetails.write(w, member);
    partitionSet.write(w.varint(member.epoch), member.target);
    heldPartitions.write(w, member.held);
    blob.write(w, member.assignmentData ?? new Uint8Array());
  }
  writeClassic(w, group.classic);
  committedOffsets.write(w, group.offsets);
  pendingOffsets.write(w, group.pending);
  w.u8(Number(group.streams !== undefined));
  if (group.streams !== undefined) streamsGroup.write(w, group.streams);
  partitionList.write(w, copiedOf(group));
}

function readWholeGroup(r: ByteReader, format: number): Group {
  const group = {
    ...groupDetails.read(r),
    members: readMembers(r, format),
    classic: format >= CLASSIC_FORMAT ? readClassic(r) : undefined,
    offsets: PersistentMap.from(committedOffsets.read(r)),
    pending: format >= TRANSACTIONS_FORMAT ? PersistentMap.from(pendingOffsets.read(r)) : noPending,
    ...(format >= STREAMS_FORMAT && r.u8() !== 0 && { streams: streamsGroup.read(r) }),
  };
  return format >= STREAMS_FORMAT ? withCopied(group, partitionSet.read(r)) : group;
}

function readMembers(r: ByteReader, format: number): Group['members'] {
  let members = PersistentMap.empty<string, Member>();
  for (let left = r.count(10); left > 0; left--) {
    const member = { ...memberDetails.read(r), epoch: r.varint(), target: partitionSet.read(r), held: heldPartitions.read(r) };
    const assignmentData = format >= DATA_FORMAT ? blob.read(r) : undefined;
    members = members.with(member.memberId, assignmentData?.length ? { ...member, assignmentData } : member);
  }
  return members;
}

function writeClassic(w: ByteWriter, classic: ClassicGeneration | undefined): void {
  w.u8(classic === undefined ? 0 : 1);
  if (classic === undefined) return;
  w.string(classic.leader).u8(Number(classic.isOver)).varint(classic.members.size);
  for (const member of classic.members.valuesByKey()) {
    classicMemberDetails.write(w, member);
    blob.write(w, member.assignment);
  }
}

function readClassic(r: ByteReader): ClassicGeneration | undefined {
  if (r.u8() === 0) return undefined;
  const leader = r.string();
  const isOver = r.u8() !== 0;
  let members = PersistentMap.empty<string, ClassicMember>();
  for (let left = r.count(8); left > 0; left--) {
    const member = { ...classicMemberDetails.read(r), assignment: blob.read(r) };
    members = members.with(member.memberId, member);
  }
  return { leader, isOver, members };
}

function writeTransactions(w: ByteWriter, { transactions, markers }: GroupsImage): void {
  openTransactions.write(w, [...transactions.valuesByKey()]);
  lastMarkers.write(w, [...markers.valuesByKey()]);
}

function readTransactions(r: ByteReader): Omit<GroupsImage, 'groups'> {
  return {
    transactions: PersistentMap.from(openTransactions.read(r).map((each) => [`${each.producerId}`, each])),
    markers: PersistentMap.from(lastMarkers.read(r).map((each) => [`${each.producerId}`, each])),
  };
}

function writeOffsetsLog(w: ByteWriter, { endOffset, clockMs, topicNames, groups }: OffsetsLog): void {
  storedNames.write(w.varint(endOffset).varint(clockMs), topicNames);
  w.varint(groups.size);
  for (const stored of groups.storedByKey()) {
    if (stored instanceof Uint8Array) w.bytes(stored);
    else writeLoggedGroup(w, stored);
  }
}

function writeLoggedGroup(w: ByteWriter, { groupId, records }: LoggedGroup): void {
  w.string(groupId).varint(records.size);
  for (const { key, offset, timestampMs, value } of records.valuesByKey()) {
    w.string(key).varint(offset).varint(timestampMs);
    if (value === undefined) w.u8(TOMBSTONE);
    else if ('offset' in value)
      w.u8(COMMIT)
        .varint(value.offset)
        .varint(value.leaderEpoch + 1)
        .string(value.metadata);
    else writeClassic(w.u8(METADATA).string(value.protocolType).varint(value.generation).string(value.protocol), value.classic);
  }
}

function readOffsetsLog(r: ByteReader): OffsetsLog {
  const endOffset = r.varint();
  const clockMs = r.varint();
  const topicNames = PersistentMap.from(storedNames.read(r));
  let groups = PackedMap.empty<LoggedGroup>();
  for (let left = r.count(2); left > 0; left--) {
    const group = readLoggedGroup(r);
    groups = groups.with(group.groupId, group);
    if (left % PACKED_TOGETHER === 1) groups = groups.packed(loggedPacking);
  }
  return { endOffset, clockMs, topicNames, groups };
}

function readLoggedGroup(r: ByteReader): LoggedGroup {
  const readRecord = (): LoggedRecord => ({ key: r.string(), offset: r.varint(), timestampMs: r.varint(), value: readLoggedValue(r) });
  const groupId = r.string();
  const records = Array.from({ length: r.count(4) }, readRecord);
  return { groupId, records: PersistentMap.from(records.map((record) => [record.key, record])) };
}

function readLoggedValue(r: ByteReader): LoggedRecord['value'] {
  const kind = r.u8();
  if (kind === TOMBSTONE) return undefined;
  if (kind === COMMIT) return { offset: r.varint(), leaderEpoch: r.varint() - 1, metadata: r.string() };
  if (kind === METADATA) return { protocolType: r.string(), generation: r.varint(), protocol: r.string(), classic: readClassic(r) };
  throw new MalformedRecordError(`A record of the offsets log has the kind ${kind}.`);
}
