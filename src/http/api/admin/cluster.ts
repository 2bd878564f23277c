/** The cluster as a whole: its brokers, controllers, health and feature level. */
import * as v from 'valibot';
import { byId } from '../../../admin/brokers.ts';
import { upgradeFeatureLevel } from '../../../admin/feature-upgrade.ts';
import { endpoint } from '../endpoint.ts';
import { findingItem } from './flow-shapes.ts';
import { fetchHealth } from './health.ts';
import * as s from './shapes.ts';
import { storeHealth } from './tier-shapes.ts';

const tag = 'Cluster';

const brokerState = v.picklist(['active', 'draining', 'decommissioning']);
const broker = { brokerId: v.number(), address: v.string(), rack: s.maybeString, machine: s.maybeString, controller: v.boolean() };
export const brokerInfo = v.object({
  ...broker,
  alive: s.noted(v.boolean(), 'True if its heartbeats reach the controller.'),
  dedicatedController: s.noted(v.optional(v.boolean()), 'Set if `process.roles` is only `controller`.'),
  state: brokerState,
});
export const brokerList = v.object({ brokers: v.array(brokerInfo) });

export const clusterDescription = v.object({
  clusterId: v.string(),
  controllerId: s.maybeNumber,
  controllerEpoch: v.number(),
  brokers: v.array(brokerInfo),
  voters: s.noted(s.numbers, 'The brokers that vote on the metadata.'),
  wantedControllers: s.noted(s.numbers, 'Differs from `voters` while controllers change.'),
  quorumRecovery: v.optional(v.object({ brokerId: v.number(), at: s.noted(v.string(), 'ISO 8601.') })),
  topics: v.number(),
  partitions: v.number(),
});

const finding = v.object({
  kind: v.string(),
  severity: v.picklist(['notice', 'degraded', 'unavailable']),
  message: v.string(),
  remedy: s.noted(v.string(), 'How to fix the problem.'),
  count: v.number(),
  named: s.noted(s.strings, 'The first 10 at most.'),
  items: s.noted(v.optional(v.array(findingItem)), 'Set if it is about components: one item for each of them.'),
});
const brokerHealth = v.object({
  ...broker,
  state: s.noted(v.string(), '`ready`, `not ready`, `draining`, `decommissioning`, `silent` or `down`.'),
  release: s.maybeString,
  features: v.optional(v.object({ min: v.number(), max: v.number() })),
  disk: v.optional(
    v.object({ freeBytes: v.number(), totalBytes: v.number(), watermarkBytes: v.number(), room: v.picklist(['ample', 'low', 'none']) }),
  ),
  leaders: v.number(),
  replicas: v.number(),
});
export const clusterHealth = v.object({
  status: v.picklist(['healthy', 'degraded', 'unavailable']),
  clusterId: v.string(),
  controllerId: s.maybeNumber,
  featureLevel: s.maybeNumber,
  findings: s.noted(v.array(finding), 'Sorted by severity, worst first.'),
  brokers: v.array(brokerHealth),
  topics: v.number(),
  partitions: v.object({
    ...v.entriesFromList(['total', 'healthy', 'under-replicated', 'refusing', 'unknown', 'leaderless', 'offline'], v.number()),
  }),
  store: s.noted(v.optional(storeHealth), 'Set if a broker has or needs a store.'),
});

export const features = v.object({
  finalized: s.maybeNumber,
  available: s.noted(s.maybeNumber, 'The highest level that all brokers support. Not set if a broker did not report its levels.'),
  brokers: v.array(
    v.object({
      brokerId: v.number(),
      release: v.nullable(v.string()),
      min: v.nullable(v.number()),
      max: v.nullable(v.number()),
      error: v.nullable(v.string()),
    }),
  ),
});

export type BrokerInfo = v.InferOutput<typeof brokerInfo>;
export type BrokerList = v.InferOutput<typeof brokerList>;
export type ClusterDescription = v.InferOutput<typeof clusterDescription>;
export type ClusterHealth = v.InferOutput<typeof clusterHealth>;
/** The cluster's feature level, as the REST API reports it. */
export type Features = v.InferOutput<typeof features>;

const brokerIds = v.optional(s.listOf(s.brokerId), []);
const stateChange = v.strictObject({
  state: brokerState,
  force: s.noted(s.flag, 'Proceed even if partitions would lose their majority.'),
  validateOnly: s.validateOnly,
});

export const clusterEndpoints = [
  endpoint({
    id: 'describeCluster',
    method: 'GET',
    path: '/api/cluster',
    tag,
    summary: 'Describe the cluster, its brokers and its controllers',
    response: clusterDescription,
    handle: async ({ client, signal }) => {
      const { topics, brokers, quorumRecovery, ...cluster } = await client.admin.describeCluster({ signal });
      return {
        ...cluster,
        brokers: byId(brokers),
        quorumRecovery: quorumRecovery && { ...quorumRecovery, at: quorumRecovery.at.toISOString() },
        topics: topics.length,
        partitions: topics.reduce((sum, { partitions }) => sum + partitions.length, 0),
      };
    },
  }),
  endpoint({
    id: 'clusterHealth',
    method: 'GET',
    path: '/api/health',
    tag,
    summary: "Report the cluster's problems and how to fix them",
    description: 'Asks every broker. The HTTP status is 200 regardless of the findings.',
    response: clusterHealth,
    handle: ({ client, signal }) => fetchHealth(client.admin, { signal }),
  }),
  endpoint({
    id: 'listBrokers',
    method: 'GET',
    path: '/api/brokers',
    tag,
    summary: 'List the brokers, by id',
    response: brokerList,
    handle: async ({ client, signal }) => ({
      brokers: byId((await client.admin.metadata({ signal })).brokers),
    }),
  }),
  endpoint({
    id: 'changeBrokerState',
    method: 'PUT',
    path: '/api/brokers/{brokerId}/state',
    tag,
    summary: 'Drain a broker, decommission it, or make it active again',
    description:
      'A draining broker leads no partitions. A decommissioning broker also moves its replicas away and then leaves the cluster.',
    input: { brokerId: s.brokerId },
    body: stateChange,
    handle: ({ client, input, body: { state, ...options }, signal }) =>
      client.admin.changeBrokerState(input.brokerId, state, { ...options, signal }),
  }),
  endpoint({
    id: 'changeMachineState',
    method: 'PUT',
    path: '/api/machines/{machine}/state',
    tag,
    summary: 'Drain all brokers of a machine, decommission them, or make them active again',
    input: { machine: s.noted(v.string(), 'The `broker.machine` value of the brokers.') },
    body: stateChange,
    handle: ({ client, input, body: { state, ...options }, signal }) =>
      client.admin.changeMachineState(input.machine, state, { ...options, signal }),
  }),
  endpoint({
    id: 'changeControllers',
    method: 'PATCH',
    path: '/api/controllers',
    tag,
    summary: 'Change which brokers store the metadata',
    description: 'The change is complete when `GET /api/cluster` shows `voters` equal to `wantedControllers`.',
    body: v.strictObject({ add: brokerIds, remove: brokerIds, validateOnly: s.validateOnly }),
    handle: ({ client, body: { validateOnly, ...change }, signal }) => client.admin.changeControllers(change, { validateOnly, signal }),
  }),
  endpoint({
    id: 'listFeatures',
    method: 'GET',
    path: '/api/features',
    tag,
    summary: "Show the cluster's feature level and the levels that each broker supports",
    response: features,
    handle: ({ client, signal }) => client.admin.describeFeatures({ signal }),
  }),
  endpoint({
    id: 'raiseFeatureLevel',
    method: 'POST',
    path: '/api/features/upgrade',
    tag,
    summary: 'Finalize a feature level',
    description: 'Afterwards, you cannot go back to a release that does not support this level.',
    body: v.strictObject({
      level: s.noted(v.optional(s.integer(0)), 'Default: the highest level of the newest broker. All brokers must support it.'),
      validateOnly: s.validateOnly,
    }),
    response: v.object({ before: v.number(), finalized: v.number() }),
    handle: async ({ client: { admin }, body: { level, validateOnly }, signal }) => {
      const { before, wanted } = await upgradeFeatureLevel(admin, level, { validateOnly, signal });
      return { before, finalized: validateOnly ? before : wanted };
    },
  }),
];
