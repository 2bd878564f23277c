/** An operator's commands on a queue. Each runs at the leaders of the topic's partitions. */

import { FlotillaError } from '../../../base/errors.ts';
import { many } from '../../../base/format-value.ts';
import type { BrokerId } from '../../../base/ids.ts';
import { type Call, type CallLimits, withCallTimeout } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { failureOf } from '../../../broker/operations/failures.ts';
import { findLeader } from '../../../broker/operations/leaders.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import { utf8Size } from '../../../record/utf8.ts';
import { type DeadRecords, deadRecords, describeMirroredQueue, describeQueue, type QueueDescription } from '../description.ts';
import type { QueueHost } from '../host.ts';

export type { QueueDescription };

const MAX_LISTED = 1_000;
/** The dead records of one response may take about this many bytes. Later partitions are listed without their content. */
const MAX_LISTED_BYTES = 2 << 20;

export interface QueueCommand {
  readonly type: 'describe' | 'reset' | 'delete' | 'listDead' | 'retryDead' | 'discardDead';
  readonly groupId: string;
  readonly topic: string;
  /**
   * The partitions to run the command on. An empty list means all partitions. proto/flotilla/v1/queue.proto says what `offsets` means for
   * each command type.
   */
  readonly partitions: readonly { readonly partition: number; readonly offsets: readonly number[] }[];
  /** The most records that `listDead` returns for each partition. */
  readonly limit: number;
  /** `retryDead` and `discardDead` leave out the records that died after this time. */
  readonly diedUntilMs?: number | undefined;
}

/** The result of an operator's command on one partition of a queue. The fields of DeadRecords are set only for `listDead`. */
export interface CommandResult extends Partial<DeadRecords> {
  readonly partition: number;
  readonly error?: FlotillaError | undefined;
  /** The result of `describe`. Undefined if the group has no position on the partition. */
  readonly description?: QueueDescription | undefined;
  /**
   * Set by `describe` if the group has expired on the partition: the topic's partition count when the group began. See
   * QueueState.partitionCount.
   */
  readonly expiredPartitionCount?: number | undefined;
  /** The number of dead records that were retried or discarded. */
  readonly count?: number;
}

/**
 * What is needed to run an operator's command on a queue: this broker's queues (`host`), and a way to send the command to other leaders.
 */
export interface CommandContext {
  readonly broker: BrokerContext;
  readonly host: QueueHost;
  readonly others: { queueCommand(broker: BrokerId, command: QueueCommand, limits: CallLimits): Promise<readonly CommandResult[]> };
}

/**
 * Runs the command at each partition's leader, and returns the results in partition order. It checks no permissions.
 * @throws UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST.
 */
export async function runAtLeaders({ broker, host, others }: CommandContext, command: QueueCommand, call: Call): Promise<CommandResult[]> {
  const topicId = broker.partitions.topicIdOf(command.topic);
  const all = broker.metadata.image.topics.get(topicId)?.partitions ?? [];
  checkCommand(command, all.length);
  const targets = command.partitions.length > 0 ? command.partitions : all.map(({ partition }) => ({ partition, offsets: [] }));
  const elsewhere = new Map<BrokerId, QueueCommand['partitions'][number][]>();
  const results: Promise<readonly CommandResult[]>[] = [];
  const run = (partitions: QueueCommand['partitions'], work: (limits: CallLimits) => Promise<readonly CommandResult[]>) => {
    const failed = (error: unknown) => partitions.map(({ partition }) => ({ partition, error: failureOf(broker, error) }));
    results.push(withCallTimeout(broker, call, `a command on the queue of group ${command.groupId}`, work).catch(failed));
  };
  for (const target of targets) {
    const { partition, offsets } = target;
    try {
      const { here, there } = findLeader(broker, { topicId, partition }, call);
      if (here === undefined) elsewhere.getOrInsert(there, []).push(target);
      else run([target], async ({ signal }) => [{ partition, ...(await runHere(host, here, command, offsets, signal)) }]);
    } catch (error) {
      results.push(Promise.resolve([{ partition, error: failureOf(broker, error) }]));
    }
  }
  for (const [there, partitions] of elsewhere) run(partitions, (limits) => others.queueCommand(there, { ...command, partitions }, limits));
  return withinSize((await Promise.all(results)).flat().sort((a, b) => a.partition - b.partition));
}

function checkCommand({ type, topic, partitions }: QueueCommand, partitionCount: number): void {
  const invalid = (why: string) => new FlotillaError('INVALID_REQUEST', why);
  if (partitions.length > Math.max(partitionCount, MAX_LISTED))
    throw invalid(`Topic ${topic} has only ${many(partitionCount, 'partition')}.`);
  if (partitions.some(({ offsets }) => !offsets.every(Number.isSafeInteger))) throw invalid('An offset must be an integer.');
  if (type === 'reset' && (partitions.length === 0 || partitions.some(({ offsets }) => offsets.length !== 1)))
    throw invalid('A reset must name its partitions, each with one offset.');
}

async function runHere(
  host: QueueHost,
  partition: Partition,
  command: QueueCommand,
  offsets: readonly number[],
  signal: AbortSignal,
): Promise<Omit<CommandResult, 'partition'>> {
  const { type, groupId } = command;
  const fromOffset = offsets[0] ?? 0;
  const limit = Math.min(command.limit, MAX_LISTED);
  if (partition.isMirror && (type === 'describe' || type === 'listDead')) {
    const context = host.viewOf(partition);
    const state = partition.state.queues?.groups.get(groupId);
    if (state === undefined) return {};
    const view = { context, groupId, state };
    return type === 'describe' ? { description: await describeMirroredQueue(view) } : deadRecords(view, fromOffset, limit);
  }
  const led = host.of(partition);
  if (type === 'reset' || type === 'delete') {
    await (type === 'reset' ? led.reset(groupId, fromOffset) : led.remove(groupId));
    return {};
  }
  if (type === 'retryDead' || type === 'discardDead') {
    const chosen = { only: offsets.length > 0 ? offsets : undefined, diedUntilMs: command.diedUntilMs };
    return { count: await led.clearDead(groupId, type === 'retryDead' ? 'revived' : 'discarded', chosen, signal) };
  }
  const queue = await led.existing(groupId);
  if (queue === undefined) return { expiredPartitionCount: led.expiredPosition(groupId)?.partitionCount };
  await queue.confirmed(false, signal);
  return type === 'describe' ? { description: await describeQueue(queue) } : deadRecords(queue, fromOffset, limit);
}

function withinSize(results: CommandResult[]): CommandResult[] {
  let bytes = 0;
  return results.map((result) => {
    if (bytes > MAX_LISTED_BYTES)
      return { ...result, chunks: [], dead: result.dead?.map((each) => ({ ...each, reason: '', stack: '' })) ?? [] };
    for (const { reason, stack } of result.dead ?? []) bytes += utf8Size(reason) + utf8Size(stack);
    for (const { length } of result.chunks ?? []) bytes += length;
    return result;
  });
}
