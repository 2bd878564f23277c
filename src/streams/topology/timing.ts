/**
 * Works out how event time flows through a plan: which inputs must be taken in order, and which watermarks bound each step. Pure. ADR 35
 * explains the rules.
 *
 * Items flow from parents to children, and through the topics between sub-topologies. That graph has no cycle, even where a sub-topology
 * reads what it has written.
 */
import { must } from '../../base/assert.ts';
import { byIdentity } from '../../base/cache.ts';
import { componentsOf } from './components.ts';
import type { Node } from './node.ts';
import type { Input, Subtopology, SubtopologyGraph } from './subtopology.ts';

/**
 * What can go wrong if a task processes later records of other partitions before a record of this input. The higher the risk, the longer a
 * task waits for the input.
 */
export const Risk = {
  NONE: 0,
  /** A result would differ from that of a replay. */
  ORDER: 1,
  /** The record may be late for a query that reads the output. */
  LATE_FOR_READERS: 2,
  /** The record may be late for a step of this topology. */
  LATE: 3,
} as const;

/** How a task must treat one input when it merges its inputs by event time. */
export interface InputTiming {
  /**
   * What can go wrong if the task processes later records of other inputs first: a value of {@link Risk}. A higher risk means a longer
   * wait.
   */
  readonly risk: number;
  /** The input's *time domain*. Inputs share one if their records meet in a step. A table that is only looked up has its own. */
  readonly domain: number;
  /** True if the input feeds a table that is looked up. Its records go first if watermarks tie. */
  readonly isTable: boolean;
  /**
   * True if the input only feeds tables that keep their versions, where a lookup finds the row of its time anyway. All records that the
   * input has then go before each lookup, so that a row with a later time cannot hide the rows behind it.
   */
  readonly readsAhead: boolean;
  /** True if the input's records depend on what its own sub-topology writes. Other inputs must not wait for it. */
  readonly isFeedback: boolean;
  /**
   * True if an upstream step holds records back until they are due. The input's writers may then write more although their sources are
   * idle.
   */
  readonly isHeld: boolean;
}

/** How a step's stream time follows from its watermark. */
export interface StepTiming {
  /** How far the step's time stays behind its watermark. */
  readonly lagMs: number;
  /**
   * If true, the step's time is always its watermark minus `lagMs`. Otherwise it is also limited to the highest timestamp that the step has
   * seen.
   */
  readonly followsWatermark: boolean;
}

/** The node that writes a topic between two sub-topologies. */
export interface RepartitionWriter {
  readonly subtopology: Subtopology;
  readonly node: Node;
  /** The inputs whose records reach the node. */
  readonly inputs: readonly Input[];
  /** The number of tasks that read one of those inputs, and so write the topic. */
  readonly tasks: number;
}

export interface TimingOptions {
  /**
   * For each user's topic, how far its timestamps may be behind the order of its records, because the query that writes it holds them back.
   */
  readonly delays?: ReadonlyMap<string, number> | undefined;
  /** True if the partitions of a topic are merged before they reach the tasks. */
  readonly isMerged?: boolean | undefined;
  /** True if a plan with one partition in every topic has Kafka's stream time, even where that makes the results of a step late. */
  readonly keepsKafkaTime?: boolean | undefined;
}

/** The event-time properties of a plan's inputs and steps. It is immutable, and most results are computed on demand and cached. */
export class Timing {
  /** False if every topic has one partition, and nothing delays the records of a window or a join. Steps then have Kafka's stream time. */
  readonly usesWatermarks: boolean;
  readonly #subtopologies: readonly Subtopology[];
  readonly #delays: TimingOptions['delays'];
  readonly #nodes: readonly Node[];
  /** The input of each source node. */
  readonly #inputs = new Map<Node, Input>();
  readonly #writers = new Map<string, RepartitionWriter>();
  readonly #domains: readonly (readonly Node[])[];

  constructor({ subtopologies, repartitions, partitions }: SubtopologyGraph, { delays, isMerged = false, keepsKafkaTime }: TimingOptions) {
    this.#subtopologies = subtopologies;
    this.#delays = delays;
    this.#nodes = subtopologies.flatMap(({ nodes }) => nodes);
    for (const subtopology of subtopologies) {
      for (const input of subtopology.inputs) for (const node of input.sources) this.#inputs.set(node, input);
      for (const [node, topic] of subtopology.outputs) {
        const inputs = this.#inputsBefore(node);
        const tasks = Math.max(...inputs.map((input) => partitions.get(input.topic) ?? 0));
        if (repartitions.includes(topic)) this.#writers.set(topic, { subtopology, node, inputs, tasks });
      }
    }
    const hasDelays = !keepsKafkaTime && this.#nodes.some((node) => node.time?.canBeLate && this.#isDelayed(node));
    this.usesWatermarks = isMerged || hasDelays || [...partitions.values()].some((count) => count > 1);
    const linksOf = (node: Node) => [
      ...(this.#risk(node) > Risk.NONE ? this.#before(node) : []),
      ...(this.#inputs.get(node)?.sources ?? []),
    ];
    this.#domains = componentsOf(this.#nodes, linksOf);
  }

  /** Returns the writer of a repartition topic, or undefined for a user's topic. */
  writerOf(topic: string): RepartitionWriter | undefined {
    return this.#writers.get(topic);
  }

  /** The repartition topics whose records carry watermarks, because their readers must process them in event-time order. */
  get orderedTopics(): string[] {
    return [...this.#writers].filter(([, { node }]) => this.#risk(node) > Risk.NONE).map(([topic]) => topic);
  }

  /** The input topics, grouped into stages. The first has the user's topics, and each later one is computed only from earlier stages. */
  get stages(): string[][] {
    const depthOf = ({ topic }: Input): number => Math.max(-1, ...(this.writerOf(topic)?.inputs.map(depthOf) ?? [])) + 1;
    const stages = Map.groupBy(new Set(this.#inputs.values()), depthOf);
    return [...stages].sort(([a], [b]) => a - b).map(([, inputs]) => inputs.map(({ topic }) => topic));
  }

  ofTopic(topic: string): InputTiming {
    const input = [...this.#inputs.values()].find((each) => each.topic === topic);
    return this.ofInput(must(input, 'a sub-topology reads the topic', topic));
  }

  readonly ofInput = byIdentity((input: Input): InputTiming => {
    const { topic, sources } = input;
    const risk = Math.max(...sources.map(this.#risk));
    const isTable = sources.some(this.#isLookedUp);
    const isFeedback = this.#dependsOn(topic, input, new Set());
    return {
      risk,
      domain: this.#domains.findIndex((nodes) => nodes.includes(sources[0] as Node)),
      isTable,
      readsAhead: isTable && !isFeedback && sources.every(this.#mayRunAhead),
      isFeedback,
      isHeld: risk > Risk.ORDER && sources.some(this.#isHeld),
    };
  });

  /** Returns how the step's time depends on its watermark, or undefined if it does not. */
  readonly ofStep = (node: Node): StepTiming | undefined => {
    if (node.time === undefined || !this.usesWatermarks) return undefined;
    const inputs = this.#inputsBefore(node);
    const merges = inputs.length > 1 || inputs.some(({ topic }) => this.#writers.has(topic));
    const isAwaited = this.#after(node).some((next) => this.#risk(next) > Risk.ORDER);
    return {
      lagMs: this.delayBefore(node) + (node.time.includesEnd ? 1 : 0),
      followsWatermark: node.time.holdsRecords === true && (merges || isAwaited) && !this.#isRetimed(node),
    };
  };

  /** Returns how many milliseconds the steps before the node can leave a record's timestamp behind its watermark. */
  readonly delayBefore = byIdentity((node: Node): number => {
    const given = this.#delays?.get(this.#inputs.get(node)?.topic ?? '') ?? 0;
    return Math.max(given, ...this.#before(node).map((parent) => this.delayBefore(parent) + (parent.time?.delayMs ?? 0)));
  });

  /**
   * Returns whether the node refuses timestamps far in the future. Stateful steps that use time refuse them, and so do the tables upstream
   * of such steps, whose rows would keep the timestamp. A repartition step upstream of such nodes refuses them too, because there the error
   * can still name the user's record.
   */
  readonly guardsTime = (node: Node): boolean => {
    if (node.kind !== 'repartition') return node.layout !== undefined && node.isAsync !== true && this.#usesTime(node);
    const readers = this.#after(node).flatMap(this.#after);
    return readers.length > 0 && readers.every(this.guardsTime);
  };

  /**
   * Returns the user's topics whose records must pass through an extra internal topic, because they are merged with records that a step
   * (such as a window) has held back until they were due.
   */
  detours(): string[] {
    return this.#subtopologies.flatMap(({ inputs, outputs, partitions }) => {
      // Find the user's topics whose records meet held-back records in a step. They must be read through a copy: held-back records are
      // released only when some task has seen a later time, and a task that waits for them cannot read ahead in its other inputs.
      const held = inputs.map(this.ofInput).filter(({ isHeld, isFeedback }) => isHeld && !isFeedback);
      const waits = (input: Input) => !this.#writers.has(input.topic) && held.some(({ domain }) => domain === this.ofInput(input).domain);
      // Find the time-ordered output topics that get held-back records. Their records must be merged in an extra topic first, because a
      // reader cannot tell a quiet partition from one whose task is holding records back.
      const sinks = [...outputs.keys()].filter((node) => partitions > 1 && node.ordered?.isTable === false && this.#isHeld(node));
      return [...inputs.filter(waits).map(({ topic }) => topic), ...sinks.flatMap(({ sink }) => sink ?? [])];
    });
  }

  readonly #before = (node: Node): readonly Node[] => {
    const writer = this.#writers.get(this.#inputs.get(node)?.topic ?? '');
    return writer === undefined ? node.parents : [writer.node];
  };

  readonly #after = byIdentity((node: Node): Node[] => this.#nodes.filter((other) => this.#before(other).includes(node)));

  readonly #inputsBefore = byIdentity((node: Node): Input[] => {
    const input = this.#inputs.get(node);
    return input === undefined ? [...new Set(node.parents.flatMap(this.#inputsBefore))] : [input];
  });

  readonly #risk = byIdentity((node: Node): number => {
    // Order matters for a table that is looked up. It also matters for a repartitioned copy of a user's topic, because the records of one
    // key may come from several of that topic's partitions.
    const keepsOrder = this.#isLookedUp(node) || this.#inputs.get(node)?.copyOf !== undefined;
    return Math.max(ownRisk(node), keepsOrder ? Risk.ORDER : Risk.NONE, ...this.#after(node).map(this.#risk));
  });

  readonly #isLookedUp = byIdentity(
    (node: Node): boolean => this.#nodes.some((other) => other.tables?.includes(node)) || this.#after(node).some(this.#isLookedUp),
  );

  /** Whether the node's records may be ahead of other inputs: they stay in their task, and meet those only in lookups by time. */
  readonly #mayRunAhead = byIdentity((node: Node): boolean => {
    const isAlone = node.parents.length <= 1 && node.tables === undefined && node.time === undefined && node.sink === undefined;
    const isReadByTime = this.#nodes.every(({ tables, historyMs }) => historyMs !== undefined || !tables?.includes(node));
    return isAlone && isReadByTime && this.#after(node).every(this.#mayRunAhead);
  });

  readonly #usesTime = byIdentity((node: Node): boolean => node.time !== undefined || this.#after(node).some(this.#usesTime));

  readonly #isRetimed = byIdentity((node: Node): boolean =>
    this.#before(node).some((parent) => parent.time?.setsTimestamps === true || this.#isRetimed(parent)),
  );

  /** Whether records can reach the node after later ones: by way of a step that delays them, an async call, or a loop. */
  readonly #isDelayed = byIdentity((node: Node): boolean => {
    const input = this.#inputs.get(node);
    if (this.delayBefore(node) > 0 || (input !== undefined && this.#dependsOn(input.topic, input, new Set()))) return true;
    return this.#before(node).some((parent) => parent.isAsync === true || this.#isDelayed(parent));
  });

  readonly #isHeld = byIdentity((node: Node): boolean =>
    this.#before(node).some((parent) => this.ofStep(parent)?.followsWatermark === true || this.#isHeld(parent)),
  );

  /** Returns whether the topic is written by the sub-topology that reads `input`, or by one that depends on that sub-topology's output. */
  #dependsOn(topic: string, input: Input, seen: Set<string>): boolean {
    if (seen.has(topic)) return false;
    seen.add(topic);
    return this.#writers.get(topic)?.subtopology.inputs.some((each) => each === input || this.#dependsOn(each.topic, input, seen)) ?? false;
  }
}

function ownRisk({ time, ordered, layout, tables, ignoresOrder }: Node): number {
  if (time?.canBeLate) return Risk.LATE;
  if (ordered !== undefined) return ordered.isTable ? Risk.ORDER : Risk.LATE_FOR_READERS;
  return time !== undefined || tables !== undefined || (layout !== undefined && ignoresOrder !== true) ? Risk.ORDER : Risk.NONE;
}
