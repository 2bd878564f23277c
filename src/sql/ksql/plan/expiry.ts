/** Decides how long joins and ranks keep their copies of the rows of a windowed aggregate. */
import { DAY_MS } from '../../../java/calendar.ts';
import type { Checked } from '../../expressions/checked.ts';
import { inputsOf, type Step } from './steps.ts';

/**
 * Returns how long after a window's end a join or rank keeps its own copy of a windowed aggregate's row. Returns undefined if the step's
 * rows do not come from a windowed aggregate.
 *
 * The copy cannot expire together with the aggregate's row. With EMIT FINAL that row may expire at once, before the rows that it must be
 * joined or ranked with have arrived. A copy is kept for at least a day, because those rows come from other partitions, which may lag.
 */
export function keepMsOf(step: Step): number | undefined {
  if (step.kind === 'aggregate') {
    const { window } = step;
    return window && Math.max(DAY_MS, window.graceMs + window.keepMs + (window.kind === 'SESSION' ? window.sizeMs : 0));
  }
  if (step.kind === 'rank') return undefined;
  const spans = inputsOf(step).flatMap((input) => keepMsOf(input) ?? []);
  return spans.length === 0 ? undefined : Math.max(...spans);
}

/** Whether the expression determines the window's end: any two rows of the step with the same value have windows that end together. */
export function determinesWindowEnd(step: Step, checked: Checked | undefined): boolean {
  if (checked?.kind !== 'column') return false;
  const { index } = checked;
  switch (step.kind) {
    case 'aggregate':
      return (
        step.window !== undefined && (index === step.keys.length + 1 || (index === step.keys.length && step.window.kind !== 'SESSION'))
      );
    case 'project':
      return determinesWindowEnd(step.input, step.items[index]);
    case 'filter':
      return determinesWindowEnd(step.input, checked);
    case 'join': {
      const { left, right } = step;
      return index < left.width
        ? determinesWindowEnd(left.input, checked)
        : determinesWindowEnd(right.input, { ...checked, index: index - left.width });
    }
    default:
      return false;
  }
}
