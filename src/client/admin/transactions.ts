/** Transactions as operators see them: listed, described and aborted. */
import { create } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import { compareGroupNames } from '../../base/group-name.ts';
import {
  AbortTransactionRequestSchema,
  DescribeTransactionRequestSchema,
  ListTransactionsRequestSchema,
  type ListTransactionsResponse,
  TransactionState,
  Transactions,
  type TransactionDescription as WireTransaction,
} from '../../gen/flotilla/v1/transaction_pb.ts';
import { type CallOptions, callAny } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { askEveryCoordinator } from './every-coordinator.ts';

/**
 * `empty`: the producer has not begun a transaction yet. `ongoing`: one is open. `committing`, `aborting`: its outcome is decided, and some partitions
 * still wait for their markers. `committed`, `aborted`: the newest one has ended so.
 */
export type TransactionStateName = 'empty' | 'ongoing' | 'committing' | 'aborting' | 'committed' | 'aborted';

/** A transactional id with its newest transaction. */
export interface TransactionDescription {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly epoch: number;
  readonly state: TransactionStateName;
  /** The coordinator aborts a transaction that is open for longer. */
  readonly timeoutMs: number;
  /** Milliseconds since the epoch. Undefined: there was no transaction yet. */
  readonly startedAt: number | undefined;
  /** How long the transaction has been open. Undefined: none is open. */
  readonly ageMs: number | undefined;
  /** Of an open transaction, without topics that the caller may not describe. Offsets of groups show as partitions of `__consumer_offsets`. */
  readonly partitions: readonly TransactionPartition[];
  /** Broker id. */
  readonly coordinator: number;
}

/** A partition that a transaction writes to. */
export interface TransactionPartition {
  readonly topic: string;
  readonly partition: number;
  /** The outcome is decided, and this partition does not have its marker yet. */
  readonly awaitsMarker: boolean;
}

export async function listTransactions(cluster: Cluster, openOnly: boolean, options: CallOptions): Promise<TransactionDescription[]> {
  const question = {
    coordinated: 'transactions',
    method: Transactions.method.listTransactions,
    request: create(ListTransactionsRequestSchema, { openOnly }),
    errorOf: ({ error }: ListTransactionsResponse) => error,
  };
  return joined(await askEveryCoordinator(cluster, question, options));
}

/** The open transactions that these brokers name at the first try. It only adds names to other answers, so a broker that fails is left out. */
export async function openTransactionsAt(
  { channels }: Cluster,
  addresses: readonly string[],
  signal: AbortSignal,
): Promise<TransactionDescription[]> {
  const request = create(ListTransactionsRequestSchema, { openOnly: true });
  const options = { timeoutMs: NAMES_TIMEOUT_MS, signal };
  const answers = await Promise.allSettled(
    addresses.map(async (address) => channels.get(address).unary(Transactions.method.listTransactions, request, options)),
  );
  return joined(answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : [])));
}

const NAMES_TIMEOUT_MS = 2_000;

// These two try broker after broker until the coordinator answers, because looking it up would create __transaction_state.

export async function describeTransaction(
  cluster: Cluster,
  transactionalId: string,
  options: CallOptions,
): Promise<TransactionDescription> {
  const request = () => create(DescribeTransactionRequestSchema, { transactionalId });
  const { transaction } = await callAny(cluster, Transactions.method.describeTransaction, request, ({ error }) => error, options);
  if (transaction === undefined) throw new FlotillaError('UNKNOWN_SERVER_ERROR', 'The coordinator answered without the transaction.');
  return descriptionOf(transaction);
}

export async function abortTransaction(cluster: Cluster, transactionalId: string, options: CallOptions): Promise<boolean> {
  const request = () => create(AbortTransactionRequestSchema, { transactionalId });
  const { aborted } = await callAny(cluster, Transactions.method.abortTransaction, request, ({ error }) => error, options);
  return aborted;
}

/** Sorted by id, and each id once: two brokers name one whose coordinator moved meanwhile. */
function joined(answers: readonly ListTransactionsResponse[]): TransactionDescription[] {
  const byId = new Map(answers.flatMap(({ transactions }) => transactions).map((each) => [each.transactionalId, each]));
  return Array.from(byId.values(), descriptionOf).sort((a, b) => (a.transactionalId < b.transactionalId ? -1 : 1));
}

const stateNames: Partial<Record<TransactionState, TransactionStateName>> = {
  [TransactionState.ONGOING]: 'ongoing',
  [TransactionState.COMMITTING]: 'committing',
  [TransactionState.ABORTING]: 'aborting',
  [TransactionState.COMMITTED]: 'committed',
  [TransactionState.ABORTED]: 'aborted',
};

function descriptionOf(wire: WireTransaction): TransactionDescription {
  const { transactionalId, epoch, timeoutMs, startedAtMs, ageMs, coordinator } = wire;
  return {
    transactionalId,
    producerId: Number(wire.producerId),
    epoch,
    state: stateNames[wire.state] ?? 'empty',
    timeoutMs,
    startedAt: startedAtMs < 0n ? undefined : Number(startedAtMs),
    ageMs: ageMs < 0n ? undefined : Number(ageMs),
    partitions: wire.partitions.map(({ topic, partition, awaitsMarker }) => ({ topic, partition, awaitsMarker })).sort(compareGroupNames),
    coordinator,
  };
}
