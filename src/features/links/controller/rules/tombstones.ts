/** Warns about compacted topics whose source may drop tombstones before the link has copied them. */
import { FlotillaError } from '../../../../base/errors.ts';
import type { LinkFinding, MirrorTopic } from '../../../../contracts/links.ts';
import { findingAbout } from '../findings.ts';
import { fetchSourceEnds } from '../source-ends.ts';
import type { SyncRound } from '../sync.ts';
import type { CopiedTopic, Inspection } from './inspection.ts';
import { bytesOf, type SamplePosition, sampleBatches } from './samples.ts';

/** The rate that the estimate assumes for one topic, unless the link's limit is lower. It is low, since all topics share the network. */
const ASSUMED_BYTES_PER_SECOND = 10 << 20;
/** The time that even a small copy may take. */
const MIN_COPY_MS = 1_000;
const SAMPLE_BYTES = 256 << 10;
/** The most topics that are estimated. Those with the shortest times come first. */
const MAX_TOPICS = 100;

/** @throws The errors of LinkSource. */
export async function checkTombstones(inspection: Inspection, states: readonly MirrorTopic[]): Promise<LinkFinding[]> {
  const { round } = inspection;
  const copies = new Map(states.map(({ name, partitions }) => [name, partitions]));
  const compacted = await findCompacted(round, await inspection.topics());
  const starts = await fetchSourceEnds(round, compacted, 'start');
  const ends = await fetchSourceEnds(round, compacted);
  const backlogs = compacted.flatMap(({ name, original, keptMs }) => {
    const partitions = (ends.get(name) ?? []).map((end, partition) => {
      const offset = Math.max(starts.get(name)?.[partition] ?? 0, copies.get(name)?.[partition]?.endOffset ?? 0);
      return { original, partition, offset, left: Math.max(0, end - offset) };
    });
    return partitions.some(({ left }) => left > 0) ? { name: original.name, keptMs, partitions } : [];
  });
  const late: string[] = [];
  for (const { name, keptMs, partitions } of backlogs.toSorted((a, b) => a.keptMs - b.keptMs).slice(0, MAX_TOPICS)) {
    const copyMs = await estimateCopyMs(round, partitions);
    if (copyMs > keptMs) late.push(`${name} (kept ${keptMs} ms, copied in about ${copyMs} ms)`);
  }
  const message =
    "Copying these compacted topics may take longer than the source keeps a tombstone. Their mirrors could then keep deleted keys, and would not be promoted. Raise the topics' delete.retention.ms at the source, well above the time of the copy, before you create the link.";
  return findingAbout(late, 'warning', 'short-tombstone-time', message);
}

async function findCompacted({ source, signal }: SyncRound, topics: readonly CopiedTopic[]) {
  const configs = await source.topicConfigs(
    topics.map(({ original }) => original.name),
    signal,
  );
  return topics.flatMap((topic, at) => {
    const settings = configs[at];
    if (settings === undefined || settings instanceof FlotillaError) return [];
    const values = new Map(settings.map(({ key, value }) => [key, value]));
    const keptMs = Number(values.get('delete.retention.ms'));
    return values.get('cleanup.policy')?.includes('compact') && keptMs >= 0 ? { ...topic, keptMs } : [];
  });
}

/** Estimates the time to copy a topic's backlog, from the bytes per offset at the start of its longest partition. */
async function estimateCopyMs(round: SyncRound, partitions: readonly (SamplePosition & { readonly left: number })[]): Promise<number> {
  const longest = partitions.reduce((a, b) => (b.left > a.left ? b : a));
  const headers = await sampleBatches(round, longest, SAMPLE_BYTES);
  const last = headers.at(-1);
  if (last === undefined) return MIN_COPY_MS;
  const sampledOffsets = Math.max(1, last.baseOffset + last.lastOffsetDelta + 1 - longest.offset);
  const bytesPerOffset = headers.reduce((sum, header) => sum + bytesOf(header), 0) / sampledOffsets;
  const bytes = bytesPerOffset * partitions.reduce((sum, { left }) => sum + left, 0);
  return Math.max(MIN_COPY_MS, Math.round((1000 * bytes) / Math.min(round.settings.bytesPerSecond, ASSUMED_BYTES_PER_SECOND)));
}
