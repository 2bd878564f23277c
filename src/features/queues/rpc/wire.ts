/** Converts the commands on queues and their results, in both directions, because the coordinator forwards them to other brokers. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { FlotillaError } from '../../../base/errors.ts';
import { fromWireError } from '../../../broker/rpc/wire.ts';
import type { Error as WireError } from '../../../gen/flotilla/v1/common_pb.ts';
import {
  type DeadLetterCause,
  type QueuePartitionResult,
  type QueuePartitionResultSchema,
  type QueueRequestSchema,
  Queues,
} from '../../../gen/flotilla/v1/queue_pb.ts';
import type { Cause } from '../../../queue/changes.ts';
import type { QueueHealth } from '../description.ts';
import type { CommandResult, QueueCommand } from '../operations/commands.ts';

const { method } = Queues;

export const commandMethods = {
  describe: method.describeQueue,
  reset: method.resetQueue,
  delete: method.deleteQueue,
  listDead: method.listDeadLetters,
  retryDead: method.retryDeadLetters,
  discardDead: method.discardDeadLetters,
} as const satisfies Record<QueueCommand['type'], unknown>;

export function commandToWire({
  groupId,
  topic,
  partitions,
  limit,
  diedUntilMs,
}: QueueCommand): MessageInitShape<typeof QueueRequestSchema> {
  return {
    groupId,
    topic,
    limit,
    diedUntilMs,
    partitions: partitions.map(({ partition, offsets }) => ({ partition, offsets: [...offsets] })),
  };
}

export function resultToWire(
  { partition, error, description, expiredPartitionCount, count = 0, dead = [], chunks = [] }: CommandResult,
  errorToWire: (error: FlotillaError) => WireError,
): MessageInitShape<typeof QueuePartitionResultSchema> {
  return {
    partition,
    count,
    chunks: [...chunks],
    ...(error && { error: errorToWire(error) }),
    ...(description && { description }),
    ...(expiredPartitionCount !== undefined && { expiredPartitionCount }),
    dead: dead.map((letter) => ({ ...letter, cause: letter.cause as DeadLetterCause })),
  };
}

export function resultFromWire(result: QueuePartitionResult): CommandResult {
  const { partition, error, description, expiredPartitionCount, count, dead, chunks } = result;
  return {
    partition,
    expiredPartitionCount,
    count,
    chunks,
    error: error && fromWireError(error),
    description: description && {
      ...description,
      waitingSinceMs: description.waitingSinceMs,
      nextDueMs: description.nextDueMs,
      health: description.health as QueueHealth | undefined,
    },
    dead: dead.map(({ offset, deliveries, cause, diedAtMs, reason, stack }) => ({
      offset,
      deliveries,
      cause: cause as Cause,
      diedAtMs,
      reason,
      stack,
    })),
  };
}
