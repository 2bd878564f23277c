/**
 * Checks two JSON Schemas for compatibility, by running the rules over pairs of their subschemas within a work limit. Recursive schemas are
 * iterated to a fixpoint.
 */
import { FlotillaError } from '../../../base/errors.ts';
import type { Difference } from '../../types.ts';
import { EVERYTHING, type Schema } from '../model.ts';
import type { Checker, PairResult, Policy } from './checker.ts';
import { SchemaEquality } from './equality.ts';
import { findingsOf } from './rules.ts';
import { ANY_WRITER, narrowed, type Writer } from './writer.ts';

/** The work limit for one comparison. A step takes about a microsecond. */
const MAX_STEPS = 500_000;
/** Pairs at this nesting depth or deeper wait in a queue, because references can chain schemas deeply enough to overflow the stack. */
const QUEUED_FROM = 100;
const MAX_NESTING = 400;

/** A reader's subschema and a writer to compare, with the checker whose policy applies and the findings so far. */
interface ReaderWriterPair extends PairResult {
  readonly reader: Schema;
  readonly writer: Writer;
  readonly judge: Checker;
  /** The pairs whose result assumed that this one is compatible. They are checked again if it is not. */
  readonly dependents: Set<ReaderWriterPair>;
}

/** Lists the reasons why the reader may refuse what the writer writes. Throws INVALID_SCHEMA if the work limit is exceeded. */
export function jsonDifferences(reader: Schema, writer: Schema, policy: Policy): Difference[] {
  return new Comparison().run(reader, writer, policy);
}

class Comparison {
  readonly #pairs = new Map<string, ReaderWriterPair>();
  readonly #queue = new Set<ReaderWriterPair>();
  #current: ReaderWriterPair | undefined;
  #steps = 0;
  #nesting = 0;

  readonly #spend = (steps: number): void => {
    this.#steps += steps;
    if (this.#steps > MAX_STEPS) tooComplex(`takes more than ${MAX_STEPS} steps`);
  };
  readonly #equality = new SchemaEquality(this.#spend);

  /**
   * Compares the schemas. A pair is assumed to be compatible until the rules find otherwise. The pairs that relied on it are then checked
   * again, until nothing changes.
   */
  run(reader: Schema, writer: Schema, policy: Policy): Difference[] {
    const checker = this.#newChecker(policy, this.#newChecker('proven'));
    const root = this.#pair(reader, checker.writerOf([writer]), checker);
    for (const pair of this.#queue) {
      this.#queue.delete(pair);
      this.#evaluate(pair);
    }
    return this.#listed(root);
  }

  #newChecker(policy: Policy, prover?: Checker): Checker {
    const checker: Checker = {
      policy,
      get prover() {
        return prover ?? checker;
      },
      check: (reader, writer, step = '') => {
        if (writer.types === 0 || reader === EVERYTHING) return [];
        const below = this.#pair(reader, writer, checker);
        if (below.findings.length > 0) return [{ step, below }];
        if (this.#current !== undefined) below.dependents.add(this.#current);
        return [];
      },
      writerOf: (schemas) => narrowed(ANY_WRITER, schemas, this.#spend),
      areSame: (a, b) => this.#equality.holds(a, b),
      sketchOf: (schema) => this.#equality.sketchOf(schema),
      nested: (work) => this.#nested(work),
      spend: this.#spend,
    };
    return checker;
  }

  #pair(reader: Schema, writer: Writer, checker: Checker): ReaderWriterPair {
    const ids = [...writer.parts, ...writer.unions].map(({ id }) => id).sort();
    this.#spend(1 + ids.length);
    const key = `${checker.policy} ${reader.id} ${writer.types} ${ids.join()}`;
    const known = this.#pairs.get(key);
    if (known !== undefined) return known;
    const pair: ReaderWriterPair = { reader, writer, judge: checker, findings: [], dependents: new Set() };
    this.#pairs.set(key, pair);
    if (this.#nesting < QUEUED_FROM) this.#evaluate(pair);
    else this.#queue.add(pair);
    return pair;
  }

  #evaluate(pair: ReaderWriterPair): void {
    const outer = this.#current;
    this.#current = pair;
    const findings = this.#nested(() => findingsOf(pair.reader, pair.writer, pair.judge));
    this.#current = outer;
    if (findings.length === 0) return;
    pair.findings = findings;
    for (const believer of pair.dependents) this.#queue.add(believer);
    pair.dependents.clear();
  }

  #nested<T>(work: () => T): T {
    if (++this.#nesting > MAX_NESTING) tooComplex(`leads through more than ${MAX_NESTING} nested schemas`);
    const result = work();
    this.#nesting--;
    return result;
  }

  /** Lists each pair's findings once, at the shortest path to the pair. */
  #listed(root: PairResult): Difference[] {
    const differences = new Map<string, Difference>();
    const paths = new Map<PairResult, string>([[root, '#']]);
    for (const [verdict, above] of paths) {
      for (const finding of verdict.findings) {
        const path = above + finding.step;
        this.#spend(1 + path.length / 20);
        if ('kind' in finding)
          differences.set(path + finding.reason, { kind: finding.kind, path: path === '#' ? '#/' : path, reason: finding.reason });
        else paths.getOrInsert(finding.below, path);
      }
    }
    return [...differences.values()];
  }
}

function tooComplex(what: string): never {
  throw new FlotillaError('INVALID_SCHEMA', `Comparing the two schemas ${what}. Simplify them, or set the compatibility to NONE.`);
}
