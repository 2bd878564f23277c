/** Finds the broker of a group's replica. */
import { forgetOldest } from '../../base/cache.ts';
import type { BrokerId, ReplicaId } from '../../base/ids.ts';
import type { Configuration, Member } from '../../entry/types.ts';

const MAX_LEARNED_BROKERS = 64;

/**
 * Returns a member's broker. It searches the configuration each time, because with thousands of groups a map per group would take more
 * memory than the group's core.
 */
export function memberBroker({ voters, outgoing, learners }: Configuration, replicaId: ReplicaId): BrokerId | undefined {
  return brokerAmong(voters, replicaId) ?? brokerAmong(outgoing, replicaId) ?? brokerAmong(learners, replicaId);
}

function brokerAmong(members: readonly Member[], id: ReplicaId): BrokerId | undefined {
  for (const { replicaId, brokerId } of members) if (replicaId === id) return brokerId;
  return undefined;
}

/** The brokers of senders that are not in a replica's configuration yet. */
export class BrokerLookup {
  #learned: Map<ReplicaId, BrokerId> | undefined;

  learned(replicaId: ReplicaId): BrokerId | undefined {
    return this.#learned?.get(replicaId);
  }

  /**
   * Remembers which broker a message's sender is on. Only the most recent senders are kept, which include the leader, whose messages must
   * be answered.
   */
  learn(replicaId: ReplicaId, broker: BrokerId): void {
    this.#learned ??= new Map();
    this.#learned.delete(replicaId);
    this.#learned.set(replicaId, broker);
    forgetOldest(this.#learned, MAX_LEARNED_BROKERS);
  }
}
