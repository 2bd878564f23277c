/** Decides when the steps that copy a windowed aggregate's rows let them go. */
import { DAY_MS } from '../../java/calendar.ts';
import type { Checked } from '../expressions/checked.ts';
import { inputsOf, type Step } from './steps.ts';

/**
 * Returns how long after a window's end a copy of its row is kept, or undefined if the step's rows are not windows of an aggregate.
 *
 * A copy cannot leave when its original does: with EMIT FINAL that may be at once, before the rows that it must meet have come.
 * It stays a day at least, because those rows come from other partitions, which may lag.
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

/** Whether rows of the step that agree in the expression have windows with the same end. */
export function fixesEnd(step: Step, checked: Checked | undefined): boolean {
  if (checked?.kind !== 'column') return false;
  const { index } = checked;
  switch (step.kind) {
    case 'aggregate':
      return (
        step.window !== undefined && (index === step.keys.length + 1 || (index === step.keys.length && step.window.kind !== 'SESSION'))
      );
    case 'project':
      return fixesEnd(step.input, step.items[index]);
    case 'filter':
      return fixesEnd(step.input, checked);
    case 'join': {
      const { left, right } = step;
      return index < left.width ? fixesEnd(left.input, checked) : fixesEnd(right.input, { ...checked, index: index - left.width });
    }
    default:
      return false;
  }
}
