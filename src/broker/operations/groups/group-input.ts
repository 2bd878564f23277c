/** Validates client input about groups: ids, offsets, subscriptions and members. */
import { copyOf } from '../../../base/bytes.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { MAX_USER_DATA_BYTES } from '../../../base/group-limits.ts';
import { TASKS_ASSIGNOR } from '../../../coordinator/group/assignors/assignment.ts';
import { checkAssignor } from '../../../coordinator/group/assignors/assignors.ts';
import { compilePattern } from '../../../coordinator/group/members/topic-pattern.ts';
import { MAX_STRING_BYTES } from '../../../coordinator/group/offsets/kafka-records.ts';
import { MAX_ACKNOWLEDGED_RANGES, type OffsetToCommit } from '../../../coordinator/group/offsets/offsets.ts';
import type { MemberDetails, OffsetRange, Subscription } from '../../../coordinator/group/state/image.ts';
import type { PartitionKey } from '../../../coordinator/group/state/partition-key.ts';
import { utf8Size } from '../../../record/utf8.ts';
import type { GroupConfig } from '../../config/groups.ts';

/** The limit on a member's ids and names. Kafka clients get them as strings of at most 32,767 bytes, and a character needs up to three. */
export const MAX_NAME_LENGTH = 10_000;
/** Limit on the total size of a member's topic names. There can be thousands, because Kafka clients may resolve patterns themselves. */
export const MAX_SUBSCRIBED_BYTES = 4 * 1024 * 1024;
const DEFAULT_REBALANCE_TIMEOUT_MS = 60_000;
const MAX_REBALANCE_TIMEOUT_MS = 86_400_000;

/** A joining group member's details as the client sent them, before validation. */
export interface MemberInput extends Omit<MemberDetails, 'subscription'> {
  /** How long the member may take to release partitions. 0 means the default of 60000. */
  readonly rebalanceTimeoutMs: number;
  /** 0 means group.consumer.session.timeout.ms. */
  readonly sessionTimeoutMs: number;
  /** What the member reads. A join without it is refused. */
  readonly subscription?: Subscription | undefined;
}

/** One offset of a commit, before validation. Offsets are int64, as in every protocol. */
export interface OffsetInput {
  readonly key: PartitionKey;
  /** The next record to read. */
  readonly offset: bigint;
  /** Negative if unknown. */
  readonly leaderEpoch: number;
  readonly metadata: string;
  /** Processed records above `offset`, as inclusive, ascending ranges that do not overlap. */
  readonly acknowledged: readonly { readonly first: bigint; readonly last: bigint }[];
  /** Allows an offset below the committed one. */
  readonly rewind: boolean;
  /** Deletes the partition's committed offset instead of setting `offset`. */
  readonly forgets?: boolean | undefined;
  /** How long to keep this offset, in milliseconds above 0. It overrides offsets.retention.minutes. */
  readonly retentionMs?: number | undefined;
}

/** Checks a group id's length. The empty id is valid, because it is the default of Java consumers up to 2.1. @throws INVALID_GROUP_ID. */
export function checkGroupId(groupId: string): void {
  // Skip measuring an id that is short enough even if each character needs three bytes of UTF-8.
  const bytes = groupId.length * 3 <= MAX_STRING_BYTES ? 0 : utf8Size(groupId);
  if (bytes > MAX_STRING_BYTES)
    throw new FlotillaError('INVALID_GROUP_ID', `A group id can have at most ${MAX_STRING_BYTES} bytes, not ${bytes}.`);
}

/**
 * Like {@link checkGroupId}, but refuses the empty id. As in Kafka, that group has no members and accepts only plain commits.
 * @throws INVALID_GROUP_ID.
 */
export function checkNamedGroup(groupId: string): void {
  if (groupId === '') throw new FlotillaError('INVALID_GROUP_ID', 'This request needs a group id that is not empty.');
  checkGroupId(groupId);
}

/**
 * Validates a joining member, and fills in the default timeouts.
 * @throws INVALID_REQUEST, INVALID_SESSION_TIMEOUT, INVALID_REGULAR_EXPRESSION, UNSUPPORTED_ASSIGNOR.
 */
export function validateMember(given: MemberInput, config: GroupConfig): MemberDetails {
  const { memberId, instanceId, clientId, host, rack, subscription } = given;
  if (memberId === '') throw invalid('member_id is empty. A member must generate its own id, such as a UUID');
  for (const text of [memberId, instanceId, clientId, rack])
    if (text.length > MAX_NAME_LENGTH) throw invalid(`A member's ids and rack can have at most ${MAX_NAME_LENGTH} characters`);
  if (given.rebalanceTimeoutMs < 0) throw invalid(`rebalance_timeout_ms is ${given.rebalanceTimeoutMs}, but cannot be negative`);
  if (subscription === undefined) throw invalid('A member must join with a subscription');
  return {
    memberId,
    instanceId,
    clientId,
    host,
    rack,
    rebalanceTimeoutMs: Math.min(given.rebalanceTimeoutMs || DEFAULT_REBALANCE_TIMEOUT_MS, MAX_REBALANCE_TIMEOUT_MS),
    sessionTimeoutMs: validateSessionTimeout(given.sessionTimeoutMs, config),
    subscription: validateSubscription(subscription),
  };
}

function validateSessionTimeout(wanted: number, { sessionTimeoutMs, minSessionTimeoutMs, maxSessionTimeoutMs }: GroupConfig): number {
  if (wanted === 0) return sessionTimeoutMs;
  if (wanted >= minSessionTimeoutMs && wanted <= maxSessionTimeoutMs) return wanted;
  throw new FlotillaError(
    'INVALID_SESSION_TIMEOUT',
    `A session timeout of ${wanted} ms is not within group.consumer.min.session.timeout.ms=${minSessionTimeoutMs} and group.consumer.max.session.timeout.ms=${maxSessionTimeoutMs}.`,
  );
}

/**
 * Returns a validated copy that shares no bytes with the request, so it is safe to keep.
 * @throws INVALID_REQUEST, INVALID_REGULAR_EXPRESSION, UNSUPPORTED_ASSIGNOR.
 */
export function validateSubscription({ topics, pattern, assignor, userData }: Subscription): Subscription {
  const bytes = topics.reduce((sum, { length }) => sum + length, 0);
  if (bytes > MAX_SUBSCRIBED_BYTES) {
    throw invalid(`The names of the subscribed topics have ${bytes} bytes, but the limit is ${MAX_SUBSCRIBED_BYTES}. Use a pattern`);
  }
  if (userData.length > MAX_USER_DATA_BYTES) throw invalid(`user_data can have at most ${MAX_USER_DATA_BYTES} bytes`);
  if (pattern !== '') compilePattern(pattern);
  checkAssignor(assignor);
  if (assignor === TASKS_ASSIGNOR && (topics.length > 0 || pattern !== ''))
    throw invalid('A member that shares tasks cannot subscribe to topics');
  return { topics: [...new Set(topics)].sort(), pattern, assignor, userData: copyOf(userData) };
}

/** Validates the offsets of a commit, and keeps their order. @throws INVALID_REQUEST, OFFSET_METADATA_TOO_LARGE. */
export function validateOffsets(offsets: Iterable<OffsetInput>, config: GroupConfig): (readonly [PartitionKey, OffsetToCommit])[] {
  return Array.from(offsets, (given) => [given.key, validateOffset(given, config)] as const);
}

/** Returns an error if an offset's metadata is too long. Like Kafka, it counts characters, although the setting's name says bytes. */
export function metadataRefusal({ length }: string, { maxMetadataBytes }: GroupConfig): FlotillaError | undefined {
  if (length <= maxMetadataBytes) return undefined;
  return new FlotillaError(
    'OFFSET_METADATA_TOO_LARGE',
    `The metadata of an offset has ${length} characters, more than offset.metadata.max.bytes=${maxMetadataBytes}.`,
  );
}

function validateOffset(
  { metadata, leaderEpoch, rewind, forgets, retentionMs, ...given }: OffsetInput,
  config: GroupConfig,
): OffsetToCommit {
  const offset = toSafeOffset(given.offset);
  const refusal = metadataRefusal(metadata, config);
  if (refusal !== undefined) throw refusal;
  const acknowledged = given.acknowledged.map(({ first, last }) => ({ first: toSafeOffset(first), last: toSafeOffset(last) }));
  checkRanges(offset, acknowledged);
  return {
    offset,
    leaderEpoch: Math.max(-1, leaderEpoch),
    metadata,
    acknowledged,
    rewind,
    forgets,
    ...(retentionMs !== undefined && { retentionMs }),
  };
}

function checkRanges(offset: number, ranges: readonly OffsetRange[]): void {
  if (ranges.length > MAX_ACKNOWLEDGED_RANGES) throw invalid(`A commit can have at most ${MAX_ACKNOWLEDGED_RANGES} ranges per partition`);
  let from = offset;
  for (const { first, last } of ranges) {
    if (first < from || last < first)
      throw invalid('Ranges of acknowledged offsets must lie above the offset, be in ascending order and not overlap');
    from = last + 1;
  }
}

function toSafeOffset(offset: bigint): number {
  if (offset >= 0n && offset < 2n ** 53n - 1n) return Number(offset);
  throw invalid(`${offset} is not a valid offset`);
}

function invalid(why: string): FlotillaError {
  return new FlotillaError('INVALID_REQUEST', `${why}.`);
}
