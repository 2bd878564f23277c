/**
 * The workload's producer based on the SDK's `producer.transaction`. Any error except TRANSACTION_OUTCOME_UNKNOWN guarantees that nothing
 * was committed.
 */
import { FlotillaError } from '../../../src/base/errors.ts';
import type { Client } from '../../../src/client/client.ts';
import type { ProducerOptions } from '../../../src/client/producer/options.ts';
import { TransactionOutcomeUnknownError } from '../../../src/client/transaction/errors.ts';
import type { Transaction } from '../../../src/client/transaction/transaction.ts';
import type { TransactionOutcome } from '../../../src/record/marker.ts';
import { expectCode } from './context.ts';
import type { Producer, ReportedOutcome, Writes } from './producer.ts';
import { KEPT } from './shape.ts';

const ON_PURPOSE = new Error('the workload aborts');

export class SdkProducer implements Producer {
  readonly #client: Client;
  readonly #producer: ReturnType<Client['producer']>;
  readonly #group: string;
  #holds = false;
  #isFenced = false;

  constructor(client: Client, options: ProducerOptions & { readonly transactionalId: string }) {
    this.#client = client;
    this.#producer = client.producer(options);
    this.#group = options.transactionalId;
  }

  async transact(work: (writes: Writes) => Promise<TransactionOutcome>): Promise<ReportedOutcome> {
    // The SDK takes the id with its first write, and `work` must run after that.
    if (!this.#holds) this.#holds = (await this.#run((tx) => tx.commitOffsets(offsetOf('first-write', 0)))) === 'commit';
    if (this.#isFenced) return 'fenced';
    if (!this.#holds) return 'unknown';
    return await this.#run(async (tx) => {
      const outcome = await work({
        send: async (records) => void (await Promise.all(records.map(({ topic, ...record }) => tx.send(topic, record)))),
        commitOffset: async (offset) => tx.commitOffsets(offsetOf(this.#group, offset)),
      });
      if (outcome === 'abort') throw ON_PURPOSE;
    });
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  async #run(work: (tx: Transaction) => unknown): Promise<ReportedOutcome> {
    try {
      await this.#producer.transaction(work);
      return 'commit';
    } catch (error) {
      if (error === ON_PURPOSE) return 'abort';
      if (error instanceof TransactionOutcomeUnknownError) return await askAgain(error);
      const isPassing = error instanceof FlotillaError && error.retriable;
      if (!isPassing) this.#isFenced = expectCode(error, 'TRANSACTION_ABORTED', 'PRODUCER_FENCED').code === 'PRODUCER_FENCED';
      return 'abort';
    }
  }
}

async function askAgain(unknown: TransactionOutcomeUnknownError): Promise<ReportedOutcome> {
  try {
    return (await unknown.outcome()) === 'committed' ? 'commit' : 'abort';
  } catch (error) {
    expectCode(error, 'TRANSACTION_OUTCOME_UNKNOWN');
    return 'unknown';
  }
}

function offsetOf(group: string, offset: number) {
  return { group, offsets: [{ topic: KEPT, partition: 0, offset }] };
}
