/** Tests calls between brokers through the wire format. A caller gets the same result from any broker. */

import { create, type DescMethod } from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import { NotLeaderError } from '../../../src/broker/partition/not-leader.ts';
import { describeTopicHandler } from '../../../src/broker/rpc/describe-topic.ts';
import { BrokerChannels } from '../../../src/broker/rpc/other-brokers.ts';
import {
  Admin,
  type DescribeTopicRequest,
  DescribeTopicRequestSchema,
  type DescribeTopicResponse,
} from '../../../src/gen/flotilla/v1/admin_pb.ts';
import type { CallContext, CallOptions, RpcChannel } from '../../../src/rpc/types.ts';
import { unaryHandler } from '../../../src/rpc/types.ts';
import { BROKER } from '../../../src/security/principal.ts';
import { refusal, rejectionCodeOf } from '../../refusal.ts';
import { ManualEnvironment } from '../manual-environment.ts';
import { id, type LedHere, oneOfThree } from '../operations/one-of-three.ts';

const allowance = { timeoutMs: 100, signal: new AbortController().signal };

/** A broker that leads partition 0, and knows since when it has not led partition 1. */
function leader() {
  const status = () => ({ logStartOffset: 5, highWatermark: 9, sizeBytes: 100, inSync: [1, 2], leaderEpoch: 1 });
  const rates = () => ({ producedBytes: 1.5, producedRecords: 2, fetchedBytes: 3, fetchedRecords: 4, requests: 0 });
  const openTransactions = () => [{ producerId: 7, epoch: 1, firstOffset: 6, ageMs: 40.5 }];
  const led = {
    partition: 0,
    status,
    lastStableOffset: 6,
    openTransactions,
    load: { rates },
    replica: { configuration: { voters: [1, 2, 3] } },
  };
  const lost: LedHere = {
    partition: 1,
    status: () => {
      throw new NotLeaderError('not any more', { brokerId: id(3), leaderEpoch: 8 });
    },
  };
  return oneOfThree([1, 1], [led, lost]);
}

const describe = async (cluster: Parameters<typeof describeTopicHandler>[0], headers: Record<string, string>, listener: string) => {
  const [, { handle }] = describeTopicHandler(cluster);
  const request = create(DescribeTopicRequestSchema, { name: 'orders' });
  const answer = (handle as (request: DescribeTopicRequest, call: CallContext) => Promise<unknown>)(request, {
    ...allowance,
    headers,
    listener,
    peer: '',
  });
  return (await answer) as DescribeTopicResponse;
};

it("a partition is described the same way by its leader and through another broker, with addresses for the caller's listener", async () => {
  const far = leader();
  const unary = (_method: DescMethod, _request: unknown, { headers = {} }: CallOptions) => describe(far, headers, 'internal');
  const others = new BrokerChannels({
    brokerId: id(1),
    environment: new ManualEnvironment(),
    connect: () => ({ unary }) as unknown as RpcChannel,
    addressOf: String,
  });
  const near = { ...oneOfThree([2, 2]), others };
  const direct = await describe(far, {}, 'external');
  const passedOn = await describe(near, {}, 'external');
  expect(direct.partitions).toMatchObject([
    {
      highWatermark: 9n,
      lastStableOffset: 6n,
      openTransactions: [{ producerId: 7n, firstOffset: 6n, ageMs: 41n }],
      load: { producedBytes: 1.5 },
    },
    { error: { leader: { brokerId: 3, address: 'host3:9092', leaderEpoch: 8 } } },
  ]);
  expect(passedOn).toEqual(direct);
});

it("a call to the broker itself runs its own handler as a broker, within the call's limits", async () => {
  const environment = new ManualEnvironment();
  const contexts: CallContext[] = [];
  const [key, handler] = unaryHandler(Admin.method.deleteRecords, ({ beforeOffset }, context) => {
    contexts.push(context);
    const error = beforeOffset === 0n ? { code: 42, message: 'no' } : undefined;
    const response = create(Admin.method.deleteRecords.output, { logStartOffset: beforeOffset, error });
    return beforeOffset < 0n ? new Promise(() => {}) : Promise.resolve(response);
  });
  const connect = () => expect.unreachable('no connection is needed');
  const ownService = { unary: new Map([[key, handler]]) };
  const others = new BrokerChannels({ brokerId: id(1), environment, connect, ownService, addressOf: String });
  const call = (beforeOffset: number) => others.deleteRecords(id(1), { topic: 'orders', partition: 0, beforeOffset }, allowance);

  expect(await call(3)).toBe(3);
  expect(contexts[0]).toMatchObject({ login: { principal: BROKER }, headers: { 'flotilla-forwarded': '1' } });
  await expect(call(0)).rejects.toEqual(refusal('INVALID_REQUEST', 'no'));
  const unanswered = rejectionCodeOf(call(-1));
  await environment.advance(allowance.timeoutMs);
  expect(await unanswered).toBe('REQUEST_TIMED_OUT');
  expect(contexts[2]?.signal.aborted).toBe(true);
});

it('each broker gets one channel, calls are marked as forwarded, and a broker without an address is not called', async () => {
  const heard: unknown[] = [];
  const opened: string[] = [];
  const closed: string[] = [];
  const connect = (address: string) => {
    opened.push(address);
    const unary = async (method: DescMethod, _request: unknown, { headers, timeoutMs }: CallOptions) => {
      heard.push([address, method.name, headers, timeoutMs]);
      return method === Admin.method.transferLeader ? { error: { code: 42, message: 'no' } } : { logStartOffset: 3n };
    };
    return { unary, close: () => closed.push(address) } as unknown as RpcChannel;
  };
  const others = new BrokerChannels({
    brokerId: id(1),
    environment: new ManualEnvironment(),
    connect,
    addressOf: (broker) => (broker === 2 ? 'there' : undefined),
  });
  expect(await others.deleteRecords(id(2), { topic: 'orders', partition: 0, beforeOffset: 3 }, allowance)).toBe(3);
  const transfer = { topic: 'orders', partition: 0, to: id(1) };
  await expect(others.transferLeadership(id(2), transfer, allowance)).rejects.toMatchObject({ code: 'INVALID_REQUEST', message: 'no' });
  await expect(others.transferLeadership(id(3), transfer, allowance)).rejects.toMatchObject({ code: 'BROKER_NOT_AVAILABLE' });
  const headers = { 'flotilla-forwarded': '1' };
  expect(heard).toEqual([
    ['there', 'DeleteRecords', headers, 100],
    ['there', 'TransferLeader', headers, 100],
  ]);
  others.close();
  expect([opened, closed]).toEqual([['there'], ['there']]);
});
