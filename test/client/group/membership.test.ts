/** Tests a group member message by message: what it sends to its coordinator and when, and how it handles responses and silence. */

import { beforeEach, describe, expect, it } from 'vitest';
import { type ErrorCode, ErrorCodes, FlotillaError } from '../../../src/base/errors.ts';
import { Client } from '../../../src/client/client.ts';
import type { SubscribeOptions } from '../../../src/client/group/subscribe-options.ts';
import { Data } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { Groups, type MemberResponse } from '../../../src/gen/flotilla/v1/group_pb.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { ScriptedBrokers, type ScriptedMessage } from '../scripted-brokers.ts';

const { method } = Groups;
const HEARTBEAT_MS = 1_000;
const SESSION_MS = 6_000;
const ids = { t: new Uint8Array(16).fill(0xa1), u: new Uint8Array(16).fill(0xb2) };

let brokers: ScriptedBrokers;
let client: Client;
let coordinator: number;
let committed: Record<number, bigint>;

beforeEach(async () => {
  const partitions = [0, 1, 2].map((partition) => ({ partition, leader: 1, leaderEpoch: 1, replicas: [1] }));
  brokers = new ScriptedBrokers(3, { topics: Object.entries(ids).map(([name, topicId]) => ({ name, topicId, partitions })) });
  coordinator = 2;
  committed = {};
  brokers.answer(method.findCoordinator, () => ({ coordinator: { brokerId: coordinator, address: `b${coordinator}:9400` } }));
  brokers.answer(method.fetchOffsets, ({ partitions: asked }) => ({
    offsets: asked.flatMap(({ topicId, partitions: [partition = 0] }) => {
      const offset = committed[partition];
      return offset === undefined ? [] : { topicId, partition, offset };
    }),
  }));
  brokers.answer(method.commitOffsets, ({ offsets }) => ({ results: offsets.map(({ offset }) => ({ offset })) }));
  brokers.answer(Data.method.listOffsets, ({ partitions: asked }) => ({ results: asked.map((each) => ({ ...each, offset: 9n })) }));
  client = await brokers.client();
  // Make the client load the topics' metadata.
  const at = 'end';
  await brokers.settle(client.admin.listOffsets(['t', 'u'].map((topic) => ({ topic, partition: 0, at }))));
});

async function joined(options: Partial<SubscribeOptions> = {}) {
  const events: string[] = [];
  const subscription = client.subscribe(['t', 'u'], {
    group: 'g',
    onRebalance: ({ kind, partitions }) =>
      void events.push([kind, ...partitions.map(({ topic, partition }) => `${topic}${partition}`)].join(' ')),
    ...options,
  });
  await brokers.time.run(1);
  return { subscription, events };
}

const stream = () => brokers.stream(method.member);
const sent = () => stream().sent;
/** Responds as a coordinator that has received all of the member's messages. */
function answer(fields: ScriptedMessage<MemberResponse> = {}): void {
  const timing = { heartbeatIntervalMs: HEARTBEAT_MS, sessionTimeoutMs: SESSION_MS };
  stream().say({ sequence: sent().at(-1)?.sequence ?? 0, memberEpoch: 1, ...timing, ...fields });
}
const assign = (revision: number, topics: Partial<Record<'t' | 'u', number[]>>, fields: object = {}) =>
  answer({
    assignment: {
      revision,
      partitions: Object.entries(topics).map(([topic, partitions]) => ({ topic, topicId: ids[topic as 't'], partitions })),
    },
    ...fields,
  });
const refuse = (code: ErrorCode, leader?: number) =>
  stream().say({
    error: {
      code: ErrorCodes[code].code,
      message: `${code}!`,
      retriable: ErrorCodes[code].retriable,
      ...(leader !== undefined && { leader: { brokerId: leader, address: `b${leader}:9400` } }),
    },
  });
/** Answers every heartbeat for `ms` milliseconds. */
async function beating(ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 100) {
    await brokers.time.run(100);
    answer();
  }
}
const heldBy = (messages: ReturnType<typeof sent>) =>
  messages.flatMap(({ held }) =>
    held ? [[held.revision, held.partitions.map(({ topic, partitions }) => `${topic}${partitions.join('')}`)]] : [],
  );

describe('a member', () => {
  it('sends all its options when it joins', async () => {
    await joined({
      rack: 'r',
      clientId: 'c',
      instanceId: 'i',
      pattern: 'x.*',
      assignor: 'range',
      userData: Uint8Array.of(1),
      graceMs: 5_000,
      sessionTimeoutMs: 7_000,
    });
    expect(sent()).toHaveLength(1);
    expect(sent()[0]).toMatchObject({
      sequence: 1,
      join: {
        groupId: 'g',
        memberEpoch: 0,
        rack: 'r',
        clientId: 'c',
        instanceId: 'i',
        rebalanceTimeoutMs: 25_000,
        sessionTimeoutMs: 7_000,
        held: [],
        subscription: { topics: ['t', 'u'], pattern: 'x.*', assignor: 'range', userData: Uint8Array.of(1) },
      },
    });
    expect(sent()[0]?.join?.memberId).toMatch(/^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}$/);
    expect(stream().broker).toBe(2);
  });

  it('confirms its assignment, and continues from the committed offsets', async () => {
    committed = { 1: 40n };
    const { subscription, events } = await joined();
    assign(1, { t: [0, 1], u: [2] });
    expect(heldBy(sent())).toEqual([[1, ['t01', 'u2']]]);
    await brokers.time.run(1);
    expect(events).toEqual(['assigned t0 t1 u2']);
    expect(subscription.partitions.map(({ topic, partition, position, committed }) => [topic, partition, position, committed])).toEqual([
      ['t', 0, 9, undefined],
      ['t', 1, 40, 40],
      ['u', 2, 9, undefined],
    ]);
  });

  it('releases revoked partitions, and then reports that to the coordinator', async () => {
    const { events } = await joined();
    assign(1, { t: [0, 1] });
    await brokers.time.run(1);
    assign(2, { t: [1, 2] });
    expect(heldBy(sent())).toEqual([[1, ['t01']]]);
    await brokers.time.run(1);
    expect(heldBy(sent())).toEqual([
      [1, ['t01']],
      [2, ['t12']],
    ]);
    expect(events).toEqual(['assigned t0 t1', 'revoking t0', 'assigned t2']);
  });

  it('takes the newest of several quick assignments, and emits no event for partitions it never read', async () => {
    const { events, subscription } = await joined();
    assign(1, { t: [0] });
    assign(2, { t: [1] });
    assign(3, { t: [1, 2] });
    await brokers.time.run(10);
    expect(heldBy(sent()).at(-1)).toEqual([3, ['t12']]);
    expect(events).toEqual(['assigned t1', 'assigned t2']);
    expect(subscription.partitions.map(({ partition }) => partition)).toEqual([1, 2]);
  });
});

describe('heartbeats', () => {
  it("are sent at the coordinator's interval, and not before it is known", async () => {
    await joined();
    await brokers.time.run(2_998);
    expect(sent()).toHaveLength(1);
    answer();
    await beating(3_000);
    const count = sent().length;
    await beating(10_000);
    expect(sent().length - count).toBe(10);
  });

  it('that go unanswered make the member rejoin on a new stream with its partitions', async () => {
    const { events } = await joined();
    assign(1, { t: [0, 1], u: [0] });
    await beating(3_500);
    answer({ memberEpoch: 7 });
    const [first] = brokers.streams.filter((each) => each.method.name === 'Member');
    coordinator = 3;
    await brokers.time.runUntil(() => brokers.streams.at(-1)?.broker === 3, 3_000);
    expect([first?.isOver, stream().broker]).toEqual([true, 3]);
    expect(sent()[0]?.join).toMatchObject({
      memberEpoch: 7,
      held: [
        { topic: 't', partitions: [0, 1] },
        { topic: 'u', partitions: [0] },
      ],
    });
    expect([...(sent()[0]?.join?.held[0]?.topicId ?? [])]).toEqual([...ids.t]);
    expect(events).toEqual(['assigned t0 t1 u0']);
  });

  it('that go unanswered for a session timeout make the member lose its partitions', async () => {
    const { events, subscription } = await joined();
    assign(1, { t: [0] });
    await beating(3_500);
    const sentMs = brokers.time.nowMs;
    brokers.answer(method.findCoordinator, () => {
      throw new FlotillaError('NETWORK_EXCEPTION', 'gone');
    });
    // The last answered heartbeat was sent up to a second earlier.
    await brokers.time.runUntil(() => events.length === 2, 20_000);
    expect(events).toEqual(['assigned t0', 'lost t0']);
    const silentMs = brokers.time.nowMs - sentMs;
    expect([silentMs > SESSION_MS - HEARTBEAT_MS, silentMs <= SESSION_MS]).toEqual([true, true]);
    expect(subscription.partitions).toEqual([]);
  });

  it('that a blocked process could not send make it join again, even if the coordinator still counts it', async () => {
    const { events } = await joined();
    assign(1, { t: [0] });
    await beating(3_500);
    const first = stream();
    const { environment } = brokers;
    const now = environment.monotonicMs.bind(environment);
    environment.monotonicMs = () => now() + SESSION_MS;
    await brokers.time.run(HEARTBEAT_MS);
    expect([events, first.isOver, sent()[0]?.join]).toMatchObject([['assigned t0', 'lost t0'], true, { memberEpoch: 0, held: [] }]);
  });

  it('extend the session from when they were sent, however late the response arrives', async () => {
    const { events } = await joined();
    assign(1, { t: [0] });
    await brokers.time.run(1);
    answer();
    const before = sent().length;
    await brokers.time.runUntil(() => sent().length > before, 5_000);
    const requestedMs = brokers.time.nowMs;
    await brokers.time.run(HEARTBEAT_MS - 100);
    answer();
    brokers.answer(method.findCoordinator, () => {
      throw new FlotillaError('NETWORK_EXCEPTION', 'gone');
    });
    await brokers.time.runUntil(() => events.length === 2, 20_000);
    expect(events).toEqual(['assigned t0', 'lost t0']);
    expect(Math.round(brokers.time.nowMs - requestedMs)).toBe(SESSION_MS);
  });
});

describe('silence', () => {
  it('is measured from the oldest unanswered message, despite late responses to earlier ones', async () => {
    await joined();
    answer();
    await brokers.time.runUntil(() => sent().length === 2, 5_000);
    const first = stream();
    // A late duplicate of the join response arrives.
    first.say({ sequence: 1, memberEpoch: 1 });
    await brokers.time.run(HEARTBEAT_MS - 1);
    expect(first.isOver).toBe(false);
    await brokers.time.run(1);
    expect(first.isOver).toBe(true);
  });

  it('of a stream that breaks while opening does not stop the retries', async () => {
    const { environment, connect } = brokers;
    let failures = 3;
    const breaking: typeof connect = (address) => {
      const channel = connect(address);
      return {
        ...channel,
        stream: (each, receiver, options) => {
          const opened = channel.stream(each, receiver, options);
          if (failures-- > 0) receiver.closed(new Error('refused'));
          return opened;
        },
      };
    };
    client = await brokers.settle(Client.open({ crc32c, environment, connect: breaking }, { bootstrap: 'b1:9400' }));
    await joined();
    await brokers.time.run(500);
    expect(brokers.streams.filter((each) => each.method.name === 'Member')).toHaveLength(4);
  });
});

it('a response without an epoch or intervals leaves them unchanged', async () => {
  await joined();
  answer({ memberEpoch: 6 });
  stream().say({ sequence: 1 });
  await brokers.time.runUntil(() => sent().length === 2, 5_000);
  const startMs = brokers.time.nowMs;
  stream().say({ sequence: 2 });
  await brokers.time.runUntil(() => sent().length === 3, 5_000);
  expect(brokers.time.nowMs - startMs).toBe(HEARTBEAT_MS);
  stream().breakOff(new Error('reset'));
  await brokers.time.run(100);
  expect(sent()[0]?.join?.memberEpoch).toBe(6);
});

it('logs assigned and revoked partitions, and warns about lost partitions and about waiting for the previous instance', async () => {
  const logged: unknown[][] = [];
  const at = (level: string) => (event: string, fields?: object) => void logged.push([level, event, fields]);
  client = await brokers.client({ logger: { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') } });
  await joined({ instanceId: 'i' });
  refuse('UNRELEASED_INSTANCE_ID');
  await brokers.time.run(200);
  assign(1, { t: [0, 2] });
  await brokers.time.run(200);
  assign(2, { t: [0] });
  await brokers.time.run(200);
  refuse('UNKNOWN_MEMBER_ID');
  expect(logged).toEqual([
    [
      'warn',
      'instance-id.awaited',
      { error: 'UNRELEASED_INSTANCE_ID!', advice: 'This member joins when the previous process with its instanceId has left.' },
    ],
    ['info', 'partitions.assigned', { group: 'g', partitions: 't-0,t-2' }],
    ['info', 'partitions.revoking', { group: 'g', partitions: 't-2' }],
    ['warn', 'partitions.lost', { group: 'g', partitions: 't-0' }],
  ]);
});

describe('a coordinator', () => {
  const joins = () => brokers.streams.filter((each) => each.method.name === 'Member').map(({ broker }) => broker);

  it('that moved is found through the hint in its error', async () => {
    await joined();
    assign(1, { t: [0] });
    refuse('NOT_COORDINATOR', 3);
    await brokers.time.run(100);
    expect(joins()).toEqual([2, 3]);
    expect(brokers.calls('FindCoordinator')).toHaveLength(1);
    expect(sent()[0]?.join).toMatchObject({ memberEpoch: 1, held: [{ topic: 't' }] });
  });

  it('that is loading its log is retried without a new lookup', async () => {
    await joined();
    refuse('COORDINATOR_LOAD_IN_PROGRESS');
    await brokers.time.run(100);
    expect(joins()).toEqual([2, 2]);
    expect(brokers.calls('FindCoordinator')).toHaveLength(1);
  });

  it('that is down is retried with a growing backoff, which a response resets', async () => {
    await joined();
    answer();
    for (let failure = 0; failure < 12; failure++) {
      stream().breakOff(new Error('reset'));
      await brokers.time.runUntil(() => joins().length === failure + 2, 5_000);
    }
    const startMs = brokers.time.nowMs;
    stream().breakOff(new Error('reset'));
    await brokers.time.runUntil(() => joins().length === 14, 5_000);
    expect(brokers.time.nowMs - startMs).toBeGreaterThanOrEqual(500);
    answer();
    const againMs = brokers.time.nowMs;
    stream().breakOff(new Error('reset'));
    await brokers.time.runUntil(() => joins().length === 15, 5_000);
    expect(brokers.time.nowMs - againMs).toBeLessThan(100);
  });

  it.each<ErrorCode>(['UNKNOWN_MEMBER_ID', 'FENCED_MEMBER_EPOCH'])(
    'that returns %s makes the member lose its partitions and rejoin',
    async (code) => {
      const { events } = await joined();
      assign(1, { t: [0] }, { memberEpoch: 5 });
      await brokers.time.run(1);
      refuse(code);
      await brokers.time.run(100);
      expect(events).toEqual(['assigned t0', 'lost t0']);
      expect(sent()[0]?.join).toMatchObject({ memberEpoch: 0, held: [] });
    },
  );

  it('that still waits for the previous instance is retried', async () => {
    await joined({ instanceId: 'i' });
    refuse('UNRELEASED_INSTANCE_ID');
    await brokers.time.run(100);
    expect(joins()).toHaveLength(2);
  });

  it('that returns a non-retriable error ends the subscription with that error', async () => {
    const { subscription } = await joined();
    refuse('INVALID_REGULAR_EXPRESSION');
    const next = subscription[Symbol.asyncIterator]().next();
    await expect(brokers.settle(next)).rejects.toMatchObject({
      code: 'INVALID_REGULAR_EXPRESSION',
      message: 'INVALID_REGULAR_EXPRESSION!',
    });
    await brokers.time.run(10_000);
    expect(joins()).toHaveLength(1);
  });
});

describe('a member that leaves', () => {
  it.each([
    [undefined, false],
    ['i', true],
  ])('with instance id %s says whether it will return, and waits for the coordinator', async (instanceId, returning) => {
    const { subscription } = await joined({ instanceId });
    assign(1, { t: [0] });
    await brokers.time.run(1);
    const last = stream();
    let isClosed = false;
    const closing = subscription.close().then(() => {
      isClosed = true;
    });
    await brokers.time.run(100);
    expect([last.sent.at(-1)?.leave?.returning, isClosed]).toEqual([returning, false]);
    last.breakOff();
    await closing;
    await brokers.time.run(60_000);
    expect(brokers.streams.filter((each) => each.method.name === 'Member')).toHaveLength(1);
    expect(brokers.time.nextEventMs).toBe(Number.POSITIVE_INFINITY);
  });

  it('waits no longer than the close deadline', async () => {
    const { subscription } = await joined();
    answer();
    const startMs = brokers.time.nowMs;
    await brokers.settle(subscription.close({ deadlineMs: 700 }));
    expect(brokers.time.nowMs - startMs).toBe(700);
  });

  it('waits for the coordinator to confirm, also if an earlier stream broke', async () => {
    const { subscription } = await joined();
    answer();
    stream().breakOff(new Error('reset'));
    await beating(200);
    const closing = subscription.close();
    await brokers.time.run(100);
    expect(stream().sent.at(-1)?.leave).toBeDefined();
    stream().breakOff();
    await brokers.settle(closing);
  });

  it('sends a leave message even if its join is still unanswered', async () => {
    const { subscription } = await joined();
    const closing = subscription.close();
    await brokers.time.run(1);
    expect(stream().sent.at(-1)?.leave?.returning).toBe(false);
    stream().breakOff();
    await brokers.settle(closing);
  });
});

describe('a custom assignor', () => {
  const task = {
    groupEpoch: 4,
    members: [
      {
        memberId: 'm1',
        instanceId: 'i',
        rack: 'r',
        userData: Uint8Array.of(1),
        topics: ['t'],
        assigned: [{ topic: 't', partitions: [0, 1] }],
      },
      { memberId: 'm2', topics: ['t'] },
    ],
    partitions: [{ topic: 't', topicId: ids.t, partitions: [0, 1] }],
  };
  const computed = () => sent().flatMap((message) => message.computed ?? []);

  it('is called for the whole group, and its result is sent to the coordinator', async () => {
    const asked: unknown[] = [];
    await joined({
      assignor: (members, partitions) => {
        asked.push(members, partitions);
        return new Map([
          ['m2', partitions],
          ['m1', []],
        ]);
      },
    });
    expect(sent()[0]?.join?.subscription?.assignor).toBe('client');
    answer({ task });
    await brokers.time.run(1);
    const both = [
      { topic: 't', partition: 0 },
      { topic: 't', partition: 1 },
    ];
    expect(asked).toMatchObject([
      [
        { memberId: 'm1', instanceId: 'i', rack: 'r', topics: ['t'], assigned: both },
        { memberId: 'm2', instanceId: '', topics: ['t'], assigned: [] },
      ],
      both,
    ]);
    expect(computed()).toMatchObject([
      {
        groupEpoch: 4,
        members: [
          { memberId: 'm2', partitions: [{ partitions: [0] }, { partitions: [1] }] },
          { memberId: 'm1', partitions: [] },
        ],
      },
    ]);
    expect([...(computed()[0]?.members[0]?.partitions[0]?.topicId ?? [])]).toEqual([...ids.t]);
  });

  it('is ignored, and the reason logged, if it throws or returns unknown partitions', async () => {
    const errors: unknown[] = [];
    const logger = {
      debug() {},
      info() {},
      warn() {},
      error: (_event: string, fields?: { error?: unknown }) => void errors.push(fields?.error),
    };
    client = await brokers.client({ logger });
    let isStrange = false;
    await joined({
      assignor: () => {
        if (isStrange) return new Map([['m1', [{ topic: 'x', partition: 0 }]]]);
        throw new Error('no idea');
      },
    });
    answer({ task });
    isStrange = true;
    answer({ task });
    await brokers.time.run(1);
    expect(computed()).toEqual([]);
    expect(errors).toMatchObject([
      { message: 'no idea' },
      { message: "The assignor returned partitions of 'x', which was not in its input." },
    ]);
  });
});
