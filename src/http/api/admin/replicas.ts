/** Partition leadership and replica placement: transfers, reassignments and their plans. */
import * as v from 'valibot';
import { balanceInput, brokerLoads, evacuationInput, keepsPin } from '../../../admin/balance.ts';
import { type Layout, readLayout } from '../../../admin/layout.ts';
import { preferredTransfers, transferAll } from '../../../admin/preferred-leaders.ts';
import { moveStatuses, movesAway, reassignmentProgress } from '../../../admin/reassignment-progress.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { Admin } from '../../../client/index.ts';
import { moveReasons } from '../../../contracts/move-reasons.ts';
import { MIN_LOAD } from '../../../controller/leader-spread.ts';
import { planBalance, planEvacuation } from '../../../controller/planner/plans.ts';
import type { PlannedMove } from '../../../controller/planner/types.ts';
import { MAX_REASSIGNMENTS } from '../../../controller/reassignment.ts';
import { endpoint } from '../endpoint.ts';
import * as s from './shapes.ts';

const tag = 'Replicas';

/** The most replicas to plan for. The planner runs on the broker's event loop, and takes quadratic time in their number. */
const MAX_PLANNED_REPLICAS = 2_000;

const partition = { topic: v.string(), partition: s.integer(0) };
const brokerIds = s.listOf(s.brokerId, 1_000);
const reassignment = v.strictObject({
  ...partition,
  topicId: s.topicId,
  brokers: s.noted(brokerIds, 'The brokers for its replicas, the preferred leader first.'),
  pin: s.noted(v.optional(v.boolean()), 'Keeps the balancer from moving the partition again. Default: true.'),
});

const status = v.picklist(moveStatuses);
const addingReplica = v.object({
  brokerId: v.number(),
  share: s.noted(s.maybeNumber, "How much of the leader's log it holds, from 0 to 1."),
  behind: s.noted(s.maybeNumber, 'Entries.'),
  status,
});
export const ongoingReassignment = v.object({
  ...partition,
  topicId: v.string(),
  replicas: s.numbers,
  target: s.numbers,
  reason: s.noted(v.optional(v.picklist(moveReasons)), 'Why the balancer moves it. Absent if the balancer did not start the move.'),
});
export const reassignmentList = v.object({
  partitions: v.array(
    v.object({
      ...ongoingReassignment.entries,
      bytes: s.maybeNumber,
      addingReplicas: v.array(addingReplica),
      status,
    }),
  ),
});

const load = v.object({ replicas: v.number(), leaders: v.number(), bytes: v.number() });
export const replicaPlan = v.object({
  brokers: v.array(
    v.object({
      id: v.number(),
      rack: s.maybeString,
      machine: s.maybeString,
      eligible: s.noted(v.boolean(), 'True if it is live and active.'),
      before: load,
      after: load,
    }),
  ),
  moves: v.array(v.object({ ...partition, from: s.numbers, to: s.numbers, bytes: s.noted(v.number(), 'The size of one replica.') })),
  partitions: s.noted(v.array(reassignment), 'The same moves, in the format of `POST /api/reassignments`.'),
});

export const election = v.object({
  transfers: v.array(
    v.object({ ...partition, from: s.noted(v.number(), '0 if there was no leader.'), to: v.number(), error: s.maybeString }),
  ),
});

export type ReassignmentList = v.InferOutput<typeof reassignmentList>;
export type ReplicaPlan = v.InferOutput<typeof replicaPlan>;
/** The response to a request that moves leaderships to the preferred leaders. */
export type Election = v.InferOutput<typeof election>;

/**
 * Reads the brokers and the replica placement of these topics, as input for the planner.
 * @throws FlotillaError INVALID_REQUEST if there are too many replicas to plan on a broker.
 */
async function layoutToPlan(admin: Admin, topics: readonly string[] | undefined, signal: AbortSignal): Promise<Layout> {
  const chosen = (await admin.listTopics({ internal: true, signal })).filter(({ name }) => topics?.includes(name) ?? true);
  const count = chosen.flatMap(({ partitions }) => partitions).reduce((sum, { replicas }) => sum + replicas.length, 0);
  if (count <= MAX_PLANNED_REPLICAS) return readLayout(admin, topics, { signal });
  const advice = 'Name fewer topics, or use `flotilla cluster balance` or `flotilla reassign plan`.';
  throw new FlotillaError(
    'INVALID_REQUEST',
    `A broker can plan for at most ${MAX_PLANNED_REPLICAS} replicas, and this request covers ${count}. ${advice}`,
  );
}

/** Converts a plan to the response's JSON. `unpins` tells which moves return their partition to the balancer's control. */
function planJson(layout: Layout, moves: readonly PlannedMove[], unpins: (move: PlannedMove) => boolean) {
  const ids = new Map(layout.partitions.map(({ topic, topicId }) => [topic, topicId]));
  return {
    brokers: brokerLoads(layout, moves),
    moves: moves.map(({ topic, partition, replicas: from, target: to, bytes }) => ({ topic, partition, from, to, bytes })),
    partitions: moves.map((move) => {
      const { topic, partition, target: brokers } = move;
      return { topic, topicId: ids.get(topic), partition, brokers, ...(unpins(move) && { pin: false }) };
    }),
  };
}

const someTopics = s.listOf(v.string(), 1_000);

export const replicaEndpoints = [
  endpoint({
    id: 'transferLeader',
    method: 'PUT',
    path: '/api/leaders/{topic}/{partition}',
    tag,
    summary: 'Hand the leadership of a partition to another of its replicas',
    input: partition,
    body: v.strictObject({ toBroker: s.brokerId }),
    handle: ({ client, input, body, signal }) => client.admin.transferLeader(input.topic, input.partition, body.toBroker, { signal }),
  }),
  endpoint({
    id: 'electPreferredLeaders',
    method: 'POST',
    path: '/api/leaders/elect',
    tag,
    summary: 'Hand partitions back to their preferred leaders',
    description: 'Returns the partitions that had another leader. A partition whose transfer failed has an `error`.',
    body: v.strictObject({ partitions: s.noted(v.optional(s.listOf(v.strictObject(partition))), 'Default: all.') }),
    response: election,
    handle: async ({ client: { admin }, body, signal }) => ({
      transfers: await transferAll(admin, await preferredTransfers(admin, body.partitions, { signal }), { signal }),
    }),
  }),
  endpoint({
    id: 'listReassignments',
    method: 'GET',
    path: '/api/reassignments',
    tag,
    summary: 'List the reassignments in progress',
    response: reassignmentList,
    handle: async ({ client, signal }) => ({ partitions: await reassignmentProgress(client.admin, { signal }) }),
  }),
  endpoint({
    id: 'reassignPartitions',
    method: 'POST',
    path: '/api/reassignments',
    tag,
    summary: 'Move replicas to other brokers, all or none',
    description: 'Returns once the reassignment is committed. The cluster setting `leader.replication.throttled.rate` limits the speed.',
    body: v.strictObject({ partitions: s.listOf(reassignment, MAX_REASSIGNMENTS), validateOnly: s.validateOnly }),
    handle: ({ client, body: { partitions, validateOnly }, signal }) =>
      client.admin.reassignPartitions(partitions, { validateOnly, signal }),
  }),
  endpoint({
    id: 'cancelReassignments',
    method: 'POST',
    path: '/api/reassignments/cancel',
    tag,
    summary: 'Cancel reassignments',
    body: v.strictObject({
      partitions: s.noted(v.optional(s.listOf(v.strictObject({ ...partition, topicId: s.topicId }), MAX_REASSIGNMENTS)), 'Default: all.'),
      validateOnly: s.validateOnly,
    }),
    response: v.object({ cancelled: v.number() }),
    handle: async ({ client: { admin }, body: { partitions, validateOnly }, signal }) => {
      const chosen = partitions ?? (await admin.listReassignments([], { signal })).filter(movesAway);
      for (let from = 0; from < chosen.length; from += MAX_REASSIGNMENTS)
        await admin.cancelReassignments(chosen.slice(from, from + MAX_REASSIGNMENTS), { validateOnly, signal });
      return { cancelled: chosen.length };
    },
  }),
  endpoint({
    id: 'planReassignment',
    method: 'GET',
    path: '/api/reassignments/plan',
    tag,
    summary: 'Plan the moves that put the replicas of some topics on some brokers',
    input: { topic: someTopics, broker: brokerIds },
    response: replicaPlan,
    handle: async ({ client, input, signal }) => {
      const layout = await layoutToPlan(client.admin, input.topic, signal);
      return planJson(layout, planEvacuation(...evacuationInput(layout, [...new Set(input.broker)])), () => false);
    },
  }),
  endpoint({
    id: 'planBalance',
    method: 'GET',
    path: '/api/reassignments/balance',
    tag,
    summary: 'Plan the moves that balance replicas and leaders across the brokers',
    input: {
      topic: s.noted(v.optional(someTopics), 'Only these topics are counted and moved. Default: all.'),
      broker: s.noted(v.optional(brokerIds), 'Replicas move only between these brokers. Default: all live, active brokers.'),
    },
    response: replicaPlan,
    handle: async ({ client, input, signal }) => {
      const layout = await layoutToPlan(client.admin, input.topic, signal);
      const { moves } = planBalance(...balanceInput(layout, input.broker, MIN_LOAD));
      return planJson(layout, moves, (move) => !keepsPin(move));
    },
  }),
];
