/**
 * Decides whether a broker is ready, and if not, why. Used by /readyz, so that an orchestrator can wait for one broker before it stops the
 * next.
 */
import type { BrokerId } from '../../base/ids.ts';
import { isBelowFloor } from '../../metadata/feature-levels.ts';
import type { BrokerRegistration, MetadataImage } from '../../metadata/image.ts';

export interface Readiness {
  readonly ready: boolean;
  /** The reasons that the broker is not ready, as clauses for operators. Empty if it is ready. */
  readonly reasons: readonly string[];
}

/** The state of a broker's replica of the metadata log. */
export type MetadataReplicaState = 'opening' | 'quarantined' | 'probation' | 'leaderless' | 'working';

/**
 * The explanation for each state in which this broker's metadata replica does not count for the quorum. In these states, stopping another
 * controller could cost the quorum its majority.
 */
const METADATA_REASONS: Readonly<Record<Exclude<MetadataReplicaState, 'working'>, string>> = {
  opening: 'is being opened',
  quarantined: 'is damaged',
  probation: 'is being rebuilt from the other controllers',
  leaderless: 'has no leader yet',
};

export interface ReadinessInput {
  /** The broker's metadata. Undefined if the cluster has not formed or this broker does not follow its metadata yet. */
  readonly image: Pick<MetadataImage, 'brokers' | 'featureLevel'> | undefined;
  readonly brokerId: BrokerId;
  readonly incarnation: number;
  /** The number of local replicas that are neither open nor known to be broken. */
  readonly opening: number;
  /** The number of local voting replicas that know no leader. It is counted only just after startup, and is 0 later. */
  readonly leaderless: number;
  /** The state of the metadata log's replica, if the broker has one. `leaderless` is given only just after startup. */
  readonly metadataReplica?: MetadataReplicaState | undefined;
  readonly stopping: boolean;
  /** True if the cluster has not created the configured initial users yet, so that no user can log in. */
  readonly awaitsUsers?: boolean;
}

/**
 * How long a starting broker waits for its partitions to have leaders before it reports ready. A rolling restart can then stop the next
 * broker. If a partition has no leader for longer, other brokers are the cause.
 */
export const LEADERS_WITHIN_MS = 60_000;

/**
 * Decides whether a broker is ready. It must be registered, unfenced, active and not stopping. Each of its partition replicas must either
 * be open with a leader, or be known to have failed. A failed replica of the metadata log does keep it from being ready, because no other
 * broker replaces that replica.
 */
export function readinessOf(input: ReadinessInput): Readiness {
  const { image, brokerId, incarnation, opening, leaderless, stopping, awaitsUsers, metadataReplica = 'working' } = input;
  const reasons: string[] = [];
  if (stopping) reasons.push('it is stopping');
  if (image === undefined) reasons.push('it has not joined its cluster (a new cluster forms when all its controllers respond)');
  else if (isBelowFloor(image))
    reasons.push(`its metadata is at feature level ${image.featureLevel} (it is migrated once most controllers run this release)`);
  else reasons.push(...registrationProblems(image.brokers.get(brokerId), incarnation));
  if (awaitsUsers === true) reasons.push('the cluster has not created its flotilla.initial.users yet');
  if (metadataReplica !== 'working') reasons.push(`its replica of the metadata log ${METADATA_REASONS[metadataReplica]}`);
  if (opening > 0) reasons.push(`${opening} of its replicas ${opening === 1 ? 'is' : 'are'} being opened`);
  if (leaderless > 0) reasons.push(`${leaderless} of its partitions ${leaderless === 1 ? 'has' : 'have'} no leader yet`);
  return { ready: reasons.length === 0, reasons };
}

function registrationProblems(own: BrokerRegistration | undefined, incarnation: number): string[] {
  if (own?.incarnation !== incarnation) return ['it is not registered yet (no controller has responded, or its metadata is behind)'];
  const reasons: string[] = [];
  if (own.fenced) reasons.push('the controller receives no heartbeats from it');
  if (own.state !== 'active') reasons.push(`it is ${own.state} at an operator's request`);
  return reasons;
}
