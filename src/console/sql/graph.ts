/** The graph of topics, lasting queries and connectors. Each box links to its page. */
import { h } from 'preact';
import { type ConnectorStatus, jobsOf, worstState } from '../../base/connect-status.ts';
import type { SqlCatalog } from '../../base/sql-http.ts';
import { look } from '../connectors/calls.ts';
import { CONNECTOR_TONES } from '../connectors/status.ts';
import { href } from '../frame/address.ts';
import { path } from '../frame/api.ts';
import { usePolled } from '../frame/poll.ts';
import { compact } from '../parts/format.ts';
import { Empty, Failure, Spinner } from '../parts/states.ts';
import { boxesOf } from '../streams/layout.ts';
import { type Caption, Drawing } from '../streams/topology.ts';
import { flowsOf } from './flows.ts';
import { QUERY_TONES, queryHref } from './queries.ts';

interface Connector {
  readonly status: ConnectorStatus;
  readonly topics: readonly string[];
  readonly askedMs: number;
}

/** A connector's topics take a call of their own, so they are loaded less often than its state. */
const TOPICS_MS = 10_000;

async function loadConnectors(signal: AbortSignal, last: readonly Connector[] = []): Promise<Connector[]> {
  const all = await look<Record<string, { status: ConnectorStatus }>>('connectors', signal, ['status']);
  const connectors = Object.values(all).map(async ({ status }) => {
    const known = last.find((each) => each.status.name === status.name);
    if (known !== undefined && performance.now() - known.askedMs < TOPICS_MS) return { ...known, status };
    const answer = await look<Record<string, { topics: string[] }>>(path`connectors/${status.name}/topics`, signal);
    return { status, topics: answer[status.name]?.topics ?? [], askedMs: performance.now() };
  });
  return Promise.all(connectors);
}

/** The key of a node is its link. */
function graphOf({ sources, queries }: SqlCatalog, connectors: readonly Connector[]) {
  const nodes = new Map<string, Caption>();
  const edges: [string, string][] = [];
  const declared = Map.groupBy(sources, ({ topic }) => topic);
  const topicNode = (topic: string) => {
    const link = href(['topics', topic]);
    const names = declared.get(topic)?.map(({ type, name }) => `${type.toLowerCase()} ${name}`);
    nodes.set(link, { title: topic, detail: names?.join(', ') ?? 'topic', look: 'topic', link });
    return link;
  };
  const add = (caption: Caption & { readonly link: string }, reads: readonly string[], writes: readonly string[]) => {
    for (const topic of reads) edges.push([topicNode(topic), caption.link]);
    nodes.set(caption.link, caption);
    for (const topic of writes) edges.push([caption.link, topicNode(topic)]);
  };
  for (const { id, state, lag, readTopics, writtenTopics } of queries) {
    const detail = state === 'RUNNING' ? `query, ${compact(lag)} behind` : `query, ${state.toLowerCase()}`;
    add({ title: id, detail, look: `job ${QUERY_TONES[state]}`, link: queryHref(id) }, readTopics, writtenTopics);
  }
  for (const { status, topics } of connectors) {
    const [{ name, type }, state] = [status, worstState(jobsOf(status))];
    const caption = {
      title: name,
      detail: `${type} connector, ${state}`,
      look: `job ${CONNECTOR_TONES[state]}`,
      link: href(['connectors', name]),
    };
    add(caption, type === 'sink' ? topics : [], type === 'sink' ? [] : topics);
  }
  return { nodes, edges };
}

export function Graph({ catalog }: { readonly catalog: SqlCatalog }) {
  const { data: connectors, error } = usePolled<Connector[]>(loadConnectors);
  if (connectors === undefined && error === undefined) return h(Spinner, null);
  const { nodes, edges } = graphOf(catalog, connectors ?? []);
  const drawings = flowsOf(nodes.keys(), edges).map((flow) => {
    const boxes = boxesOf({ steps: flow.map(({ node, parents }) => ({ kind: 'node', name: node, parents })) });
    const captionOf = (name = '') => nodes.get(name) as Caption;
    const label = `The flow from ${captionOf(flow[0]?.node).title}`;
    return h('div', { class: 'card', key: flow[0]?.node }, h(Drawing, { label, boxes, captionOf: ({ step }) => captionOf(step.name) }));
  });
  const empty = h(
    Empty,
    { title: 'Nothing flows yet.' },
    'Lasting queries and connectors appear here, with the topics that they read and write.',
  );
  return [
    error && h(Failure, { error }),
    drawings.length === 0 ? h('div', { class: 'card' }, empty) : h('div', { class: 'flows' }, drawings),
  ];
}
