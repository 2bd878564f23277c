import { create } from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { adminHandlers } from '../../../src/broker/rpc/admin.ts';
import type { Controller } from '../../../src/controller/types.ts';
import {
  Admin,
  type CreateTopicRequest,
  CreateTopicRequestSchema,
  type CreateTopicResponse,
} from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { type CallContext, methodKey } from '../../../src/rpc/types.ts';
import { topicId } from '../fake-replica.ts';
import { call } from '../handlers.ts';
import { settled } from '../manual-environment.ts';
import { oneOfThree } from '../operations/one-of-three.ts';

/** The CreateTopic handler of a broker whose controller runs `createTopic`. */
function world(createTopic: () => Promise<unknown>) {
  const cluster = oneOfThree([0]);
  const controller = { createTopic } as unknown as Controller;
  const hint = () => ({ brokerId: 2, address: 'host2:9192', leaderEpoch: 4 });
  const handlers = new Map(adminHandlers({ ...cluster, controller, local: () => controller, hint, host: {} as never }));
  const handle = handlers.get(methodKey(Admin.method.createTopic))?.handle as unknown as (
    request: CreateTopicRequest,
    call: CallContext,
  ) => Promise<CreateTopicResponse>;
  return { ...cluster, answer: handle(create(CreateTopicRequestSchema, { name: 'orders', timeoutMs: 70 }), call) };
}

it('creating a topic whose leaders are elected too late returns its id and an error', async () => {
  const { answer, environment } = world(async () => ({ topicId, index: 3 }));
  await settled();
  environment.advance(70);
  const { topic, metadataIndex, error } = await answer;
  expect([Buffer.from(topic?.topicId ?? []).toString('hex'), topic?.partitions, metadataIndex]).toEqual([topicId, [], 3n]);
  expect(error).toMatchObject({ code: 7, retriable: true, message: 'Timed out after 70 ms: creating topic orders. Try again.' });
});

it('a broker that is not the controller names the controller in its error', async () => {
  const { answer } = world(() => Promise.reject(new FlotillaError('NOT_CONTROLLER', 'not I')));
  const { topic, error } = await answer;
  expect(topic).toBeUndefined();
  expect(error).toMatchObject({ code: 41, message: 'not I', leader: { brokerId: 2, address: 'host2:9192', leaderEpoch: 4 } });
});
