/**
 * The default assignor. Members' partition counts differ by at most one, as far as their subscriptions allow, and as few partitions as
 * possible move. Among members with equal counts, it prefers one in the rack of a replica. A group of 1,000 members and 10,000 partitions
 * takes tens of milliseconds.
 */
import { must } from '../../../base/assert.ts';
import type { TopicId } from '../../../base/ids.ts';
import { comparePartitions, type PartitionKey, partitionKey, topicOf } from '../state/partition-key.ts';
import { type AssignableMember, type AssignableTopics, type Assignment, compareMembers } from './assignment.ts';

/** Returns the racks of a partition's replicas. */
type RacksOf = AssignableTopics['racksOf'];

/** A member's assignment while it is being computed. */
class MemberAssignment {
  readonly memberId: string;
  readonly rack: string;
  readonly topics: ReadonlySet<TopicId>;
  readonly held = new Map<TopicId, PartitionKey[]>();
  size = 0;

  constructor({ memberId, rack, topics, target }: AssignableMember, { partitions }: AssignableTopics) {
    this.memberId = memberId;
    this.rack = rack;
    this.topics = topics;
    for (const key of [...target].sort(comparePartitions)) if (topics.has(topicOf(key)) && partitions.has(topicOf(key))) this.add(key);
  }

  add(key: PartitionKey): void {
    this.held.getOrInsert(topicOf(key), []).push(key);
    this.size++;
  }

  /** Removes one of this member's partitions of the topic, and returns it. It prefers one with a replica in the recipient's rack. */
  take(topicId: TopicId, recipient: MemberAssignment, racksOf: RacksOf): PartitionKey {
    const held = must(this.held.get(topicId), 'a share has the topic', topicId);
    let at = held.length - 1;
    if (this.rack !== recipient.rack) {
      const gains = held.map((key) => Number(racksOf(key).has(recipient.rack)) - Number(racksOf(key).has(this.rack)));
      at = gains.lastIndexOf(Math.max(...gains));
    }
    const [taken] = held.splice(at, 1);
    if (held.length === 0) this.held.delete(topicId);
    this.size--;
    return must(taken, 'a share has a partition of the topic', topicId);
  }
}

/**
 * The members that subscribe to a topic. It picks the member with the fewest partitions for each unassigned partition. The counts only grow
 * during this phase, so the list of members with the lowest count is rebuilt only when it has been used up.
 */
class Subscribers {
  readonly shares: readonly MemberAssignment[];
  #level = 0;
  #lowest: MemberAssignment[] = [];

  constructor(shares: readonly MemberAssignment[]) {
    this.shares = shares;
  }

  /**
   * Returns a subscriber with the fewest partitions, preferably in one of the racks in `near`. Returns undefined if there is no subscriber.
   */
  next(near: ReadonlySet<string> | undefined): MemberAssignment | undefined {
    while (this.shares.length > 0) {
      const at = near === undefined ? -1 : this.#lowest.findLastIndex(({ rack, size }) => size === this.#level && near.has(rack));
      const [share] = this.#lowest.splice(at, 1);
      if (share === undefined) this.#rise();
      else if (share.size === this.#level) return share;
    }
    return undefined;
  }

  #rise(): void {
    this.#level = smallest(this.shares).size;
    this.#lowest = this.shares.filter(({ size }) => size === this.#level).reverse();
  }
}

export function assignUniformly(members: readonly AssignableMember[], topics: AssignableTopics): Assignment {
  const shares = [...members].sort(compareMembers).map((member) => new MemberAssignment(member, topics));
  const subscribersOf = subscribersByTopic(shares, topics);
  const given = new Set(shares.flatMap(({ held }) => [...held.values()].flat()));
  const choices = (key: PartitionKey): number => subscribersOf.get(topicOf(key))?.shares.length ?? 0;
  const free = allPartitions(topics).filter((key) => !given.has(key));
  // Assign first the partitions whose topics have the fewest subscribers. The remaining partitions, which more members can take, then
  // restore the balance.
  if (new Set([...subscribersOf.values()]).size > 1) free.sort((a, b) => choices(a) - choices(b) || comparePartitions(a, b));
  const hasRacks = shares.some(({ rack }) => rack !== '');
  for (const key of free)
    subscribersOf
      .get(topicOf(key))
      ?.next(hasRacks ? topics.racksOf(key) : undefined)
      ?.add(key);
  while (balance(shares, subscribersOf, topics.racksOf));
  return new Map(shares.map(({ memberId, held }) => [memberId, new Set([...held.values()].flat())]));
}

/** Shares one Subscribers object among the topics that all members subscribe to, which is the common case. */
function subscribersByTopic(shares: readonly MemberAssignment[], { partitions }: AssignableTopics): ReadonlyMap<TopicId, Subscribers> {
  const everybody = new Subscribers(shares);
  return new Map(
    [...partitions.keys()].map((topicId) => {
      const subscribers = shares.filter((share) => share.topics.has(topicId));
      return [topicId, subscribers.length === shares.length ? everybody : new Subscribers(subscribers)];
    }),
  );
}

/**
 * Moves partitions one at a time from the member with the most to the member with the fewest, so that none moves needlessly. Makes one
 * pass, and returns whether any partition moved.
 */
function balance(shares: readonly MemberAssignment[], subscribersOf: ReadonlyMap<TopicId, Subscribers>, racksOf: RacksOf): boolean {
  const donors = new Set(shares);
  let moved = false;
  while (donors.size > 0) {
    const donor = largest(donors);
    if (donor.size - smallest(shares).size < 2) return moved;
    if (movePartition(donor, subscribersOf, racksOf)) moved = true;
    else donors.delete(donor);
  }
  return moved;
}

function movePartition(donor: MemberAssignment, subscribersOf: ReadonlyMap<TopicId, Subscribers>, racksOf: RacksOf): boolean {
  let best: { readonly topicId: TopicId; readonly taker: MemberAssignment } | undefined;
  let before: readonly MemberAssignment[] | undefined;
  for (const topicId of [...donor.held.keys()].sort()) {
    const subscribers = subscribersOf.get(topicId)?.shares ?? [];
    // Skips a topic with the same subscribers as the previous one, because it cannot offer a better recipient.
    if (subscribers === before) continue;
    before = subscribers;
    const recipient = smallest(subscribers);
    if (recipient.size < (best?.taker.size ?? donor.size - 1)) best = { topicId, taker: recipient };
  }
  best?.taker.add(donor.take(best.topicId, best.taker, racksOf));
  return best !== undefined;
}

function smallest(shares: Iterable<MemberAssignment>): MemberAssignment {
  let least: MemberAssignment | undefined;
  for (const share of shares) if (least === undefined || share.size < least.size) least = share;
  return must(least, 'there is a smallest share');
}

function largest(shares: Iterable<MemberAssignment>): MemberAssignment {
  let most: MemberAssignment | undefined;
  for (const share of shares) if (most === undefined || share.size > most.size) most = share;
  return must(most, 'there is a largest share');
}

export function allPartitions({ partitions }: AssignableTopics): PartitionKey[] {
  return [...partitions].flatMap(([topicId, count]) => Array.from({ length: count }, (_, partition) => partitionKey(topicId, partition)));
}
