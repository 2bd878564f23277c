/** Turns a link's next cut into metadata records that hold only what has changed. */
import { must } from '../../../../base/assert.ts';
import type { TopicId } from '../../../../base/ids.ts';
import type { LinkCut, LinkCutRecord, LinkCuts, OffsetAtCut, TopicCut } from '../../../../metadata/link-cuts.ts';

/** The approximate size of one record. A metadata entry holds at most twice as much. */
const RECORD_BYTES = 512 << 10;
/** The most names of uncopied topics that a cut stores. */
const MAX_UNCOPIED = 100;

export interface NextCut extends Omit<LinkCut, 'isComplete'> {
  readonly topics: ReadonlyMap<TopicId, TopicCut>;
}

/** Returns no records if nothing but the time has changed, so that a quiet source causes no writes. Each record needs its own entry. */
export function buildCutRecords(cuts: LinkCuts | undefined, link: string, next: NextCut): LinkCutRecord[] {
  const before = cuts?.links.get(link);
  const { takenAtMs, isExact } = next;
  const uncopied = next.uncopied.slice(0, MAX_UNCOPIED);
  const topics = [...next.topics].filter(([topicId, cut]) => !isSame(cuts?.topics.get(topicId), cut));
  const groups = [...next.groups].filter(([groupId, offsets]) => !isSame(before?.groups.get(groupId), offsets));
  for (const groupId of before?.groups.keys() ?? []) if (!next.groups.has(groupId)) groups.push([groupId, []]);
  const isUnchanged = topics.length + groups.length === 0 && before?.isComplete && isSame(before.uncopied, uncopied);
  if (isUnchanged && before.isExact === isExact) return [];

  const parts = [newPart()];
  const partWithRoomFor = (bytes: number) => {
    const last = must(parts.at(-1), 'there is a part');
    const part = last.bytes > 0 && last.bytes + bytes > RECORD_BYTES ? newPart() : last;
    if (part !== last) parts.push(part);
    part.bytes += bytes;
    return part;
  };
  for (const [topicId, cut] of topics) partWithRoomFor(20 + 18 * cut.partitions.length).topics.set(topicId, cut);
  for (const [groupId, offsets] of groups) partWithRoomFor(3 * groupId.length + bytesOf(offsets)).groups.set(groupId, offsets);
  return parts.map((part, at) => {
    const isComplete = at === parts.length - 1;
    return { type: 'linkCut', link, takenAtMs, isComplete, isExact, uncopied, topics: part.topics, groups: part.groups };
  });
}

function newPart() {
  return { bytes: 0, topics: new Map<TopicId, TopicCut>(), groups: new Map<string, readonly OffsetAtCut[]>() };
}

function bytesOf(offsets: readonly OffsetAtCut[]): number {
  return offsets.reduce((sum, { metadata, acknowledged }) => sum + 30 + metadata.length + 14 * acknowledged.length, 0);
}

/** Compares plain data by content. */
function isSame(a: unknown, b: unknown): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return a === b;
  const entries = Object.entries(a);
  return entries.length === Object.keys(b).length && entries.every(([key, value]) => isSame(value, (b as Record<string, unknown>)[key]));
}
