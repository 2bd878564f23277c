/** Runs the rules over two schemas: each pair once, to a fixpoint where they are recursive, and within a bound of work. */
import { FlotillaError } from '../../../base/errors.ts';
import type { Difference } from '../../types.ts';
import { EVERYTHING, type Schema } from '../model.ts';
import type { Finding, Judge, Policy, Verdict } from './judge.ts';
import { findingsOf } from './rules.ts';
import { Sameness } from './sameness.ts';
import { ANY_WRITER, narrowed, type Writer } from './writer.ts';

/** A step takes about a microsecond. */
const MAX_STEPS = 500_000;
const MAX_NESTING = 300;

interface Entry extends Verdict {
  /** The last round that looked at the pair. */
  round: number;
  isOpen: boolean;
  wasAssumed: boolean;
}

/** Errors: INVALID_SCHEMA. */
export function jsonDifferences(reader: Schema, writer: Schema, policy: Policy): Difference[] {
  return new Comparison().run(reader, writer, policy);
}

class Comparison {
  readonly #entries = new Map<string, Entry>();
  #round = 0;
  #isSettled = false;
  #steps = 0;
  #nesting = 0;

  readonly #spend = (steps: number): void => {
    this.#steps += steps;
    if (this.#steps > MAX_STEPS) tooMuch(`takes more than ${MAX_STEPS} steps`);
  };
  readonly #sameness = new Sameness(this.#spend);

  /** A pair that is met within itself is assumed to fit. If it then does not, what relied on that is wrong, and another round follows. */
  run(reader: Schema, writer: Schema, policy: Policy): Difference[] {
    const judge = this.#judge(policy, this.#judge('proven'));
    let findings: Finding[] = [];
    while (!this.#isSettled) {
      this.#round++;
      this.#isSettled = true;
      findings = judge.check(reader, judge.writerOf([writer]));
    }
    return this.#listed(findings);
  }

  #judge(policy: Policy, prover?: Judge): Judge {
    const judge: Judge = {
      policy,
      get prover() {
        return prover ?? judge;
      },
      check: (reader, writer, step = '') => {
        if (writer.types === 0 || reader === EVERYTHING) return [];
        const below = this.#verdict(reader, writer, judge);
        return below.findings.length === 0 ? [] : [{ step, below }];
      },
      writerOf: (schemas) => narrowed(ANY_WRITER, schemas, this.#spend),
      areSame: (a, b) => this.#sameness.holds(a, b),
      nested: (work) => this.#nested(work),
      spend: this.#spend,
    };
    return judge;
  }

  #verdict(reader: Schema, writer: Writer, judge: Judge): Verdict {
    const ids = [...writer.parts, ...writer.unions].map(({ id }) => id).sort();
    this.#spend(1 + ids.length);
    const key = `${judge.policy} ${reader.id} ${writer.types} ${ids.join()}`;
    const entry = this.#entries.get(key) ?? { findings: [], round: 0, isOpen: false, wasAssumed: false };
    if (entry.round === this.#round) {
      entry.wasAssumed ||= entry.isOpen && entry.findings.length === 0;
      return entry;
    }
    this.#entries.set(key, Object.assign(entry, { round: this.#round, isOpen: true, wasAssumed: false }));
    const findings = this.#nested(() => findingsOf(reader, writer, judge));
    entry.isOpen = false;
    if (findings.length === 0) return entry;
    entry.findings = findings;
    if (entry.wasAssumed) this.#isSettled = false;
    return entry;
  }

  #nested<T>(work: () => T): T {
    if (++this.#nesting > MAX_NESTING) tooMuch(`leads through more than ${MAX_NESTING} nested schemas`);
    const result = work();
    this.#nesting--;
    return result;
  }

  /** What a pair finds is listed once, at the shortest path to it. */
  #listed(findings: readonly Finding[]): Difference[] {
    const differences = new Map<string, Difference>();
    const paths = new Map<Verdict, string>([[{ findings }, '#']]);
    for (const [verdict, above] of paths) {
      for (const finding of verdict.findings) {
        const path = above + finding.step;
        this.#spend(1 + path.length / 20);
        if ('kind' in finding)
          differences.set(path + finding.reason, { kind: finding.kind, path: path === '#' ? '#/' : path, reason: finding.reason });
        else if (!paths.has(finding.below)) paths.set(finding.below, path);
      }
    }
    return [...differences.values()];
  }
}

function tooMuch(what: string): never {
  throw new FlotillaError('INVALID_SCHEMA', `comparing the two schemas ${what}: simplify them, or set the compatibility to NONE`);
}
