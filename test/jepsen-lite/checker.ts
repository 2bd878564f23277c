/**
 * Checks a history of sends, polls and other client operations for the anomalies of jepsen.tests.kafka and for violations of Flotilla's
 * additional guarantees. `ok` sends must appear, `info` sends may appear, and `fail` sends must not. The checker processes one line at a
 * time and keeps a few bytes per record.
 */
import { Bounds } from './checker/bounds.ts';
import { Connectors } from './checker/connectors.ts';
import type { Allowed } from './checker/cycles.ts';
import { ANOMALIES, type Anomaly, type Evidence, Findings } from './checker/findings.ts';
import { Groups } from './checker/groups.ts';
import { Keys } from './checker/keys.ts';
import { Outputs } from './checker/outputs.ts';
import { type Exceptions, Records } from './checker/records.ts';
import { Topics } from './checker/topics.ts';
import { Transactions } from './checker/transactions.ts';
import type { Line, Operation } from './history.ts';

export { ANOMALIES, type Anomaly } from './checker/findings.ts';
export type { Operation } from './history.ts';

export interface Verdict {
  readonly valid: boolean;
  readonly sends: { readonly ok: number; readonly info: number; readonly fail: number };
  /** The number of distinct values read. */
  readonly read: number;
  readonly counts: Readonly<Record<Anomaly, number>>;
  /** A sample of each kind. `counts` has the totals. */
  readonly evidence: readonly Evidence[];
  /** The evidence as text, by kind. */
  readonly anomalies: Readonly<Record<Anomaly, readonly string[]>>;
  /** Transaction cycles that Kafka's model allows. */
  readonly allowed: Allowed;
}

/** Checks an in-memory history. */
export function check(
  history: readonly Operation[],
  starts?: ReadonlyMap<number, number>,
  mayBeGone?: (value: string) => boolean,
): Verdict {
  const checker = new Checker();
  for (const operation of history) checker.add(operation);
  return checker.finish({ starts, mayBeGone });
}

export class Checker {
  readonly #findings = new Findings();
  readonly #records = new Records(this.#findings);
  readonly #bounds = new Bounds(this.#findings);
  readonly #groups = new Groups(this.#findings);
  readonly #keys = new Keys(this.#findings);
  readonly #topics = new Topics(this.#findings);
  readonly #transactions = new Transactions(this.#findings, this.#records);
  readonly #outputs = new Outputs(this.#findings, this.#records);
  readonly #connectors = new Connectors(this.#findings, this.#records);

  /** The number of distinct values read so far. */
  get read(): number {
    return this.#records.read;
  }

  /** The number of records that are acknowledged but not yet read. */
  get unseen(): number {
    return this.#records.unseen;
  }

  /** Ignores lines that are not about records, groups or leaders. */
  add(line: Line): void {
    switch (line.type) {
      case 'send':
        this.#records.send(line);
        this.#keys.send(line);
        if (line.outcome === 'ok' && line.offset >= 0) this.#bounds.holds(line.partition, line.offset, line.ended);
        break;
      case 'poll':
        this.#records.poll(line);
        this.#bounds.holds(line.partition, line.records.at(-1)?.offset ?? -1, line.at);
        break;
      case 'assign':
        this.#records.assign(line.consumer);
        break;
      case 'read-back':
        this.#records.readBack(line);
        break;
      case 'bound':
        this.#bounds.bound(line);
        break;
      case 'leader':
        this.#bounds.leader(line);
        break;
      case 'commit':
        this.#groups.commit(line);
        break;
      case 'committed':
        this.#groups.committed(line);
        break;
      case 'owns':
        this.#groups.owns(line);
        break;
      case 'survivors':
        this.#keys.survivors(line);
        break;
      case 'topic-call':
        this.#topics.call(line);
        break;
      case 'transaction':
        this.#transactions.add(line);
        break;
      case 'settled':
        this.#bounds.settled(line);
        break;
      case 'output':
        this.#outputs.output(line);
        break;
      case 'drained':
        this.#outputs.drained(line);
        break;
      case 'delivered':
      case 'connector-change':
      case 'connector-read':
      case 'connector-status':
        this.#connectors.add(line);
        break;
    }
  }

  /** Call once, after the last line. */
  finish(exceptions: Exceptions = {}): Verdict {
    this.#transactions.inferCommits();
    this.#records.finish({ ...exceptions, mayBeGone: exceptions.mayBeGone ?? this.#keys.mayBeGone });
    const allowed = this.#transactions.finish();
    this.#keys.finish();
    this.#topics.finish();
    if (exceptions.torn !== true) this.#connectors.finish();
    const { counts, evidence } = this.#findings;
    const { sends, read } = this.#records;
    const textsOf = (name: Anomaly) => evidence.filter(({ anomaly }) => anomaly === name).map(({ text }) => text);
    return {
      valid: ANOMALIES.every((name) => counts[name] === 0),
      sends,
      read,
      counts,
      evidence,
      anomalies: Object.fromEntries(ANOMALIES.map((name) => [name, textsOf(name)])) as Record<Anomaly, string[]>,
      allowed,
    };
  }
}
