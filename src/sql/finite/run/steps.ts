/** Runs a plan. Each step pulls batches from its inputs, so nothing is read before it is asked for. */
import { throwIfAborted } from '../../../base/abort.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { Identity } from '../../expressions/compare.ts';
import { compileItem } from '../../expressions/compile.ts';
import type { ScalarBody, SqlFunction } from '../../functions/definition.ts';
import { compileExplosion, compileRow } from '../../topology/evaluation.ts';
import type { Row, Value } from '../../types.ts';
import { matchIdentityOf, tupleIdentityOf } from '../identities.ts';
import { expressionsOf, type LimitStep, type Plan, type Step, type Subquery, type UnaryStep } from '../plan/steps.ts';
import { type Batches, CLOCK_COST, costOf, drive, type Execution, type Operator, type Work } from './execution.ts';
import { Grouping } from './groups.ts';
import { Join } from './joins.ts';
import { Over } from './over.ts';
import { scan } from './scans.ts';
import { ENTRY_BYTES, sizeOf } from './sizes.ts';
import { Sort } from './sort.ts';

/** Whoever gets a batch may turn it into one text. */
const MAX_BATCH_BYTES = 1024 * 1024;
/** A step asks its input for a batch in a nested call, and a plan may have thousands of steps. */
const STEPS_PER_STACK = 100;
const DISTINCT_ADVICE = 'DISTINCT holds each different row. Select fewer columns, or add WHERE or LIMIT.';
const IN_ADVICE = 'IN holds each different value of its subquery. Add WHERE to the subquery.';

export async function* runPlan({ root, subqueries }: Plan, run: Execution): Batches {
  throwIfAborted(run.signal);
  if (subqueries.length > 0) {
    const functions = new Map(run.runtime.functions);
    run.setFunctions(functions);
    for (const subquery of subqueries) functions.set(subquery.name, functionOf(subquery.name, await resultOf(subquery, run)));
  }
  for await (const rows of rowsOf(root, run)) {
    for (let at = 0; at < rows.length; ) {
      const start = at;
      for (let bytes = 0; at < rows.length && bytes < MAX_BATCH_BYTES; at++) bytes += sizeOf(rows[at]);
      throwIfAborted(run.signal);
      yield at - start === rows.length ? rows : rows.slice(start, at);
    }
  }
  // A source that was stopped must not pass for one that has ended.
  throwIfAborted(run.signal);
}

function rowsOf(step: Step, run: Execution, depth = 0): Batches {
  if (depth === STEPS_PER_STACK) return unwound(() => rowsOf(step, run));
  const inputOf = (input: Step) => rowsOf(input, run, depth + 1);
  switch (step.kind) {
    case 'single':
      return run.batchesOf([[]].values(), 1);
    case 'scan':
      return scan(step, run);
    case 'join':
      return new Join(step, run).rows(inputOf(step.left.input), inputOf(step.right.input));
    case 'limit':
      return limit(inputOf(step.input), step);
    default:
      return drive(inputOf(step.input), operatorOf(step, run), run);
  }
}

/** Asks for each batch from a new task, and so with an empty stack. */
async function* unwound(open: () => Batches): Batches {
  await Promise.resolve();
  for await (const rows of open()) {
    yield rows;
    await Promise.resolve();
  }
}

function operatorOf(step: Exclude<UnaryStep, LimitStep>, run: Execution): Operator {
  const cost = costOf(expressionsOf(step));
  switch (step.kind) {
    case 'filter': {
      const test = run.testOf(step.conditions);
      return forEachRow(cost, (row) => (test(row) ? row : undefined));
    }
    case 'project':
      return forEachRow(cost, compileRow(step.items, run.runtime));
    case 'distinct': {
      const [identity, seen] = [tupleIdentityOf(step.keys.map(({ type }) => type)), new Set<Identity>()];
      return forEachRow(cost, (row) => (isAdded(seen, identity(row), DISTINCT_ADVICE, run) ? row : undefined));
    }
    case 'explode': {
      const explode = compileExplosion(step.calls, run.runtime);
      function* take(rows: readonly Row[]): Work {
        for (const row of rows) {
          run.spend(cost);
          yield* explode(row);
          yield;
        }
      }
      return { cost: Math.min(step.width, CLOCK_COST), take };
    }
    case 'group':
      return new Grouping(step, run);
    case 'over':
      return new Over(step, run);
    case 'sort':
      return new Sort(step, run);
  }
}

function forEachRow(cost: number, change: (row: Row) => Row | undefined): Operator {
  return { cost, take: (rows) => mapped(rows, change) };
}

function* mapped(rows: readonly Row[], change: (row: Row) => Row | undefined): Work {
  for (const row of rows) yield change(row);
}

function isAdded(seen: Set<Identity>, identity: Identity, advice: string, run: Execution): boolean {
  if (seen.has(identity)) return false;
  run.hold(ENTRY_BYTES + sizeOf(identity), advice);
  seen.add(identity);
  return true;
}

async function* limit(input: Batches, { offset, count }: LimitStep): Batches {
  if (count === 0) return;
  let seen = 0;
  let last: Row[] = [];
  for await (const rows of input) {
    const kept = rows.slice(Math.max(0, offset - seen), offset + count - seen);
    seen += rows.length;
    if (seen >= offset + count) {
      last = kept;
      break;
    }
    if (kept.length > 0) yield kept;
  }
  // The input is closed first, so that a slow reader does not keep it open.
  if (last.length > 0) yield last;
}

/** Runs a subquery, and returns the function that stands for it. */
async function resultOf({ kind, root, value }: Subquery, run: Execution): Promise<ScalarBody> {
  const evaluate = compileItem(value, run.runtime);
  if (kind === 'inQuery') {
    const [identity, seen] = [matchIdentityOf([value.type]), new Set<Identity>()];
    const add = (row: Row) => void isAdded(seen, identity([evaluate(row)]), IN_ADVICE, run);
    for await (const _ of drive(rowsOf(root, run), forEachRow(costOf([value]), add), run));
    seen.delete(null);
    return (operand: Value) => seen.has(identity([operand]));
  }
  const values: Value[] = [];
  for await (const rows of rowsOf(root, run)) values.push(...rows.map(evaluate));
  if (values.length > 1)
    throw new FlotillaError('QUERY_FAILED', 'A subquery that stands for one value gave several rows. Add LIMIT 1 to it, or use IN.');
  const result = values[0] ?? (kind === 'exists' ? false : null);
  run.hold(sizeOf(result), 'The value of a subquery is held. Make it smaller.');
  return () => result;
}

function functionOf(name: string, body: ScalarBody): SqlFunction {
  return { kind: 'scalar', name, doc: '', category: '', overloads: [{ signature: '', takesNulls: true, create: () => body }] };
}
