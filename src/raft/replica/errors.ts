/** The errors of calls that need a group's leader. */
import { FlotillaError } from '../../base/errors.ts';
import { type BrokerId, formatGroupKey, type GroupKey, type ReplicaId } from '../../base/ids.ts';

export function notLeader(group: GroupKey, leader: BrokerId | undefined): FlotillaError {
  const where = leader === undefined ? 'Its leader is not known yet' : `Broker ${leader} leads it`;
  return new FlotillaError('NOT_LEADER_OR_FOLLOWER', `This broker does not lead ${formatGroupKey(group)}. ${where}.`);
}

export function closedHere(group: GroupKey): FlotillaError {
  const advice = 'Refresh metadata to find its current leader.';
  return new FlotillaError('NOT_LEADER_OR_FOLLOWER', `${formatGroupKey(group)} was closed on this broker. ${advice}`);
}

export function ledByOther(group: GroupKey, leader: BrokerId | undefined): FlotillaError {
  const winner = `Broker ${leader} won the election of ${formatGroupKey(group)}`;
  return new FlotillaError('NOT_LEADER_OR_FOLLOWER', `${winner}, instead of the chosen broker. Try again.`);
}

export function wentDown(group: GroupKey, broker: BrokerId): FlotillaError {
  return new FlotillaError('BROKER_NOT_AVAILABLE', `Broker ${broker} is down and cannot take over ${formatGroupKey(group)}.`);
}

export function notAnotherVoter(group: GroupKey, replica: ReplicaId): FlotillaError {
  const advice = 'Choose a voter other than the leader.';
  return new FlotillaError('INVALID_REQUEST', `Replica ${replica} is not another voter of ${formatGroupKey(group)}. ${advice}`);
}
