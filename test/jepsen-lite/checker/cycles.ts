/**
 * Transactions that depend on each other in a circle. One depends on another that wrote what it read (wr) or wrote before it in a log (ww), that its own process did before
 * it, or that had ended before it began. Kafka's transactions don't keep each other's writes apart, so circles with ww are allowed, and only counted.
 */
import type { Transaction } from '../history.ts';
import type { Findings } from './findings.ts';
import { circles, shortestCircle } from './graph.ts';

/** Circles that Kafka's model allows: of writes alone, and of writes and reads. */
export interface Allowed {
  readonly G0: number;
  readonly G1c: number;
}

type Edges = number[][];
/** What orders transactions besides what they wrote and read, from the least on: a circle is named after the first that closes it. */
const ORDERS = ['dependencies', 'process', 'real time'] as const;

export class Cycles {
  readonly #transactions: readonly Transaction[];

  /** `transactions`: those of each process in the order in which it did them. */
  constructor(transactions: readonly Transaction[]) {
    this.#transactions = transactions;
  }

  /** Reports the forbidden circles, and counts the others. */
  judge(findings: Findings): Allowed {
    const reads = this.#reads();
    const writes = this.#writes();
    const all = reads.map((edges, at) => [...edges, ...(writes[at] as number[])]);
    const known = new Set<number>();
    for (const text of this.#circles(reads, known)) findings.found('G1c', text);
    return { G0: this.#circles(writes, known).length, G1c: this.#circles(all, known).length };
  }

  /** Each in words, without those that share a transaction with one that is known. */
  #circles(dependencies: Edges, known: Set<number>): string[] {
    const isTransaction = (node: number) => node < this.#transactions.length;
    return ORDERS.flatMap((order) => {
      const edges = order === 'dependencies' ? dependencies : this.#ordered(dependencies, order === 'real time');
      return circles(edges).flatMap((nodes) => {
        const members = nodes.filter(isTransaction);
        if (members.some((member) => known.has(member))) return [];
        for (const member of members) known.add(member);
        const way = shortestCircle(edges, members[0] as number, nodes).filter(isTransaction);
        return [`by ${order}: ${[...way, way[0] as number].map((member) => this.#nameOf(member)).join(' → ')}`];
      });
    });
  }

  #nameOf(at: number): string {
    const { process, sends } = this.#transactions[at] as Transaction;
    return `process ${process} (${sends[0]?.value ?? 'reads only'})`;
  }

  /** From each writer to those who read what it wrote. */
  #reads(): Edges {
    const writers = new Map<string, number>();
    this.#transactions.forEach(({ sends }, at) => {
      for (const { value } of sends) writers.set(value, at);
    });
    const edges: Edges = this.#transactions.map(() => []);
    this.#transactions.forEach(({ polls }, at) => {
      for (const { value } of polls.flatMap(({ records }) => records)) {
        const writer = writers.get(value);
        if (writer !== undefined && writer !== at) edges[writer]?.push(at);
      }
    });
    return edges;
  }

  /** From each writer to who wrote next in the log. Offsets that the writer wasn't told, readers were. */
  #writes(): Edges {
    const offsets = new Map<string, number>();
    for (const { polls } of this.#transactions) {
      for (const { offset, value } of polls.flatMap(({ records }) => records)) offsets.set(value, offset);
    }
    const logs = new Map<number, { readonly offset: number; readonly at: number }[]>();
    this.#transactions.forEach(({ sends, outcome }, at) => {
      if (outcome === 'fail') return;
      for (const { partition, value, offset: told } of sends) {
        const offset = told < 0 ? offsets.get(value) : told;
        if (offset === undefined) continue;
        const log = logs.get(partition) ?? [];
        logs.set(partition, log);
        log.push({ offset, at });
      }
    });
    const edges: Edges = this.#transactions.map(() => []);
    for (const log of logs.values()) {
      log.sort((a, b) => a.offset - b.offset);
      log.forEach(({ at }, i) => {
        const next = log[i + 1]?.at;
        if (next !== undefined && next !== at) edges[at]?.push(next);
      });
    }
    return edges;
  }

  /** With an edge from each transaction to the next of its process and, in real time, to all that began after it had ended. */
  #ordered(dependencies: Edges, isRealtime: boolean): Edges {
    const edges = dependencies.map((each) => [...each]);
    const last = new Map<number, number>();
    this.#transactions.forEach(({ process }, at) => {
      const before = last.get(process);
      if (before !== undefined) edges[before]?.push(at);
      last.set(process, at);
    });
    if (!isRealtime) return edges;
    // Moments in a chain stand for all pairs: as many edges as transactions, not their square.
    const ended = this.#transactions
      .flatMap(({ ended }, at) => (ended === undefined ? [] : [{ ended, at }]))
      .sort((a, b) => a.ended - b.ended);
    const moment = (i: number) => this.#transactions.length + i;
    ended.forEach(({ at }, i) => {
      edges[at]?.push(moment(i));
      edges.push(i + 1 < ended.length ? [moment(i + 1)] : []);
    });
    this.#transactions.forEach(({ begun }, at) => {
      if (begun === undefined) return;
      const before = lastBefore(ended, begun);
      if (before >= 0) edges[moment(before)]?.push(at);
    });
    return edges;
  }
}

/** The index of the last of the sorted moments that is before `time`; -1: none. */
function lastBefore(moments: readonly { readonly ended: number }[], time: number): number {
  let [low, high] = [0, moments.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((moments[middle]?.ended ?? time) < time) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
