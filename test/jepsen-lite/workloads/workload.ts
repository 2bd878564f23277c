/** What clients do while things break. One interface for all, so that each nemesis meets each workload. */

import type { SeededRandom } from '../../../src/testing/world/random.ts';
import type { Gaps } from '../gaps.ts';
import type { HistoryWriter } from '../history.ts';
import type { ClientLogin } from '../security.ts';
import type { Isolation } from '../workers/reading.ts';
import type { Program } from '../workers/worker.ts';
import type { LogClient } from './log-client.ts';

/** Where a workload runs. */
export interface Setting {
  /** `host:port,…` of the brokers, as clients reach them. */
  readonly bootstrap: string;
  /** Absent: the cluster is not secure. */
  readonly login?: ClientLogin | undefined;
  /** Told of each acknowledgement, by partition. */
  readonly gaps: Gaps;
  /** Takes each operation when it has ended, or is known to be without an answer. Default: it is judged, and not kept. */
  readonly history?: Pick<HistoryWriter, 'write' | 'timeOf'> | undefined;
  readonly random: SeededRandom;
  /** Of the workload `log`: records that each producer sends in a row, and how long it rests then. Default 3 and 4. */
  readonly burst?: number | undefined;
  readonly restMs?: number | undefined;
  /** Of the readers in `txn` and `process`. Default: read_committed; the other makes the checker fail. */
  readonly isolation?: Isolation | undefined;
}

/** What `txn` and `process` need of a system. */
export interface Clients {
  /** Creates topics, and sends records outside transactions. */
  readonly open: (bootstrap: string, options: { readonly login: ClientLogin | undefined }) => Promise<LogClient>;
  readonly program: Program;
}

export interface Workload {
  /** The topic that nemeses aim at; it has three replicas or as many as there are brokers. */
  readonly topic: string;
  /** The consumer group whose coordinator they aim at, if there is one. */
  readonly group?: string;
  /** Whether they aim at the coordinators of transactions, too. */
  readonly hasTransactions?: boolean;
  /** Broker id of the leader of partition 0 of {@link topic}. Waits until there is one. */
  leader(): Promise<number>;
  /** With everything healed: waits until the cluster works again, at most for a bounded time; stops, reads back, and judges. To be called once. */
  finish(): Promise<Findings>;
}

/** A workload that also runs against Kafka. */
export interface ControlledWorkload extends Workload {
  /** Resolves when the cluster has confirmed new work, or the signal comes. */
  acknowledges(signal: AbortSignal, where: 'all'): Promise<void>;
}

/** What a workload has found, for main.ts to print in one way for all. */
export interface Findings {
  /** Operations that the cluster confirmed. 0: the run proves nothing. */
  readonly acknowledged: number;
  /** What was done, a line each. */
  readonly summary: readonly string[];
  /** Each anomaly that was looked for, found or not. */
  readonly anomalies: Readonly<Record<string, FoundAnomaly>>;
  /** What did not recover in time, and errors that clients should not have seen. */
  readonly failures: readonly string[];
}

export interface FoundAnomaly {
  readonly count: number;
  /** Some of them, in words. */
  readonly evidence: readonly string[];
}

export type StartWorkload = (setting: Setting) => Promise<Workload>;
