/** Compares the committed offsets of the groups that a link copies with those at its source. */
import { FlotillaError } from '../../../../base/errors.ts';
import { isWorkersOwn } from '../../../../base/internal-topics.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import type { GroupQuery } from '../../mirrors/source.ts';
import type { LocalOffset, PartitionProgress } from '../../verify/protocol.ts';
import { finding, findingAbout } from '../findings.ts';
import { offsetsSync, WITHOUT_OFFSETS } from '../group-offsets.ts';
import { findMirrorPairs, type SyncRound } from '../sync.ts';
import { type Mismatch, mismatchTexts, readLasting, type VerifyRound } from './lasting.ts';
import { fetchLocalOffsets } from './local-offsets.ts';
import { NOT_COMPARED } from './report.ts';
import type { ComparedItems } from './state.ts';

/** A group's offset in one partition of a mirror. */
type GroupOffset = Omit<LocalOffset, 'isCopied'>;

/** The source's offsets, and the groups whose offsets it did not show, by the reason. */
interface SourceOffsets {
  readonly offsets: GroupOffset[];
  readonly failed: Map<string, string>;
  readonly findings: LinkFinding[];
}

/**
 * Compares the offsets in the topics that are still mirrors. It compares nothing if the link copies no groups.
 * @throws The errors of LinkSource and of the coordinators.
 */
export async function compareGroups(verify: VerifyRound, partitions: readonly PartitionProgress[]): Promise<ComparedItems> {
  const { settings, link } = verify.round;
  if (!settings.copiesGroups || findMirrorPairs(verify.round).length === 0) return { count: undefined, findings: [] };
  const ends = new Map(partitions.map(({ topicId, partition, sourceEnd }) => [`${topicId} ${partition}`, sourceEnd]));
  const reading = await readLasting(verify, offsetsSync, (round) => readOffsets(round, ends));
  const advice = `These offsets of groups differ. Run flotilla link check ${link.name} to see why they do not follow.`;
  const moving = 'These offsets moved on both sides during the comparison, so they could not be seen to be equal.';
  const findings = [
    ...findingAbout(mismatchTexts(reading), 'error', 'offsets-differ', advice),
    ...findingAbout(reading.moving, 'info', 'offsets-moving', moving),
    ...reading.findings,
  ];
  return { count: Math.max(0, reading.count - reading.moving.length), findings };
}

/** `ends` has the offset up to which each partition's records were compared. */
async function readOffsets(round: SyncRound, ends: ReadonlyMap<string, number>) {
  const names = new Map<string, string>(findMirrorPairs(round).map(({ topic }) => [topic.topicId, topic.name]));
  const subjectOf = ({ groupId, topicId, partition }: GroupOffset) => `${groupId} ${names.get(topicId)}/${partition}`;
  const local = (await fetchLocalOffsets(round, [...names.keys()])).filter(({ groupId }) => isCopiedGroup(round, groupId));
  const copied = local.filter(({ isCopied }) => isCopied);
  const { offsets, failed, findings } = await fetchSourceOffsets(round, new Set(copied.map(({ groupId }) => groupId)));
  const here = new Map(local.map((offset) => [subjectOf(offset), offset]));
  const mismatches: Mismatch[] = [];
  for (const atSource of offsets) {
    const subject = subjectOf(atSource);
    const mirrored = here.get(subject);
    const end = ends.get(`${atSource.topicId} ${atSource.partition}`) ?? Number.POSITIVE_INFINITY;
    const mirror = describeMismatch(atSource, mirrored, end);
    if (mirror !== undefined) mismatches.push({ subject, source: String(atSource.offset), mirror });
  }
  const atSource = new Set(offsets.map(subjectOf));
  const surplus = copied.filter((each) => !atSource.has(subjectOf(each)) && !failed.has(each.groupId));
  for (const each of surplus) mismatches.push({ subject: subjectOf(each), source: 'none', mirror: String(each.offset) });
  for (const [why, groupIds] of Map.groupBy(failed.keys(), (groupId) => failed.get(groupId)))
    findings.push(...findingAbout(groupIds, 'error', NOT_COMPARED, `The offsets of these groups could not be compared. ${why}`));
  return { mismatches, findings, count: offsets.length + surplus.length };
}

/** Describes this cluster's offset, or returns undefined if it agrees with the source's. */
function describeMismatch(atSource: GroupOffset, here: LocalOffset | undefined, end: number): string | undefined {
  if (here === undefined) return 'none';
  if (here.offset === atSource.offset) return here.metadata === atSource.metadata ? undefined : `${here.offset} with other metadata`;
  // The link caps an offset at the mirror's end. An offset from the compared end on belongs to records that came later.
  const isCapped = here.isCopied && here.offset >= end && here.offset < atSource.offset;
  return isCapped ? undefined : String(here.offset);
}

function isCopiedGroup({ settings }: SyncRound, groupId: string): boolean {
  return settings.groups(groupId) && !isWorkersOwn(groupId);
}

/** Reads the offsets of the groups that the source lists, and of `alsoAsked`, since a list can omit a group that exists. */
async function fetchSourceOffsets(round: SyncRound, alsoAsked: ReadonlySet<string>): Promise<SourceOffsets> {
  const { source, signal } = round;
  const { groups, failure, isFiltered } = await source.groups(signal);
  const queries = new Map<string, GroupQuery>(Array.from(alsoAsked, (groupId) => [groupId, { groupId }]));
  for (const group of groups)
    if (isCopiedGroup(round, group.groupId) && !WITHOUT_OFFSETS.includes(group.protocolType)) queries.set(group.groupId, group);
  const pairs = new Map(findMirrorPairs(round).map((pair) => [pair.original.name, pair]));
  const result: SourceOffsets = { offsets: [], failed: new Map(), findings: [] };
  const outcomes = queries.size === 0 ? [] : await source.groupOffsets([...queries.values()], false, signal);
  for (const [at, groupId] of [...queries.keys()].entries()) {
    const outcome = outcomes[at] ?? [];
    if (outcome instanceof FlotillaError) result.failed.set(groupId, outcome.message);
    for (const { topic: name, partition, offset, metadata } of outcome instanceof FlotillaError ? [] : outcome) {
      const pair = pairs.get(name);
      if (pair === undefined || partition >= pair.original.partitions.length) continue;
      if (offset instanceof FlotillaError) result.failed.set(groupId, offset.message);
      else result.offsets.push({ groupId, topicId: pair.topic.topicId, partition, offset, metadata });
    }
  }
  if (failure !== undefined) result.findings.push(finding('error', NOT_COMPARED, `The source did not list all groups. ${failure.message}`));
  const unlisted = "The link's user may not describe the source cluster, so only the groups that it may describe were compared.";
  if (isFiltered) result.findings.push(finding('warning', 'groups-unlisted', unlisted));
  return result;
}
