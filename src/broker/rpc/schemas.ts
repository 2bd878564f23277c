import { must } from '../../base/assert.ts';
import type { BrokerId, TopicId } from '../../base/ids.ts';
import { Schemas } from '../../gen/flotilla/v1/schema_pb.ts';
import { SchemaPeers } from '../../gen/flotilla/v1/schema_peers_pb.ts';
import type { UnaryHandler } from '../../rpc/types.ts';
import type { SchemaLogPage, SchemasLeader } from '../coordinators/schemas/leader.ts';
import type { Call, CallLimits } from '../operations/call.ts';
import type { BrokerContext } from '../operations/context.ts';
import type { SchemaOperations } from '../operations/schemas.ts';
import type { CallPeer } from './call.ts';
import { operationHandler } from './operation-handler.ts';

const { readSchemas, appendSchemas } = SchemaPeers.method;

export function schemaHandlers(context: BrokerContext, schemas: SchemaOperations, leader: SchemasLeader): [string, UnaryHandler][] {
  return [
    operationHandler(context, Schemas.method.callRegistry, ({ method, url, body }, call) =>
      schemas.call({ method: method.toUpperCase(), url, body, acceptsUnknownProperties: true }, call),
    ),
    operationHandler(context, readSchemas, async ({ topicId, offset }, call) =>
      batchesToWire(await leader.read({ topicId: topicId as TopicId, offset: Number(offset) }, limitsOf(call))),
    ),
    operationHandler(context, appendSchemas, async ({ topicId, endOffset, batch }, call) => ({
      isAppended: await leader.append({ topicId: topicId as TopicId, offset: Number(endOffset) }, batch, limitsOf(call)),
    })),
  ];
}

function limitsOf({ signal, timeoutMs }: Call): CallLimits {
  return { signal: must(signal, 'a gRPC call has a signal'), timeoutMs };
}

function batchesToWire({ chunks, offset, nextOffset, startOffset, isEnd }: SchemaLogPage) {
  return { chunks: [...chunks], offset: BigInt(offset), nextOffset: BigInt(nextOffset), startOffset: BigInt(startOffset), isEnd };
}

/** Returns a client for the broker that leads the schemas topic. */
export function remoteLeader(callPeer: CallPeer, broker: BrokerId): SchemasLeader {
  return {
    async read({ topicId, offset }, limits) {
      const request = { topicId, offset: BigInt(offset), timeoutMs: limits.timeoutMs };
      const { chunks, isEnd, ...read } = await callPeer(broker, readSchemas, request, limits);
      return { chunks, offset: Number(read.offset), nextOffset: Number(read.nextOffset), startOffset: Number(read.startOffset), isEnd };
    },
    async append({ topicId, offset }, batch, limits) {
      const request = { topicId, endOffset: BigInt(offset), batch, timeoutMs: limits.timeoutMs };
      const { isAppended } = await callPeer(broker, appendSchemas, request, limits);
      return isAppended;
    },
  };
}
