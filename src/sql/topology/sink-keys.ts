/** Tells from a plan whether its results have the key bytes by which their rows were given to tasks. */
import type { OrderedSink } from '../../streams/topology/node.ts';
import { columnsIn, type Source } from '../catalog/source.ts';
import type { Step } from '../plan/steps.ts';

/** A repartition writes a string in this way. It writes no other key as a user's topic would. */
const COMPUTED = 'KAFKA STRING';

export function sinkKeysOf(root: Step, sink: Source): OrderedSink['keys'] {
  if (columnsIn(sink, 'key').length === 0) return 'none';
  return placementOf(root) === encodingOf(sink) ? 'kept' : 'new';
}

/** Unlike the planner's comparison for joins, this may be too hopeful. The router checks each key, and adds a merge if one differs. */
function encodingOf(source: Source): string {
  return [source.key.format.name, ...columnsIn(source, 'key').map(({ type }) => type.kind)].join(' ');
}

/** Returns the encoding in which the step's keys choose their tasks, or undefined if they do not. */
function placementOf(step: Step): string | undefined {
  switch (step.kind) {
    case 'source':
      if (step.isPlaced) return encodingOf(step.source);
      return step.source.kind === 'TABLE' ? COMPUTED : undefined;
    case 'aggregate':
      return step.moves ? COMPUTED : placementOf(step.input);
    case 'join': {
      const staying = step.isForeign ? step.left : [step.left, step.right].find(({ moves }) => !moves);
      return staying === undefined ? COMPUTED : placementOf(staying.input);
    }
    case 'rekey':
    case 'rank':
      return undefined;
    default:
      return placementOf(step.input);
  }
}
