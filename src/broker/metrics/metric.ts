/** A row of the table of metrics. */

import type { Observation } from './observation.ts';
import type { Sample } from './sample.ts';

/** The definition of a Prometheus metric. `read` computes its samples from the state of the broker, or of one feature, at one scrape. */
export interface Metric<State = Observation> {
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  readonly labels: readonly string[];
  readonly read: (now: State) => readonly Sample[];
}
