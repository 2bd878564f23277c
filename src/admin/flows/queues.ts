/** Collects the findings about queues. The partitions' leaders keep all counts and times, so one round of calls is enough. */
import { quotedCommand } from '../../base/command-line.ts';
import { many } from '../../base/format-value.ts';
import type { DeadLetterCause, QueueDescription, QueuePartition } from '../../client/index.ts';
import type { Component, ComponentFinding, NeededPosition } from '../../contracts/flows.ts';
import type { Access } from '../compacted-log.ts';
import { describeQueues } from '../queues.ts';
import type { Collector } from './collector.ts';
import { misplacedIds, movedIds } from './job-ids.ts';
import { isHeldBack, limitFinding } from './queue-limits.ts';
import { sum } from './readers.ts';

const AT_ONCE = 32;
/** How long jobs may wait while no worker holds or takes one. */
const UNTAKEN_MS = 12_000;
/** How long jobs may wait while workers hold other jobs. It is longer, because those jobs may just be slow. */
const BUSY_MS = 60_000;

const CAUSES: Readonly<Record<DeadLetterCause, string>> = {
  rejected: 'A worker rejected the job.',
  exhausted: 'The job failed as often as share.delivery.count.limit allows.',
  expired: 'No worker took the job before it expired.',
  unreadable: "The job's record batch cannot be decoded.",
};

/** The description of one partition of a queue, with its topic. */
type TopicQueuePartition = QueuePartition & { readonly topic: string };

export class QueueCollector implements Collector {
  readonly #access: Access;
  /** The last known loss counts of each partition. They are reused while it has no leader, because a total must not fall. */
  #losses = new Map<string, QueuePartition['losses']>();

  constructor(access: Access) {
    this.#access = access;
  }

  async collect(signal: AbortSignal): Promise<Component[]> {
    const { client, environment } = this.#access;
    const listed = await client.admin.queues.list({ signal });
    const described = await describeQueues(client.admin, listed, { signal }, AT_ONCE);
    const byGroup = Map.groupBy(this.#withKnownLosses(described), ({ group }) => group);
    return Array.from(byGroup, ([group, queues]) => componentOf(group, queues, environment.wallMs()));
  }

  #withKnownLosses(queues: readonly QueueDescription[]): QueueDescription[] {
    const before = this.#losses;
    this.#losses = new Map();
    return queues.map((queue) => ({
      ...queue,
      partitions: queue.partitions.map((each) => {
        const key = `${queue.topic} ${each.partition} ${queue.group}`;
        const losses = each.error === undefined ? each.losses : before.get(key);
        this.#losses.set(key, losses);
        return { ...each, losses };
      }),
    }));
  }
}

/**
 * Describes all queues of one share group as one component. A queue on a mirror topic (a copy of another cluster's topic) gets no findings,
 * because its workers run on the source cluster, which reports on it.
 */
function componentOf(group: string, all: readonly QueueDescription[], nowMs: number): Component {
  const queues = all.filter(({ partitions }) => !partitions.some(({ isMirror }) => isMirror));
  const parts = queues.flatMap(partsOf);
  const findings = [
    noWorker(
      queues.filter(({ workers }) => workers.length === 0),
      nowMs,
    ),
    stalled(
      queues.filter(({ workers }) => workers.length > 0),
      nowMs,
    ),
    limitFinding(group, queues, nowMs),
    uncopied(parts),
    dead(group, parts, 'died'),
    dead(group, parts, 'expired'),
    lost(parts),
    misplacedIds(parts),
    movedIds(parts),
  ];
  return {
    type: 'queue',
    name: group,
    state:
      queues.length === 0 || queues[0]?.limits?.isPaused
        ? 'paused'
        : queues.some(({ workers, inWork }) => workers.length + inWork > 0)
          ? 'running'
          : 'stopped',
    reads: all.map(({ topic }) => topic),
    writes: [...new Set(parts.flatMap(({ deadLetterTopic }) => deadLetterTopic ?? []))],
    positions: parts.flatMap(positionsOf),
    lag: sum(parts, ({ waiting }) => waiting),
    findings: findings.filter((finding) => finding !== undefined),
  };
}

/** Returns the first offset that the queue keeps in this partition. There is none while a delayed job blocks all retention. */
function positionsOf({ topic, partition, startOffset, keptFrom: offset = startOffset, isHeld }: TopicQueuePartition): NeededPosition[] {
  return offset === undefined || isHeld ? [] : [{ topic, partition, offset, isKept: true }];
}

function partsOf({ topic, partitions }: QueueDescription): TopicQueuePartition[] {
  return partitions.map((each) => ({ ...each, topic }));
}

/**
 * Returns the partitions whose jobs have waited for `forMs`. Returns none if a worker has taken or finished any job of these queues in that
 * time, or if the queues are paused or at a limit.
 */
function standing(queues: readonly QueueDescription[], forMs: number, nowMs: number): TopicQueuePartition[] {
  const parts = queues.flatMap(partsOf).filter(({ startOffset }) => startOffset !== undefined);
  if (queues.some(isHeldBack) || parts.some(({ idleMs = 0 }) => idleMs < forMs)) return [];
  // Ignores jobs that are blocked behind a retry with the same key, because they are meant to wait.
  return parts.filter(({ waiting, blocked = 0, inWork, waitingSince = nowMs }) => {
    return waiting > (inWork > 0 ? 0 : blocked) && Math.abs(nowMs - waitingSince) >= forMs;
  });
}

/**
 * Reports jobs that wait in queues whose group has no members. A worker that uses the REST API is not a member, so a queue with jobs in
 * progress or with recent activity is not reported.
 */
function noWorker(queues: readonly QueueDescription[], nowMs: number): ComponentFinding | undefined {
  const parts = queues.flatMap((queue) => (queue.inWork > 0 ? [] : standing([queue], UNTAKEN_MS, nowMs)));
  const [first] = parts;
  if (first === undefined) return undefined;
  const count = sum(parts, ({ waiting }) => waiting);
  return {
    kind: 'queue-no-worker',
    severity: 'degraded',
    count,
    summary: `has ${many(count, 'waiting job')} and no worker`,
    cause: `No worker takes the jobs of ${first.topic}.`,
    place: placeIfKnown(first, first.startOffset),
    remedy:
      'Start a worker. If the queue is not used any more, run `flotilla queue delete TOPIC GROUP`. To let all abandoned queues expire with their jobs, run `flotilla config set cluster group.share.expire.unfinished=true`.',
  };
}

function stalled(queues: readonly QueueDescription[], nowMs: number): ComponentFinding | undefined {
  const inWork = sum(queues, (queue) => queue.inWork);
  const parts = standing(queues, inWork > 0 ? BUSY_MS : UNTAKEN_MS, nowMs);
  const first = parts.find(({ problem }) => problem !== undefined) ?? parts[0];
  if (first === undefined) return undefined;
  const count = sum(parts, ({ waiting }) => waiting);
  const workers =
    inWork > 0
      ? `Its workers hold ${many(inWork, 'job')}, and have ended none for over a minute.`
      : 'Its workers are connected, but take no job.';
  return {
    kind: 'queue-stalled',
    severity: inWork > 0 ? 'notice' : 'degraded',
    count,
    summary: `has ${many(count, 'waiting job')} and makes no progress`,
    cause: first.problem ?? workers,
    place: placeIfKnown(first, first.startOffset),
    remedy: 'Restart a worker whose handlers hang, or add workers. `flotilla queue describe` lists them.',
  };
}

function uncopied(all: readonly TopicQueuePartition[]): ComponentFinding | undefined {
  const parts = all.filter((each) => each.uncopied !== undefined);
  const [first] = parts;
  if (first === undefined) return undefined;
  const count = sum(parts, (each) => each.uncopied?.count ?? 0);
  return {
    kind: 'queue-dead-letters-failed',
    severity: 'degraded',
    count,
    summary: `cannot copy ${many(count, 'dead letter')}`,
    cause: first.problem ?? '',
    place: placeIfKnown(first, first.uncopied?.offset),
    remedy:
      "Fix the cause, or change the group's errors.deadletterqueue.topic.name. Until then, each of them takes up one of the queue's locks.",
  };
}

function dead(group: string, parts: readonly TopicQueuePartition[], which: 'died' | 'expired'): ComponentFinding | undefined {
  const total = totalOf(parts, which);
  if (total === undefined) return undefined;
  const { count, left, last, series } = total;
  const cause = CAUSES[last.cause ?? 'rejected'];
  const queue = [last.topic, group];
  const list = `${quotedCommand`flotilla queue dead ${queue}`} lists them. Fix the cause, then run ${quotedCommand`flotilla queue retry ${queue} --all`}, or discard them.`;
  const gone = 'The queue no longer has them. Send them again, or take them from its dead letter topic if it has one.';
  return {
    kind: which === 'died' ? 'queue-dead' : 'queue-expired',
    severity: 'degraded',
    count,
    summary: `has ${many(left, which === 'died' ? 'dead job' : 'expired job')}${left < count ? `, of ${count} so far` : ''}`,
    cause,
    detail: last.message && `${cause} ${last.message}`,
    place: placeIfKnown(last, last.offset),
    atMs: last.at,
    remedy: parts.some((each) => each.dead > 0) ? list : gone,
    // An operator's "seen" mark hides a finding until its count grows or its `series` changes. Without cumulative counts the count may
    // fall, so each newly dead job starts a new series, which no earlier mark hides.
    series: series || `until ${last.at}`,
  };
}

function lost(parts: readonly TopicQueuePartition[]): ComponentFinding | undefined {
  const total = totalOf(parts, 'deleted');
  if (total === undefined) return undefined;
  const { count, last, series } = total;
  return {
    kind: 'queue-lost',
    severity: 'degraded',
    count,
    summary: `lost ${many(count, 'job')}`,
    cause: `Jobs were deleted from ${last.topic} before they were done, by retention or on request.`,
    place: placeIfKnown(last, last.offset),
    atMs: last.at,
    remedy: "Send them again. Raise the topic's retention.bytes and retention.topic.bytes, or add workers.",
    series: series || 'uncounted',
  };
}

/**
 * Sums one kind of lost jobs over the partitions. Returns undefined if an operator has dealt with all those jobs. In the result, `series`
 * identifies when the counting began. It is empty until a partition keeps cumulative counts.
 */
function totalOf(parts: readonly TopicQueuePartition[], which: 'died' | 'expired' | 'deleted') {
  const tallies = parts.flatMap(({ topic, partition, losses }) => (losses?.[which] ? { ...losses[which], topic, partition } : []));
  const [last] = tallies.filter(({ count, cleared }) => count > cleared).sort((a, b) => (b.at ?? 0) - (a.at ?? 0));
  if (last === undefined) return undefined;
  const count = sum(tallies, (each) => each.count);
  const startOf = (topic: string) => Math.min(...parts.flatMap((each) => (each.topic === topic && each.losses?.since) || []));
  const starts = Array.from(new Set(tallies.map(({ topic }) => topic)), startOf).filter(Number.isFinite);
  const series = starts.length === 0 ? '' : String(sum(starts, (each) => each));
  return { count, left: count - sum(tallies, ({ cleared }) => cleared), last, series };
}

function placeIfKnown({ topic, partition }: Pick<TopicQueuePartition, 'topic' | 'partition'>, offset: number | undefined) {
  return offset === undefined ? undefined : { topic, partition, offset };
}
