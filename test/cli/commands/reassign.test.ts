import { writeFileSync } from 'node:fs';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { RaftGroupDescription } from '../../../src/client/index.ts';
import { TemporaryDirectory } from '../../processes.ts';
import { flotilla } from '../command-line.ts';
import { FakeCluster } from '../fake.ts';
import { useVirtualClock } from '../virtual-clock.ts';

const directory = new TemporaryDirectory();
afterAll(() => directory[Symbol.dispose]());
beforeEach(useVirtualClock);

/** The topic `orders` has four partitions with three replicas each, on brokers 1 to 3. Broker 4 is empty. */
function cluster(): FakeCluster {
  const fake = new FakeCluster();
  fake.brokerIds = [1, 2, 3, 4];
  fake.add('orders', 4);
  return fake;
}

function planFile(plan: unknown): string {
  const file = directory.join('plan.json');
  writeFileSync(file, typeof plan === 'string' ? plan : JSON.stringify(plan));
  return file;
}

const plan = (...partitions: readonly (readonly [string, number, readonly number[]])[]) => ({
  version: 1,
  partitions: partitions.map(([topic, partition, replicas]) => ({ topic, partition, replicas, log_dirs: replicas.map(() => 'any') })),
});

describe('topic alter', () => {
  it('adds partitions, and refuses to reduce their number', async () => {
    const fake = cluster();
    expect(await flotilla(['topic', 'alter', 'orders', '--partitions', '6'], { cluster: fake })).toMatchObject({
      code: 0,
      out: 'orders: 6 partitions\n',
      err: expect.stringContaining('Keys may now go to other partitions.'),
    });
    expect(fake.topic('orders').logs).toHaveLength(6);
    expect((await flotilla(['topic', 'alter', 'orders', '--partitions', '5'], { cluster: fake })).code).toBe(1);
    expect((await flotilla(['topic', 'alter', 'orders', '--partitions', '0'], { cluster: fake })).code).toBe(2);
  });

  it('changes the number of replicas, and waits with --wait', async () => {
    const fake = cluster();
    fake.looksToMove = 5;
    expect((await flotilla(['topic', 'alter', 'orders', '--replicas', '4'], { cluster: fake })).out).toBe(
      'orders: 4 replicas each; 4 partitions moving (`flotilla reassign status` shows the progress)\n',
    );
    const waited = await flotilla(['topic', 'alter', 'orders', '--replicas', '4', '--wait', '--json'], { cluster: fake });
    expect(waited).toMatchObject({ code: 0, json: { name: 'orders', replicas: 4, moving: 0 } });
    expect(fake.placed.get('orders/0')).toEqual([1, 2, 3, 4]);
  });
});

describe('reassign plan', () => {
  it('prints Kafka’s JSON on stdout and the moves on stderr', async () => {
    const fake = cluster();
    fake.sizes.set('orders/0', 5_000_000);
    const { out, err, code } = await flotilla(['reassign', 'plan', '--topics', 'orders', '--brokers', '1,2,4'], { cluster: fake });
    expect(code).toBe(0);
    const { version, partitions } = JSON.parse(out);
    expect([version, partitions.length]).toEqual([1, 4]);
    for (const { topic, topic_id, replicas } of partitions) {
      expect([topic, topic_id]).toEqual(['orders', 'f'.repeat(32)]);
      expect([...replicas].sort()).toEqual([1, 2, 4]);
    }
    expect(err).toMatch(/^PARTITION +FROM +TO +TO COPY$/m);
    expect(err).toMatch(/^orders\/0 +1,2,3 +[124,]+ +5.0 MB$/m);
    expect(err).toContain('4 partitions: 4 replicas of 5.0 MB to be copied');
  });

  it('plans no moves if all replicas can stay', async () => {
    const { err, json } = await flotilla(['reassign', 'plan', '--topics', 'orders', '--brokers', '1,2,3', '--json'], {
      cluster: cluster(),
    });
    expect([err, json]).toMatchObject(['', { version: 1, moves: [] }]);
  });

  it.each([
    [['--topics', 'none', '--brokers', '1'], 1, 'no topic'],
    [['--topics', 'orders', '--brokers', '1,2,9'], 1, 'no broker 9. The brokers are 1, 2, 3, 4'],
    [['--topics', 'orders', '--brokers', '1,2'], 1, '3 replicas of a partition do not fit on 2 brokers'],
    [['--topics', 'orders', '--brokers', 'one'], 2, 'whole number'],
    [['--topics', 'orders'], 2, '--brokers'],
  ])('%j is refused', async (options, code, message) => {
    expect(await flotilla(['reassign', 'plan', ...options], { cluster: cluster() })).toMatchObject({
      code,
      err: expect.stringContaining(message),
    });
  });
});

describe('reassign apply', () => {
  it('prints a rollback plan, which restores the placement when it is applied', async () => {
    const fake = cluster();
    const file = planFile(plan(['orders', 0, [4, 2, 1]], ['orders', 1, [2, 3, 1]]));
    const there = await flotilla(['reassign', 'apply', '--wait', file], { cluster: fake });
    expect([there.code, there.json]).toEqual([
      0,
      { version: 1, partitions: [{ topic: 'orders', topic_id: 'f'.repeat(32), partition: 0, replicas: [1, 2, 3] }] },
    ]);
    expect(there.err).toContain('1 partition moved');
    expect(fake.placed.get('orders/0')).toEqual([4, 2, 1]);
    expect((await flotilla(['reassign', 'apply', '--wait', '-'], { cluster: fake, stdin: there.out })).code).toBe(0);
    expect(fake.placed.get('orders/0')).toEqual([1, 2, 3]);
    expect((await flotilla(['reassign', 'apply', planFile(there.json)], { cluster: fake })).err).toBe(
      'All replicas are already in place.\n',
    );
  });

  it('sends 2,500 partitions in requests of 1,000', async () => {
    const fake = cluster();
    fake.add('many', 2_500);
    const all = Array.from({ length: 2_500 }, (_, partition) => ['many', partition, [4, 1]] as const);
    expect((await flotilla(['reassign', 'apply', planFile(plan(...all))], { cluster: fake })).code).toBe(0);
    expect(fake.reassigned).toEqual([1_000, 1_000, 500]);
  });

  it('changes nothing if any part of the plan is refused', async () => {
    const fake = cluster();
    fake.add('many', 1_500);
    fake.onReassign = (partition) => {
      if (partition === 'many/1400') throw new FlotillaError('REASSIGNMENT_IN_PROGRESS', 'many-1400 is on its way');
    };
    const all = Array.from({ length: 1_500 }, (_, partition) => ['many', partition, [4, 1]] as const);
    expect(await flotilla(['reassign', 'apply', planFile(plan(...all))], { cluster: fake })).toMatchObject({ code: 1, out: '' });
    expect(fake.reassigned).toEqual([]);
  });

  it.each([
    ['{', 'it is not JSON'],
    [{ version: 2, partitions: [] }, 'version 2 is not supported'],
    [{ version: 1 }, 'no "partitions"'],
    [plan(['orders', 0, []]), 'partitions[0].replicas'],
    [plan(['orders', 0, [1]], ['orders', 0, [2]]), 'orders/0 appears twice'],
    [plan(['orders', 9, [1]]), 'there is no partition orders/9. Nothing was changed'],
    [{ partitions: [{ topic: 'orders', topic_id: 'a'.repeat(32), partition: 0, replicas: [1] }] }, 'deleted and recreated'],
  ])('%j is refused', async (content, message) => {
    const fake = cluster();
    expect(await flotilla(['reassign', 'apply', planFile(content)], { cluster: fake })).toMatchObject({
      code: 1,
      out: '',
      err: expect.stringContaining(message),
    });
    expect(fake.ongoing).toEqual([]);
  });

  it('names a missing file', async () => {
    expect(await flotilla(['reassign', 'apply', 'nowhere.json'], { cluster: cluster() })).toMatchObject({
      code: 1,
      err: expect.stringContaining('nowhere.json'),
    });
  });
});

describe('reassign status and cancel', () => {
  function moving(): FakeCluster {
    const fake = cluster();
    fake.looksToMove = 1_000;
    const topicId = 'f'.repeat(32);
    fake.ongoing = [
      { topic: 'orders', topicId, partition: 0, replicas: [1, 2, 3], target: [1, 2, 4] },
      { topic: 'orders', topicId, partition: 1, replicas: [2, 3, 1], target: [2, 3] },
      { topic: 'orders', topicId, partition: 2, replicas: [3, 1, 2], target: [3, 1, 2] },
    ];
    const follower = { brokerId: 4, replicaId: 9, membership: 'learner', matchIndex: 250, nextIndex: 251, lag: 750, state: 'replicate' };
    const leader = {
      brokerId: 1,
      replicaId: 4,
      role: 'leader',
      firstReplicableIndex: 1,
      lastIndex: 1_000,
      followers: [follower],
      configuration: {},
    };
    fake.groups = [
      { name: 'orders/0', topic: 'orders', leader: { brokerId: 1, replicaId: 4 }, replicas: [leader] } as unknown as RaftGroupDescription,
    ];
    return fake;
  }

  it('shows the progress of new replicas', async () => {
    const { out, code } = await flotilla(['reassign', 'status'], { cluster: moving() });
    expect(code).toBe(0);
    expect(out).toMatch(/^orders\/0 +1,2,3 +1,2,4 +10 B +4 +25% +750 +catching-up +was requested$/m);
    expect(out).toMatch(/^orders\/1 +2,3,1 +2,3 +10 B +- +- +- +no-leader +was requested$/m);
    const { json } = await flotilla(['reassign', 'status', '--json'], { cluster: moving() });
    expect(json).toMatchObject([
      { addingReplicas: [{ brokerId: 4, share: 0.25, behind: 750 }] },
      { target: [2, 3], addingReplicas: [] },
      {},
    ]);
    expect((await flotilla(['reassign', 'status'], { cluster: cluster() })).err).toBe('No moves are in progress.\n');
  });

  it('cancels the moves of named partitions, of a plan, or all moves', async () => {
    const named = moving();
    const { out } = await flotilla(['reassign', 'cancel', 'orders/1'], { cluster: named });
    expect([out, named.ongoing.map(({ partition }) => partition)]).toEqual(['orders/1 goes back to 2,3,1\n', [0, 2]]);
    const planned = moving();
    await flotilla(['reassign', 'cancel', planFile(plan(['orders', 0, [1, 2, 4]], ['orders', 3, [1, 2, 4]]))], { cluster: planned });
    expect(planned.ongoing.map(({ partition }) => partition)).toEqual([1, 2]);
    const all = moving();
    const { json } = await flotilla(['reassign', 'cancel', '--all', '--json'], { cluster: all });
    // A replica that is being replaced on the same broker is not cancelled, because the replacement would only start again.
    expect([(json as unknown[]).length, all.ongoing.map(({ partition }) => partition)]).toEqual([2, [2]]);
  });

  it('cancels nothing if a named partition is not moving, or the arguments are invalid', async () => {
    const fake = moving();
    expect(await flotilla(['reassign', 'cancel', 'orders/0', 'orders/3'], { cluster: fake })).toMatchObject({
      code: 1,
      err: expect.stringContaining('orders/3 is not being moved'),
    });
    expect((await flotilla(['reassign', 'cancel'], { cluster: fake })).code).toBe(2);
    expect((await flotilla(['reassign', 'cancel', 'orders/0', '--all'], { cluster: fake })).code).toBe(2);
    expect(fake.ongoing).toHaveLength(3);
  });

  it('does not cancel the moves of another topic with the same name', async () => {
    const fake = moving();
    const file = planFile({ partitions: [{ topic: 'orders', topic_id: 'a'.repeat(32), partition: 0, replicas: [1, 2, 4] }] });
    expect(await flotilla(['reassign', 'cancel', file], { cluster: fake })).toMatchObject({
      code: 0,
      err: 'No matching moves are in progress.\n',
    });
    expect(fake.ongoing).toHaveLength(3);
  });
});

describe('reassign unpin', () => {
  function pinned(): FakeCluster {
    const fake = cluster();
    fake.add('clicks', 2);
    for (const name of ['orders/0', 'orders/2', 'clicks/1']) fake.pinned.add(name);
    return fake;
  }

  it.each([
    [['orders'], ['clicks/1']],
    [['orders/2', 'clicks'], ['orders/0']],
    [['--all'], []],
  ])('%j leaves %j pinned, and moves nothing', async (names, remaining) => {
    const fake = pinned();
    const { code, out } = await flotilla(['reassign', 'unpin', ...names], { cluster: fake });
    expect([code, [...fake.pinned], fake.ongoing]).toEqual([0, remaining, []]);
    expect(out).toBe(`Unpinned ${3 - remaining.length} partitions. The balancer may move them again.\n`);
  });

  it('topic describe shows what there is to unpin', async () => {
    const { json } = await flotilla(['topic', 'describe', 'orders', '--json'], { cluster: pinned() });
    expect(json.partitions.map((partition) => partition.pinned)).toEqual([true, undefined, true, undefined]);
    expect((await flotilla(['topic', 'describe', 'orders'], { cluster: pinned() })).out).toContain('leaves them alone: partitions 0, 2\n');
  });

  it('changes nothing if a name is unknown or the arguments are invalid', async () => {
    const fake = pinned();
    expect(await flotilla(['reassign', 'unpin', 'orders', 'clicks/7'], { cluster: fake })).toMatchObject({
      code: 1,
      err: expect.stringContaining('clicks/7 does not exist.'),
    });
    expect((await flotilla(['reassign', 'unpin'], { cluster: fake })).code).toBe(2);
    expect((await flotilla(['reassign', 'unpin', 'orders', '--all'], { cluster: fake })).code).toBe(2);
    expect((await flotilla(['reassign', 'unpin', 'orders/1'], { cluster: fake })).err).toContain('None of these partitions is pinned.');
    expect(fake.pinned.size).toBe(3);
  });
});

describe('reassign throttle', () => {
  it('sets and removes the cluster-wide limit on what each broker sends', async () => {
    const fake = cluster();
    const key = 'leader.replication.throttled.rate';
    expect(await flotilla(['reassign', 'throttle', '50MiB'], { cluster: fake })).toMatchObject({
      code: 0,
      out: expect.stringContaining('52.4 MB per second'),
    });
    expect(fake.brokerConfigs.get(undefined)?.get(key)).toBe(String(50 << 20));
    expect((await flotilla(['reassign', 'throttle', '--off', '--json'], { cluster: fake })).json).toEqual({ bytesPerSecond: null });
    expect(fake.brokerConfigs.get(undefined)?.has(key)).not.toBe(true);
    await flotilla(['reassign', 'throttle', '5MiB'], { cluster: fake });
    expect((await flotilla(['reassign', 'throttle', '9223372036854775807'], { cluster: fake })).out).toContain('throttle is removed');
    for (const argv of [[], ['5MiB', '--off'], ['fast']])
      expect((await flotilla(['reassign', 'throttle', ...argv], { cluster: fake })).code).toBe(2);
  });
});

describe('leader', () => {
  it('transfers leadership to the named broker', async () => {
    const fake = cluster();
    expect(await flotilla(['leader', 'transfer', 'orders/0', '--to', '2'], { cluster: fake })).toMatchObject({
      code: 0,
      out: 'broker 2 leads orders/0\n',
    });
    expect(fake.led.get('orders/0')).toBe(2);
    expect((await flotilla(['leader', 'transfer', 'metadata', '--to', '2'], { cluster: fake })).code).toBe(2);
    expect((await flotilla(['leader', 'transfer', 'orders/0'], { cluster: fake })).code).toBe(2);
  });

  it('elects the preferred leaders, and reports failures', async () => {
    const fake = cluster();
    fake.led.set('orders/0', 3).set('orders/1', 1).set('orders/2', 1);
    fake.deadBrokers = [2];
    const { code, out, err } = await flotilla(['leader', 'elect', '--preferred', '--all'], { cluster: fake });
    expect([code, out.split('\n')]).toEqual([
      1,
      ['orders/0: broker 1 leads', 'orders/1: stays with 1: broker 2 does not answer', 'orders/2: broker 3 leads', ''],
    ]);
    expect(err).toContain('The leadership of 1 partition could not be transferred');
    fake.deadBrokers = [];
    const one = await flotilla(['leader', 'elect', '--preferred', 'orders/1', '--json'], { cluster: fake });
    expect(one).toMatchObject({ code: 0, json: [{ topic: 'orders', partition: 1, from: 1, to: 2 }] });
    expect((await flotilla(['leader', 'elect', '--preferred', '--all'], { cluster: fake })).err).toBe(
      'All selected partitions already have their preferred leader.\n',
    );
    expect((await flotilla(['leader', 'elect', '--preferred', 'orders/9'], { cluster: fake })).code).toBe(1);
    for (const argv of [['--preferred'], ['--all'], ['--preferred', 'orders'], ['--preferred', '--all', 'orders/0']])
      expect((await flotilla(['leader', 'elect', ...argv], { cluster: fake })).code).toBe(2);
  });
});

describe('cluster balance', () => {
  it('shows each broker before and after, and changes nothing with --dry-run', async () => {
    const fake = cluster();
    const { code, out } = await flotilla(['cluster', 'balance', '--dry-run'], { cluster: fake });
    expect(code).toBe(0);
    expect(out).toMatch(/^BROKER +RACK +REPLICAS +LEADS BY PREFERENCE +SIZE$/m);
    expect(out).toMatch(/^4 +- +0 → 3 +0 → 1 +0 B → 30 B$/m);
    expect(out).toMatch(/3 replicas of 30 B to be copied/);
    expect(fake.reassigned).toEqual([]);
    const { json } = await flotilla(['cluster', 'balance', '--dry-run', '--json'], { cluster: fake });
    expect(json).toMatchObject({ brokers: [{ id: 1 }, {}, {}, { before: { replicas: 0 }, after: { replicas: 3 } }] });
  });

  it("takes over the balancer's throttled moves, and does not call the cluster balanced while they run", async () => {
    const fake = cluster();
    fake.brokerIds = [1, 2, 3];
    fake.looksToMove = 3;
    fake.ongoing = [{ topic: 'orders', topicId: 'f'.repeat(32), partition: 0, replicas: [1, 2], target: [1, 2, 3], reason: 'disk-usage' }];
    const asked: string[] = [];
    fake.onReassign = (partition) => asked.push(partition);
    const { code, out, err } = await flotilla(['cluster', 'balance'], { cluster: fake });
    expect([code, asked]).toEqual([0, ['orders/0']]);
    expect(out).toContain('moving: the table counts 1 move in progress');
    expect(err).toContain('1 partition moved');
  });

  it('moves a few partitions at a time until the cluster is balanced', async () => {
    const fake = cluster();
    fake.looksToMove = 0;
    expect((await flotilla(['cluster', 'balance', '--at-a-time', '2'], { cluster: fake })).code).toBe(0);
    expect(Math.max(...fake.reassigned)).toBe(2);
    expect((await flotilla(['cluster', 'balance'], { cluster: fake })).out).toContain('balanced: nothing to move');
  });

  it('excludes dead, draining and unlisted brokers, and continues after a refused partition', async () => {
    const fake = cluster();
    fake.deadBrokers = [4];
    expect((await flotilla(['cluster', 'balance', '--dry-run'], { cluster: fake })).out).not.toContain('to be copied');
    fake.deadBrokers = [];
    fake.brokerStates.set(4, 'draining');
    expect((await flotilla(['cluster', 'balance', '--dry-run'], { cluster: fake })).out).not.toContain('to be copied');
    fake.brokerStates.clear();
    expect((await flotilla(['cluster', 'balance', '--dry-run', '--brokers', '1,2,3'], { cluster: fake })).out).not.toContain(
      'to be copied',
    );
    expect((await flotilla(['cluster', 'balance', '--brokers', '9'], { cluster: fake })).code).toBe(1);
    fake.looksToMove = 0;
    let refused = '';
    fake.onReassign = (partition) => {
      refused ||= partition;
      if (partition === refused) throw new FlotillaError('REASSIGNMENT_IN_PROGRESS', `${partition} is on its way elsewhere`);
    };
    expect(await flotilla(['cluster', 'balance'], { cluster: fake })).toMatchObject({
      code: 1,
      err: expect.stringContaining('is on its way elsewhere'),
    });
    expect(fake.placed.size).toBeGreaterThan(0);
  });

  it('reports the moves in progress and not started when it is interrupted', async () => {
    const fake = cluster();
    fake.looksToMove = 1_000;
    const { code, err } = await flotilla(['cluster', 'balance', '--at-a-time', '1'], {
      cluster: fake,
      interrupt: (interrupt) => {
        fake.onReassign = () => setImmediate(interrupt);
      },
    });
    expect([code, fake.ongoing.length]).toEqual([1, 1]);
    expect(err).toMatch(/Stopped: 0 partitions moved, 1 in progress, \d+ not started/);
  });
});
