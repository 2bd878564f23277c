import { create } from '@bufbuild/protobuf';
import {
  COMPONENT_TYPES,
  type Component,
  type ComponentFinding,
  type ComponentType,
  type FindingItem,
  type Flows,
  findingsIn,
  type SeenMark,
} from '../../contracts/flows.ts';
import { Admin } from '../../gen/flotilla/v1/admin_pb.ts';
import {
  DescribeFlowsRequestSchema,
  type FlowComponent,
  type FlowFinding,
  type FlowPlace,
  MarkFindingSeenRequestSchema,
  type TypeFinding,
} from '../../gen/flotilla/v1/flows_pb.ts';
import { type CallOptions, callAny, callReads } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { integer, nonEmptyText, oneOf, text } from '../options/values.ts';
import { readCall } from './input.ts';

const markReads = {
  type: oneOf(...COMPONENT_TYPES),
  name: text,
  kind: nonEmptyText,
  count: integer(0, Number.MAX_SAFE_INTEGER),
  series: text,
};

/**
 * Connectors, queries, streams applications, queues and consumer groups, and what is wrong with them. A caller needs no right on the
 * cluster, and sees only what it may describe. Each call takes `signal` and `timeoutMs` (default 30,000).
 */
export class FlowAdmin {
  readonly #cluster: Cluster;

  /** @internal use `client.admin.flows` */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Returns the components with their findings, and the topics between them. On a large cluster, the answer may be a few seconds old. */
  describe(options?: CallOptions): Promise<Flows> {
    return this.#describe('flows.describe', false, options);
  }

  /** Returns the findings of all components, the worst first. */
  async findings(options?: CallOptions): Promise<FindingItem[]> {
    return findingsIn(await this.#describe('flows.findings', true, options));
  }

  /**
   * Marks a finding about a past event as seen, for all users. The finding returns when its count grows beyond `mark.count`.
   * @throws RESOURCE_NOT_FOUND (no such component), INVALID_REQUEST (it has no such past event)
   */
  async markSeen(mark: SeenMark, options?: CallOptions): Promise<void> {
    const { observer } = this.#cluster;
    const required = ['type', 'name', 'kind', 'count', 'series'] as const;
    const read = readCall<SeenMark, keyof SeenMark>(observer, 'flows.markSeen', mark, markReads, { required });
    const request = create(MarkFindingSeenRequestSchema, read);
    const call = readCall(observer, 'flows.markSeen', options, callReads);
    await callAny(
      this.#cluster,
      Admin.method.markFindingSeen,
      () => request,
      ({ error }) => error,
      call,
    );
  }

  async #describe(name: string, findingsOnly: boolean, options: unknown): Promise<Flows> {
    const request = create(DescribeFlowsRequestSchema, { findingsOnly });
    const call = readCall(this.#cluster.observer, name, options, callReads);
    const { components, topics, unknown, advice } = await callAny(
      this.#cluster,
      Admin.method.describeFlows,
      () => request,
      ({ error }) => error,
      call,
    );
    return {
      components: components.map(componentOf),
      topics: topics.map(({ $typeName, $unknown, ...topic }) => topic),
      unknown: unknown.flatMap(itemOf),
      advice: advice.flatMap(itemOf),
    };
  }
}

function itemOf({ type, finding }: TypeFinding): FindingItem[] {
  return finding === undefined ? [] : [{ component: { type: type as ComponentType, name: '' }, ...findingOf(finding) }];
}

function componentOf({ $typeName, $unknown, findings, ...component }: FlowComponent): Component {
  return { ...component, findings: findings.map(findingOf) } as Component;
}

function findingOf({ $typeName, $unknown, place, ...finding }: FlowFinding): ComponentFinding {
  return { ...finding, ...(place && { place: placeOf(place) }) } as ComponentFinding;
}

function placeOf({ source, topic, partition, offset }: FlowPlace): ComponentFinding['place'] {
  return source === undefined ? { topic, partition, offset } : { source };
}
