/** Finds out whether a view's filter on the clock would drop the records that a topic has lost anyway. */

import { RowError } from '../../errors.ts';
import { RowDecoder } from '../../execution/records.ts';
import { compileCondition } from '../../expressions/compile.ts';
import type { PartitionRecords } from '../../pull/data.ts';
import { quietRuntimeOf } from '../../pull/run/execution.ts';
import { allOf } from '../../relational/filters.ts';
import type { StatementContext } from '../../statements/context.ts';
import type { Row } from '../../types.ts';
import { type ScanStep, type StatelessStep, stepsOf, type TemporalFilterStep, type ViewPlan, type ViewStep } from '../plan/steps.ts';
import { compileStep } from './stateless.ts';

/**
 * Whether the scan's rows reach an expiring filter before any state, and one of its topic's oldest records has aged out of that filter.
 * The topic then keeps its records for longer than the view does.
 */
export async function hasAgedOut(plan: ViewPlan, scan: ScanStep, context: StatementContext): Promise<boolean> {
  const { topics, signal } = context;
  const filter = stepsOf(plan.root).find(
    (step): step is TemporalFilterStep => step.kind === 'temporal-filter' && step.expires && chainTo(step.exchange.input)[0] === scan,
  );
  if (filter === undefined || scan.table !== undefined) return false;
  const runtime = quietRuntimeOf(context);
  const steps = (chainTo(filter.exchange.input).slice(1) as StatelessStep[]).map((step) => compileStep(step, runtime));
  const passesAt = (row: Row, nowMs: number) =>
    compileCondition(allOf(filter.conditions), { ...runtime, host: { ...runtime.host, wallMs: () => nowMs } })(row);
  const decoder = await RowDecoder.open(scan.source, scan.needed, topics.registry, signal);
  const isAged = (record: PartitionRecords['records'][number], partition: number) => {
    const { row } = decoder.decode(record, partition);
    let rows = row === null ? [] : [row];
    for (const rowsOf of steps) rows = rows.flatMap((each) => [...rowsOf(each)].filter((made) => made !== undefined));
    return rows.some((each) => passesAt(each, record.timestamp) && !passesAt(each, runtime.host.wallMs()));
  };
  for await (const { partition, records } of topics.oldestRecords?.(scan.source.topic) ?? []) {
    await decoder.load?.(records, signal);
    try {
      if (records.some((record) => isAged(record, partition))) return true;
    } catch (error) {
      // The view reports this record when it reads it.
      if (!(error instanceof RowError)) throw error;
    }
  }
  return false;
}

/** Returns the steps without state that end with this one, after the step that they begin from. */
function chainTo(step: ViewStep): ViewStep[] {
  return 'input' in step ? [...chainTo(step.input), step] : [step];
}
