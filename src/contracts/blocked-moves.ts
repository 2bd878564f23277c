/** Explains the balancer's blocked moves to an operator. Health, the command line and the console use the same words. */

import { byteSize } from '../base/byte-size.ts';
import { many } from '../base/format-value.ts';
import { BALANCER_MODE, type BlockedMoves, type SpaceNeed } from './balancer-status.ts';

export interface BlockedMovesText {
  /** What is not possible and why, in complete sentences. */
  readonly message: string;
  /** What would make it possible, in complete sentences. */
  readonly remedy: string;
}

export function describeBlockedMoves(blocked: BlockedMoves): BlockedMovesText {
  const { reason, cause, count, brokers, needs } = blocked;
  if (reason === 'full-disk') {
    const subject = count === 1 ? `The disk of ${brokersText(brokers)} is` : `The disks of ${brokersText(brokers)} are`;
    return { message: `${subject} filling up, and no other broker can take the replicas. ${needsText(needs)}`, remedy: SPACE_REMEDY };
  }
  const what = `${many(count, 'partition')} ${problemOf(reason)}`;
  switch (cause) {
    case 'no-space':
      return { message: `${what}, because no suitable disk has room. ${needsText(needs)}`, remedy: SPACE_REMEDY };
    case 'replica-limit':
      return {
        message: `${what}, because flotilla.broker.replicas.max allows no more replicas on ${brokersText(brokers)}.`,
        remedy: 'Add a broker, or delete topics. Raise the setting only if the brokers have the memory.',
      };
    case 'no-machine':
      return {
        message: `${what}, because every available machine already has a replica.`,
        remedy: 'Add a broker on another machine, or start one that is down.',
      };
    case 'broker-unavailable':
      return {
        message: `${what} without ${brokersText(brokers)}.`,
        remedy: `Start or undrain ${brokers.length === 1 ? 'that broker' : 'those brokers'}.`,
      };
    case 'no-majority':
      return {
        message: `${what}, because no majority of the replicas is available.`,
        remedy:
          'Start the missing brokers. If they or their disks are permanently lost, use `flotilla partition recover`, with `--empty` if no replica is left.',
      };
    case 'balancer-off':
      return { message: `${what}, because the balancer is off.`, remedy: `Run \`flotilla config set cluster ${BALANCER_MODE}=repair\`.` };
    default:
      // A newer broker may report a cause that this release does not know.
      return { message: `${what} (${String(cause)}).`, remedy: 'Upgrade this client to see what is needed.' };
  }
}

const SPACE_REMEDY =
  'Enlarge the disks, add a broker with that much space, or free it by a shorter retention. The balancer then continues.';

function problemOf(reason: BlockedMoves['reason']): string {
  if (reason === 'lost-replica') return 'cannot replace a lost replica';
  if (reason === 'decommission') return 'cannot move off a broker that leaves';
  return reason === 'spread' ? 'cannot be spread over more racks or machines' : 'cannot move';
}

/** Returns a sentence such as "The cluster needs 40.0 GB more in rack b." */
function needsText(needs: readonly SpaceNeed[]): string {
  const where = ({ rack, brokers }: SpaceNeed) =>
    rack === undefined ? `on ${brokersText(brokers)}` : `in rack ${rack} (${brokersText(brokers)})`;
  return `The cluster needs ${needs.map((need) => `${byteSize(need.bytes)} more ${where(need)}`).join(', and ')}.`;
}

function brokersText(brokers: readonly number[]): string {
  return `${brokers.length === 1 ? 'broker' : 'brokers'} ${brokers.join(', ')}`;
}
