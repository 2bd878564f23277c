import { beforeEach, expect, test } from 'vitest';
import { concat } from '../../../src/base/bytes.ts';
import type { BrokerId, ReplicaId } from '../../../src/base/ids.ts';
import type { HeartbeatRequest, HeartbeatResponse } from '../../../src/raft/core/types.ts';
import { decodeHeartbeat, type NodeHeartbeat } from '../../../src/raft/liveness/heartbeat-codec.ts';
import { GAP_MEMORY_MS, GROUPS_PER_TIMEOUT, Heartbeats } from '../../../src/raft/liveness/heartbeats.ts';
import type { Lane } from '../../../src/raft/types.ts';
import { groupKey } from './cluster.ts';

const peer = 2 as BrokerId;
const stranger = 9 as BrokerId;
let down: BrokerId[];
let up: BrokerId[];
let sent: { to: BrokerId; lane: Lane; heartbeat: NodeHeartbeat }[];
let heartbeats: Heartbeats;

const none = { count: 0, hash: 0 };
const heard = (seq: number, incarnation = 1, diskFresh = true): NodeHeartbeat => {
  return { incarnation, seq, diskFresh, loopFresh: true, hasRoom: true, wake: false, quiesced: none, messages: [] };
};
const request = (commit: number): HeartbeatRequest => ({
  type: 'heartbeat',
  from: 1 as ReplicaId,
  to: 2 as ReplicaId,
  term: 1,
  commit,
  readContext: 0,
  quiesce: false,
  check: undefined,
  verdict: false,
  over: 0,
});

let groups: number;
let nowMs: number;

beforeEach(() => {
  groups = 3;
  nowMs = 0;
  down = [];
  up = [];
  sent = [];
  heartbeats = new Heartbeats({
    transport: {
      start: () => {},
      setPeers: () => {},
      send: (to, lane, frame) => sent.push({ to, lane, heartbeat: decodeHeartbeat(concat(frame)) }) > 0,
      close: async () => {},
    },
    clock: { monotonicMs: () => nowMs },
    incarnation: 7,
    intervalMs: 100,
    timeoutMs: 600,
    groups: () => groups,
    peerDown: (broker) => down.push(broker),
    peerUp: (broker) => up.push(broker),
    quiescedWith: (broker) => ({ count: broker, hash: 5 }),
  });
  heartbeats.setPeers([{ brokerId: peer, address: '', directoryId: undefined }]);
});

test('each beat sends a heartbeat, which carries the newest message of each group once', () => {
  heartbeats.queue(peer, groupKey(0), request(1));
  heartbeats.queue(peer, groupKey(0), request(2));
  heartbeats.queue(peer, groupKey(1), request(5));
  heartbeats.queue(stranger, groupKey(1), request(5));
  heartbeats.beat({ diskFresh: true, loopFresh: false, hasRoom: true });
  heartbeats.beat({ diskFresh: false, loopFresh: true, hasRoom: true });
  expect(sent.map(({ to, lane }) => [to, lane])).toEqual([
    [peer, 'heartbeat'],
    [peer, 'heartbeat'],
  ]);
  const [first, second] = sent.map(({ heartbeat }) => heartbeat);
  expect(first).toMatchObject({ incarnation: 7, seq: 1, diskFresh: true, loopFresh: false, hasRoom: true });
  expect(first!.messages.map(({ message }) => (message as HeartbeatRequest).commit)).toEqual([2, 5]);
  expect(second).toEqual({
    incarnation: 7,
    seq: 2,
    diskFresh: false,
    loopFresh: true,
    hasRoom: true,
    wake: false,
    heardSeq: 0,
    quiesced: { count: 2, hash: 5 },
    messages: [],
  });
});

test('a peer is asked to wake its groups once', () => {
  heartbeats.requestWake(peer);
  heartbeats.requestWake(stranger);
  heartbeats.beat({ diskFresh: true, loopFresh: false, hasRoom: true });
  heartbeats.beat({ diskFresh: true, loopFresh: false, hasRoom: true });
  expect(sent.map(({ heartbeat }) => heartbeat.wake)).toEqual([true, false]);
});

test('a peer is alive while it is heard, and is reported down once after the timeout', () => {
  expect(heartbeats.isAlive(peer)).toBe(false);
  expect(heartbeats.received(peer, heard(1))).toBe(true);
  heartbeats.advance(600);
  expect(heartbeats.isAlive(peer)).toBe(true);
  heartbeats.advance(1);
  heartbeats.advance(1000);
  expect(heartbeats.isAlive(peer)).toBe(false);
  expect(down).toEqual([peer]);
  heartbeats.received(peer, heard(2));
  expect(heartbeats.isAlive(peer)).toBe(true);
});

test('a peer with a new incarnation is reported down, and is alive', () => {
  heartbeats.received(peer, heard(5));
  expect(down).toEqual([]);
  expect(heartbeats.received(peer, heard(1, 2))).toBe(true);
  expect(down).toEqual([peer]);
  expect(heartbeats.isAlive(peer)).toBe(true);
});

test('old heartbeats and heartbeats from unknown brokers are ignored', () => {
  heartbeats.received(peer, heard(5));
  expect(heartbeats.received(peer, heard(5))).toBe(false);
  expect(heartbeats.received(peer, heard(4))).toBe(false);
  expect(heartbeats.received(stranger, heard(1))).toBe(false);
  expect(heartbeats.isAlive(stranger)).toBe(false);
});

test('a peer is down when both lanes are disconnected', () => {
  heartbeats.connected(peer, 'raft');
  heartbeats.connected(peer, 'heartbeat');
  heartbeats.received(peer, heard(1));
  heartbeats.disconnected(peer, 'raft');
  expect(down).toEqual([]);
  heartbeats.disconnected(peer, 'heartbeat');
  expect(down).toEqual([peer]);
  expect(heartbeats.isAlive(peer)).toBe(false);
});

test("a peer's disk is fresh if the peer is alive and its last heartbeat said so", () => {
  heartbeats.received(peer, heard(1, 1, false));
  expect(heartbeats.isDiskFresh(peer)).toBe(false);
  heartbeats.received(peer, heard(2));
  expect(heartbeats.isDiskFresh(peer)).toBe(true);
  heartbeats.advance(601);
  expect(heartbeats.isDiskFresh(peer)).toBe(false);
});

test('a peer may lead only if it has been heard, is alive, and has a fresh disk, a fresh loop and free space', () => {
  const well = { diskFresh: true, loopFresh: true, hasRoom: true };
  expect([heartbeats.mayLead(peer), heartbeats.isDiskFresh(peer), heartbeats.someDiskStalls]).toEqual([false, false, false]);
  expect([heartbeats.mayLead(stranger), heartbeats.isDiskFresh(stranger), heartbeats.isAlive(stranger)]).toEqual([false, false, false]);
  const states = [well, { ...well, diskFresh: false }, { ...well, loopFresh: false }, { ...well, hasRoom: false }, well];
  const said = states.map((state, at) => {
    heartbeats.received(peer, { ...heard(at + 1), ...state });
    return [heartbeats.mayLead(peer), heartbeats.someDiskStalls];
  });
  expect(said).toEqual([
    [true, false],
    [false, true],
    [false, false],
    [false, false],
    [true, false],
  ]);
  heartbeats.received(peer, heard(9, 1, false));
  heartbeats.advance(601);
  // The disk state of an offline broker is unknown.
  expect([heartbeats.mayLead(peer), heartbeats.someDiskStalls]).toEqual([false, false]);
});

test('a peer is reported up when it connects, and when it is heard after a silence', () => {
  heartbeats.connected(peer, 'raft');
  heartbeats.connected(stranger, 'raft');
  heartbeats.received(peer, heard(1));
  heartbeats.received(peer, heard(2));
  expect(up).toEqual([peer, peer]);
  heartbeats.advance(601);
  heartbeats.received(peer, heard(3));
  expect(up).toEqual([peer, peer, peer]);
  heartbeats.disconnected(stranger, 'raft');
  expect(down).toEqual([peer]);
});

test('responses are sent along with requests, and queued messages are dropped when the peer goes down', () => {
  const { from, to, term } = request(1);
  const response: HeartbeatResponse = { type: 'heartbeatResponse', from, to, term, readContext: 0, awake: false, check: undefined };
  const queue = () => {
    heartbeats.queue(peer, groupKey(0), request(1));
    heartbeats.queue(peer, groupKey(0), response);
  };
  const types = () => sent.at(-1)?.heartbeat.messages.map(({ message }) => message.type);
  heartbeats.received(peer, heard(1));
  queue();
  heartbeats.beat({ diskFresh: true, loopFresh: true, hasRoom: true });
  expect(types()).toEqual(['heartbeat', 'heartbeatResponse']);
  queue();
  heartbeats.advance(601);
  heartbeats.beat({ diskFresh: true, loopFresh: true, hasRoom: true });
  expect(types()).toEqual([]);
});

test('a removed peer is forgotten and starts afresh if it is added again, without affecting other peers', () => {
  const other = { brokerId: stranger, address: '', directoryId: undefined };
  heartbeats.setPeers([{ brokerId: peer, address: '', directoryId: undefined }, other]);
  heartbeats.received(peer, heard(5));
  heartbeats.received(stranger, heard(5));
  heartbeats.setPeers([other]);
  expect([heartbeats.isAlive(peer), heartbeats.isAlive(stranger)]).toEqual([false, true]);
  heartbeats.setPeers([{ brokerId: peer, address: '', directoryId: undefined }, other]);
  expect([heartbeats.isAlive(peer), heartbeats.received(peer, heard(1)), heartbeats.received(stranger, heard(5))]).toEqual([
    false,
    true,
    false,
  ]);
});

/** Lets heartbeats arrive after these gaps, and returns how long the peer may then be silent. */
function timeoutAfter(gaps: readonly number[], seqStep = 1): number {
  heartbeats.received(peer, heard(1));
  for (const [at, gapMs] of gaps.entries()) {
    heartbeats.advance(gapMs);
    heartbeats.received(peer, heard(1 + (at + 1) * seqStep));
  }
  let silentMs = 0;
  for (; heartbeats.isAlive(peer); silentMs += 50) heartbeats.advance(50);
  return silentMs - 50;
}

const onTime = (ms: number) => Array<number>(ms / 100).fill(100);

test.each([
  ['on time', [100, 150, 200], 600],
  ['with a long gap', [100, 500, 100], 1_500],
  ['with a gap that was taken for a failure', [900], 2_700],
  ['with a gap of seconds', [2_500], 3_000],
  ['after a failure of many seconds', [3_100, 100], 600],
  ['with a gap some time ago', [900, ...onTime(GAP_MEMORY_MS + 100)], 1_350],
  ['with a gap long ago', [900, ...onTime(3 * GAP_MEMORY_MS + 300)], 600],
])('the timeout of a peer whose heartbeats came %s', (_, gaps, timeoutMs) => {
  expect(timeoutAfter(gaps)).toBe(timeoutMs);
});

test('heartbeats that the network lost do not lengthen the timeout', () => {
  expect(timeoutAfter([500], 5)).toBe(600);
});

test('a peer is overdue from its second missed heartbeat until it is down', () => {
  heartbeats.received(peer, heard(1));
  const overdueAfter = (ms: number) => {
    heartbeats.advance(ms);
    return heartbeats.overdue;
  };
  expect([200, 50, 350, 50].map(overdueAfter)).toEqual([[], [peer], [peer], []]);
});

test('a peer that has paused lately is not calm, even if it says that it is on time', () => {
  let seq = 0;
  const isCalmAfter = (gaps: readonly number[]) => {
    for (const gapMs of gaps) {
      nowMs += gapMs;
      heartbeats.advance(gapMs);
      heartbeats.received(peer, heard(++seq));
    }
    return heartbeats.isCalm(peer);
  };
  expect([[100, 200], [300], onTime(4_900), [100]].map(isCalmAfter)).toEqual([true, false, false, true]);
});

test('a keep-alive repeats the last heartbeat without its messages', () => {
  heartbeats.keepAlive();
  heartbeats.queue(peer, groupKey(0), request(1));
  heartbeats.beat({ diskFresh: true, loopFresh: true, hasRoom: true });
  heartbeats.keepAlive();
  expect(sent.map(({ heartbeat }) => heartbeat)).toEqual([expect.anything(), { ...sent[0]?.heartbeat, messages: [] }]);
});

test.each([
  ['a keep-alive', 2, true],
  ['an older heartbeat', 1, false],
])('%s is not stepped, and leaves the peer overdue (seq %i, keeps it alive: %s)', (_, seq, isAlive) => {
  heartbeats.received(peer, heard(2));
  heartbeats.advance(500);
  expect([heartbeats.received(peer, heard(seq)), heartbeats.overdue]).toEqual([false, [peer]]);
  heartbeats.advance(500);
  expect(heartbeats.isAlive(peer)).toBe(isAlive);
});

test.each([
  [GROUPS_PER_TIMEOUT, 600],
  [2 * GROUPS_PER_TIMEOUT, 1_200],
  [100 * GROUPS_PER_TIMEOUT, 3_000],
])('with %i groups, a peer is down after %i ms', (count, timeoutMs) => {
  groups = count;
  heartbeats.received(peer, heard(1));
  heartbeats.advance(timeoutMs);
  expect(down).toEqual([]);
  heartbeats.advance(1);
  expect(down).toEqual([peer]);
});
