/** Asks every live broker which groups or transactional ids it coordinates. */
import type { DescMethod, MessageShape } from '@bufbuild/protobuf';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import type { BrokerNode, Coverage, Error as WireError } from '../../gen/flotilla/v1/common_pb.ts';
import { type CallOptions, DEFAULT_CALL_TIMEOUT_MS, fromWire, withRetries } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { fetchMetadata, PAGE_TIMEOUT_MS } from '../cluster/each-broker.ts';
import { NO_TOPIC } from '../cluster/metadata-cache.ts';
import { UnreachableBrokerError } from '../cluster/reachability.ts';
import { isRefusal } from '../cluster/refusals.ts';
import { throwIfAborted } from '../wait.ts';

/** An RPC that lists groups or transactional ids, and is sent to every broker. */
interface CoordinatorQuery<M extends DescMethod> {
  /** The name of the listed items in messages, such as `groups`. */
  readonly coordinated: string;
  readonly method: M;
  readonly request: MessageShape<M['input']>;
  readonly errorOf: (response: MessageShape<M['output']>) => WireError | undefined;
  readonly onPage?: (response: MessageShape<M['output']>, address: string) => void;
  /** Returns the request for the next page, if there is one. */
  readonly next?: (response: MessageShape<M['output']>) => MessageShape<M['input']> | undefined;
}

/**
 * Asks every live broker for the items that it coordinates, and returns all pages of all responses. The result must be complete. So it asks
 * all brokers again if one does not respond, or if no response covers some partition of the coordinators' internal topic.
 */
export function queryAllCoordinators<M extends DescMethod>(
  cluster: Cluster,
  query: CoordinatorQuery<M>,
  options: CallOptions,
): Promise<MessageShape<M['output']>[]> {
  const deadlineMs = cluster.environment.monotonicMs() + (options.timeoutMs ?? DEFAULT_CALL_TIMEOUT_MS);
  return withRetries(cluster, options, async (_address, timeoutMs, signal) => {
    const { brokers } = await fetchMetadata(cluster, [NO_TOPIC], { timeoutMs, signal });
    const live = brokers.filter(({ alive, address }) => alive && address !== '');
    const responses = (await Promise.all(live.map((broker) => fetchPages(cluster, broker, query, deadlineMs, signal)))).flat();
    checkCoverage(
      responses.map((response) => (response as { readonly coverage?: Coverage }).coverage),
      query.coordinated,
    );
    return responses;
  });
}

/** Throws if some partition of the coordinators' internal topic was not covered by any broker's response. */
function checkCoverage(reported: readonly (Coverage | undefined)[], coordinated: string): void {
  const coverages = reported.filter((coverage) => coverage !== undefined);
  const covered = new Set(coverages.flatMap(({ partitions }) => partitions));
  const count = coverages.reduce((most, { partitionCount }) => Math.max(most, partitionCount), 0);
  if (covered.size >= count) return;
  throw new FlotillaError(
    'COORDINATOR_NOT_AVAILABLE',
    `The list of ${coordinated} would be incomplete, because ${count - covered.size} of their ${count} coordinators have no leader. Run flotilla cluster health to see why.`,
  );
}

async function fetchPages<M extends DescMethod>(
  cluster: Cluster,
  broker: BrokerNode,
  query: CoordinatorQuery<M>,
  deadlineMs: number,
  signal: AbortSignal,
): Promise<MessageShape<M['output']>[]> {
  const pages: MessageShape<M['output']>[] = [];
  for (let request: CoordinatorQuery<M>['request'] | undefined = query.request; request !== undefined;) {
    if (pages.length > 0 && cluster.environment.monotonicMs() >= deadlineMs)
      throw new FlotillaError(
        'REQUEST_TIMED_OUT',
        `Broker ${broker.brokerId} was still listing its ${query.coordinated}. Allow more time.`,
      );
    const page: MessageShape<M['output']> = await queryCoordinator(cluster, broker, { ...query, request }, signal);
    pages.push(page);
    query.onPage?.(page, broker.address);
    request = query.next?.(page);
  }
  return pages;
}

async function queryCoordinator<M extends DescMethod>(
  { channels, reach }: Cluster,
  { brokerId, address }: BrokerNode,
  { coordinated, method, request, errorOf }: CoordinatorQuery<M>,
  signal: AbortSignal,
): Promise<MessageShape<M['output']>> {
  try {
    const response = await reach.watch(address, channels.get(address).unary(method, request, { timeoutMs: PAGE_TIMEOUT_MS, signal }));
    const error = errorOf(response);
    if (error !== undefined) throw fromWire(error);
    return response;
  } catch (error) {
    throwIfAborted(signal);
    if (isRefusal(error)) throw error;
    if (!(error instanceof FlotillaError) || error instanceof UnreachableBrokerError) throw error;
    throw new FlotillaError(
      'BROKER_NOT_AVAILABLE',
      `Broker ${brokerId} did not list the ${coordinated} that it coordinates: ${sentenceOf(error)}`,
      {
        cause: error,
      },
    );
  }
}
