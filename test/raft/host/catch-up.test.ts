import { expect, test } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import type { ReplicaId } from '../../../src/base/ids.ts';
import { ByteRateLimiter } from '../../../src/base/rate-limiter.ts';
import type { Entry } from '../../../src/entry/entry.ts';
import { UNNUMBERED } from '../../../src/raft/core/lane.ts';
import { CatchUp } from '../../../src/raft/loop/catch-up.ts';
import { FollowerWindows } from '../../../src/raft/loop/follower-windows.ts';
import type { RaftReplica } from '../../../src/raft/replica/replica.ts';
import { chainOf } from '../../storage/fixture.ts';
import { groupKey } from './cluster.ts';
import { VirtualEnvironment } from './virtual-environment.ts';

const PAGE = chainOf(1, { bytes: 952 });

/** A lagging follower. Its replica counts each supply of entries and then requests more. */
class Follower {
  supplies = 0;
  readonly replica: RaftReplica;

  constructor(environment: VirtualEnvironment, catchUp: () => CatchUp, lag: number, asksOn: boolean, isPaced: boolean) {
    const replica = {
      group: groupKey(0),
      lastIndex: 1_000_000,
      closed: false,
      isPaced: () => isPaced,
      brokerOf: () => 2,
      reading: new Set<ReplicaId>(),
      log: {
        readEntries: async () => {
          await new Promise<void>((resolve) => environment.after(1, resolve));
          return PAGE;
        },
      },
      supply: (_to: ReplicaId, _entries: readonly Entry[]) => {
        this.supplies++;
        if (asksOn) this.ask(catchUp(), lag);
      },
    };
    this.replica = replica as unknown as RaftReplica;
  }

  ask(catchUp: CatchUp, lag: number): void {
    catchUp.request(this.replica, { to: 7 as ReplicaId, fromIndex: this.replica.lastIndex - lag, maxBytes: 1000 });
  }
}

interface Rates {
  maxCatchUpBytes: number;
  catchUpBytesPerSecond: number;
  throttledBytesPerSecond: number;
  pacedBytesPerSecond: number;
}

const FREE: Rates = {
  maxCatchUpBytes: 1e9,
  catchUpBytesPerSecond: Number.POSITIVE_INFINITY,
  throttledBytesPerSecond: Number.POSITIVE_INFINITY,
  pacedBytesPerSecond: Number.POSITIVE_INFINITY,
};

function world(given: Partial<Rates>, lateMs = 0) {
  const environment = new VirtualEnvironment();
  const scheduler = {
    after: (ms: number, task: () => void) => environment.after(ms + lateMs, task),
    monotonicMs: () => environment.monotonicMs(),
  };
  const settings = { ...FREE, ...given };
  const throttle = new ByteRateLimiter(() => settings.throttledBytesPerSecond);
  const pace = new ByteRateLimiter(() => settings.pacedBytesPerSecond);
  const windows = new FollowerWindows(scheduler, () => UNNUMBERED, { areActive: false });
  const catchUp = new CatchUp({ scheduler, log: silentLogger, settings, throttle, pace, windows });
  const follower = (lag: number, asksOn = true, isPaced = false): Follower => {
    const made = new Follower(environment, () => catchUp, lag, asksOn, isPaced);
    made.ask(catchUp, lag);
    return made;
  };
  return { environment, catchUp, follower, settings, throttle };
}

test('followers that are nearly caught up go first, but those far behind do not starve', async () => {
  // One read at a time.
  const { environment, follower } = world({ maxCatchUpBytes: 1000, catchUpBytesPerSecond: Number.POSITIVE_INFINITY });
  const far = [follower(900_000), follower(800_000)];
  const near = [follower(10), follower(20)];
  await environment.run(2_000);
  const [farSupplies, nearSupplies] = [far, near].map((some) => some.reduce((sum, { supplies }) => sum + supplies, 0)) as [number, number];
  expect(nearSupplies).toBeGreaterThan(2 * farSupplies);
  for (const { supplies } of far) expect(supplies).toBeGreaterThan(50);
});

test('reads stay within the byte rate when concurrent reads are limited too', async () => {
  const { environment, follower } = world({ maxCatchUpBytes: 3000, catchUpBytesPerSecond: 50_000 });
  const followers = Array.from({ length: 6 }, (_, i) => follower(1000 * (i + 1)));
  await environment.run(0.5);
  await environment.run(10_000);
  const supplies = followers.reduce((sum, each) => sum + each.supplies, 0);
  // Each entry has 1000 bytes with its header, which gives 50 entries per second.
  expect(supplies).toBeGreaterThan(480);
  expect(supplies).toBeLessThan(520);
});

test('a follower has one read at a time', async () => {
  const { environment, catchUp, follower } = world({ maxCatchUpBytes: 1e9, catchUpBytesPerSecond: Number.POSITIVE_INFINITY });
  const one = follower(5, false);
  one.ask(catchUp, 5);
  one.ask(catchUp, 5);
  await environment.run(10);
  expect(one.supplies).toBe(1);
});

test('a rate change applies within a second, even while an earlier read is still being waited off', async () => {
  const { environment, follower, settings } = world({ catchUpBytesPerSecond: 100 });
  const one = follower(1000);
  await environment.run(3_000);
  // One page uses up ten seconds of the rate.
  expect(one.supplies).toBe(1);
  settings.catchUpBytesPerSecond = 50_000;
  await environment.run(1_000);
  const before = one.supplies;
  await environment.run(10_000);
  // The time that reads take does not lower the rate.
  expect(one.supplies - before).toBeGreaterThan(490);
  expect(one.supplies - before).toBeLessThan(520);
  settings.catchUpBytesPerSecond = 1_000;
  const then = one.supplies;
  await environment.run(20_000);
  expect(one.supplies - then).toBeLessThan(23);
});

test('the rate is reached even if timers are late', async () => {
  const { environment, follower } = world({ throttledBytesPerSecond: 40_000 }, 10);
  const one = follower(1000);
  await environment.run(10_000);
  expect(one.supplies).toBeGreaterThan(380);
  expect(one.supplies).toBeLessThan(420);
});

test('catch-up reads use the part of the shared throttle that other traffic leaves', async () => {
  const { environment, follower, settings, throttle } = world({ throttledBytesPerSecond: 40_000 });
  const one = follower(1000);
  await environment.run(10_000);
  expect(one.supplies).toBeGreaterThan(380);
  expect(one.supplies).toBeLessThan(420);
  // Other traffic uses three quarters of the rate.
  settings.throttledBytesPerSecond = 100_000;
  const before = one.supplies;
  for (let i = 0; i < 100; i++) {
    throttle.take(7_500, environment.monotonicMs());
    await environment.run(100);
  }
  expect(one.supplies - before).toBeGreaterThan(200);
  expect(one.supplies - before).toBeLessThan(300);
});

test('a low rate limits the size of each read', async () => {
  const { environment, catchUp, follower, settings } = world({ throttledBytesPerSecond: 1 << 20 });
  const asked: number[] = [];
  const one = follower(1000, false);
  await environment.run(2_000);
  const { log } = one.replica;
  log.readEntries = async (_from, maxBytes) => {
    asked.push(maxBytes);
    return PAGE;
  };
  catchUp.request(one.replica, { to: 8 as ReplicaId, fromIndex: 1, maxBytes: 8 << 20 });
  await environment.run(2_000);
  expect(asked).toEqual([1 << 18]);
  // Even the lowest rate must allow progress.
  settings.throttledBytesPerSecond = 1000;
  catchUp.request(one.replica, { to: 8 as ReplicaId, fromIndex: 1, maxBytes: 8 << 20 });
  await environment.run(2_000);
  expect(asked[1]).toBe(64 * 1024);
});

test('stop cancels both the wait for the rate and the retries of failed reads', async () => {
  const slow = world({ catchUpBytesPerSecond: 100 });
  slow.follower(10);
  const failing = world({});
  failing.follower(10).replica.log.readEntries = () => Promise.reject(new Error('EIO'));
  failing.follower(10, false).replica.log.readEntries = () => Promise.reject(new Error('EIO'));
  for (const { environment, catchUp, follower } of [slow, failing]) {
    await environment.run(100);
    expect(environment.timers).toBeGreaterThan(0);
    catchUp.stop();
    const late = follower(10);
    await environment.run(1_000);
    expect([environment.timers, catchUp.inFlight, late.supplies]).toEqual([0, 0, 0]);
  }
});

test('failed reads and reads of closed replicas free their capacity, and the other reads proceed', async () => {
  const { environment, catchUp, follower } = world({ maxCatchUpBytes: 1000 });
  // Followers are served one at a time, and each asks once.
  const all = [40, 30, 20, 10].map((lag) => follower(lag, false)) as [Follower, Follower, Follower, Follower];
  const [failing, closed, ...others] = all;
  await environment.run(100);
  failing.replica.log.readEntries = () => Promise.reject(new Error('EIO'));
  closed.replica.closed = true;
  for (let round = 2; round <= 4; round++) {
    for (const each of all) each.ask(catchUp, 10);
    await environment.run(100);
    expect([failing.supplies, ...others.map(({ supplies }) => supplies), catchUp.inFlight]).toEqual([round - 1, round, round, 0]);
    // The core would ask again at once, so the failure is reported to it after a delay.
    await environment.run(500);
    expect(failing.supplies).toBe(round);
  }
});

test('each follower of a replica has its own independent read, and a closed replica is not read', async () => {
  const { environment, catchUp, follower } = world({});
  const { replica } = follower(10, false);
  await environment.run(10);
  const reads: number[] = [];
  replica.log.readEntries = async (from) => {
    reads.push(from);
    await new Promise<void>((resolve) => environment.after(from * 10, resolve));
    return PAGE;
  };
  const ask = (to: number) => catchUp.request(replica, { to: to as ReplicaId, fromIndex: to, maxBytes: 1000 });
  for (const to of [7, 20]) ask(to);
  await environment.run(100);
  for (const to of [7, 20]) ask(to);
  await environment.run(1_000);
  expect(reads.toSorted((a, b) => a - b)).toEqual([7, 7, 20]);
  replica.closed = true;
  ask(7);
  await environment.run(100);
  expect([reads.length, catchUp.inFlight]).toEqual([3, 0]);
});

test('all followers that wait for the rate share one timer', async () => {
  const { environment, follower } = world({ catchUpBytesPerSecond: 100 });
  for (let lag = 1; lag <= 5; lag++) {
    follower(lag);
    await environment.run(10);
  }
  expect(environment.timers).toBe(1);
});

test('paced learners share the pace in turn, and hold back no other follower', async () => {
  const { environment, catchUp, follower } = world({ pacedBytesPerSecond: 20_000 });
  const paced = [follower(900_000, true, true), follower(10, true, true)];
  const urgent = follower(500_000);
  await environment.run(2_000);
  // A page has 1,000 bytes, and a read takes a millisecond.
  for (const { supplies } of paced) expect(Math.abs(supplies - 20)).toBeLessThanOrEqual(1);
  expect(urgent.supplies).toBeGreaterThan(1_900);
  catchUp.stop();
  await environment.run(1_000);
  expect(catchUp.inFlight).toBe(0);
});
