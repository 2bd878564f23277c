/** Filters the transactions that a broker lists. */
import { compilePattern } from '../../../coordinator/group/members/topic-pattern.ts';
import type { DescribedTransaction } from './transactions.ts';

export interface TransactionFilter {
  /** Selects only these producers. Empty means all. */
  readonly producerIds: readonly number[];
  /** Selects only transactions that have been open for longer than this. Negative means all. */
  readonly openForMs: number;
  /** An RE2 pattern that must match the whole transactional id. Empty means all. */
  readonly pattern: string;
}

/** Builds a predicate from the filter. @throws INVALID_REGULAR_EXPRESSION. */
export function transactionFilter({ producerIds, openForMs, pattern }: TransactionFilter): (transaction: DescribedTransaction) => boolean {
  const wanted = new Set(producerIds);
  const matches = pattern === '' ? () => true : compilePattern(pattern);
  return ({ transactionalId, producerId, ageMs }) =>
    (wanted.size === 0 || wanted.has(producerId)) && (openForMs < 0 || (ageMs ?? 0) > openForMs) && matches(transactionalId);
}
