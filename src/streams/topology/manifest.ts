/**
 * Builds an application's manifest, which is the stored description of its topology, stores and topics. It also finds the edits of a
 * topology that would lose state.
 */
import { many } from '../../base/format-value.ts';
import type { Manifest, ManifestStep } from '../../contracts/streams-state.ts';
import { topicMirror } from './node.ts';
import type { Plan } from './plan.ts';

/**
 * The current format version of manifests and state. Format 2 has watermarks in repartition topics, and records which partitioner placed
 * each store's keys. Its rows may keep a JSON key's original bytes.
 */
export const FORMAT = 2;
/** Matches the suffixes that a step adds to its name for its further stores and topics. */
const SUFFIX = /-(?:left|right|\d+|subscriptions|subscribers|answers)$/;

export function buildManifest(plan: Plan, revision?: number, stored?: Manifest): Manifest {
  const { topology, subtopologies, repartitions, timing } = plan;
  const stores = subtopologies.flatMap(({ stores: own, partitions, partitioner }) =>
    own.map(({ name, layout }) => [name, { layout, partitions, partitioner }]),
  );
  return {
    format: FORMAT,
    firstFormat: stored?.firstFormat ?? stored?.format ?? FORMAT,
    revision,
    stores: Object.fromEntries(stores),
    repartitions: Object.fromEntries(repartitions.map((topic) => [topic, plan.partitions.get(topic) ?? 0])),
    pieces: subtopologies.map(({ name, partitions, partitioner, inputs }) => ({
      name,
      partitions,
      partitioner,
      inputs: inputs.map(({ topic }) => topic),
    })),
    stages: timing.stages,
    feedback: repartitions.filter((topic) => timing.ofTopic(topic).isFeedback),
    loaded: plan.loaded,
    steps: topology.nodes.map(({ kind, name, parents, tables, source, sink, global }) => ({
      kind,
      name,
      parents: parents.map(({ index }) => index),
      tables: tables?.map(({ index }) => index),
      topic: source?.topic ?? sink ?? global,
    })),
  };
}

/**
 * Returns whether two manifests describe the same topology. They may still differ in partition counts, and in which inputs are read through
 * a repartitioned copy.
 */
export function hasSameSteps(one: Manifest, other: Manifest): boolean {
  return JSON.stringify(one.steps) === JSON.stringify(other.steps);
}

/** Returns one message for each reason why the plan cannot continue with the state that `stored` describes. */
export function findConflicts(stored: Manifest, plan: Plan, drop: readonly string[]): string[] {
  const { application, nodes } = plan.topology;
  const next = buildManifest(plan);
  if (stored.format > FORMAT) return ['Its state was written by a newer release of Flotilla.'];
  const conflicts: string[] = [];
  const stores = new Map(Object.entries(next.stores));
  const isDropped = (name: string) => drop.includes(name) || drop.includes(name.replace(SUFFIX, ''));
  const anew = 'Give the step a new name, and list the old one in drop.';
  for (const [name, was] of Object.entries(stored.stores)) {
    const now = stores.get(name);
    if (now === undefined && !isDropped(name)) conflicts.push(`The step '${name}' is gone. To discard its state, list it in drop.`);
    else if (now !== undefined && now.layout !== was.layout)
      conflicts.push(`The step '${name}' was "${was.layout}" and is now "${now.layout}". ${anew}`);
    else if (now !== undefined && now.partitions !== was.partitions)
      conflicts.push(`The state of '${name}' has ${many(was.partitions, 'partition')}, but its topics now have ${now.partitions}. ${anew}`);
    else if (now !== undefined && now.partitioner !== (was.partitioner ?? now.partitioner))
      conflicts.push(`The keys of '${name}' lie in other partitions than those of the steps that it now runs with. ${anew}`);
  }
  for (const [topic, was] of Object.entries(stored.repartitions)) {
    const name = topic.slice(application.length + 1, topic.lastIndexOf('-'));
    const now = next.repartitions[topic];
    if (now === undefined && !isDropped(name) && !(name in stored.stores && !stores.has(name)))
      conflicts.push(`Nothing reads ${topic} any more. To discard the records that wait there, list '${name}' in drop.`);
    else if (now !== undefined && now !== was && !stores.has(name))
      conflicts.push(`${topic} has ${many(was, 'partition')}, but now needs ${now}. ${anew}`);
  }
  const existing = new Set([...Object.keys(stored.stores), ...stored.pieces.flatMap(({ inputs }) => inputs.map(topicMirror))]);
  for (const { name = '', mirrors = [] } of nodes) {
    const missed = existing.has(name) ? undefined : mirrors.find((mirrored) => existing.has(mirrored));
    if (missed !== undefined)
      conflicts.push(
        `The step '${name}' is new, so it would lack the rows that ${missed} has so far. Run flotilla streams reset, or give the application a new name.`,
      );
  }
  return [...conflicts, ...findNewRepartitions(stored, next), ...findUnknownPartitioners(stored, plan)];
}

/**
 * Finds the stores whose records would pass through a new repartition topic. That may encode their keys differently, and send them to other
 * partitions than their state.
 */
function findNewRepartitions(stored: Manifest, next: Manifest): string[] {
  const topicsBefore = ({ steps }: Manifest, store: string) => {
    const topicsOf = ({ kind, topic = '', parents }: ManifestStep): string[] =>
      kind === 'source' ? [topic] : parents.flatMap((parent) => topicsOf(steps[parent] as ManifestStep));
    return steps.filter(({ kind, name }) => name === store && kind !== 'repartition').flatMap(topicsOf);
  };
  return Object.keys(stored.stores).flatMap((name) => {
    const was = topicsBefore(stored, name);
    const now = topicsBefore(next, name);
    const added = now.find((topic) => !was.includes(topic) && Object.hasOwn(next.repartitions, topic));
    if (added === undefined || was.every((topic) => now.includes(topic))) return [];
    return `The records of '${name}' would now pass through ${added}, and could miss their state. Misplaced keys need no repartition, because the application moves them itself. For new keys, give the step a new name and list the old one in drop.`;
  });
}

/**
 * Returns a conflict message for each input that would now be copied to a topic with another partition count, although the partitioner of
 * its state is unknown. Its keys could then miss their state.
 */
function findUnknownPartitioners(stored: Manifest, { subtopologies, partitions }: Plan): string[] {
  const read = stored.pieces.flatMap(({ inputs }) => inputs);
  return subtopologies.flatMap(({ partitioner, inputs }) =>
    inputs.flatMap(({ topic, copyOf = '' }) =>
      partitioner === 'unknown' && read.includes(copyOf) && !read.includes(topic) && partitions.get(copyOf) !== partitions.get(topic)
        ? `The partitions of ${copyOf} have changed, and its state lies where an unknown partitioner put it. Compute it again: run flotilla streams reset, or in SQL create the query anew.`
        : [],
    ),
  );
}
