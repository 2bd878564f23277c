/** The Transactions service: transactions for producers and operators. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import type { TransactionalProducer } from '../../coordinator/transaction/participant.ts';
import {
  type TransactionDescriptionSchema,
  TransactionState,
  Transactions,
  type TransactionalProducer as WireProducer,
} from '../../gen/flotilla/v1/transaction_pb.ts';
import type { ProducerIdentity } from '../../record/marker.ts';
import type { UnaryHandler } from '../../rpc/types.ts';
import type { BrokerContext } from '../operations/context.ts';
import type { DescribedTransaction, ListPosition, TransactionOperations } from '../operations/transactions/transactions.ts';
import { operationHandler } from './operation-handler.ts';

const { method } = Transactions;

const states = {
  empty: TransactionState.EMPTY,
  ongoing: TransactionState.ONGOING,
  committing: TransactionState.COMMITTING,
  aborting: TransactionState.ABORTING,
  committed: TransactionState.COMMITTED,
  aborted: TransactionState.ABORTED,
} as const;

export function transactionHandlers(context: BrokerContext, transactions: TransactionOperations): [string, UnaryHandler][] {
  const toWire = (described: DescribedTransaction) => descriptionToWire(described, context.config.nodeId);
  return [
    operationHandler(context, method.findTransactionCoordinator, async ({ transactionalId }, call) => ({
      coordinator: await transactions.findCoordinator(transactionalId, call),
    })),
    operationHandler(context, method.initProducer, async ({ transactionalId, transactionTimeoutMs: timeoutMs, current: given }, call) => {
      const current = given && { producerId: Number(given.producerId), epoch: given.epoch };
      return { producer: identityToWire(await transactions.initProducer({ transactionalId, timeoutMs, current }, call)) };
    }),
    operationHandler(context, method.endTransaction, async ({ producer, commit, awaitMarkers }, call) => {
      const how = { outcome: commit ? 'commit' : 'abort', raisesEpoch: true, awaitsMarkers: awaitMarkers } as const;
      return { producer: identityToWire(await transactions.end(producerFromWire(producer), how, call)) };
    }),
    operationHandler(context, method.listTransactions, async ({ openOnly, pageToken }, call) => {
      const page = pageToken === undefined ? undefined : { from: parsePageToken(pageToken) };
      const listed: ReturnType<typeof toWire>[] = [];
      const { coverage, next } = await transactions.list(call, { openOnly, page }, (slice) => listed.push(...slice.map(toWire)));
      return {
        transactions: listed,
        coverage: { ...coverage, partitions: [...coverage.partitions] },
        nextPageToken: next === undefined ? '' : `${next.partition}:${next.after}`,
      };
    }),
    operationHandler(context, method.describeTransaction, async ({ transactionalId }, call) => ({
      transaction: toWire(await transactions.describe(transactionalId, call)),
    })),
    operationHandler(context, method.abortTransaction, async ({ transactionalId }, call) => ({
      aborted: await transactions.abort(transactionalId, call),
    })),
  ];
}

/** Decodes a request's producer. Throws INVALID_REQUEST if it is missing. */
export function producerFromWire(producer: WireProducer | undefined): TransactionalProducer {
  if (producer === undefined)
    throw new FlotillaError('INVALID_REQUEST', 'The request names no producer. Set it to the producer that InitProducer returned.');
  return { transactionalId: producer.transactionalId, producerId: Number(producer.producerId), epoch: producer.epoch };
}

/** Parses a page token of the form `PARTITION:ID`. An empty one means the first page. Throws INVALID_REQUEST. */
function parsePageToken(pageToken: string): ListPosition | undefined {
  if (pageToken === '') return undefined;
  const [, partition, after] = /^(\d{1,9}):(.+)$/s.exec(pageToken) ?? [];
  if (after !== undefined) return { partition: Number(partition), after };
  throw new FlotillaError(
    'INVALID_REQUEST',
    'The page token is not valid. Use an empty one, or the next_page_token of the previous response.',
  );
}

function identityToWire({ producerId, epoch }: ProducerIdentity) {
  return { producerId: BigInt(producerId), epoch };
}

function descriptionToWire(described: DescribedTransaction, coordinator: number): MessageInitShape<typeof TransactionDescriptionSchema> {
  const { transactionalId, state, timeoutMs, startedAtMs = -1, ageMs = -1, partitions } = described;
  return {
    transactionalId,
    ...identityToWire(described),
    state: states[state],
    timeoutMs,
    startedAtMs: BigInt(startedAtMs),
    ageMs: BigInt(ageMs),
    partitions: [...partitions],
    coordinator,
  };
}
