/** Opens the partitions that a task reads, and checks that their keys belong to the task. */
import type { MergeInput } from '../merge/channel.ts';
import type { Exchange } from '../merge/exchange.ts';
import { PartitionInput } from '../merge/partition-input.ts';
import { RepartitionInput } from '../merge/repartition-input.ts';
import type { Cache } from '../state/store.ts';
import type { PendingLosses } from '../task/losses.ts';
import type { PartitionTime } from '../task/partition-time.ts';
import { InputLostError } from '../task/policy.ts';
import type { SourceRecord } from '../topology/node.ts';
import { partitionOf } from '../topology/partitioners.ts';
import { loaderOf, placedKeyOf, type TaskId } from '../topology/plan.ts';
import { StalePlanError } from '../topology/stale-plan.ts';
import type { Input } from '../topology/subtopology.ts';
import { Risk } from '../topology/timing.ts';
import { type Context, shareOf } from './context.ts';
import { PartitionReader } from './reader.ts';

/** The offset at which a task continues in one input. */
export interface InputStart {
  /** The index among the sub-topology's inputs. */
  readonly index: number;
  readonly topic: string;
  /** The committed offset. Undefined if nothing was committed yet. */
  readonly committed: number | undefined;
}

/** What an input needs from its task. */
interface InputOwner {
  readonly context: Context;
  readonly exchange: Exchange;
  readonly cache: Cache;
  readonly id: TaskId;
  readonly losses: PendingLosses;
  wake(): void;
}

/** One partition that a running task reads: its source for the merge, its committed offset and its counters. */
export class TaskInput implements InputStart {
  readonly index: number;
  readonly topic: string;
  readonly source: MergeInput;
  committed: number | undefined;
  records = 0;
  lost = 0;
  misplaced = 0;
  readonly #context: Context;
  readonly #id: TaskId;
  readonly #losses: PendingLosses;
  readonly #checksKeys: boolean;

  constructor(owner: InputOwner, { index, topic, committed }: InputStart, time: PartitionTime) {
    const { inputs, partitions, partitioner } = owner.id.subtopology;
    const input = inputs[index] as Input;
    this.index = index;
    this.topic = topic;
    this.committed = committed;
    this.#context = owner.context;
    this.#id = owner.id;
    this.#losses = owner.losses;
    this.#checksKeys = input.isKeyed && partitions > 1 && (partitioner !== 'unknown' || inputs.length > 1);
    this.source = this.#open(owner, input, time);
  }

  /**
   * Checks that the record's key belongs to this task's partition. Call it before the record is processed. @throws {@link StalePlanError}
   */
  checkKey({ key, offset }: SourceRecord): void {
    if (!this.#checksKeys) return;
    const { subtopology, partition } = this.#id;
    const placed = placedKeyOf(subtopology.inputs[this.index] as Input, key);
    if (placed === undefined || partitionOf(subtopology.partitioner, placed, subtopology.partitions) === partition) return;
    const { application, log } = this.#context;
    // The key is in the wrong partition. Normally the topology is then planned again, to repartition the topic. If the state's partitioner
    // is unknown, the key's state cannot be located, so the record is processed here. That is correct if all inputs use the same
    // partitioner.
    const canMove = subtopology.partitioner !== 'unknown';
    const advice = canMove
      ? "This key is not in its state's partition, so the topic's records pass through a copy from now on."
      : "This key is not where Kafka's Java client would put it. Unless all joined topics use the same partitioner, joins miss. After a reset, the application moves such keys itself.";
    if (canMove || this.misplaced++ === 0) log.warn('streams.key-misplaced', { application, topic: this.topic, partition, offset, advice });
    if (canMove) throw StalePlanError.misplaced(this.topic);
  }

  #open({ context, exchange, cache, id, wake }: InputOwner, input: Input, time: PartitionTime): MergeInput {
    const { client, environment, plan } = context;
    const { topic, registryTopic, decoders } = input;
    const { partition, subtopology } = id;
    const { ends, progress, completions } = exchange;
    const writer = plan.timing.writerOf(topic);
    const writers = writer && { name: writer.subtopology.name, tasks: writer.tasks };
    const timing = plan.timing.ofInput(input);
    const creditBytes = shareOf(context, 'fetched', subtopology.inputs.length);
    const onLost = writers === undefined ? this.#noteLoss : undefined;
    // If the topic was deleted and created again, plan the topology again instead of reading the new topic from its start. The topic may be
    // restored from a backup, with records that were already processed and with committed offsets.
    const onRecreated = () => {
      throw StalePlanError.recreated(topic);
    };
    const reading = { topic, partition, registryTopic, load: loaderOf(decoders), from: this.committed, onLost, onRecreated, creditBytes };
    const reader = new PartitionReader(client, environment, reading, wake);
    if (writers === undefined) return new PartitionInput({ topic, partition, timing, reader, ends, time });
    const taken = progress.ofReader(topic, partition)?.taken ?? [];
    if (timing.risk === Risk.NONE) return new PartitionInput({ topic, partition, timing, reader, ends, time, taken });
    return new RepartitionInput({
      topic,
      partition,
      timing,
      reader,
      writers,
      taken,
      memory: cache,
      budgetBytes: () => shareOf(context, 'waiting', subtopology.inputs.length),
      progressOf: (task) => progress.ofWriter(topic, task),
      completionOf: (task) => completions.of(topic, task),
    });
  }

  readonly #noteLoss = (from: number, to: number): void => {
    const { application, log, policies } = this.#context;
    if (policies.onError === 'fail') throw new InputLostError(application, { topic: this.topic, partition: this.#id.partition, from, to });
    const advice = 'These offsets were deleted before the application read them, so its results lack their records. Keep the topic longer.';
    this.lost += to - from;
    this.#losses.add('lost', { step: 'source', topic: this.topic, partition: this.#id.partition, offset: to - 1 }, undefined, to - from);
    log.warn('streams.input-lost', { application, topic: this.topic, partition: this.#id.partition, from, to, count: to - from, advice });
  };
}
