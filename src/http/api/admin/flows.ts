/** Connectors, queries, streams applications, queues and groups as one graph, and their findings. */
import { endpoint } from '../endpoint.ts';
import { findingList, flowGraph, seenMark } from './flow-shapes.ts';

const tag = 'Cluster';
const description = 'It needs no right on the cluster, and omits what the caller may not describe.';

export const flowEndpoints = [
  endpoint({
    id: 'listFindings',
    method: 'GET',
    path: '/api/findings',
    tag,
    summary: 'List what has failed, stalled or lost records',
    description,
    response: findingList,
    handle: async ({ client, signal }) => ({ findings: await client.admin.flows.findings({ signal }) }),
  }),
  endpoint({
    id: 'markFindingSeen',
    method: 'POST',
    path: '/api/findings/seen',
    tag,
    summary: 'Mark a past loss as seen',
    description: 'Give the `count` and the `series` that the finding has. It returns when its count grows.',
    body: seenMark,
    handle: ({ client, body, signal }) => client.admin.flows.markSeen(body, { signal }),
  }),
  endpoint({
    id: 'describeFlows',
    method: 'GET',
    path: '/api/flows',
    tag,
    summary: 'List what reads and writes each topic, with rates, lag and findings',
    description,
    response: flowGraph,
    handle: ({ client, signal }) => client.admin.flows.describe({ signal }),
  }),
];
