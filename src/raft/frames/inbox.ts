/**
 * Passes the Raft messages from other brokers to the local replicas. It drops messages while this broker cannot take them, as when its disk
 * is behind. Raft sends a dropped message again.
 */
import { forgetOldest } from '../../base/cache.ts';
import { type BrokerId, type GroupKey, METADATA_GROUP } from '../../base/ids.ts';
import { type Entry, EntryKind } from '../../entry/entry.ts';
import type { Message } from '../core/types.ts';
import type { RaftReplica } from '../replica/replica.ts';
import type { GroupMessage } from './codec.ts';

/** The limit on vote requests kept for groups that are not open here yet. A new group's first candidate is often ahead of its peers. */
const MAX_EARLY_VOTES = 4096;

export interface InboxOptions {
  readonly replica: (group: GroupKey) => RaftReplica | undefined;
  /** Whether too many bytes wait for the disk. */
  readonly isFull: () => boolean;
  /** Whether the disk is so full that its emergency reserve of space is in use. */
  readonly hasNoRoom: () => boolean;
}

export class Inbox {
  readonly #options: InboxOptions;
  readonly #earlyVotes = new Map<GroupKey, { readonly from: BrokerId; readonly message: Message }>();

  constructor(options: InboxOptions) {
    this.#options = options;
  }

  receive(from: BrokerId, messages: readonly GroupMessage[]): void {
    // Drop appends while the disk is too far behind. Each leader limits its own bytes in flight, but thousands of leaders together would
    // fill this broker's memory.
    const full = this.#options.isFull();
    for (const { group, message } of messages) {
      if (message.type === 'append' && (full ? message.entries.length > 0 : this.#lacksRoomFor(group, message.entries))) continue;
      const replica = this.#options.replica(group);
      if (replica !== undefined) replica.receive(from, message);
      else if (message.type === 'vote') this.#keepEarlyVote(group, from, message);
    }
  }

  /** Gives a replica that has just opened the vote request that came before it. */
  opened(replica: RaftReplica): void {
    const early = this.#earlyVotes.get(replica.group);
    this.#earlyVotes.delete(replica.group);
    if (early !== undefined) replica.receive(early.from, early.message);
  }

  /**
   * Whether the entries must be dropped because the disk is full. Only record batches are dropped, because other entries are needed for
   * elections and for deleting data. The metadata group is always accepted.
   */
  #lacksRoomFor(group: GroupKey, entries: readonly Entry[]): boolean {
    return this.#options.hasNoRoom() && group !== METADATA_GROUP && entries.some(({ kind }) => kind === EntryKind.batch);
  }

  #keepEarlyVote(group: GroupKey, from: BrokerId, message: Message): void {
    this.#earlyVotes.delete(group);
    this.#earlyVotes.set(group, { from, message });
    forgetOldest(this.#earlyVotes, MAX_EARLY_VOTES);
  }
}
