/** Cuts a topology at its topics into sub-topologies, and decides how many tasks each has and where its keys lie. Pure. */
import { must } from '../../base/assert.ts';
import { type Manifest, type PartitionerName, streamsNames } from '../../contracts/streams-state.ts';
import { componentsOf } from './components.ts';
import { buildCopier, buildSorter } from './copies.ts';
import { loadableTopicsOf } from './lookups.ts';
import type { Loader, Node, Source, Topology } from './node.ts';
import { invalid } from './quantities.ts';
import type { Input, PlannedStore, Subtopology, SubtopologyGraph } from './subtopology.ts';
import { Timing, type TimingOptions } from './timing.ts';

/** A topology divided into sub-topologies, with their partition counts and the rules for their event time. */
export interface Plan extends SubtopologyGraph {
  readonly topology: Topology;
  readonly timing: Timing;
  /** See `Manifest.loaded`. */
  readonly loaded: Manifest['loaded'];
}

export interface TaskId {
  /** `SUBTOPOLOGY/PARTITION`. */
  readonly name: string;
  readonly subtopology: Subtopology;
  readonly partition: number;
}

/** The facts about the cluster and the stored state that a plan must fit. */
export interface PlanOptions extends TimingOptions {
  /** Returns the number of a topic's partitions, or undefined if it does not exist. It must know all of {@link userTopicsOf}. */
  countOf(topic: string): number | undefined;
  /**
   * The manifest of the last deploy. Its stores keep their partition counts, and the inputs that it read through a repartitioned copy keep
   * that copy.
   */
  readonly stored?: Manifest | undefined;
  /**
   * The input topics and time-ordered output topics whose keys were found not to match the partitions of their tasks. The plan sends their
   * records through an extra topic.
   */
  readonly misplaced?: ReadonlySet<string> | undefined;
  /** The end offsets of the tables that the application begins to read now. See `Manifest.loaded`. */
  readonly loaded?: Manifest['loaded'];
  /** The sampled partitioner of each store, by name. It is used only if the manifest has none. Default: murmur2. */
  readonly partitioners?: ReadonlyMap<string, PartitionerName> | undefined;
}

export function tasksOf({ subtopologies }: Plan): TaskId[] {
  return subtopologies.flatMap((subtopology) =>
    Array.from({ length: subtopology.partitions }, (_, partition) => ({
      name: `${subtopology.name}/${partition}`,
      subtopology,
      partition,
    })),
  );
}

export function readerOf({ subtopologies }: Plan, topic: string): Subtopology | undefined {
  return subtopologies.find(({ inputs }) => inputs.some((input) => input.topic === topic));
}

export function keeperOf({ subtopologies }: Plan, store: string): Subtopology | undefined {
  return subtopologies.find(({ stores }) => stores.some(({ name }) => name === store));
}

/** Returns the bytes that are hashed to choose the partition for a key of this input, or undefined if any partition will do. */
export function placedKeyOf({ decoders }: Input, key: Uint8Array | null): Uint8Array | undefined {
  if (key === null) return decoders.find(({ keylessKey }) => keylessKey !== undefined)?.keylessKey;
  for (const { partitionKeyOf } of decoders) if (partitionKeyOf !== undefined) return partitionKeyOf(key);
  return key;
}

/** Returns one loader for all sources of an input, or undefined if none needs one. */
export function loaderOf(decoders: readonly Source[]): Loader | undefined {
  const loaders = decoders.flatMap(({ load }) => load ?? []);
  return loaders.length <= 1 ? loaders[0] : (records, signal) => Promise.all(loaders.map((load) => load(records, signal)));
}

/** Returns the topics that the topology reads or writes, and that are not its own. */
export function userTopicsOf({ nodes, globals, repartitions }: Topology): string[] {
  const named = [...nodes.flatMap(({ source, sink }) => source?.topic ?? sink ?? []), ...globals.map(({ topic }) => topic)];
  return [...new Set(named)].filter((topic) => !repartitions.has(topic));
}

/**
 * Plans the topology. If its timing shows that further topics must be repartitioned, it plans again with those.
 * @throws FlotillaError STREAMS_INVALID_TOPOLOGY
 */
export function planOf(topology: Topology, options: PlanOptions): Plan {
  const draft = new Planner(topology, options).plan();
  const detours = draft.timing.detours();
  return detours.length === 0
    ? draft
    : new Planner(topology, { ...options, misplaced: new Set([...(options.misplaced ?? []), ...detours]) }).plan();
}

/**
 * Builds one plan. It makes a sub-topology for each group of connected nodes. Where needed, it adds sub-topologies that repartition an
 * input (copiers) or put an output in event-time order (sorters).
 */
class Planner {
  readonly #topology: Topology;
  readonly #options: PlanOptions;
  readonly #groups: readonly Node[][];
  readonly #subtopologies: Subtopology[] = [];
  readonly #partitions = new Map<string, number>();
  readonly #repartitions: string[];
  readonly #loaded: ReadonlyMap<string, readonly number[]>;

  constructor(topology: Topology, options: PlanOptions) {
    const { nodes } = topology;
    const sharingTopic = ({ source }: Node) => nodes.filter((other) => source !== undefined && other.source?.topic === source.topic);
    this.#topology = topology;
    this.#options = options;
    this.#groups = componentsOf(nodes, (node) => [...node.parents, ...(node.tables ?? []), ...sharingTopic(node)]);
    this.#repartitions = [...topology.repartitions.keys()];
    const loadable = loadableTopicsOf(topology);
    const loaded = Object.entries({ ...options.stored?.loaded, ...options.loaded });
    this.#loaded = new Map(loaded.filter(([topic]) => loadable.includes(topic)));
  }

  plan(): Plan {
    for (const nodes of this.#groups) this.#add(nodes);
    const cut = { subtopologies: this.#subtopologies, partitions: this.#partitions, repartitions: this.#repartitions };
    const loaded = this.#loaded.size === 0 ? undefined : Object.fromEntries(this.#loaded);
    return { ...cut, topology: this.#topology, loaded, timing: new Timing(cut, this.#options) };
  }

  #add(nodes: readonly Node[]): void {
    const { application } = this.#topology;
    const stores = nodes.flatMap(({ name = '', layout }) =>
      layout === undefined ? [] : { name, layout, changelog: streamsNames.changelog(application, name) },
    );
    const width = this.#widthOf(nodes, new Set());
    const inputs = topicsOf(nodes).map((topic) => this.#inputOf(topic, nodes, width));
    // Without state, the inputs need not have the same number of partitions.
    const partitions = Math.max(...inputs.map(({ topic }) => this.#partitions.get(topic) ?? 0));
    for (const { changelog } of stores) this.#partitions.set(changelog, partitions);
    const name = must(inputs.map(({ topic }) => topic).sort()[0], 'a sub-topology has a source');
    const outputs = new Map<Node, string>();
    const subtopology = { name, partitions, partitioner: this.#partitionerOf(stores, inputs), inputs, nodes, stores, outputs };
    this.#subtopologies.push(subtopology);
    for (const node of nodes) if (node.sink !== undefined) outputs.set(node, this.#outputOf(node, node.sink, subtopology));
  }

  /**
   * Plans one input. If a user's topic is not partitioned like the state, this adds a sub-topology that copies it to a repartition topic,
   * and returns that copy as the input.
   */
  #inputOf(topic: string, nodes: readonly Node[], width: number): Input {
    const { application, repartitions } = this.#topology;
    const { countOf, misplaced } = this.#options;
    const hasState = nodes.some(({ layout }) => layout !== undefined);
    const sources = nodes.filter(({ source }) => source?.topic === topic);
    const decoders = sources.flatMap(({ source }) => source ?? []);
    const input = {
      topic,
      sources,
      decoders,
      registryTopic: decoders[0]?.registryTopic,
      isKeyed: false,
      loadedEnds: this.#loaded.get(topic),
    };
    const widthOf = (own: string) => (hasState ? width : (repartitions.get(own) ?? this.#storedWidth(own) ?? width));
    if (repartitions.has(topic)) {
      this.#partitions.set(topic, widthOf(topic));
      return input;
    }
    const count = must(countOf(topic), 'the topic exists', topic);
    const copy = streamsNames.copy(application, topic);
    this.#partitions.set(topic, count);
    if ((count === width || !hasState) && !misplaced?.has(topic) && this.#storedWidth(copy) === undefined)
      return { ...input, isKeyed: nodes.some((node) => needsKeys(node) && isFedBy(node, topic)) };
    this.#subtopologies.push(buildCopier(input, count, copy));
    this.#partitions.set(copy, widthOf(copy));
    this.#repartitions.push(copy);
    const registryTopic = input.registryTopic && { ...input.registryTopic, name: copy };
    return { ...input, topic: copy, copyOf: topic, registryTopic, loadedEnds: undefined };
  }

  /**
   * Returns the topic that a sink node writes. If the sink must be in event-time order and several tasks would write one of its partitions,
   * this adds a sub-topology that merges their records, and returns the topic that it reads.
   */
  #outputOf(node: Node, topic: string, { partitions: tasks, partitioner }: Subtopology): string {
    if (node.ordered === undefined) return topic;
    const { countOf, misplaced } = this.#options;
    const count = must(countOf(topic), 'the topic exists', topic);
    const unsorted = streamsNames.merge(this.#topology.application);
    const storedWidth = this.#storedWidth(unsorted);
    const { keys } = node.ordered;
    const staysInTask = tasks === 1 || keys === 'none' || (keys === 'kept' && partitioner === 'murmur2');
    if (staysInTask && count % tasks === 0 && !misplaced?.has(topic) && storedWidth === undefined) return topic;
    this.#subtopologies.push(buildSorter(unsorted, storedWidth ?? count, topic, node.ordered));
    this.#partitions.set(unsorted, storedWidth ?? count);
    this.#repartitions.push(unsorted);
    return unsorted;
  }

  #storedWidth(topic: string): number | undefined {
    return this.#options.stored?.repartitions[topic];
  }

  #partitionerOf(stores: readonly PlannedStore[], inputs: readonly Input[]): PartitionerName {
    const { stored, partitioners } = this.#options;
    const ofState = stores.flatMap(({ name }) => stored?.stores[name]?.partitioner ?? []);
    // Existing repartition topics keep their partitioner, because unprocessed records may be waiting in them.
    const own = inputs.flatMap(({ topic }) => (this.#storedWidth(topic) === undefined ? [] : topic));
    const ofRecords = stored?.pieces.find((subtopology) => subtopology.inputs.some((topic) => own.includes(topic)))?.partitioner;
    return ofState[0] ?? ofRecords ?? stores.flatMap(({ name }) => partitioners?.get(name) ?? [])[0] ?? 'murmur2';
  }

  /**
   * Returns a sub-topology's partition count. That is the count that the user chose, or else the count that its state or its repartition
   * topics already have.
   *
   * A new sub-topology takes the highest count among its input tables or topics, so that these need not be repartitioned. Without such
   * inputs, it takes the count of the upstream sub-topologies.
   */
  #widthOf(nodes: readonly Node[], seen: Set<readonly Node[]>): number {
    if (seen.has(nodes)) return 0;
    seen.add(nodes);
    const { application, repartitions } = this.#topology;
    const { countOf, stored } = this.#options;
    const topics = topicsOf(nodes);
    const chosen = [...new Set(topics.flatMap((topic) => repartitions.get(topic) ?? []))];
    if (chosen.length > 1)
      throw invalid(
        `The topics ${topics.join(', ')} are read together, but were given ${chosen.join(' and ')} partitions. Choose one number.`,
      );
    const ofState = nodes.flatMap(({ name = '', layout }) => (layout === undefined ? [] : (stored?.stores[name]?.partitions ?? [])));
    const ofRecords = topics.flatMap((topic) => this.#storedWidth(topic) ?? this.#storedWidth(streamsNames.copy(application, topic)) ?? []);
    const fixed = chosen[0] ?? ofState[0] ?? ofRecords[0];
    if (fixed !== undefined) return fixed;
    const widest = (some: readonly string[]) => Math.max(0, ...some.map((topic) => countOf(topic) ?? 0));
    const tables = topicsOf(nodes.filter(({ source }) => source?.isTable));
    const users = topics.filter((topic) => !repartitions.has(topic));
    const writers = this.#groups.filter((group) => group.some(({ sink }) => sink !== undefined && topics.includes(sink)));
    return widest(tables) || widest(users) || widest(topics) || Math.max(0, ...writers.map((writer) => this.#widthOf(writer, seen)));
  }
}

function topicsOf(nodes: readonly Node[]): string[] {
  return [...new Set(nodes.flatMap(({ source }) => source?.topic ?? []))];
}

function needsKeys({ layout, tables, isAsync }: Node): boolean {
  return tables !== undefined || (layout !== undefined && isAsync !== true);
}

function isFedBy({ source, parents }: Node, topic: string): boolean {
  return source?.topic === topic || parents.some((parent) => isFedBy(parent, topic));
}
