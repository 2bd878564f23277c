/**
 * Checks what Connect adds to a log: the files of sinks, the changes of connectors, and their statuses at the end. The rows of a source are
 * sends, so records.ts checks that each is in its topic once and in order.
 */
import type { ConnectorChange, ConnectorRead, ConnectorStatus, Delivered } from '../history.ts';
import type { Findings } from './findings.ts';
import type { Records } from './records.ts';

export class Connectors {
  readonly #findings: Findings;
  readonly #rows: Records;
  readonly #changes: ConnectorChange[] = [];
  readonly #reads: ConnectorRead[] = [];

  constructor(findings: Findings, rows: Records) {
    this.#findings = findings;
    this.#rows = rows;
  }

  add(line: Delivered | ConnectorChange | ConnectorRead | ConnectorStatus): void {
    if (line.type === 'delivered') this.#delivered(line);
    else if (line.type === 'connector-status') this.#status(line);
    else if (line.type === 'connector-read') this.#reads.push(line);
    else if (line.outcome !== 'fail') this.#changes.push(line);
  }

  /** Needs the complete history, because a read may show a change whose line comes later. */
  finish(): void {
    const changes = Map.groupBy(this.#changes, ({ connector }) => connector);
    for (const read of this.#reads) {
      const { connector, setting, states, begun } = read;
      const check = <Field extends 'setting' | 'state'>(field: Field, shown: readonly ConnectorChange[Field][]) => {
        const own = (changes.get(connector) ?? []).filter((change) => change[field] !== undefined);
        const allowed = new Set(visibleTo(read, own).map((change) => change[field]));
        if (shown.some((value) => allowed.has(value))) return;
        const text = `${connector} had the ${field} ${shown.join(' or ')} at ${begun} ms, not one of [${[...allowed].join(', ')}]`;
        this.#findings.found('lost-change', text, { value: connector });
      };
      check('setting', [setting]);
      if (states !== undefined) check('state', states);
    }
  }

  #delivered({ sink, rows }: Delivered): void {
    const written = new Set(rows);
    for (const value of this.#rows.existing()) {
      if (!written.has(value)) this.#findings.found('undelivered', `${sink} did not write ${value}`, { value });
    }
    for (const value of written) {
      if (!this.#rows.mayExist(value)) this.#findings.found('never-sent', `${sink} wrote '${value}', which is no row`, { value });
    }
  }

  #status({ connector, state, tasks }: ConnectorStatus): void {
    if (tasks.length > 0 && [state, ...tasks].every((each) => each === 'RUNNING')) return;
    this.#findings.found('not-running', `${connector} is ${state}, and its tasks are [${tasks.join(', ')}]`, { value: connector });
  }
}

/**
 * Returns the changes that a read may show: those that began before it ended, unless an acknowledged one lies wholly between the two. A
 * change without an answer may take effect at any later time, so nothing replaces it for certain.
 */
function visibleTo(read: ConnectorRead, changes: readonly ConnectorChange[]): ConnectorChange[] {
  const before = changes.filter(({ outcome, ended }) => outcome === 'ok' && ended < read.begun);
  const newest = Math.max(...before.map(({ begun }) => begun));
  return changes.filter(({ outcome, begun, ended }) => begun <= read.ended && (outcome === 'info' || ended >= newest));
}

export const WORKER_FAULTS = ['kill-worker', 'pause-worker', 'isolate-worker'] as const;
export type WorkerFault = (typeof WORKER_FAULTS)[number];

export interface Exercised {
  /** The names of all faults that were injected. */
  readonly faults: readonly string[];
  /** The faults during which another worker took over a source and stored new rows. */
  readonly takeovers: readonly WorkerFault[];
  /** The changes of connectors that were acknowledged while faults were injected. */
  readonly changes: number;
}

/** Returns the reasons why a run of Connect proves too little, even if it has no anomaly. */
export function missingProof({ faults, takeovers, changes }: Exercised): string[] {
  const missing = WORKER_FAULTS.filter((name) => !takeovers.includes(name)).map((name) => `no worker took over a task during ${name}`);
  if (faults.every((name) => (WORKER_FAULTS as readonly string[]).includes(name))) missing.push('no fault hit the brokers');
  if (changes === 0) missing.push('no change of a connector was acknowledged');
  return missing.map((what) => `${what}: the run proves too little`);
}
