import { create } from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import { Data, ListOffsetsRequestSchema } from '../../src/gen/flotilla/v1/data_pb.ts';
import { SimNetwork } from '../../src/testing/world/network.ts';
import { SimChannel } from '../../src/testing/world/network-call.ts';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { VirtualEnvironment, VirtualTime } from '../../src/testing/world/virtual-environment.ts';

/** Starts a call to an address where nothing listens. The refusal is still in flight when this returns. */
function refusedCall() {
  const time = new VirtualTime();
  const random = new SeededRandom(1);
  const channel = new SimChannel(new SimNetwork(time, random), 'client', new VirtualEnvironment(time, random), 'nobody:9400');
  const caller = new AbortController();
  const call = channel.unary(Data.method.listOffsets, create(ListOffsetsRequestSchema), { timeoutMs: 1_000, signal: caller.signal });
  const code = call.catch((error) => error.code);
  return { time, channel, caller, code, timers: () => [...time.timers()].length };
}

it('refuses a call to an address where nothing listens', async () => {
  const { time, code, timers } = refusedCall();
  expect([await time.settle(code, 100), timers()]).toEqual(['NETWORK_EXCEPTION', 0]);
});

it('closing a channel ends a call whose refusal is in flight, and leaves no timer', async () => {
  const { channel, code, timers } = refusedCall();
  channel.close();
  expect(timers()).toBe(0);
  expect(await code).toBe('CLOSED');
});

it('aborting a call whose refusal is in flight leaves no timer', async () => {
  const { caller, code, timers } = refusedCall();
  caller.abort();
  expect(timers()).toBe(0);
  expect(await code).toBe('ABORTED');
});
