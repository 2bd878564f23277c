/** What the parts of the translation from a pull query's steps to a view's steps share. `lowering.ts` implements it. */
import type { Checked, Runtime } from '../../expressions/checked.ts';
import type { Step, Subquery } from '../../relational/steps.ts';
import type { ViewStep } from './steps.ts';

export interface Lowering {
  /** The query's subqueries, by the names of the calls that stand for them. */
  readonly subqueries: ReadonlyMap<string, Subquery>;
  /** Evaluates constants. It reports no failures. */
  readonly runtime: Runtime;
  /** Set once the plan is only correct as long as the views that it reads keep their keys. */
  reliesOnViewKeys: boolean;
  /** Returns a new name for a state store. */
  nameOf(kind: string): string;
  /** Translates a step and its inputs. The result has the same columns. @throws SqlError */
  lower(step: Step): ViewStep;
  /** Adds a filter whose conditions may have subqueries, and may read the clock. */
  filter(input: ViewStep, conditions: readonly Checked[]): ViewStep;
  /** Adds a projection whose items may have subqueries. */
  project(input: ViewStep, items: readonly Checked[]): ViewStep;
}
