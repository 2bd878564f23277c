/** Tests the connections, one per address: how they are shared, when they close, and which addresses have answered. */
import { create } from '@bufbuild/protobuf';
import { beforeEach, describe, expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { Channels } from '../../../src/client/cluster/channels.ts';
import { Admin, MetadataRequestSchema } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { Data } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { ScriptedBrokers } from '../scripted-brokers.ts';

const { metadata } = Admin.method;
const request = create(MetadataRequestSchema);
const options = { timeoutMs: 1_000 };

let brokers: ScriptedBrokers;
let channels: Channels;
/** The addresses of the closed connections, in order of closing. */
let closed: string[];

beforeEach(() => {
  brokers = new ScriptedBrokers();
  closed = [];
  channels = new Channels((address) => ({ ...brokers.connect(address), close: () => void closed.push(address) }));
});

it('all callers share one channel per address', () => {
  expect(channels.get('b1:9400')).toBe(channels.get('b1:9400'));
  expect(channels.get('b1:9400').address).toBe('b1:9400');
});

it('retain() closes the channels to other addresses, and forgets that they answered', async () => {
  for (const address of ['b1:9400', 'b2:9400']) await brokers.settle(channels.get(address).unary(metadata, request, options));
  const before = channels.get('b1:9400');
  channels.retain(new Set(['b2:9400']));
  expect([closed, channels.hasResponded('b1:9400'), channels.hasResponded('b2:9400')]).toEqual([['b1:9400'], false, true]);
  expect(channels.get('b1:9400')).not.toBe(before);
});

it('calls in flight fail as retriable if their address is dropped, and with CLOSED if the client closes', async () => {
  const ends = new Map<string, (error: Error) => void>();
  const abandoned = new Channels((address) => ({
    address,
    unary: () => new Promise((_resolve, reject) => void ends.set(address, reject)),
    stream: (_method, receiver) => {
      ends.set(`stream to ${address}`, (error) => receiver.closed(error));
      return { send: () => true, end: () => {}, cancel: () => {} };
    },
    close: () => {
      for (const [what, end] of ends) if (what.endsWith(address)) end(new FlotillaError('CLOSED', `the channel to ${address} was closed`));
    },
  }));
  const streamEnds: unknown[] = [];
  const receiver = { message: () => {}, drained: () => {}, closed: (error?: Error) => void streamEnds.push(error) };
  abandoned.get('b1:9400').stream(Data.method.fetch, receiver, {});
  const [moved, left] = ['b1:9400', 'b2:9400'].map((address) => abandoned.get(address).unary(metadata, request, options));
  abandoned.retain(new Set(['b2:9400']));
  const movedAway = { code: 'NETWORK_EXCEPTION', retriable: true, message: 'No broker is at b1:9400 any more.' };
  await expect(moved).rejects.toMatchObject(movedAway);
  expect(streamEnds).toEqual([expect.objectContaining(movedAway)]);
  abandoned.close();
  await expect(left).rejects.toMatchObject({ code: 'CLOSED' });
});

it('callOnNewChannel() uses its own channel and closes it afterwards', async () => {
  channels.get('b1:9400');
  await brokers.settle(channels.callOnNewChannel('b1:9400', metadata, request, options));
  expect(closed).toEqual(['b1:9400']);
  brokers.answer(metadata, () => {
    throw new FlotillaError('NETWORK_EXCEPTION', 'gone');
  });
  await expect(brokers.settle(channels.callOnNewChannel('b1:9400', metadata, request, options))).rejects.toThrow('gone');
  expect(closed).toHaveLength(2);
});

describe('hasResponded()', () => {
  it.each<[string, boolean, () => object]>([
    ['a response', true, () => ({})],
    ['an error from the broker', true, () => Promise.reject(new FlotillaError('NOT_CONTROLLER', 'no'))],
    ['a connection failure', false, () => Promise.reject(new FlotillaError('NETWORK_EXCEPTION', 'gone'))],
    ['silence', false, () => Promise.reject(new FlotillaError('REQUEST_TIMED_OUT', 'late'))],
  ])('after %s is %s', async (_what, isHeard, answer) => {
    brokers.answer(metadata, answer);
    await brokers.settle(
      channels
        .get('b1:9400')
        .unary(metadata, request, options)
        .catch(() => {}),
    );
    expect(channels.hasResponded('b1:9400')).toBe(isHeard);
  });

  it('is true after a stream message, and all stream events reach the receiver', () => {
    const told: string[] = [];
    const receiver = {
      message: () => told.push('message'),
      closed: (error?: Error) => told.push(`closed ${error?.message}`),
      drained: () => told.push('drained'),
    };
    channels.get('b1:9400').stream(Data.method.fetch, receiver, {});
    const stream = brokers.stream(Data.method.fetch);
    stream.drained();
    expect(channels.hasResponded('b1:9400')).toBe(false);
    stream.say({});
    expect(channels.hasResponded('b1:9400')).toBe(true);
    stream.breakOff(new Error('reset'));
    expect(told).toEqual(['drained', 'message', 'closed reset']);
  });
});

it('close() closes all channels and prevents new ones', () => {
  for (const address of ['b1:9400', 'b2:9400']) channels.get(address);
  channels.close();
  expect(closed).toEqual(['b1:9400', 'b2:9400']);
  expect(() => channels.get('b1:9400')).toThrow('The client is closed. Call connect() again.');
});
