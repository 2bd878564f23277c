/** Cheap queries about all partitions and groups at once (survey.proto). */
import { create } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import { unreadAt } from '../../base/lag.ts';
import { Admin } from '../../gen/flotilla/v1/admin_pb.ts';
import type { BrokerNode } from '../../gen/flotilla/v1/common_pb.ts';
import { Groups, ListGroupsRequestSchema, type GroupActivity as WireActivity } from '../../gen/flotilla/v1/group_pb.ts';
import { RecordTimesRequestSchema, SurveyLogsRequestSchema } from '../../gen/flotilla/v1/survey_pb.ts';
import type { RpcChannel } from '../../rpc/types.ts';
import { type CallOptions, fromWire } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type BrokerCallOptions, callBroker, fetchMetadata, PAGE_TIMEOUT_MS } from '../cluster/each-broker.ts';
import { NO_TOPIC } from '../cluster/metadata-cache.ts';
import { type GroupPartition, type GroupSummary, summaryOf } from './group-summary.ts';
import { names } from './input.ts';

/** A partition, as its leader reports it. */
export interface SurveyedLog extends GroupPartition {
  /** The leader's broker id. */
  readonly leader: number;
  /** The number of voting replicas. */
  readonly voters: number;
  /** The log start offset. */
  readonly start: number;
  /** The high watermark. */
  readonly end: number;
  readonly lastStableOffset: number;
  /** The size of the log, including the records that are only in the object store. */
  readonly sizeBytes: number;
  /** `producedBytes`, `producedRecords` and `fetchedBytes` are per-second averages over about the last minute. */
  readonly producedBytes: number;
  readonly producedRecords: number;
  readonly fetchedBytes: number;
  /** `retention.ms`, `retention.bytes` and `retention.topic.bytes` in effect. -1: there is no limit, or it is not known. */
  readonly retention?: { readonly ms: number; readonly bytes: number; readonly topicBytes: number } | undefined;
  /** True if the partition is a mirror of another cluster's partition, to which only a cluster link writes. */
  readonly isMirror?: boolean;
}

/** A group's committed offset in one partition. */
export interface SurveyedPosition extends GroupPartition {
  readonly offset: number;
  /** The number of records above the offset that are already processed. */
  readonly acknowledgedAbove: number;
  /**
   * For how many milliseconds the offset has been unchanged. The time counts from no earlier than when the group got its first member, or
   * moved to its current coordinator.
   */
  readonly stillMs?: number | undefined;
  /** True if the group has members, and none of them consumes the topic. */
  readonly unsubscribed?: boolean | undefined;
  /** True if the offset was copied from another cluster: the topic is a mirror, and its cluster link has written the group's offsets. */
  readonly copied?: boolean | undefined;
}

/** What a coordinator has seen of a group. */
export interface GroupActivity {
  readonly sinceRebalanceMs: number;
  /** The number of rebalances in the last minute. */
  readonly rebalances: number;
  /** The shorter of the group's last two intervals between commits, in milliseconds. Only commits that changed an offset count. */
  readonly commitGapMs: number;
  /** True if the last commit is known to have come from this SDK. */
  readonly usesSdk: boolean;
  /** How fast the group's offsets advance, averaged over about the last minute. */
  readonly recordsPerSecond: number;
  /** How long the group has had neither a member nor a commit. */
  readonly idleMs: number;
  /** True if the group's last member has left, and nobody has committed since. */
  readonly membersLeft: boolean;
}

/** The record at a reader's position, which that reader gets next. */
export interface WaitingRecord {
  readonly time: RecordTime;
  /** The number of later offsets that transaction markers and aborted records take. Only the first 256 KiB of a backlog are examined. */
  readonly skipped?: number | undefined;
  /**
   * A lower bound on how many milliseconds the record has been in the log. It can be too low, because a leader remembers arrival times for
   * only two minutes or somewhat more, and none from before its election. Undefined if it is not known.
   */
  readonly waitedMs: number | undefined;
  /** If the record has an old timestamp, the later time from which retention counts its age, in milliseconds since the epoch. */
  readonly appendedMs: number;
}

/** A consumer group's summary, with its committed offsets and its recent activity. */
export interface SurveyedGroup extends GroupSummary {
  /** The group's committed offsets. Undefined if the coordinator did not report them. */
  readonly positions: readonly SurveyedPosition[] | undefined;
  /** True if the group also has offsets in topics that the caller may not see. */
  readonly hasHiddenOffsets?: boolean | undefined;
  /** Undefined without `positions`. */
  readonly activity?: GroupActivity | undefined;
}

/** A record's time in milliseconds since the epoch, `none` if only markers follow the offset, or undefined if it is not known. */
export type RecordTime = number | 'none' | undefined;

/**
 * Queries about all partitions or groups, created by {@link Admin.survey}. Each makes one call to each broker, however many topics and
 * groups there are. It does not retry: a broker that fails or takes more than 5,000 ms is left out, and added to `unreachable`.
 */
export class Survey {
  /** The ids of the brokers that are considered alive but did not respond. */
  readonly unreachable = new Set<number>();
  /** The number of long unused groups that the last call of {@link groups} has left out. */
  omittedGroups = 0;
  readonly #cluster: Cluster;
  readonly #brokers: readonly BrokerNode[];
  readonly #signal: AbortSignal;

  private constructor(cluster: Cluster, brokers: readonly BrokerNode[], signal: AbortSignal) {
    this.#cluster = cluster;
    this.#brokers = brokers;
    this.#signal = signal;
  }

  /** @internal use {@link Admin.survey} */
  static async begin(cluster: Cluster, { signal = cluster.closing, timeoutMs = PAGE_TIMEOUT_MS }: CallOptions): Promise<Survey> {
    const { brokers } = await fetchMetadata(cluster, [NO_TOPIC], { signal, timeoutMs });
    const live = brokers.filter(({ alive }) => alive);
    return new Survey(cluster, live, signal);
  }

  /** Returns the partitions of these topics (default: all) that have a leader. A partition may appear twice during a leader change. */
  async logs(topics: readonly string[] = []): Promise<SurveyedLog[]> {
    const request = create(SurveyLogsRequestSchema, { topics: [...names(topics, 'topics')] });
    return this.#queryAll(async (channel, options, leader) => {
      const response = await channel.unary(Admin.method.surveyLogs, request, options);
      if (response.error !== undefined) throw fromWire(response.error);
      return response.topics.map((topic, at) => ({
        topic,
        leader,
        partition: response.partitions[at] ?? 0,
        voters: response.voters[at] ?? 0,
        start: response.starts[at] ?? 0,
        end: response.ends[at] ?? 0,
        lastStableOffset: response.lastStableOffsets[at] ?? 0,
        sizeBytes: response.sizeBytes[at] ?? 0,
        producedBytes: response.producedBytes[at] ?? 0,
        producedRecords: response.producedRecords[at] ?? 0,
        fetchedBytes: response.fetchedBytes[at] ?? 0,
        retention: {
          ms: response.retentionMs[at] ?? -1,
          bytes: response.retentionBytes[at] ?? -1,
          topicBytes: response.retentionTopicBytes[at] ?? -1,
        },
        ...(response.mirrors[at] === true && { isMirror: true }),
      }));
    });
  }

  /**
   * Returns the groups that have members, and about 10,000 others that were active last. A group may appear twice during a coordinator
   * change.
   */
  groups(): Promise<SurveyedGroup[]> {
    this.omittedGroups = 0;
    const request = create(ListGroupsRequestSchema, { includePositions: true });
    return this.#queryAll(async (channel, options) => {
      const response = await channel.unary(Groups.method.listGroups, request, options);
      if (response.error !== undefined) throw fromWire(response.error);
      this.omittedGroups += response.omitted;
      return response.groups.map((listing) => ({
        ...summaryOf(listing),
        ...(listing.positions?.hasHidden && { hasHiddenOffsets: true }),
        activity: listing.positions?.activity && activityOf(listing.positions.activity),
        positions: listing.positions?.topics.flatMap(({ topic, partitions, offsets, doneBeyond, stillMs, unsubscribed, copied }) =>
          partitions.map((partition, at) => ({
            topic,
            partition,
            offset: offsets[at] ?? 0,
            acknowledgedAbove: doneBeyond[at] ?? 0,
            stillMs: stillMs[at],
            unsubscribed,
            copied,
          })),
        ),
      }));
    });
  }

  /**
   * Returns, by query, the newest timestamp in the first batch at or after its offset. Pass at most 2,000 queries, the most important
   * first, because each broker answers only as many as it can in a short time.
   */
  async timestamps<Query extends { readonly log: SurveyedLog; readonly offset: number }>(
    queries: readonly Query[],
  ): Promise<Map<Query, RecordTime>> {
    return new Map((await this.#nextRecords(queries, false)).map(([query, { time }]) => [query, time]));
  }

  /** Like {@link timestamps}, but it skips aborted records, and adds how long each has waited. Unanswered queries are left out. */
  async waiting<Query extends { readonly log: SurveyedLog; readonly offset: number }>(
    queries: readonly Query[],
  ): Promise<Map<Query, WaitingRecord>> {
    const answered = (await this.#nextRecords(queries, true)).filter(([, { isAnswered }]) => isAnswered);
    return new Map(
      answered.map(([query, { time, skipped, waitedMs, appendedMs }]) => [
        query,
        { time, skipped, appendedMs, waitedMs: waitedMs < 0 ? undefined : waitedMs },
      ]),
    );
  }

  #nextRecords<Query extends { readonly log: SurveyedLog; readonly offset: number }>(queries: readonly Query[], skipAborted: boolean) {
    return this.#queryAll(async (channel, options, brokerId) => {
      const own = queries.filter(({ log }) => log.leader === brokerId);
      if (own.length === 0) return [];
      const request = create(RecordTimesRequestSchema, {
        topics: own.map(({ log }) => log.topic),
        partitions: own.map(({ log }) => log.partition),
        offsets: own.map(({ offset }) => offset),
        skipAborted,
      });
      const response = await channel.unary(Admin.method.recordTimes, request, options);
      const { timesMs, waitedMs, appendedMs } = response;
      return own.map(
        (query, at) =>
          [
            query,
            { ...unreadAt(response, at), waitedMs: waitedMs[at] ?? -1, appendedMs: appendedMs[at] ?? 0, isAnswered: at < timesMs.length },
          ] as const,
      );
    });
  }

  async #queryAll<T>(query: (channel: RpcChannel, options: BrokerCallOptions, brokerId: number) => Promise<T[]>): Promise<T[]> {
    const queryBroker = async (broker: BrokerNode) => {
      const response = await callBroker(this.#cluster, broker, this.#signal, (channel, options) =>
        query(channel, options, broker.brokerId),
      );
      if (!(response instanceof FlotillaError)) return response;
      this.unreachable.add(broker.brokerId);
      return [];
    };
    return (await Promise.all(this.#brokers.map(queryBroker))).flat();
  }
}

function activityOf({ $typeName, $unknown, ...activity }: WireActivity): GroupActivity {
  return activity;
}
