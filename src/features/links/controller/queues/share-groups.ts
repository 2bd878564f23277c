/**
 * Copies the start offsets of Apache Kafka's share groups. It never removes the position of a group that the source no longer lists. Kafka
 * also omits a group from its lists while the group has no coordinator, as in the moments before a failover.
 */
import { FlotillaError } from '../../../../base/errors.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import type { LinkImage } from '../../../../metadata/links.ts';
import type { StartRequest } from '../../mirrors/queues/protocol.ts';
import type { ShareStart } from '../../mirrors/source.ts';
import { describeTopics } from '../describe.ts';
import { findingAbout } from '../findings.ts';
import { findMirrorPairs, type SyncRound } from '../sync.ts';
import { askBrokers, reportQueuesBehind, reportUnfollowedPartitions } from './brokers.ts';
import { followGroups } from './groups.ts';

const STARTS_ONLY =
  "This source gives out only a share group's start offsets. Unless the group has finished a whole partition, acknowledged records above them come again. Delivery counts begin anew. The groups' settings are not copied, so set them with flotilla queue config.";

/** By link, the oldest start offsets that wait for a cut, and when they were read. Without an entry, none have been read yet. */
const waitingStarts = new WeakMap<LinkImage, { readonly request: StartRequest; readonly readMs: number } | undefined>();

export async function followShareGroups(round: SyncRound): Promise<LinkFinding[]> {
  const { context, source, settings, link, purpose, only, signal } = round;
  const mirrors = new Map(findMirrorPairs(round).map(({ topic, original }) => [original.name, topic]));
  if (mirrors.size === 0 && purpose !== 'check') return [];
  const { groups: listed, failure } = await source.groups(signal);
  if (failure !== undefined && purpose === 'final') throw failure;
  const wanted = listed.filter(({ groupId, protocolType }) => protocolType === 'share' && settings.groups(groupId));
  // Read the mirrors' end offsets before the groups. If a group then turns out to have finished all its records (it is drained), it has
  // finished everything before those offsets.
  const described = await describeTopics(context, wanted.length === 0 ? [] : [...mirrors.values()], signal);
  const copies = new Map(described.map(({ sourceName, partitions }) => [sourceName, partitions]));
  const offsetOf = ({ topic, partition, offset, isDrained }: ShareStart) =>
    isDrained ? Math.max(offset, copies.get(topic)?.[partition]?.endOffset ?? -1) : offset;
  const outcomes = await source.shareStarts(wanted, signal);
  const groups = wanted.map(({ groupId }, at) => [groupId, outcomes[at] ?? []] as const);
  const failed = groups.flatMap(([groupId, starts]) => (starts instanceof FlotillaError ? [{ groupId, error: starts }] : []));
  const all = groups.flatMap(([groupId, starts]) => (starts instanceof FlotillaError ? [] : starts.map((each) => ({ ...each, groupId }))));
  const isTaken = (topic: string) => mirrors.has(topic) || (purpose === 'check' && only === undefined && settings.topics(topic));
  const starts = all.filter(({ topic }) => isTaken(topic));
  const lasting = failed.filter(({ error }) => purpose === 'final' || !error.retriable);
  const findings = [
    ...reportQueuesBehind(
      lasting.map(({ groupId }) => groupId),
      lasting[0]?.error.message ?? '',
    ),
    ...findingAbout(
      starts.map(({ groupId }) => groupId),
      purpose === 'regular' ? 'info' : 'warning',
      'share-groups',
      STARTS_ONLY,
    ),
  ];
  if (purpose === 'check' || starts.length === 0) return findings;
  const byTopic = Map.groupBy(starts, ({ topic }) => topic);
  const partitions = [...mirrors].flatMap(([sourceName, { topicId, name }]) =>
    Array.from(
      Map.groupBy(byTopic.get(sourceName) ?? [], ({ partition }) => partition),
      ([partition, own]) => ({ topicId, name, partition, offsets: Object.fromEntries(own.map((each) => [each.groupId, offsetOf(each)])) }),
    ),
  );
  const request = await startsBehindCut(round, { link: link.name, partitions });
  const answers = request === undefined ? [] : await askBrokers(round, (peer) => peer.start(request));
  const topics = Array.from(byTopic, ([sourceName, own]) => {
    return { name: settings.prefix + sourceName, groupIds: new Set(own.map(({ groupId }) => groupId)), isComplete: false };
  });
  return [...findings, ...reportUnfollowedPartitions(round, partitions, answers.flat()), ...(await followGroups(round, topics, undefined))];
}

/**
 * Returns the newest start offsets that are older than the link's cut, so that no job is finished whose transaction a failover would roll
 * back. Later ones are kept for another round, because a promotion must not wait behind this one.
 */
async function startsBehindCut(
  { context, link, cuts, purpose, signal }: SyncRound,
  request: StartRequest,
): Promise<StartRequest | undefined> {
  const { environment } = context.broker;
  const isFirstCopy = !waitingStarts.has(link);
  const isAllowed = ({ readMs }: { readonly readMs: number }) =>
    cuts.awaitCut({ ageMs: environment.monotonicMs() - readMs, isFirstCopy }, signal);
  const fresh = { request, readMs: environment.monotonicMs() };
  if (purpose === 'final' || (await isAllowed(fresh))) {
    waitingStarts.set(link, undefined);
    return request;
  }
  const older = waitingStarts.get(link);
  if (older !== undefined && !(await isAllowed(older))) return undefined;
  waitingStarts.set(link, fresh);
  return older?.request;
}
