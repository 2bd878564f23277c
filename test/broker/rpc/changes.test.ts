import { create, type DescMessage } from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import { changeHandlers, changeMethods } from '../../../src/broker/rpc/changes.ts';
import {
  Admin,
  CreatePartitionsRequestSchema,
  type OperateRequest,
  OperateRequestSchema,
  OperateResponseSchema,
} from '../../../src/gen/flotilla/v1/admin_pb.ts';
import type { CallContext } from '../../../src/rpc/types.ts';

const fieldsOf = (message: DescMessage | undefined) =>
  message?.fields.map(({ proto: { name, type, typeName, label } }) => ({ name, type, typeName, label }));

it.each(Object.entries(changeMethods))('the request for %s has the fields of its operation, and the options of Operate', (name, method) => {
  const operation = OperateRequestSchema.fields.find(({ localName }) => localName === name)?.message;
  const options = fieldsOf(OperateRequestSchema)?.filter((field) => ['validate_only', 'timeout_ms'].includes(field.name)) ?? [];
  // Only a broker may name the owners of settings or survey a partition, so a client's request must lack those fields.
  const fields = fieldsOf(operation)?.filter((field) => !['owners', 'survey'].includes(field.name)) ?? [];
  expect(fieldsOf(method.input)).toEqual([...fields, ...options]);
});

it('passes the change, its options and the caller to Operate, and returns the error and the position', async () => {
  const received: [OperateRequest, CallContext][] = [];
  const handlers = changeHandlers(async (request, call) => {
    received.push([request, call]);
    return create(OperateResponseSchema, { error: { code: 7 }, metadataIndex: 41n });
  });
  const handler = handlers.find(([, { method }]) => method === Admin.method.createPartitions)?.[1];
  const value = { topic: 'orders', partitions: 6, topicId: new Uint8Array(16).fill(1) };
  const options = { validateOnly: true, timeoutMs: 900 };
  const call = { listener: 'EXTERNAL' } as CallContext;
  const response = await handler?.handle(create(CreatePartitionsRequestSchema, { ...value, ...options }) as never, call);
  expect(received).toEqual([[create(OperateRequestSchema, { operation: { case: 'growTopic', value }, ...options }), call]]);
  expect(response).toMatchObject({ $typeName: 'flotilla.v1.ChangeResponse', error: { code: 7 }, metadataIndex: 41n });
});
