/** Picks some of the transactions that a broker lists. */
import { compilePattern } from '../../coordinator/group/topic-pattern.ts';
import type { DescribedTransaction } from './transactions.ts';

export interface TransactionFilter {
  /** Empty: all. */
  readonly producerIds: readonly number[];
  /** Only transactions that have been open for longer. Negative: all. */
  readonly openForMs: number;
  /** In the syntax of RE2; it must match the whole transactional id. Empty: all. */
  readonly pattern: string;
}

/** Errors: INVALID_REGULAR_EXPRESSION. */
export function transactionFilter({ producerIds, openForMs, pattern }: TransactionFilter): (transaction: DescribedTransaction) => boolean {
  const wanted = new Set(producerIds);
  const matches = pattern === '' ? () => true : compilePattern(pattern);
  return ({ transactionalId, producerId, ageMs }) =>
    (wanted.size === 0 || wanted.has(producerId)) && (openForMs < 0 || (ageMs ?? 0) > openForMs) && matches(transactionalId);
}
