import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { beforeEach, describe, expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { GroupConfig } from '../../../src/broker/config/groups.ts';
import { GroupMember, type MemberProtocol } from '../../../src/broker/operations/groups/group-member.ts';
import { MemberStream } from '../../../src/broker/rpc/member-stream.ts';
import { callerOf, toWireError } from '../../../src/broker/rpc/wire.ts';
import type { GroupCoordinator } from '../../../src/coordinator/group/coordinator.ts';
import { MemberRequestSchema, type MemberResponse } from '../../../src/gen/flotilla/v1/group_pb.ts';
import { MetadataStore } from '../../../src/metadata/view.ts';
import type { RpcStream } from '../../../src/rpc/types.ts';
import { call, contextOf } from '../handlers.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

/** The member's calls to its coordinator, in order. Each kind of call ends when its promise settles. */
let asked: string[];
let joined: PromiseWithResolvers<void>;
let confirmed: Promise<void>;
let left: Promise<void>;
let sent: MemberResponse[];
let writable: boolean;
let ended: boolean;
let heard: number;
let config: { sessionTimeoutMs: number; heartbeatIntervalMs: number };
let stream: MemberStream;

beforeEach(() => {
  asked = [];
  joined = Promise.withResolvers();
  confirmed = Promise.resolve();
  left = Promise.resolve();
  sent = [];
  writable = true;
  ended = false;
  heard = 0;
  config = { sessionTimeoutMs: 45_000, heartbeatIntervalMs: 2_000 };
  const coordinator = {
    activities: { noteProtocol() {} },
    join: () => joined.promise,
    recordHeartbeat: () => void heard++,
    disconnected: () => void asked.push('disconnected'),
    subscribe: async (_group: string, _member: string, { topics }: { topics: Iterable<string> }) =>
      void asked.push(`subscribe ${[...topics].join()}`),
    leave: () => {
      asked.push('leave');
      return left;
    },
    confirmed: () => confirmed,
  } as unknown as GroupCoordinator;
  const responder = {
    send: (response: MemberResponse) => {
      sent.push(response);
      return writable;
    },
    end: () => {
      ended = true;
    },
  } as unknown as RpcStream<MemberResponse>;
  const member = {
    coordinators: { of: () => coordinator, redirected: (_groupId: string, error: unknown) => error },
    config: () => config as GroupConfig,
    authorizer: contextOf([], new ManualEnvironment()).authorizer,
    caller: callerOf(call),
    host: 'here',
  };
  const options = {
    open: (protocol: MemberProtocol) => new GroupMember(member, protocol),
    image: () => new MetadataStore().image,
    errorForClient: (error: unknown) => toWireError(error as FlotillaError, new MetadataStore().image, ''),
  };
  stream = new MemberStream(options, responder);
});

function say(request: MessageInitShape<typeof MemberRequestSchema>): void {
  stream.message(create(MemberRequestSchema, request));
}

const join = () => say({ sequence: 1, join: { groupId: 'g', memberId: 'm', subscription: { topics: ['first'] } } });
const sequences = () => sent.map(({ sequence }) => sequence);

describe('a member that sends more messages before its join completes', () => {
  it('gets the last subscription that it sent, and a response up to its newest message', async () => {
    join();
    say({ sequence: 2, subscription: { topics: ['second'] } });
    say({ sequence: 3, subscription: { topics: ['third'] } });
    say({ sequence: 4 });
    await settled();
    expect([asked, sent]).toEqual([[], []]);
    joined.resolve();
    await settled();
    expect([asked, sequences()]).toEqual([['subscribe third'], [1, 4]]);
  });

  it('leaves, even if it has closed its stream by then', async () => {
    join();
    say({ sequence: 2, leave: {} });
    say({ sequence: 3 });
    stream.closed();
    joined.resolve();
    await settled();
    expect(asked).toEqual(['disconnected', 'leave']);
  });

  it('is only marked as disconnected if its stream is closed by then', async () => {
    join();
    say({ sequence: 2, subscription: { topics: ['second'] } });
    stream.closed();
    joined.resolve();
    await settled();
    expect([asked, sent]).toEqual([['disconnected'], []]);
  });

  it('gets one error if the join is refused', async () => {
    join();
    say({ sequence: 2 });
    joined.reject(new FlotillaError('GROUP_MAX_SIZE_REACHED', 'full'));
    await settled();
    say({ sequence: 3 });
    await settled();
    expect([sent.map(({ error }) => error?.message), ended]).toEqual([['full'], true]);
  });
});

it.each([
  ['begins with anything but `join`', () => say({ sequence: 1 }), 'The first message of a member must be `join`.'],
  [
    'joins twice',
    () => {
      join();
      join();
    },
    'A stream belongs to one member, which can join only once.',
  ],
])('a member that %s gets an error and no further messages', async (_what, act, message) => {
  act();
  await settled();
  joined.resolve();
  say({ sequence: 9 });
  await settled();
  expect([sent.map(({ error }) => error?.message), ended]).toEqual([[message], true]);
});

describe('a member that has joined', () => {
  beforeEach(async () => {
    join();
    joined.resolve();
    await settled();
    sent = [];
  });

  it('is answered only after this broker is confirmed as coordinator, and gets an error if that fails', async () => {
    const waits = Promise.withResolvers<void>();
    confirmed = waits.promise;
    say({ sequence: 2 });
    await settled();
    expect(sent).toEqual([]);
    waits.reject(new FlotillaError('NOT_COORDINATOR', 'deposed'));
    await settled();
    expect([sent.map(({ error, sequence }) => [error?.message, sequence]), ended]).toEqual([[['deposed', 1]], true]);
  });

  it('renews its session with each message, and gets a heartbeat interval of at most a third of the session', async () => {
    say({ sequence: 2 });
    await settled();
    expect([heard, sent.at(-1)]).toEqual([1, expect.objectContaining({ heartbeatIntervalMs: 2_000, sessionTimeoutMs: 45_000 })]);
    config.heartbeatIntervalMs = 20_000;
    say({ sequence: 3 });
    await settled();
    expect([heard, sent.at(-1)?.heartbeatIntervalMs]).toEqual([2, 15_000]);
  });

  it('gets only the newest response if it has not read for a while', async () => {
    writable = false;
    for (let sequence = 2; sequence < 10; sequence++) {
      say({ sequence });
      await settled();
    }
    expect(sequences()).toEqual([2]);
    writable = true;
    stream.drained();
    expect(sequences()).toEqual([2, 9]);
  });

  it('never gets a response with a lower sequence than before', async () => {
    const first = Promise.withResolvers<void>();
    confirmed = first.promise;
    say({ sequence: 2 });
    confirmed = Promise.resolve();
    say({ sequence: 3 });
    await settled();
    first.resolve();
    await settled();
    expect(sequences()).toEqual([3, 3]);
  });

  it.each([
    ['leaves', false, ['disconnected', 'leave']],
    ['disconnects without leaving if it intends to return', true, ['disconnected']],
  ])('%s', async (_what, returning, expected) => {
    say({ sequence: 2, leave: { returning } });
    await settled();
    expect([asked, ended]).toEqual([expected, true]);
  });

  it('gets an error if leaving fails', async () => {
    left = Promise.reject(new FlotillaError('REQUEST_TIMED_OUT', 'no majority'));
    say({ sequence: 2, leave: {} });
    await settled();
    expect([sent.at(-1)?.error?.message, ended]).toEqual(['no majority', true]);
  });
});
