/** Translates the steps of a pull query into steps that work on changes. Both then give the same rows. */
import { InvariantError } from '../../../base/assert.ts';
import { shiftColumns } from '../../binding/fields.ts';
import type { Source } from '../../catalog/source.ts';
import type { Checked, Runtime } from '../../expressions/checked.ts';
import { literalOf } from '../../expressions/literals.ts';
import { split } from '../../relational/filters.ts';
import { indexesFrom, SINGLE } from '../../relational/step-builders.ts';
import type * as Pull from '../../relational/steps.ts';
import { BOOLEAN } from '../../types.ts';
import { lowerGroups, lowerSetOperation } from './aggregates.ts';
import { addFilter, addProjection, exchangeOf, keepFirstColumns, refuse } from './builders.ts';
import { addTemporalFilter, dependsOnClock } from './clock.ts';
import type { Lowering } from './context.ts';
import type { ScanStep, ViewStep } from './steps.ts';
import { hasSubquery, joinSubqueries } from './subqueries.ts';
import { lowerDistinct, lowerLimit, lowerRanking } from './top-n.ts';

/** The state of the translation of one query. */
export class QueryLowering implements Lowering {
  readonly subqueries: ReadonlyMap<string, Pull.Subquery>;
  readonly runtime: Runtime;
  reliesOnViewKeys = false;
  readonly #firstScan: Pull.ScanStep;
  #names = 0;

  /** `firstScan` is any scan of the query. */
  constructor(subqueries: Iterable<Pull.Subquery>, runtime: Runtime, firstScan: Pull.ScanStep) {
    this.subqueries = new Map(Array.from(subqueries, (subquery) => [subquery.name, subquery]));
    this.runtime = runtime;
    this.#firstScan = firstScan;
  }

  nameOf(kind: string): string {
    return `${kind}-${++this.#names}`;
  }

  lower(step: Pull.Step): ViewStep {
    switch (step.kind) {
      case 'scan':
        return this.filter(this.#scan(step), step.conditions);
      case 'single':
        return this.#singleRow();
      case 'values':
        return { kind: 'expand', input: this.lower(SINGLE), rows: step.rows, width: step.width };
      case 'filter':
        return step.input.kind === 'over'
          ? lowerRanking(step.input, step.conditions, this)
          : this.filter(this.lower(step.input), step.conditions);
      case 'project':
        return this.project(this.lower(step.input), step.items);
      case 'explode':
        return { kind: 'explode', input: this.lower(step.input), calls: step.calls, width: step.width };
      case 'lateral':
        return this.#lateral(step);
      case 'windows':
        return { kind: 'windows', input: this.lower(step.input), time: step.time, spans: step.spans, width: step.width };
      case 'sessions': {
        const { time, gapMs, width } = step;
        const exchange = exchangeOf(this.lower(step.input), step.keys);
        return { kind: 'sessions', name: this.nameOf('sessions'), exchange, time, gapMs, showsEnd: true, width };
      }
      case 'join':
        return this.#join(step);
      case 'set':
        return lowerSetOperation(step, this);
      case 'group':
        return lowerGroups(step, this);
      case 'distinct':
        return lowerDistinct(step, this);
      case 'over':
        return lowerRanking(step, [], this);
      case 'limit':
        return lowerLimit(step, this);
      case 'sort':
        // The rows of a view have no order.
        return this.lower(step.input);
      case 'apply':
        throw new InvariantError('a view is planned before its subqueries are decorrelated');
    }
  }

  filter(input: ViewStep, conditions: readonly Checked[]): ViewStep {
    const [withSubqueries, others] = split(conditions, (condition) => hasSubquery(condition, this));
    const [temporal, plain] = split(others, dependsOnClock);
    const filtered = addTemporalFilter(addFilter(input, plain), temporal, this);
    if (withSubqueries.length === 0) return filtered;
    const joined = joinSubqueries(filtered, withSubqueries, this);
    return keepFirstColumns(this.filter(joined.step, joined.expressions), input.width);
  }

  project(input: ViewStep, items: readonly Checked[]): ViewStep {
    const { step, expressions } = joinSubqueries(input, items, this);
    return addProjection(step, expressions);
  }

  #scan({ source, partitions, width }: Pull.ScanStep): ScanStep {
    const table = source.kind === 'TABLE' ? { name: this.nameOf('table'), remembersDeletes: partitions > 1 } : undefined;
    return { ...scanOfRecords(source, width), table };
  }

  /** Returns a step with one row without columns. Every task needs an input topic, so it is the only group of an input without rows. */
  #singleRow(): ViewStep {
    const { source, width } = this.#firstScan;
    const noRows = addFilter(scanOfRecords(source, width), [literalOf(false, BOOLEAN)]);
    const exchange = exchangeOf(noRows, []);
    return { kind: 'aggregate', name: this.nameOf('constant'), exchange, aggregates: [], permanentGroups: [[]], width: 0 };
  }

  #lateral({ input, calls, items, conditions, width }: Pull.LateralStep): ViewStep {
    if (items === undefined) refuse('a LATERAL subquery', 'Write a JOIN, and choose the first rows of each key with ROW_NUMBER().');
    return { kind: 'lateral', input: this.lower(input), calls, items, conditions, width };
  }

  #join({ type, left, right, conditions, within, width }: Pull.JoinStep): ViewStep {
    if (within !== undefined) refuse('WITHIN', "Compare the times in ON, as in b.at BETWEEN a.at AND a.at + INTERVAL '1 hour'.");
    // A condition with a subquery or the clock needs state of its own, so it becomes a filter above an inner join.
    const needsState = (condition: Checked) => type === 'inner' && (hasSubquery(condition, this) || dependsOnClock(condition));
    const equalities = left.keys.map((key, at): Checked => {
      const rightKey = shiftColumns(right.keys[at] as Checked, left.input.width);
      return { kind: '=', type: BOOLEAN, args: [key, rightKey] };
    });
    const isKey = (_: Checked, at: number) => !needsState(equalities[at] as Checked);
    const [later, own] = split(conditions, needsState);
    const sides = {
      left: exchangeOf(this.lower(left.input), left.keys.filter(isKey)),
      right: exchangeOf(this.lower(right.input), right.keys.filter(isKey)),
    };
    const join: ViewStep = { kind: 'join', name: this.nameOf('join'), type, ...sides, conditions: own, width };
    return this.filter(join, [...equalities.filter(needsState), ...later]);
  }
}

function scanOfRecords(source: Source, width: number): ScanStep {
  return { kind: 'scan', source, needed: indexesFrom(0, width), width };
}
