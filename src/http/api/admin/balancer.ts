/** The REST endpoint that reports the state of the balancer, which moves replicas between brokers. */
import * as v from 'valibot';
import type { Admin, CallOptions } from '../../../client/index.ts';
import { balancerModes, balancerStates, blockCauses } from '../../../contracts/balancer-status.ts';
import { describeBlockedMoves } from '../../../contracts/blocked-moves.ts';
import { moveReasons } from '../../../contracts/move-reasons.ts';
import { endpoint } from '../endpoint.ts';
import { ongoingReassignment } from './replicas.ts';
import * as s from './shapes.ts';

const blockedMoves = v.object({
  reason: v.picklist(moveReasons),
  cause: v.picklist(blockCauses),
  count: s.noted(v.number(), 'Partitions, or disks if the reason is `full-disk`.'),
  partitions: s.noted(s.strings, 'The first ten, as TOPIC/PARTITION.'),
  brokers: s.numbers,
  needs: s.noted(v.array(v.object({ rack: s.maybeString, brokers: s.numbers, bytes: v.number() })), 'The disk space that is lacking.'),
  message: v.string(),
  remedy: v.string(),
});

const diskUsage = v.object({
  diskId: s.noted(v.string(), 'Equal for brokers that share a file system.'),
  capacityBytes: s.noted(v.number(), 'What replicas can occupy before the broker refuses records.'),
  usedBytes: v.number(),
  freeBytes: v.number(),
});

const balancerStatus = v.object({
  mode: v.picklist(balancerModes),
  isDefaultMode: v.boolean(),
  state: v.picklist(balancerStates),
  waitingFor: s.maybeString,
  moves: v.array(ongoingReassignment),
  blocked: v.array(blockedMoves),
  pinnedPartitions: v.number(),
  brokers: s.noted(
    v.array(v.object({ brokerId: v.number(), replicas: v.number(), maxReplicas: s.maybeNumber, disk: v.optional(diskUsage) })),
    'As they will be once the moves have finished.',
  ),
});

export type BalancerStatusJson = v.InferOutput<typeof balancerStatus>;

export async function fetchBalancerStatus(admin: Admin, call: CallOptions) {
  const status = await admin.balancerStatus(call);
  return { ...status, blocked: status.blocked.map((blocked) => ({ ...blocked, ...describeBlockedMoves(blocked) })) };
}

export const balancerEndpoints = [
  endpoint({
    id: 'describeBalancer',
    method: 'GET',
    path: '/api/balancer',
    tag: 'Replicas',
    summary: 'Show what the balancer is moving and why, and what it cannot repair',
    response: balancerStatus,
    handle: ({ client, signal }) => fetchBalancerStatus(client.admin, { signal }),
  }),
];
