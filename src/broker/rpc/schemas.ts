/** The schema registry's gRPC methods. They serve clients, and connect each broker's registry to the leader of the schemas topic. */
import { create } from '@bufbuild/protobuf';
import type { TopicId } from '../../base/ids.ts';
import { CallRegistryResponseSchema, Schemas } from '../../gen/flotilla/v1/schema_pb.ts';
import {
  AppendSchemasRequestSchema,
  AppendSchemasResponseSchema,
  ReadSchemasRequestSchema,
  ReadSchemasResponseSchema,
  SchemaPeers,
} from '../../gen/flotilla/v1/schema_peers_pb.ts';
import { type RpcChannel, type UnaryHandler, unaryHandler } from '../../rpc/types.ts';
import type { SchemaLogPage, SchemasLeader } from '../coordinators/schemas/leader.ts';
import type { BrokerContext } from '../operations/context.ts';
import type { SchemaOperations } from '../operations/schemas.ts';
import { callOf } from './call.ts';
import { errorForClient, fromWireError } from './wire.ts';

export function schemaHandlers(context: BrokerContext, schemas: SchemaOperations, leader: SchemasLeader): [string, UnaryHandler][] {
  const failed = (listener: string) => (error: unknown) => ({ error: errorForClient(context, listener, error) });
  return [
    unaryHandler(Schemas.method.callRegistry, async (request, call) => {
      const { method, url, body } = request;
      const registryRequest = { method: method.toUpperCase(), url, body, acceptsUnknownProperties: true };
      return create(CallRegistryResponseSchema, await schemas.call(registryRequest, callOf(call, request)).catch(failed(call.listener)));
    }),
    unaryHandler(SchemaPeers.method.readSchemas, async ({ topicId, offset, timeoutMs }, { signal, listener }) => {
      const response = await leader
        .read({ topicId: topicId as TopicId, offset: Number(offset) }, { signal, timeoutMs })
        .then(batchesToWire, failed(listener));
      return create(ReadSchemasResponseSchema, response);
    }),
    unaryHandler(SchemaPeers.method.appendSchemas, async ({ topicId, endOffset, batch, timeoutMs }, { signal, listener }) => {
      const appended = leader.append({ topicId: topicId as TopicId, offset: Number(endOffset) }, batch, { signal, timeoutMs });
      return create(AppendSchemasResponseSchema, await appended.then((isAppended) => ({ isAppended }), failed(listener)));
    }),
  ];
}

function batchesToWire({ chunks, offset, nextOffset, startOffset, isEnd }: SchemaLogPage) {
  return { chunks: [...chunks], offset: BigInt(offset), nextOffset: BigInt(nextOffset), startOffset: BigInt(startOffset), isEnd };
}

/** Returns a client for the leader of the schemas topic, which is the broker at the other end of the channel. */
export function remoteLeader(channel: RpcChannel): SchemasLeader {
  return {
    async read({ topicId, offset }, limits) {
      const request = create(ReadSchemasRequestSchema, { topicId, offset: BigInt(offset), timeoutMs: limits.timeoutMs });
      const { error, chunks, isEnd, ...read } = await channel.unary(SchemaPeers.method.readSchemas, request, limits);
      if (error !== undefined) throw fromWireError(error);
      return { chunks, offset: Number(read.offset), nextOffset: Number(read.nextOffset), startOffset: Number(read.startOffset), isEnd };
    },
    async append({ topicId, offset }, batch, limits) {
      const request = create(AppendSchemasRequestSchema, { topicId, endOffset: BigInt(offset), batch, timeoutMs: limits.timeoutMs });
      const { error, isAppended } = await channel.unary(SchemaPeers.method.appendSchemas, request, limits);
      if (error !== undefined) throw fromWireError(error);
      return isAppended;
    },
  };
}
