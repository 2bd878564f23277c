/**
 * The queues of a partition in its log's snapshots. A partition without queues and holds stores only its producer state, which begins with
 * the byte 1 or 2. The types are those of src/rsm/codec.ts:
 *
 *   u8 version: 5. Versions 3 and 4 are still read.
 *   varint holds, for each: varint offset, varint untilMs
 *   varint groups, for each by id:
 *     string groupId, varint nextOffset, varint partitionCount, varint lost
 *     the open records, then the dead ones: varint rows, for each: varint offset - previous offset, varint timeMs + 1 (0: never),
 *       varint deliveries, varint key, u8 cause
 *     varint locks, for each by offset: varint offset, string holder, varint lockMs
 *     varint uncopied records, for each by offset: varint offset, varint deliveries, u8 cause, string message
 *     varint lines, for each by key: varint key, varint records, for each: varint offset
 *     from version 4 on: u8 1 if it counts its losses, and then varint sinceMs, and for those that died, expired and were deleted:
 *       varint count, varint cleared, varint offset, varint atMs, u8 cause, string message
 *   in version 5: varint sections, for each by number: u8 number, its body
 *   the producer state
 */

import { lengthOf } from '../base/bytes.ts';
import { ByteReader, ByteWriter, UnknownRecordError } from '../rsm/codec.ts';
import { map, string } from '../rsm/layout.ts';
import type { Cause } from './changes.ts';
import { copySections } from './copy/sections.ts';
import { expiredPosition } from './expired-positions.ts';
import { fenceSections } from './fence.ts';
import { idsSection } from './ids/section.ts';
import type { Losses, LossTally } from './losses.ts';
import { mirrorState } from './mirror.ts';
import { PartitionQueues } from './partition-queues.ts';
import { NEVER, QueueState } from './queue-state.ts';
import type { RecordTable } from './record-table.ts';
import { schedulesSection } from './schedules/snapshot.ts';
import { fieldSection, groupSection, type SnapshotSection, sorted } from './snapshot-section.ts';

const FIRST_VERSION = 3;
const WITH_LOSSES = 4;
const WITH_SECTIONS = 5;

/** The snapshot section with the last errors of open and dead records. reasons.ts specifies its format. */
const reasonsSection = groupSection({
  number: 1,
  isEmpty: ({ openReasons, deadReasons }) => openReasons.size + deadReasons.size === 0,
  write(w, { openReasons, deadReasons }) {
    openReasons.write(w);
    deadReasons.write(w);
  },
  read(r, { openReasons, deadReasons }) {
    openReasons.read(r);
    deadReasons.read(r);
  },
});

/** The snapshot section with the stack traces of failed records. stacks.ts specifies its format. */
const stacksSection = groupSection({
  number: 61,
  isEmpty: ({ openStacks, deadStacks, uncopiedStacks }) => openStacks.size + deadStacks.size + uncopiedStacks.size === 0,
  write(w, { openStacks, deadStacks, uncopiedStacks }) {
    for (const stacks of [openStacks, deadStacks, uncopiedStacks]) stacks.write(w);
  },
  read(r, { openStacks, deadStacks, uncopiedStacks }) {
    for (const stacks of [openStacks, deadStacks, uncopiedStacks]) stacks.read(r);
  },
});

/**
 * The snapshot section with the records that are suspected of crashing workers. For each group it has the number of such records, and then,
 * in offset order, each one's offset and number of lost locks. All numbers are varints.
 */
const suspectsSection = groupSection({
  number: 62,
  isEmpty: ({ suspects }) => suspects.size === 0,
  write(w, { suspects }) {
    w.varint(suspects.size);
    for (const [offset, lostLocks] of sorted(suspects)) w.varint(offset).varint(lostLocks);
  },
  read(r, { suspects }) {
    for (let left = r.count(2); left > 0; left--) suspects.set(r.varint(), r.varint());
  },
});

/** The snapshot section with each group's discarded records, from feature level 18 on. ids/offset-set.ts specifies the format of a set. */
export const discardsSection = groupSection({
  number: 70,
  isEmpty: ({ discarded }) => discarded.blocks === 0,
  write: (w, { discarded }) => discarded.write(w),
  read: (r, { discarded }) => discarded.read(r),
});

const expiredPositions = map(string, expiredPosition);

/** The snapshot section with the positions at which expired groups would resume. */
const expiredSection: SnapshotSection = {
  number: 60,
  isEmpty: ({ expired }) => expired.size === 0,
  write: (w, { expired }) => expiredPositions.write(w, expired),
  read(r, { expired }) {
    for (const [groupId, position] of expiredPositions.read(r)) expired.set(groupId, position);
  },
};

/** All snapshot sections, in the order of their numbers. */
const SECTIONS: readonly SnapshotSection[] = [
  reasonsSection,
  idsSection,
  ...fenceSections,
  schedulesSection,
  fieldSection(50, 'mirror', mirrorState),
  ...copySections,
  expiredSection,
  stacksSection,
  suspectsSection,
  discardsSection,
];

/** Builds a partition's snapshot: the queues, followed by the producer state. `omitted` lists sections that the reader does not know. */
export function joinSnapshot(
  producers: Uint8Array,
  queues: PartitionQueues | undefined,
  omitted: readonly SnapshotSection[] = [],
): Uint8Array {
  if (queues === undefined) return producers;
  const sections = SECTIONS.filter((section) => !section.isEmpty(queues) && !omitted.includes(section));
  if (queues.isEmpty && sections.length === 0) return producers;
  const w = new ByteWriter(producers.length + capacityFor(queues)).u8(WITH_SECTIONS).varint(queues.holds.length);
  for (const { offset, untilMs } of queues.holds) w.varint(offset).varint(untilMs);
  w.varint(queues.groups.size);
  for (const [groupId, state] of sorted(queues.groups)) {
    writeQueue(w.string(groupId), state);
    writeLosses(w, state.losses);
  }
  w.varint(sections.length);
  for (const section of sections) section.write(w.u8(section.number), queues);
  return w.bytes(producers).view();
}

/**
 * Returns a generous estimate of the snapshot's size. Unused pages of a large buffer take no memory, but growing a buffer needs two copies.
 */
function capacityFor({ groups, ids, parts }: PartitionQueues): number {
  const rows = [...groups.values()].reduce((sum, { open, dead }) => sum + open.size + dead.size, ids?.table.size ?? 0);
  return 256 + 32 * (rows + parts.length) + lengthOf(parts);
}

/** Splits a partition's snapshot into the producer state and the queue state. It is the inverse of {@link joinSnapshot}. */
export function splitSnapshot(bytes: Uint8Array): { readonly producers: Uint8Array; readonly queues: PartitionQueues | undefined } {
  const version = bytes[0] ?? 0;
  if (version < FIRST_VERSION || version > WITH_SECTIONS) return { producers: bytes, queues: undefined };
  const r = new ByteReader(bytes.subarray(1));
  const queues = new PartitionQueues();
  queues.holds = Array.from({ length: r.count(2) }, () => ({ offset: r.varint(), untilMs: r.varint() }));
  for (let left = r.count(8); left > 0; left--) {
    const groupId = r.string();
    const state = readQueue(r);
    if (version >= WITH_LOSSES) state.losses = readLosses(r);
    queues.groups.set(groupId, state);
  }
  if (version === WITH_SECTIONS) readSections(r, queues);
  return { producers: r.bytes(r.remaining), queues };
}

function readSections(r: ByteReader, queues: PartitionQueues): void {
  for (let left = r.count(1); left > 0; left--) {
    const number = r.u8();
    const section = SECTIONS.find((each) => each.number === number);
    if (section === undefined) throw new UnknownRecordError(number, WITH_SECTIONS);
    section.read(r, queues);
  }
}

function writeQueue(w: ByteWriter, { nextOffset, partitionCount, lost, open, dead, locks, uncopied, lines }: QueueState): void {
  w.varint(nextOffset).varint(partitionCount).varint(lost);
  writeTable(w, open);
  writeTable(w, dead);
  w.varint(locks.size);
  for (const [offset, { holder, lockMs }] of sorted(locks)) w.varint(offset).string(holder).varint(lockMs);
  w.varint(uncopied.size);
  for (const [offset, { deliveries, cause, message }] of sorted(uncopied)) w.varint(offset).varint(deliveries).u8(cause).string(message);
  const byKey = sorted(lines.entries());
  w.varint(byKey.length);
  for (const [key, offsets] of byKey) {
    w.varint(key).varint(offsets.length);
    for (const offset of offsets) w.varint(offset);
  }
}

function readQueue(r: ByteReader): QueueState {
  const state = new QueueState(r.varint(), r.varint());
  state.lost = r.varint();
  readTable(r, state.open);
  readTable(r, state.dead);
  for (let left = r.count(3); left > 0; left--) state.locks.set(r.varint(), { holder: r.string(), lockMs: r.varint() });
  for (let left = r.count(4); left > 0; left--)
    state.uncopied.set(r.varint(), { deliveries: r.varint(), cause: r.u8() as Cause, message: r.string() });
  for (let lines = r.count(3); lines > 0; lines--) {
    const key = r.varint();
    for (let left = r.count(1); left > 0; left--) state.lines.join(key, r.varint());
  }
  return state;
}

function writeLosses(w: ByteWriter, losses: Losses | undefined): void {
  w.u8(Number(losses !== undefined));
  if (losses === undefined) return;
  w.varint(losses.sinceMs);
  for (const { count, cleared, offset, atMs, cause, message } of [losses.died, losses.expired, losses.deleted])
    w.varint(count).varint(cleared).varint(offset).varint(atMs).u8(cause).string(message);
}

function readLosses(r: ByteReader): Losses | undefined {
  return r.u8() === 0 ? undefined : { sinceMs: r.varint(), died: readTally(r), expired: readTally(r), deleted: readTally(r) };
}

function readTally(r: ByteReader): LossTally {
  return { count: r.varint(), cleared: r.varint(), offset: r.varint(), atMs: r.varint(), cause: r.u8() as Cause, message: r.string() };
}

function writeTable(w: ByteWriter, table: RecordTable): void {
  w.varint(table.size);
  let previous = 0;
  for (const { offset, timeMs, deliveries, key, cause } of table.rows()) {
    w.varint(offset - previous).varint(timeMs === NEVER ? 0 : timeMs + 1);
    w.varint(deliveries).varint(key).u8(cause);
    previous = offset;
  }
}

function readTable(r: ByteReader, table: RecordTable): void {
  let offset = 0;
  for (let left = r.count(5); left > 0; left--) {
    offset += r.varint();
    const time = r.varint();
    table.set({ offset, timeMs: time === 0 ? NEVER : time - 1, deliveries: r.varint(), key: r.varint(), cause: r.u8() });
  }
}
