/**
 * Membership changes. Voters always change through a joint configuration, in which majorities of both the old and the new voters must agree
 * (Raft thesis 4.3). This holds even if only one voter changes, because the rule for single-server changes (4.1) was unsafe as first
 * published (hazard B12). Learners receive the log but do not vote, so they are added and removed in one step.
 */
import { FlotillaError } from '../../base/errors.ts';
import type { ReplicaId } from '../../base/ids.ts';
import { membersOf } from '../../entry/configuration.ts';
import type { Configuration, Member } from '../../entry/types.ts';

/** The desired members of a group. */
export interface Members {
  readonly voters: readonly Member[];
  readonly learners: readonly Member[];
}

export function isJoint(configuration: Configuration): boolean {
  return configuration.outgoing.length > 0;
}

export function isVoter({ voters, outgoing }: Configuration, id: ReplicaId): boolean {
  return has(voters, id) || has(outgoing, id);
}

/**
 * Returns the first configuration on the way from `current`, which must not be joint, to `target`. A new voter must be a learner that
 * `hasCaughtUp` (hazard B15).
 * Throws INVALID_REQUEST if the members are invalid, or INELIGIBLE_REPLICA if a new voter has not caught up.
 */
export function enter(current: Configuration, target: Members, hasCaughtUp: (id: ReplicaId) => boolean): Configuration {
  check(current, target);
  const { voters, learners } = target;
  const same = voters.length === current.voters.length && voters.every(({ replicaId }) => has(current.voters, replicaId));
  if (same) return { voters, outgoing: [], learners };
  for (const { replicaId } of voters) {
    if (has(current.voters, replicaId)) continue;
    if (!has(current.learners, replicaId) || !hasCaughtUp(replicaId)) {
      throw new FlotillaError(
        'INELIGIBLE_REPLICA',
        `Replica ${replicaId} has not caught up as a learner, so it cannot vote yet. Retry when it has.`,
      );
    }
  }
  return { voters, outgoing: current.voters, learners };
}

/** Returns the configuration that follows a joint configuration once that has committed. */
export function leave({ voters, learners }: Configuration): Configuration {
  return { voters, outgoing: [], learners };
}

/** Returns the next change on the way from a non-joint configuration to the target, or undefined if the target is reached. */
export function nextMembers({ voters, learners }: Configuration, target: readonly Member[]): Members | undefined {
  const newcomers = target.filter(({ replicaId }) => !has(voters, replicaId));
  const learning = learners.length === newcomers.length && newcomers.every(({ replicaId }) => has(learners, replicaId));
  if (newcomers.length > 0 && !learning) return { voters, learners: newcomers };
  const there =
    learners.length === 0 && voters.length === target.length && voters.every(({ replicaId }, at) => target[at]?.replicaId === replicaId);
  return there ? undefined : { voters: target, learners: [] };
}

function check(current: Configuration, { voters, learners }: Members): void {
  const members = [...voters, ...learners];
  if (voters.length === 0) throw new FlotillaError('INVALID_REQUEST', 'A group must have at least one voter.');
  if (distinct(members, 'replicaId') < members.length) throw new FlotillaError('INVALID_REQUEST', 'A replica is named twice.');
  if (distinct(voters, 'brokerId') < voters.length)
    throw new FlotillaError('INVALID_REQUEST', 'Two voters cannot be on one broker, because they would fail together.');
  for (const { replicaId, brokerId, directoryId } of members) {
    const known = membersOf(current).find((member) => member.replicaId === replicaId);
    if (known === undefined || (known.brokerId === brokerId && known.directoryId === directoryId)) continue;
    throw new FlotillaError(
      'INVALID_REQUEST',
      `Replica ${replicaId} belongs to directory ${known.directoryId} of broker ${known.brokerId}. A replica in another directory needs another id.`,
    );
  }
}

function distinct(members: readonly Member[], field: 'replicaId' | 'brokerId'): number {
  return new Set(members.map((member) => member[field])).size;
}

function has(members: readonly Member[], id: ReplicaId): boolean {
  return members.some(({ replicaId }) => replicaId === id);
}
