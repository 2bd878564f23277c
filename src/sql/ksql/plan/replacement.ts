/** Decides whether CREATE OR REPLACE can keep a running query's state. */
import { kindOf, type Plan, type Step, stepsOf, withSteps } from './steps.ts';

/** Gives the steps of a replacing query the choices that the replaced query's state depends on, and that no statement spells out. */
export function inheritFrom<Root extends Step>(replaced: Plan, root: Root): Root {
  const earlier = new Map(stepsOf(replaced.root).flatMap((step) => ('name' in step ? [[step.name, step] as const] : [])));
  return withSteps(root, (step) => {
    const old = 'name' in step ? earlier.get(step.name) : undefined;
    if (step.kind === 'source' && old?.kind === 'source') return { ...step, loaded: old.loaded };
    return step.kind === 'aggregate' && old?.kind === 'aggregate'
      ? { ...step, isExact: old.isExact, moves: step.moves || old.moves }
      : step;
  });
}

/**
 * Compares two plans that can share their state. `changesInput` is true if they filter a stream differently before a step with state, and
 * `changesOutput` if they differ after the last such step.
 */
export function changesOf(old: Plan, next: Plan): { readonly changesInput: boolean; readonly changesOutput: boolean } {
  const partsOf = ({ root }: Plan) => {
    const output: unknown[] = [];
    let step = root;
    for (; step.kind === 'filter' || step.kind === 'project' || step.kind === 'explode' || step.kind === 'rekey'; step = step.input)
      output.push({ ...step, input: undefined });
    const filters = stepsOf(step).flatMap((each) => (each.kind === 'filter' ? each.condition : []));
    return { input: JSON.stringify(filters), output: JSON.stringify(output) };
  };
  const before = partsOf(old);
  const after = partsOf(next);
  return { changesInput: before.input !== after.input, changesOutput: before.output !== after.output };
}

/** Returns a fingerprint for each stateful step, by the step's name. Two plans can share a store if its fingerprints are equal. */
function stateFingerprints(step: Step, found = new Map<string, string>()): Map<string, string> {
  if (step.kind === 'aggregate' || step.kind === 'rank' || step.kind === 'join') {
    found.set(step.name, JSON.stringify(stateRelevantParts(step, step.kind !== 'aggregate')));
    return found;
  }
  if (step.kind === 'source') return step.source.kind === 'TABLE' ? found.set(step.name, step.source.topic) : found;
  return stateFingerprints(step.input, found);
}

/**
 * Returns the parts of a step and its inputs that affect stored state. `keepsRows` is true if a later step stores this step's rows, and not
 * only values that it computes from them.
 */
function stateRelevantParts(step: Step, keepsRows: boolean): unknown {
  switch (step.kind) {
    case 'source': {
      const { topic, kind, columns, timestamp } = step.source;
      return { topic, kind, timestamp, ...(keepsRows && { needed: step.needed, width: columns.length }) };
    }
    case 'filter':
      // A stream's filter may change, because the change affects only new rows. A table's filter may not: the new filter would retract rows
      // that the old one never added.
      return kindOf(step) === 'STREAM'
        ? stateRelevantParts(step.input, keepsRows)
        : { ...step, input: stateRelevantParts(step.input, keepsRows) };
    case 'join':
      return {
        ...step,
        keepMs: undefined,
        within: step.within && { ...step.within, isGraceImplied: undefined },
        left: { ...step.left, input: stateRelevantParts(step.left.input, true) },
        right: { ...step.right, input: stateRelevantParts(step.right.input, true) },
      };
    case 'aggregate': {
      const window = step.window && { ...step.window, isGraceImplied: undefined };
      return { ...step, window, input: stateRelevantParts(step.input, keepsRows) };
    }
    case 'rank':
      // Leaves `expiry` out of the comparison, as `keepMs` is for a join. Both are derived from the other fields, and older plans lack
      // them.
      return { ...step, expiry: undefined, input: stateRelevantParts(step.input, true) };
    default:
      return { ...step, input: stateRelevantParts(step.input, keepsRows) };
  }
}

const CHANGES: Readonly<Record<string, string>> = {
  aggregate: 'its aggregates, its GROUP BY, its WINDOW, or the rows that they are computed from',
  join: 'a join, or the columns that a join has stored',
  rank: 'its ranking, or the columns that the ranking has stored',
  table: 'the table that it reads',
};

/**
 * Returns the description of a change that makes the old plan's state unusable, or undefined if the new plan can continue from that state.
 */
export function stateLostBy(old: Plan, next: Plan): string | undefined {
  if (old.ttlMs !== next.ttlMs) return 'its TTL';
  const before = stateFingerprints(old.root);
  const after = stateFingerprints(next.root);
  const changed = [...before.keys(), ...after.keys()].find((name) => before.get(name) !== after.get(name));
  if (changed !== undefined) return CHANGES[changed.slice(0, changed.indexOf('-'))];
  const topicOf = (step: Step): string => (step.kind === 'source' ? step.source.topic : step.kind === 'join' ? '' : topicOf(step.input));
  return topicOf(old.root) === topicOf(next.root) ? undefined : 'the source that it reads';
}
