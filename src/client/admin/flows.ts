import { create, type DescMethod, type MessageShape } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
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
import type { Error as WireError } from '../../gen/flotilla/v1/common_pb.ts';
import {
  DescribeFlowsRequestSchema,
  type FlowComponent,
  type FlowFinding,
  type FlowPlace,
  MarkFindingSeenRequestSchema,
  type TypeFinding,
} from '../../gen/flotilla/v1/flows_pb.ts';
import { type CallOptions, callReads, fromWire, withRetries } from '../cluster/calls.ts';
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
 * cluster, and sees only what it may describe. Each call takes `signal` and `timeoutMs` (default 30,000), and throws UNSUPPORTED_VERSION if
 * no broker's release has findings.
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
    await this.#call(Admin.method.markFindingSeen, request, call);
  }

  async #describe(name: string, findingsOnly: boolean, options: unknown): Promise<Flows> {
    const request = create(DescribeFlowsRequestSchema, { findingsOnly });
    const call = readCall(this.#cluster.observer, name, options, callReads);
    const { components, topics, unknown, advice } = await this.#call(Admin.method.describeFlows, request, call);
    return {
      components: components.map(componentOf),
      topics: topics.map(({ $typeName, $unknown, ...topic }) => topic),
      unknown: unknown.flatMap(itemOf),
      advice: advice.flatMap(itemOf),
    };
  }

  /**
   * Calls any broker that supports the method. During a rolling upgrade, it skips brokers that are too old. It fails once it reaches the
   * same old broker a second time.
   */
  #call<M extends DescMethod>(method: M, request: MessageShape<M['input']>, call: CallOptions): Promise<MessageShape<M['output']>> {
    const older = new Set<string>();
    return withRetries(this.#cluster, call, async (address, timeoutMs, signal) => {
      try {
        const response = await this.#cluster.channels.get(address).unary(method, request, { timeoutMs, signal });
        const { error } = response as { readonly error?: WireError };
        if (error !== undefined) throw fromWire(error);
        return response;
      } catch (error) {
        if (!(error instanceof FlotillaError && error.code === 'UNSUPPORTED_VERSION')) throw error;
        const code = older.has(address) ? 'UNSUPPORTED_VERSION' : 'BROKER_NOT_AVAILABLE';
        older.add(address);
        throw new FlotillaError(code, "The brokers' release has no list of findings. Upgrade them.", { cause: error });
      }
    });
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
