/** A late answer is no failure, and a lost one is still repaired (ADR 31). */

import { afterEach, describe, expect, test } from 'vitest';
import { randomBelow } from '../../../src/base/environment.ts';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { BrokerId } from '../../../src/base/ids.ts';
import type { Message } from '../../../src/raft/core/types.ts';
import { decodeFrame } from '../../../src/raft/frames/codec.ts';
import { PACED_PER_ROUND } from '../../../src/raft/liveness/hand-overs.ts';
import { decodeHeartbeat } from '../../../src/raft/liveness/heartbeat-codec.ts';
import { CALM_MS } from '../../../src/raft/liveness/heartbeats.ts';
import type { Replica } from '../../../src/raft/types.ts';
import { seeds } from '../../seeds.ts';
import { further, variants } from '../../variants.ts';
import { brokers, Cluster, command, groupKey } from './cluster.ts';

const [A, B, C] = brokers as [BrokerId, BrokerId, BrokerId];
const never = new AbortController().signal;
let cluster: Cluster;
let groups: number[];
afterEach(() => cluster.assertHealthy());

const replicas = () => groups.flatMap((group) => [...cluster.nodes.keys()].map((broker) => cluster.replica(broker, group)));
const terms = () => replicas().reduce((sum, { core }) => sum + core.term, 0);
const areQuiesced = () => replicas().every(({ quiesced }) => quiesced);
const hasApplied = (broker: BrokerId, group: number, index: number) => cluster.owner(broker, group).appliedIndex >= index;

/** Starts quiesced groups, which `leaderOf` leads. */
async function start(count: number, leaderOf = (_: number) => A, seed = 1): Promise<void> {
  cluster = new Cluster({}, seed);
  groups = Array.from({ length: count }, (_, group) => group);
  for (const broker of brokers) cluster.boot(broker);
  await cluster.environment.run(300);
  for (const group of groups) for (const broker of brokers) await cluster.open(broker, group, broker === leaderOf(group));
  await cluster.environment.run(1_000);
  expect(areQuiesced()).toBe(true);
  expect(groups.map((group) => cluster.leader(group))).toEqual(groups.map(leaderOf));
}

/** Collects the groups' messages on both lanes. */
function watch(): Message[] {
  const sent: Message[] = [];
  cluster.network.observe = (_from, _to, lane, frame) => {
    for (const { message } of lane === 'raft' ? decodeFrame(frame) : decodeHeartbeat(frame).messages) sent.push(message);
  };
  return sent;
}

const kindOf = (message: Message) => (message.type === 'append' && message.entries.length === 0 ? 'commit' : message.type);

/** Keeps this many records in flight over all groups. Returns the records committed per second. */
async function load(inFlight: number, forMs: number): Promise<number> {
  const leaders = groups.map((group) => cluster.leader(group)!);
  const committed = () => groups.reduce((sum, group) => sum + cluster.replica(leaders[group]!, group).commitIndex, 0);
  const before = committed();
  let sent = groups.reduce((sum, group) => sum + cluster.replica(leaders[group]!, group).lastIndex, 0) - before;
  for (let ms = 0; ms < forMs; ms += 10) {
    for (const done = committed() - before; sent - done < inFlight; sent++) {
      const group = randomBelow(cluster.environment, groups.length);
      cluster.propose(leaders[group]!, 'x', group);
    }
    await cluster.environment.run(10);
  }
  return ((committed() - before) * 1_000) / forMs;
}

describe('a healthy group', () => {
  test('commits a lone record with 4 messages, and then tells the commit without an answer', async () => {
    await start(1);
    const sent = watch();
    const { index } = cluster.propose(A, 'a');
    await cluster.environment.run(2);
    expect([hasApplied(A, 0, index), sent.map(kindOf)]).toEqual([true, ['append', 'append', 'appendResponse', 'appendResponse']]);
    await cluster.environment.run(5_000);
    expect([hasApplied(B, 0, index), hasApplied(C, 0, index), sent.slice(4).map(kindOf)]).toEqual([true, true, ['commit', 'commit']]);
  });

  test('needs only those 4 while it is busy and nobody reads from its followers', async () => {
    await start(1);
    for (const broker of [B, C]) cluster.owner(broker).hasReaders = false;
    // The answers to this record tell the leader.
    cluster.propose(A, 'a');
    await cluster.environment.run(1_000);
    const sent = watch();
    for (let record = 0; record < 20; record++) {
      cluster.propose(A, 'a');
      await cluster.environment.run(200);
    }
    expect([sent.length, areQuiesced()]).toEqual([80, true]);
    cluster.owner(B).hasReaders = true;
    const { index } = cluster.propose(A, 'b');
    await cluster.environment.run(10);
    expect(hasApplied(B, 0, index)).toBe(true);
  });

  test('quiesces again under load, and is described as quiesced only when it is idle', async () => {
    await start(1);
    cluster.replica(A).wake();
    await load(5, 1_000);
    expect([areQuiesced(), cluster.replica(A).describe().quiesced]).toEqual([true, false]);
    await cluster.environment.run(500);
    expect(cluster.replica(A).describe().quiesced).toBe(true);
  });
});

describe.each([
  ['quiesced', false],
  ['active', true],
])('a slow lane, with %s groups', (_, isActive) => {
  const keepActive = () => {
    if (!isActive) return;
    for (const group of groups) cluster.replica(cluster.leader(group)!, group).wake();
    cluster.environment.after(100, keepActive);
  };

  test.each([...variants(600), 1_200])('commits every record at %i ms each way, once, and confirms reads', async (delayMs) => {
    await start(6, (group) => brokers[group % 3]!);
    const before = terms();
    const sent = watch();
    keepActive();
    cluster.network.raftDelayMs = delayMs;
    expect(await load(30, 10_000)).toBeGreaterThan((0.7 * 30_000) / (2 * delayMs));
    const read = cluster.replica(A).readIndex(never);
    await cluster.environment.run(8_000);
    expect(await read).toBeGreaterThan(1);
    expect(replicas().filter(({ commitIndex, lastIndex }) => commitIndex < lastIndex)).toEqual([]);
    const entries = sent.reduce((sum, message) => sum + (message.type === 'append' ? message.entries.length : 0), 0);
    expect(entries).toBe(2 * groups.reduce((sum, group) => sum + cluster.replica(A, group).lastIndex - 1, 0));
    expect(terms()).toBe(before);
  });

  test('keeps its rate and its terms at ten times the load that fills it', async () => {
    await start(30, (group) => brokers[group % 3]!);
    const before = terms();
    keepActive();
    cluster.network.raftMessagesPerSecond = 500;
    const peak = Math.max(await load(20, 2_000), await load(100, 3_000));
    expect(await load(1_000, 4_000 + further(4_000))).toBeGreaterThan(0.8 * peak);
    expect(terms()).toBe(before);
  });
});

test('a group elects a leader in one term although the votes take longer than an election timeout', async () => {
  await start(3);
  cluster.network.raftDelayMs = 1_200;
  await cluster.environment.run(3_000);
  cluster.kill(A);
  const before = terms();
  await cluster.environment.until(() => groups.every((group) => cluster.leader(group) !== undefined), 'leaders', 12_000);
  expect(terms()).toBe(before + 2 * groups.length);
});

describe('a quiesced group', () => {
  test.each(['append', 'appendResponse', 'commit'])('repairs a lost %s without another record or a new term', async (kind) => {
    await start(1);
    const before = terms();
    let losses = 2;
    cluster.network.lose = (_from, _to, lane, frame) =>
      lane === 'raft' && decodeFrame(frame).some(({ message }) => kindOf(message) === kind) && losses-- > 0;
    const { index } = cluster.propose(A, 'a');
    await cluster.environment.run(1_000);
    expect([losses <= 0, brokers.map((broker) => hasApplied(broker, 0, index)), terms()]).toEqual([true, [true, true, true], before]);
  });

  test.each([
    ['both ways', (from: BrokerId, to: BrokerId) => from === A || to === A],
    ['outwards', (from: BrokerId) => from === A],
    ['inwards', (_: BrokerId, to: BrokerId) => to === A],
  ])("B18: fails over if its leader's raft lanes stop %s while its heartbeats go on", async (_, isDead) => {
    await start(1);
    cluster.network.lose = (from, to, lane) => lane === 'raft' && isDead(from, to);
    cluster.propose(A, 'a');
    await cluster.environment.until(() => ![A, undefined].includes(cluster.leader()), 'another leader', 5_000);
    expect(cluster.replica(A).leadership.role).not.toBe('leader');
  });

  test('B39: loses its leader if it is stuck, although the other groups keep the lanes moving', async () => {
    await start(2);
    for (const broker of [B, C]) {
      const { core } = cluster.replica(broker, 1);
      const step = core.step.bind(core);
      core.step = (message) => (message.type === 'append' ? undefined : step(message));
    }
    for (let ms = 0; ms < 3_000 && cluster.leader(1) === A; ms += 50) {
      for (const group of groups) cluster.propose(A, 'a', group);
      await cluster.environment.run(50);
    }
    expect(groups.map((group) => cluster.leader(group))).toEqual([A, undefined]);
  });

  test('reports a follower that falls behind, without waking', async () => {
    await start(1);
    cluster.network.lose = (_from, to, lane) => lane === 'raft' && to === C;
    await load(1, 11_000);
    expect([cluster.replica(A).inSync(), areQuiesced()]).toEqual([[A, B], true]);
    expect([...cluster.node(A).host.degraded(() => false)].map(({ group }) => group)).toEqual([groupKey(0)]);
    cluster.network.lose = () => false;
    await cluster.environment.run(1_500);
    expect([cluster.replica(A).inSync(), hasApplied(C, 0, cluster.replica(A).lastIndex)]).toEqual([brokers, true]);
  });

  test("stays quiesced if another one wakes while its leader's heartbeats are late", async () => {
    await start(2);
    cluster.network.heartbeatDelayMs = 250;
    await cluster.environment.run(1_000);
    cluster.replica(B, 1).wake();
    for (let ms = 0; ms < 2_000; ms += 50) {
      await cluster.environment.run(50);
      expect(cluster.replica(B).quiesced).toBe(true);
    }
  });

  test.each(seeds([1, ...variants(2, 3)], further(3)))(
    'ends with equal logs after lost frames, pauses and restarts (seed %i)',
    async (seed) => {
      await start(6, (group) => brokers[group % 3]!, seed);
      const { environment, network } = cluster;
      for (let step = 0; step < 60; step++) {
        await disturb(brokers[randomBelow(environment, 3)]!, randomBelow(environment, 12));
        for (const { owners } of cluster.nodes.values()) for (const owner of owners.values()) owner.hasReaders = step % 2 === 0;
        for (const replica of replicas()) if (randomBelow(environment, 3) === 0) proposeIfLeader(replica);
        await environment.run(randomBelow(environment, 500));
      }
      Object.assign(network, { lostPerMille: 0, raftDelayMs: 0 });
      await environment.run(6_000);
      for (const group of groups) {
        const { lastIndex } = cluster.replica(cluster.leader(group)!, group);
        expect(brokers.map((broker) => cluster.owner(broker, group).appliedIndex)).toEqual([lastIndex, lastIndex, lastIndex]);
      }
      expect(areQuiesced()).toBe(true);
    },
  );
});

function proposeIfLeader(replica: Replica): void {
  try {
    replica.propose(command('x'));
  } catch (error) {
    if (!(error instanceof FlotillaError && error.retriable)) throw error;
  }
}

async function disturb(victim: BrokerId, fault: number): Promise<void> {
  const { environment, network } = cluster;
  if (fault < 3) network.lostPerMille = [0, 30, 200][fault]!;
  else if (fault < 6) network.raftDelayMs = [0, 0, 700][fault - 3]!;
  else if (fault === 6) {
    cluster.pauses.get(victim)!.pause();
    await environment.run(randomBelow(environment, 900));
    cluster.pauses.get(victim)!.resume();
  } else if (fault === 7) {
    cluster.kill(victim);
    await environment.run(randomBelow(environment, 900));
    cluster.boot(victim);
    for (const group of groups) await cluster.open(victim, group);
  }
}

describe('a broker whose event loop is late', () => {
  async function crawl(slow: BrokerId, forMs: number, each = () => {}): Promise<void> {
    for (let ms = 0; ms < forMs; ms += 300) {
      cluster.pauses.get(slow)!.pause();
      await cluster.environment.run(300);
      cluster.pauses.get(slow)!.resume();
      each();
    }
  }
  const led = () => groups.filter((group) => cluster.replica(A, group).core.role === 'leader').length;

  test('hands over a few hundred groups at a time', async () => {
    await start(PACED_PER_ROUND + 50);
    const counts = new Set<number>();
    await crawl(A, 9_000, () => counts.add(led()));
    expect([...counts]).toEqual([groups.length, 50, 0]);
  });

  test('hands over only to a broker that has been on time for several seconds', async () => {
    await start(2);
    for (const broker of [B, C]) await crawl(broker, 300);
    await crawl(A, CALM_MS - 800);
    expect(led()).toBe(2);
    await crawl(A, 3_000);
    expect(led()).toBe(0);
  });
});
