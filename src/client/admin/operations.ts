/** Sends administrative changes through the Admin service's general RPC `Operate`, and defines their options. */
import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import { isUuid, type TopicId, topicIdToBytes } from '../../base/ids.ts';
import { Admin, OperateRequestSchema } from '../../gen/flotilla/v1/admin_pb.ts';
import type { CallOptions } from '../cluster/calls.ts';
import type { ChangeQueue } from './changes.ts';
import { throwIfFinal } from './final-error.ts';

export interface ChangeOptions extends CallOptions {
  /** Validates the change without applying it. Default: false. */
  readonly validateOnly?: boolean | undefined;
}

export interface TopicChangeOptions extends ChangeOptions {
  /**
   * Applies the change only to the topic with this id. If the topic was recreated under the same name, the call throws UNKNOWN_TOPIC_ID.
   * Default: the topic that currently has the name.
   */
  readonly topicId?: string | undefined;
}

/** The options of `admin.createPartitions`. */
export interface CreatePartitionsOptions extends TopicChangeOptions {
  /**
   * Lets a compacted topic grow although it has records. If a key then goes to another partition, neither its new values nor its tombstone
   * remove its old value. So use this only if the producers choose each record's partition themselves. It also lets a topic that has grown
   * become compacted, even if the number of partitions stays the same. Default: false.
   */
  readonly force?: boolean | undefined;
}

/** One administrative change, as the RPC `Operate` carries it. `case` names its kind. */
type Operation = MessageInitShape<typeof OperateRequestSchema>['operation'];

/** Sends a change through the Operate call, and resolves once it is committed. */
export async function operate(changes: ChangeQueue, operation: Operation, options: ChangeOptions = {}): Promise<void> {
  const { validateOnly = false } = options;
  await changes.call(
    subjectOf(operation),
    Admin.method.operate,
    (timeoutMs) => create(OperateRequestSchema, { ...(operation && { operation }), validateOnly, timeoutMs }),
    ({ error }) => throwIfFinal(error),
    options,
  );
}

/** Names the resource that an operation changes. */
function subjectOf(operation: Operation): string {
  const value = operation?.value ?? {};
  if ('brokerId' in value) return value.brokerId === 0 ? 'all brokers' : `broker ${value.brokerId}`;
  if ('partition' in value) return `partition ${value.topic}/${value.partition}`;
  return 'topic' in value ? `topic ${value.topic}` : `${operation?.case}`;
}

/** Converts a topic id to wire form. An empty id selects the topic that currently has the name. */
export function idToWire(topicId: string | undefined): Uint8Array {
  if (topicId === undefined) return new Uint8Array();
  if (isUuid(topicId)) return topicIdToBytes(topicId as TopicId);
  throw new FlotillaError('INVALID_REQUEST', `'${topicId}' is not a topic id. A topic id has 32 hex digits.`);
}
