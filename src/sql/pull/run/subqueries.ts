/** Runs the subqueries of expressions and of LATERAL, and offers their results as functions. See `src/sql/relational/decorrelation.ts`. */
import { must } from '../../../base/assert.ts';
import { compileRow } from '../../execution/evaluation.ts';
import type { Identity } from '../../expressions/compare.ts';
import type { ScalarBody, SqlFunction } from '../../functions/definition.ts';
import { CORRELATED, PARAMETER } from '../../relational/correlation.ts';
import { inputsOf } from '../../relational/step-builders.ts';
import type { ApplyStep, JoinStep, Step, Subquery } from '../../relational/steps.ts';
import type { Row, Value } from '../../types.ts';
import { exactIdentityOf } from '../identities.ts';
import { type Batches, CLOCK_COST, consume, costOf, type Execution } from './execution.ts';
import { HashJoin } from './joins.ts';
import { ENTRY_BYTES, sizeOf } from './sizes.ts';
import { createResult, type SubqueryResult } from './subquery-results.ts';

/** The cached results of a correlated subquery, keyed by the values of the outer columns (parameters) that it uses. */
interface ResultCache {
  readonly subquery: Subquery;
  readonly identity: (args: Row) => Identity;
  readonly results: Map<Identity, SubqueryResult>;
  /** When the cache exceeds this size, it is emptied as soon as it has no readers. */
  maxBytes: number;
  bytes: number;
  /** The number of steps that may still ask for one of the results. */
  readers: number;
  /** The values of the parameters in the present run. */
  args: Row;
}

/**
 * The base size limit of a subquery's result cache. The size of the subquery's hash tables is added to it, so that a few large results do
 * not evict each other.
 */
const CACHE_BYTES = 1024 * 1024;
/** The estimated size of an empty result, which consists of closures. */
const RESULT_BYTES = 400;
const IN_ADVICE = 'IN holds each different value of its subquery. Add WHERE to the subquery.';
const ADVICE = 'The value of a subquery is held. Make it smaller.';

/**
 * Runs the subqueries of one execution of a pull query. Call `prepare` first: it runs each uncorrelated subquery, and builds the hash
 * tables that all runs of a correlated one share. After that, `apply` runs a correlated subquery for each new combination of outer values
 * and caches the result. A cache is never emptied while a step may still read from it.
 */
export class Subqueries {
  readonly #run: Execution;
  readonly #rowsOf: (step: Step) => Batches;
  readonly #joins = new Map<JoinStep, HashJoin>();
  readonly #caches = new Map<string, ResultCache>();
  #cachedBytes = 0;

  constructor(run: Execution, rowsOf: (step: Step) => Batches) {
    this.#run = run;
    this.#rowsOf = rowsOf;
  }

  /** Reads all sources of the subqueries, one after another, and defines the functions through which expressions get their results. */
  async prepare(subqueries: readonly Subquery[]): Promise<void> {
    const run = this.#run;
    const functions = new Map(run.runtime.functions);
    const define = (name: string, signature: string, body: ScalarBody) => functions.set(name, functionOf(name, signature, body));
    run.setFunctions(functions);
    for (const subquery of subqueries) {
      const { name, parameters, root } = subquery;
      if (parameters.length === 0) {
        const { result } = await this.#runSubquery(subquery);
        define(name, '', (...operands: Row) => result.answer(operands));
        continue;
      }
      const identity = exactIdentityOf(parameters.map(({ type }) => type));
      const cache: ResultCache = { subquery, identity, results: new Map(), maxBytes: CACHE_BYTES, bytes: 0, readers: 0, args: [] };
      this.#caches.set(name, cache);
      for (const [at, parameter] of parameters.entries()) define(parameter.name, PARAMETER, () => cache.args[at] as Value);
      define(name, CORRELATED, (...args: Row) =>
        must(cache.results.get(identity(args)), 'a subquery has not run for its row').answer(args.slice(parameters.length)),
      );
      const before = this.#stepBytes;
      await this.#buildSharedJoins(root);
      cache.maxBytes += this.#stepBytes - before;
    }
  }

  sharedJoin(step: JoinStep): HashJoin {
    return must(this.#joins.get(step), 'a shared join was not built');
  }

  /**
   * Runs the step's subqueries for each row, and passes the rows on. A batch is split when its results fill a cache, so that the cache can
   * be emptied.
   */
  async *apply(input: Batches, { calls, keepsResults }: ApplyStep): Batches {
    const uses = calls.map(({ name, args }) => ({
      cache: this.#caches.get(name) as ResultCache,
      argsOf: compileRow(args, this.#run.runtime),
    }));
    const caches = uses.map(({ cache }) => cache);
    const isFull = ({ bytes, maxBytes, readers }: ResultCache) => bytes > maxBytes && readers === 0;
    for await (const rows of input) {
      for (let at = 0; at < rows.length;) {
        const start = at;
        for (const cache of caches) if (isFull(cache)) this.#empty(cache);
        do {
          const row = rows[at++] as Row;
          for (const { cache, argsOf } of uses) {
            const args = argsOf(row);
            const key = cache.identity(args);
            if (!cache.results.has(key)) await this.#runFor(cache, key, args);
          }
        } while (at < rows.length && !caches.some(isFull));
        for (const cache of caches) cache.readers++;
        try {
          yield rows.slice(start, at);
        } finally {
          if (!keepsResults) for (const cache of caches) cache.readers--;
        }
      }
    }
  }

  /** The bytes that the query holds outside the caches. */
  get #stepBytes(): number {
    return this.#run.heldBytes - this.#cachedBytes;
  }

  async #buildSharedJoins(root: Step): Promise<void> {
    const steps = [root];
    for (const step of steps) {
      steps.push(...inputsOf(step));
      if (step.kind !== 'join' || !step.isShared) continue;
      const join = new HashJoin(step, this.#run);
      this.#joins.set(step, join);
      await join.build(this.#rowsOf(step.right.input));
    }
  }

  async #runFor(cache: ResultCache, key: Identity, args: Row): Promise<void> {
    cache.args = args;
    this.#run.spend(CLOCK_COST);
    const { result, bytes } = await this.#runSubquery(cache.subquery);
    const entryBytes = ENTRY_BYTES + RESULT_BYTES + sizeOf(key);
    this.#run.hold(entryBytes, ADVICE);
    cache.results.set(key, result);
    cache.bytes += bytes + entryBytes;
    this.#cachedBytes += bytes + entryBytes;
  }

  #empty(cache: ResultCache): void {
    this.#run.hold(-cache.bytes, ADVICE);
    this.#cachedBytes -= cache.bytes;
    cache.bytes = 0;
    cache.results.clear();
  }

  /**
   * Runs a subquery once, and then releases all memory that it charged except the result's. No other step runs meanwhile, so every charge
   * in between belongs to the subquery.
   */
  async #runSubquery(subquery: Subquery): Promise<{ result: SubqueryResult; bytes: number }> {
    const run = this.#run;
    const before = this.#stepBytes;
    const result = createResult(subquery, this.#stop);
    const valuesOf = compileRow(subquery.values, run.runtime);
    let bytes = 0;
    const add = (row: Row) => {
      const added = result.add(valuesOf(row));
      run.hold(added, subquery.kind === 'inQuery' ? IN_ADVICE : ADVICE);
      bytes += added;
    };
    await consume(this.#rowsOf(subquery.root), costOf(subquery.values), add, run);
    run.hold(before + bytes - this.#stepBytes, ADVICE);
    return { result, bytes };
  }

  readonly #stop: Execution['stop'] = (error) => this.#run.stop(error);
}

function functionOf(name: string, signature: string, body: ScalarBody): SqlFunction {
  return { kind: 'scalar', name, doc: '', category: '', overloads: [{ signature, takesNulls: true, create: () => body }] };
}
