/** Whether a broker is ready for its share of the work, and if not, why: for /readyz, for orchestrators that wait for one before they stop the next. */
import type { BrokerId } from '../../base/ids.ts';
import type { BrokerRegistration, MetadataImage } from '../../metadata/image.ts';

export interface Readiness {
  readonly ready: boolean;
  /** Why it is not, for people. Empty: it is. */
  readonly reasons: readonly string[];
}

export interface ReadinessInput {
  /** Undefined: the cluster has not formed, or this broker does not follow its metadata yet. */
  readonly image: Pick<MetadataImage, 'brokers'> | undefined;
  readonly brokerId: BrokerId;
  readonly incarnation: number;
  /** Replicas that are neither open nor known to be broken. */
  readonly opening: number;
  /** Voters here that know no leader of their partition; of a broker that just started. */
  readonly leaderless: number;
  readonly stopping: boolean;
  /** It has initial users, and the cluster has yet to take them: nobody could log in. */
  readonly awaitsUsers?: boolean;
  /** Why it does not ask to be registered. */
  readonly heldBack?: string | undefined;
}

/**
 * So long after a start a broker waits for leaders before it is ready: then whoever restarts brokers one by one may stop the next. A partition that has none for longer
 * lacks others, not this one.
 */
export const LEADERS_WITHIN_MS = 60_000;

/** Ready: registered and heard, every own replica open, with a leader, or known to be broken, and not on its way out. */
export function readinessOf(input: ReadinessInput): Readiness {
  const { image, brokerId, incarnation, opening, leaderless, stopping, awaitsUsers, heldBack } = input;
  const reasons: string[] = [];
  if (stopping) reasons.push('it is stopping');
  if (image === undefined) reasons.push('it has not joined its cluster: a new cluster forms when all its controllers answer');
  else if (heldBack !== undefined) reasons.push(heldBack);
  else reasons.push(...standing(image.brokers.get(brokerId), incarnation));
  if (awaitsUsers === true) reasons.push('the cluster has not taken its flotilla.initial.users yet');
  if (opening > 0) reasons.push(`${opening} of its replicas ${opening === 1 ? 'is' : 'are'} being opened`);
  if (leaderless > 0) reasons.push(`${leaderless} of its partitions ${leaderless === 1 ? 'has' : 'have'} no leader yet`);
  return { ready: reasons.length === 0, reasons };
}

function standing(own: BrokerRegistration | undefined, incarnation: number): string[] {
  if (own?.incarnation !== incarnation) return ['it is not registered yet: no controller has answered it, or its metadata lag'];
  const reasons: string[] = [];
  if (own.fenced) reasons.push('the controller does not hear it');
  if (own.state !== 'active') reasons.push(`it is ${own.state}, as a person asked`);
  return reasons;
}
