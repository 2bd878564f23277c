/** A broker's side of the cuts that this cluster makes for the links that copy it. maker.ts leads the brokers through the steps. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { DecisionHold } from '../../../base/decision-hold.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { generationOf } from '../../../base/ids.ts';
import { isInternal, TRANSACTIONS_TOPIC } from '../../../base/internal-topics.ts';
import { slicesOf } from '../../../base/slices.ts';
import type { TransactionCoordinators } from '../../../broker/coordinators/transactions/coordinators.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { replicaTerms, votersOf } from '../../../broker/partition/leader-confirmation.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import type { GroupsImage } from '../../../coordinator/group/state/image.ts';
import { numberOf, topicOf } from '../../../coordinator/group/state/partition-key.ts';
import type { TransactionCoordinator } from '../../../coordinator/transaction/coordinator.ts';
import type {
  CapturedLogSchema,
  CaptureGroupsResponseSchema,
  GroupAtCutSchema,
  ReleaseTransactionsResponseSchema,
} from '../../../gen/flotilla/v1/link_cut_pb.ts';

/** The longest time for which a cut may postpone the decisions of the transaction coordinators. */
export const HOLD_MS = 1_000;
/** The shortest time from the start of one hold to the next. However many links ask, transactions run freely most of the time. */
const MIN_PERIOD_MS = 500;
const PARTITIONS_PER_TURN = 2_000;

export interface ParticipantOptions {
  readonly broker: Pick<BrokerContext, 'environment' | 'metadata' | 'partitions' | 'coordinators'>;
  readonly transactions: Pick<TransactionCoordinators, 'readLed'>;
  readonly hold: DecisionHold;
}

/**
 * Takes part in one cut at a time: {@link hold}, {@link captureGroups}, {@link captureLogs} and {@link release}, in this order.
 *
 * Between the hold and the release, no transaction is decided, and every committed one has all its markers. So whatever is captured
 * meanwhile shows the same set of transactions. A step of a cut that has ended fails with REQUEST_TIMED_OUT.
 */
export class LinkCutParticipant {
  readonly #options: ParticipantOptions;
  /** The cut in progress, with the terms in which this broker led transaction coordinators when the hold began. */
  #cut: { readonly id: string; readonly coordinatorTerms: ReadonlyMap<number, number> } | undefined;
  #nextHoldMs = Number.NEGATIVE_INFINITY;

  constructor(options: ParticipantOptions) {
    this.#options = options;
  }

  /**
   * Postpones further decisions, and waits for the markers of the transactions that are already committed.
   * @throws THROTTLING_QUOTA_EXCEEDED, REQUEST_TIMED_OUT, COORDINATOR_LOAD_IN_PROGRESS.
   */
  async hold(id: string): Promise<void> {
    const { broker, transactions, hold } = this.#options;
    const nowMs = broker.environment.monotonicMs();
    if (hold.isHolding || nowMs < this.#nextHoldMs) throw new FlotillaError('THROTTLING_QUOTA_EXCEEDED', 'Another cut has just been made.');
    this.#nextHoldMs = nowMs + MIN_PERIOD_MS;
    hold.begin(HOLD_MS);
    const coordinatorTerms = new Map<number, number>();
    this.#cut = { id, coordinatorTerms };
    await transactions.readLed(async (coordinator, partition) => {
      const term = this.#termOfCoordinator(partition);
      await awaitMarkers(coordinator);
      if (term !== undefined) coordinatorTerms.set(partition, term);
    });
  }

  /** @throws REQUEST_TIMED_OUT, COORDINATOR_LOAD_IN_PROGRESS. */
  async captureGroups(id: string): Promise<MessageInitShape<typeof CaptureGroupsResponseSchema>> {
    this.#current(id);
    const { answers, coverage } = await this.#options.broker.coordinators.readLed((coordinator) => coordinator.read(committedOffsetsOf));
    return { coordinators: [...coverage.partitions], coordinatorCount: coverage.partitionCount, groups: answers.flat() };
  }

  /** Returns the committed offsets of the logs that this broker leads. @throws REQUEST_TIMED_OUT. */
  async captureLogs(id: string): Promise<MessageInitShape<typeof CapturedLogSchema>[]> {
    const { partitions, environment } = this.#options.broker;
    const logs: MessageInitShape<typeof CapturedLogSchema>[] = [];
    for await (const slice of slicesOf([...partitions.all()], environment, PARTITIONS_PER_TURN)) {
      this.#current(id);
      for (const partition of slice) if (isCapturable(partition)) logs.push(captureLog(partition));
    }
    return logs;
  }

  /**
   * Lets the coordinators decide again, and returns what shows that no other leader has overtaken the captures.
   * @throws REQUEST_TIMED_OUT, COORDINATOR_LOAD_IN_PROGRESS.
   */
  async release(id: string): Promise<MessageInitShape<typeof ReleaseTransactionsResponseSchema>> {
    const { broker, transactions, hold } = this.#options;
    const { coordinatorTerms } = this.#current(id);
    this.#cut = undefined;
    hold.end();
    // Each read is confirmed by a majority, so a coordinator that is still in its term has had no successor during the cut.
    const { coverage } = await transactions.readLed((coordinator) => coordinator.read(() => undefined));
    const hasLedThroughout = (partition: number) =>
      coordinatorTerms.has(partition) && coordinatorTerms.get(partition) === this.#termOfCoordinator(partition);
    const coordinators = coverage.partitions.filter(hasLedThroughout);
    return { coordinators, coordinatorCount: coverage.partitionCount, terms: replicaTerms(broker.partitions.all()) };
  }

  stop(): void {
    this.#options.hold.end();
  }

  #termOfCoordinator(partition: number): number | undefined {
    const { metadata, partitions } = this.#options.broker;
    const topicId = metadata.image.topicIds.get(TRANSACTIONS_TOPIC);
    return topicId && partitions.get(topicId, partition)?.leaderEpoch;
  }

  #current(id: string) {
    if (this.#cut?.id === id && this.#options.hold.isHolding) return this.#cut;
    throw new FlotillaError('REQUEST_TIMED_OUT', `The cut took more than ${HOLD_MS} ms.`);
  }
}

/** Waits until each transaction that the coordinator has committed has its markers in all its partitions. @throws REQUEST_TIMED_OUT. */
async function awaitMarkers(coordinator: TransactionCoordinator): Promise<void> {
  const listUnfinished = () =>
    coordinator.read(({ open }) => [...open.values()].filter((each) => coordinator.observe(each).transaction.state === 'committing'));
  const unfinished = await listUnfinished();
  if (unfinished.length === 0) return;
  await Promise.all(unfinished.map(({ transactionalId }) => coordinator.untilVisible(transactionalId)));
  if ((await listUnfinished()).length > 0) throw new FlotillaError('REQUEST_TIMED_OUT', 'A committed transaction still lacks a marker.');
}

function committedOffsetsOf({ groups }: GroupsImage): MessageInitShape<typeof GroupAtCutSchema>[] {
  return Array.from(groups.values(), ({ groupId, offsets }) => ({
    groupId,
    offsets: Array.from(offsets, ([key, { offset, metadata, acknowledged }]) => ({
      topicId: topicOf(key),
      partition: numberOf(key),
      offset,
      metadata,
      acknowledged: acknowledged.map(({ first, last }) => ({ first: BigInt(first), last: BigInt(last) })),
    })),
  }));
}

/** A new leader knows what is committed only once it is ready. */
function isCapturable({ topic, state, replica }: Partition): boolean {
  const { leadership } = replica;
  return !isInternal(topic) && state.isCurrent && leadership.role === 'leader' && leadership.ready;
}

function captureLog(partition: Partition): MessageInitShape<typeof CapturedLogSchema> {
  const { topicId, replica, logStartOffset, lastStableOffset, highWatermark, leaderEpoch } = partition;
  const log = { partition: partition.partition, startOffset: logStartOffset, stableOffset: lastStableOffset, endOffset: highWatermark };
  return { topicId, generation: generationOf(replica.group), log, term: BigInt(leaderEpoch), ...votersOf(replica) };
}
