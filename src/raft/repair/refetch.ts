/** Fetches a segment's corrupt entries from the other replicas, trying one replica at a time, and rewrites them in place. */
import type { Logger } from '../../base/environment.ts';
import { messageOf } from '../../base/errors.ts';
import { type BrokerId, formatGroupKey, type ReplicaId } from '../../base/ids.ts';
import { entrySize } from '../../entry/codec.ts';
import { membersOf } from '../../entry/configuration.ts';
import type { Entry } from '../../entry/entry.ts';
import type { Member } from '../../entry/types.ts';
import type { LogRepair } from '../../storage/types.ts';
import type { RaftReplica } from '../replica/replica.ts';
import type { RepairExchange } from './exchange.ts';

/** Entries are written in batches of about this many bytes. */
const WRITE_BYTES = 8 << 20;

export interface RefetchOptions {
  readonly exchange: Pick<RepairExchange, 'request'>;
  readonly isAlive: (broker: BrokerId) => boolean;
  readonly log: Logger;
}

/** A segment with corrupt entries, identified by its replica and its first index. `repair` rewrites the entries. */
export interface DamagedSegment {
  readonly replica: RaftReplica;
  readonly repair: LogRepair;
  readonly firstIndex: number;
}

export type IndexRange = readonly [first: number, last: number];

/**
 * The result of fetching corrupt entries from other replicas. 'repaired': they were rewritten. 'gone': all other replicas were asked, and
 * none has the entries any more. 'notNow': a later attempt may succeed.
 */
export type RefetchOutcome = 'repaired' | 'gone' | 'notNow';

export class Refetch {
  readonly #options: RefetchOptions;

  constructor(options: RefetchOptions) {
    this.#options = options;
  }

  async refetch(segment: DamagedSegment, range: IndexRange): Promise<RefetchOutcome> {
    const { replica } = segment;
    const gone = new Set<ReplicaId>();
    const others = othersOf(replica);
    for (const peer of others) {
      if (!this.#options.isAlive(peer.brokerId)) continue;
      const outcome = await this.#from(peer, segment, range);
      if (replica.closed) return 'notNow';
      if (outcome === 'repaired') return 'repaired';
      if (outcome === 'gone') gone.add(peer.replicaId);
    }
    return others.length > 0 && gone.size === others.length ? 'gone' : 'notNow';
  }

  async #from(peer: Member, segment: DamagedSegment, [first, last]: IndexRange): Promise<RefetchOutcome> {
    let entries: Entry[] = [];
    let bytes = 0;
    for (let next = first; next <= last;) {
      const response = await this.#options.exchange.request(segment.replica, peer, next, last);
      if (response?.entries[0] === undefined) return response?.without ?? 'notNow';
      for (const entry of response.entries) {
        entries.push(entry);
        bytes += entrySize(entry);
      }
      next += response.entries.length;
      if (bytes < WRITE_BYTES && next <= last) continue;
      if (!(await this.#write(segment, peer.brokerId, entries, last))) return 'notNow';
      entries = [];
      bytes = 0;
    }
    return 'repaired';
  }

  async #write(
    { replica, repair, firstIndex }: DamagedSegment,
    from: BrokerId,
    entries: readonly Entry[],
    damagedTo: number,
  ): Promise<boolean> {
    const { log } = this.#options;
    const group = formatGroupKey(replica.group);
    try {
      await repair.write(firstIndex, entries, damagedTo);
    } catch (error) {
      log.warn('repair.write-failed', { group, from, error: messageOf(error) });
      return false;
    }
    log.info('entries.repaired', { group, from, first: entries[0]?.index, entries: entries.length });
    return true;
  }
}

/** Returns the other members, leader first, because the leader is sure to have every committed entry. */
export function othersOf(replica: RaftReplica): Member[] {
  const others = membersOf(replica.core.configuration).filter(({ replicaId }) => replicaId !== replica.replicaId);
  const { leader } = replica.core;
  return others.sort((a, b) => Number(b.replicaId === leader) - Number(a.replicaId === leader));
}
