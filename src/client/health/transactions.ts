/** Findings about long-running transactions: which readers they block, and how to end them. */

import { quotedCommand } from '../../base/command-line.ts';
import { isOrAre, many, printable } from '../../base/format-value.ts';
import { formatGroupName } from '../../base/group-name.ts';
import { TRANSACTIONS_TOPIC } from '../../base/internal-topics.ts';
import type { HealthKind } from '../../contracts/health-kinds.ts';
import type { TransactionDescription } from '../admin/transactions.ts';
import { finding, type HealthFinding, MAX_NAMED } from './findings.ts';
import type { HeldPartitionReport } from './reports.ts';
import type { HealthView } from './view.ts';

/** Shorter transactions are not reported. This is also the time that a coordinator may take to end a transaction that has timed out. */
const LONG_TRANSACTION_MS = 10_000;

interface LongTransaction {
  readonly producerId: number;
  readonly ageMs: number;
  /** Undefined if no coordinator reported the transaction. */
  readonly described: TransactionDescription | undefined;
  /** The partitions in which this transaction blocks `read_committed` readers, because it is the oldest open one there. */
  readonly holds: HeldPartitionReport[];
}

/** Whether a long-running transaction is stuck, and the advice on how to end it. */
interface Diagnosis {
  /** True if the transaction will not end on its own in time. */
  readonly isStuck: boolean;
  readonly remedy: string;
}

/** A long-running transaction, with whether it is stuck and how to end it. */
type DiagnosedTransaction = LongTransaction & Diagnosis;

/**
 * Reports stuck transactions as degraded, and other long ones as a notice. An application may use its entire transaction timeout, and
 * `cluster roll` must not wait for that.
 */
export function transactionFindings(view: HealthView): HealthFinding[] {
  const judged = longTransactions(view).map((transaction) => ({ ...transaction, ...diagnose(transaction, view.leaderless) }));
  const stuck = judged.filter(({ isStuck }) => isStuck);
  const open = judged.filter(({ isStuck }) => !isStuck);
  const long = `${open.length === 1 ? 'has' : 'have'} been open for ${span(LONG_TRANSACTION_MS)} or more`;
  return [...findingOf('transaction-stuck', stuck, `${isOrAre(stuck.length)} stuck`), ...findingOf('transaction-open', open, long)];
}

/** Builds one finding for these transactions, with the advice for the oldest. */
function findingOf(kind: HealthKind, transactions: readonly DiagnosedTransaction[], what: string): HealthFinding[] {
  const [oldest] = transactions;
  if (oldest === undefined) return [];
  const { length: count } = transactions;
  const message = `${many(count, 'transaction')} ${what}. Consumers with read_committed are waiting for ${count === 1 ? 'it' : 'them'}.`;
  const remedy = count === 1 ? oldest.remedy : `The oldest is ${nameOf(oldest)}. ${oldest.remedy}`;
  return finding(kind, { count, named: transactions.slice(0, MAX_NAMED).map(summaryOf) }, message, remedy);
}

/**
 * Returns the long-running transactions, oldest first. It joins the reports of partition leaders and of coordinators by producer id,
 * because a leader does not know the transactional id.
 */
function longTransactions({ report, reports }: HealthView): LongTransaction[] {
  const byProducer = new Map<number, LongTransaction>();
  for (const described of report.transactions ?? []) {
    const { producerId, ageMs = 0 } = described;
    if (ageMs >= LONG_TRANSACTION_MS) byProducer.set(producerId, { producerId, ageMs, described, holds: [] });
  }
  for (const held of [...reports.values()].flatMap(({ heldPartitions }) => heldPartitions)) {
    const { producerId, ageMs } = held;
    const known = byProducer.get(producerId);
    if (known !== undefined) known.holds.push(held);
    else if (ageMs >= LONG_TRANSACTION_MS) byProducer.set(producerId, { producerId, ageMs, described: undefined, holds: [held] });
  }
  return [...byProducer.values()].sort((a, b) => b.ageMs - a.ageMs);
}

function diagnose({ described, ageMs }: LongTransaction, leaderless: ReadonlySet<string>): Diagnosis {
  if (described === undefined) return diagnoseWithoutCoordinator(leaderless);
  const { transactionalId, state, timeoutMs, partitions, coordinator } = described;
  const blocked = partitions.find((partition) => partition.awaitsMarker && leaderless.has(formatGroupName(partition)));
  if (blocked !== undefined) {
    return {
      isStuck: true,
      remedy: `Its marker cannot be written while ${formatGroupName(blocked)} has no leader. Start that partition's brokers.`,
    };
  }
  const isStuck = ageMs >= timeoutMs + LONG_TRANSACTION_MS;
  if (state !== 'ongoing')
    return {
      isStuck,
      remedy: `It is ${state}. Run ${quotedCommand`flotilla txn describe ${transactionalId}`} to see which partitions still need a marker.`,
    };
  const abort = quotedCommand`flotilla txn abort ${transactionalId}`;
  if (isStuck)
    return {
      isStuck,
      remedy: `Broker ${coordinator} should have aborted it after ${span(timeoutMs)}. Run ${abort}, and check that broker's log.`,
    };
  const left = span(Math.max(1_000, timeoutMs - ageMs));
  return { isStuck, remedy: `Wait for its producer, or ${left} for its timeout. If the producer is gone, run ${abort} to end it now.` };
}

function diagnoseWithoutCoordinator(leaderless: ReadonlySet<string>): Diagnosis {
  const down = [...leaderless].find((group) => group.startsWith(`${TRANSACTIONS_TOPIC}/`));
  if (down !== undefined)
    return { isStuck: true, remedy: `Its coordinator may be ${down}, which has no leader. Start that partition's brokers.` };
  const remedy =
    "No coordinator lists it, so you may lack permission to describe its id. It ends at its timeout. If no coordinator has it, the partition's leader ends it.";
  return { isStuck: false, remedy };
}

function nameOf({ described, producerId }: LongTransaction): string {
  return described === undefined ? `producer ${producerId}` : `'${printable(described.transactionalId)}'`;
}

/** Describes a transaction, such as `'billing-1' (open for 3 min; 1200 records behind it in orders/0 and 2 more partitions)`. */
function summaryOf(transaction: LongTransaction): string {
  const { ageMs, holds, described } = transaction;
  const [worst] = [...holds].sort((a, b) => b.recordsBehind - a.recordsBehind);
  const groups = worst === undefined ? (described?.partitions.map(formatGroupName) ?? []) : holds.map(({ group }) => group);
  const records = holds.reduce((sum, { recordsBehind }) => sum + recordsBehind, 0);
  const behind = worst === undefined ? '' : `; ${many(records, 'record')} behind it`;
  const more = groups.length > 1 ? ` and ${many(groups.length - 1, 'more partition')}` : '';
  const where = groups.length === 0 ? '' : ` in ${worst?.group ?? groups[0]}${more}`;
  return `${nameOf(transaction)} (open for ${span(ageMs)}${behind}${where})`;
}

function span(ms: number): string {
  return ms < 120_000 ? `${Math.round(ms / 1_000)} s` : `${Math.round(ms / 60_000)} min`;
}
