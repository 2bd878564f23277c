/** The sort keys that the plans of streaming queries, pull queries and views share. */
import type { Checked } from '../expressions/checked.ts';

export interface PlannedOrdering {
  readonly expression: Checked;
  readonly isDescending: boolean;
  readonly areNullsFirst: boolean;
}
