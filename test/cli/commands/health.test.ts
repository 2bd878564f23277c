/** `flotilla cluster health`, `feature` and `cluster roll` against a cluster in memory. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { UnreachableBrokerError } from '../../../src/client/cluster/reachability.ts';
import type { BrokerReport, BrokerReportResult, ClusterHealth, HealthFinding } from '../../../src/client/index.ts';
import { flotilla } from '../command-line.ts';
import { FakeCluster } from '../fake.ts';
import { useVirtualClock } from '../virtual-clock.ts';

const down: HealthFinding = {
  kind: 'broker-down',
  severity: 'degraded',
  message: 'Broker 2 is down.',
  remedy: 'start broker 2',
  count: 1,
  named: ['2'],
};
const lagging: HealthFinding = {
  kind: 'under-replicated',
  severity: 'degraded',
  message: '12 partitions are under-replicated',
  remedy: 'start the brokers that are down',
  count: 12,
  named: Array.from({ length: 10 }, (_, at) => `orders/${at} (without 2)`),
};
const offline: HealthFinding = {
  ...down,
  kind: 'offline',
  severity: 'unavailable',
  message: '1 partition is offline',
  named: ['orders/0'],
};

const degraded = (health: ClusterHealth): ClusterHealth => ({ ...health, status: 'degraded', findings: [lagging, down] });

let cluster: FakeCluster;
beforeEach(() => {
  cluster = new FakeCluster();
  useVirtualClock();
});

describe('cluster health', () => {
  it('exits with 0 and prints a summary if the cluster is healthy', async () => {
    const { code, out, err } = await flotilla(['cluster', 'health'], { cluster });
    expect({ code, err }).toEqual({ code: 0, err: '' });
    expect(out).toMatch(/^healthy {2}cluster c{32}: 3 brokers, 1 topic, 12 partitions; broker 1 is the controller; feature level 3\n/);
    expect(out).toMatch(/1\*\s+ready\s+1\.0\.0\s+1 to 3\s+4\s+12\s+5\.0 GB of 10\.0 GB/);
  });

  it('exits with 1 if degraded, with each finding, its remedy, the first names and a count', async () => {
    cluster.health = [degraded(cluster.whole)];
    const { code, out } = await flotilla(['cluster', 'health'], { cluster });
    expect(code).toBe(1);
    expect(out).toContain('DEGRADED  12 partitions are under-replicated\n  orders/0 (without 2), ');
    expect(out).toContain('orders/9 (without 2), and 2 more\n  -> start the brokers that are down\n');
    expect(out).toContain('DEGRADED  Broker 2 is down.\n  -> start broker 2\n');
    expect(out.split('\n').length).toBeLessThan(20);
  });

  it("shows the tiers and the backup's age", async () => {
    const sizes = { localBytes: 3e9, remoteBytes: 2e12, pendingBytes: 5e6, behindMs: 7_000 };
    cluster.health = [
      {
        ...cluster.whole,
        store: { url: 's3://logs', ...sizes, backupIntervalMs: 60_000, backupAgeMs: 20_000, backupVerifiedAgeMs: 45_000 },
      },
    ];
    expect((await flotilla(['cluster', 'health'], { cluster })).out.split('\n').slice(1, 3)).toEqual([
      'tiers: 3.0 GB on all disks, 2.0 TB in s3://logs; 5.0 MB to upload, 7 s behind',
      'backup: 20 s old, verified 45 s ago; the interval is 60 s',
    ]);
  });

  it('exits with 2 if the cluster is unavailable', async () => {
    cluster.health = [{ ...cluster.whole, status: 'unavailable', findings: [offline] }];
    expect(await flotilla(['cluster', 'health'], { cluster })).toMatchObject({ code: 2 });
  });

  it('exits with 2 and prints the error if no broker answers', async () => {
    cluster.health = [new FlotillaError('BROKER_NOT_AVAILABLE', 'No broker answers at 127.0.0.1:1.')];
    const { code, out, err } = await flotilla(['cluster', 'health'], { cluster });
    expect({ code, err }).toEqual({ code: 2, err: '' });
    expect(out).toContain('unavailable: No broker answers at 127.0.0.1:1.');
  });

  it('exits with 2 and says what to set if a broker advertises an unreachable address', async () => {
    const error = new UnreachableBrokerError('broker 1 is elsewhere');
    cluster.health = [error, error, cluster.whole];
    const { code, out } = await flotilla(['cluster', 'health'], { cluster });
    expect({ code, out }).toEqual({ code: 2, out: `unavailable: broker 1 is elsewhere\n  -> ${error.remedy}\n` });
    const waited = await flotilla(['cluster', 'health', '--wait'], { cluster });
    expect([waited.code, waited.err]).toEqual([0, 'waiting: unavailable: broker 1 is elsewhere\n']);
  });

  it('prints JSON with --json', async () => {
    cluster.health = [degraded(cluster.whole)];
    const { code, json } = await flotilla(['cluster', 'health', '--json'], { cluster });
    expect(code).toBe(1);
    expect(json).toMatchObject({ status: 'degraded', findings: [{ kind: 'under-replicated', count: 12 }, { remedy: 'start broker 2' }] });
  });

  it('--wait prints what it is waiting for once, then the final state', async () => {
    cluster.health = [degraded(cluster.whole), degraded(cluster.whole), cluster.whole];
    const { code, out, err } = await flotilla(['cluster', 'health', '--wait'], { cluster });
    expect(code).toBe(0);
    expect(out).toMatch(/^healthy/);
    expect(err).toBe('waiting: degraded: 12 partitions are under-replicated. Broker 2 is down.\n');
  });

  it('--wait exits with 1 if the cluster is still degraded at the timeout', async () => {
    cluster.health = [degraded(cluster.whole)];
    expect(await flotilla(['cluster', 'health', '--wait', '--timeout', '0'], { cluster })).toMatchObject({ code: 1 });
  });

  it('--watch runs until it is interrupted', async () => {
    cluster.health = [degraded(cluster.whole), cluster.whole];
    let interrupt = () => {};
    cluster.looked = (looks) => {
      if (looks === 2) interrupt();
    };
    const { code, out } = await flotilla(['cluster', 'health', '--watch'], {
      cluster,
      interrupt: (given) => {
        interrupt = given;
      },
    });
    expect(code).toBe(0);
    expect(out).toMatch(/^degraded[\s\S]*\nhealthy/);
  });
});

const tells = (report: Partial<BrokerReport>) => (answer: BrokerReportResult) => ({
  ...answer,
  report: { ...(answer.report as BrokerReport), ...report },
});

describe('feature', () => {
  it('lists the levels that each broker supports', async () => {
    cluster.reports = cluster.reports.map(tells({ featureLevel: 2 }));
    const { code, out, err } = await flotilla(['feature', 'list'], { cluster });
    expect(code).toBe(0);
    expect(out).toMatch(/^finalized: level 2\n[\s\S]*\n3\s+1\.0\.0\s+1 to 3\n/);
    expect(err).toContain('Run `flotilla feature upgrade` to finalize it');
    expect((await flotilla(['feature', 'list', '--json'], { cluster })).json).toMatchObject({ finalized: 2, available: 3 });
  });

  it('shows levels as unknown and refuses to upgrade if a broker does not answer', async () => {
    const [one, two, three] = cluster.reports.map(tells({ featureLevel: 2 })) as [
      BrokerReportResult,
      BrokerReportResult,
      BrokerReportResult,
    ];
    cluster.reports = [one, two, { ...three, report: new FlotillaError('NETWORK_EXCEPTION', 'gone') }];
    const { out, err } = await flotilla(['feature', 'list'], { cluster });
    expect(out).toMatch(/\n3\s+-\s+not known: gone\n/);
    expect(err).toContain('unknown until every broker answers');
    expect(await flotilla(['feature', 'upgrade'], { cluster })).toMatchObject({
      code: 1,
      err: expect.stringContaining('levels of broker 3 are unknown'),
    });
  });

  it.each([1, 2])('fails at level %i, and names the broker whose older release holds the upgrade back', async (featureLevel) => {
    const [one, two, three] = cluster.reports.map(tells({ featureLevel })) as [BrokerReportResult, BrokerReportResult, BrokerReportResult];
    cluster.reports = [one, tells({ features: { min: 1, max: 2 } })(two), three];
    expect((await flotilla(['feature', 'list'], { cluster })).err).toContain('Upgrade broker 2 before');
    for (const flags of [[], ['--dry-run'], ['--json']]) {
      const { code, err } = await flotilla(['feature', 'upgrade', ...flags], { cluster });
      expect([code, err]).toEqual([1, expect.stringContaining('broker 2 supports at most level 2')]);
    }
    expect(cluster.raised).toEqual([]);
  });

  it('finalizes the highest level that all brokers support, or the requested level', async () => {
    cluster.reports = cluster.reports.map(tells({ featureLevel: 1 }));
    const dry = await flotilla(['feature', 'upgrade', '--dry-run'], { cluster });
    expect(dry).toMatchObject({ code: 0, out: 'feature level 3 can be finalized; the cluster is at 1\n' });
    expect((await flotilla(['feature', 'upgrade', '2'], { cluster })).out).toContain('feature level 2 is finalized; it was 1.');
    expect((await flotilla(['feature', 'upgrade'], { cluster })).code).toBe(0);
    expect(cluster.raised).toEqual([
      { level: 3, validateOnly: true },
      { level: 2, validateOnly: false },
      { level: 3, validateOnly: false },
    ]);
    cluster.reports = cluster.reports.map(tells({ featureLevel: 3 }));
    expect((await flotilla(['feature', 'upgrade'], { cluster })).out).toContain('already at feature level 3');
    expect(cluster.raised).toHaveLength(3);
  });
});

describe('cluster roll', () => {
  let directory: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'flotilla-roll-'));
  });
  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  const file = () => join(directory, 'restarted');
  const restarted = () => readFileSync(file(), 'utf8').trim().split('\n');
  /** The command records the broker id. A restarted broker then reports a different process. */
  const command = () => `echo {id} >> ${file()}`;
  const follow = () => {
    cluster.reportsNow = () => {
      let ids: string[] = [];
      try {
        ids = restarted();
      } catch {}
      return cluster.reports.map((answer) => tells({ incarnation: 1 + ids.filter((id) => Number(id) === answer.brokerId).length })(answer));
    };
  };

  it('restarts brokers one at a time, the controller last, after moving their leaderships', async () => {
    follow();
    cluster.add('orders', 6);
    const { code, out, err } = await flotilla(['cluster', 'roll', '--command', command()], { cluster });
    expect({ code, err: err.split('\n').slice(0, 2) }).toEqual({
      code: 0,
      err: ['Restart order: 2, 3, 1', 'broker 2: transferring 2 leaderships'],
    });
    expect(out).toMatch(/^3 brokers restarted in .* s, and every group is in sync\n$/);
    expect(restarted()).toEqual(['2', '3', '1']);
    expect(cluster.transfers.slice(0, 2).map(({ topic, partition }) => `${topic}/${partition}`)).toEqual(['orders/4', 'orders/1']);
    for (const { to } of cluster.transfers.slice(0, 2)) expect([1, 3]).toContain(to);
  });

  describe('with brokers 1 and 3 on one machine', () => {
    beforeEach(() => {
      follow();
      const machines = ['big', 'small', 'big'];
      cluster.health = [{ ...cluster.whole, brokers: cluster.whole.brokers.map((broker, at) => ({ ...broker, machine: machines[at] })) }];
    });

    it('runs a command that restarts the whole machine once, after its leaderships went to other machines', async () => {
      cluster.add('orders', 6);
      const whole = `test {machine} = big && printf '{id}\\n3\\n' >> ${file()}`;
      expect(await flotilla(['cluster', 'roll', '--command', whole, '--machine', 'BIG'], { cluster })).toMatchObject({ code: 0 });
      expect(restarted()).toEqual(['1', '3']);
      expect(cluster.transfers.map(({ to }) => to)).toEqual([2, 2, 2, 2]);
    });

    it("runs a per-broker command for each broker, with the controller's machine last", async () => {
      const { code, err } = await flotilla(['cluster', 'roll', '--command', command()], { cluster });
      expect([code, err.split('\n')[0]]).toEqual([0, 'Restart order: machine small (2), machine big (1, 3)']);
      expect(restarted()).toEqual(['2', '1', '3']);
    });
  });

  it('does not replace the shell variable `machine`', async () => {
    follow();
    const { code } = await flotilla(['cluster', 'roll', '--command', `machine={id}; echo \${machine} >> ${file()}`], { cluster });
    expect([code, restarted()]).toEqual([0, ['2', '3', '1']]);
  });

  it('restarts nothing if the command uses {machine} and a broker has no machine', async () => {
    const { code, err } = await flotilla(['cluster', 'roll', '--command', `echo {machine} >> ${file()}`], { cluster });
    expect({ code, err }).toMatchObject({ code: 1, err: expect.stringContaining('broker 2 has no broker.machine') });
    expect(restarted).toThrow(/ENOENT/);
  });

  it('resumes with --from or --brokers', async () => {
    follow();
    expect(await flotilla(['cluster', 'roll', '--command', command(), '--from', '3'], { cluster })).toMatchObject({ code: 0 });
    expect(restarted()).toEqual(['3', '1']);
    expect(await flotilla(['cluster', 'roll', '--command', command(), '--brokers', '1,2'], { cluster })).toMatchObject({ code: 0 });
    expect(restarted()).toEqual(['3', '1', '1', '2']);
    const unknown = await flotilla(['cluster', 'roll', '--command', command(), '--from', '7'], { cluster });
    expect(unknown).toMatchObject({ code: 1, err: expect.stringContaining('There is no broker 7. The brokers are 1, 2, 3.') });
  });

  it('stops if the cluster does not recover, and says how to resume', async () => {
    follow();
    // The cluster is healthy before the roll and before broker 2 restarts, and degraded afterwards.
    cluster.health = [cluster.whole, cluster.whole, degraded(cluster.whole)];
    const { code, err } = await flotilla(['cluster', 'roll', '--command', command(), '--timeout', '1'], { cluster });
    expect(code).toBe(1);
    expect(err).toContain(
      'did not become healthy after broker 2 within 1 s: degraded: 12 partitions are under-replicated. Broker 2 is down.',
    );
    expect(err).toContain('Resume it with `flotilla cluster roll --brokers 2,3,1 --command');
    expect(restarted()).toEqual(['2']);
  });

  it('is not blocked by a topic that can never accept records', async () => {
    follow();
    const unwritable = { ...offline, kind: 'unwritable', message: '1 topic can take no records' };
    cluster.health = [{ ...cluster.whole, status: 'unavailable', findings: [unwritable] }];
    expect((await flotilla(['cluster', 'roll', '--command', command(), '--timeout', '1'], { cluster })).code).toBe(0);
  });

  it('is not blocked by the store, and neither is --wait', async () => {
    follow();
    const outage = { ...down, kind: 'store-unusable' };
    const wait = () => flotilla(['cluster', 'health', '--wait', '--timeout', '1'], { cluster });
    cluster.health = [{ ...cluster.whole, status: 'degraded', findings: [outage] }];
    expect((await flotilla(['cluster', 'health'], { cluster })).code).toBe(1);
    expect((await flotilla(['cluster', 'roll', '--command', command(), '--timeout', '1'], { cluster })).code).toBe(0);
    expect((await wait()).code).toBe(0);
    cluster.health = [{ ...cluster.whole, status: 'degraded', findings: [outage, down] }];
    expect((await wait()).code).toBe(1);
  });

  it('starts only if the cluster is healthy', async () => {
    cluster.health = [degraded(cluster.whole)];
    const { code, err } = await flotilla(['cluster', 'roll', '--command', command(), '--timeout', '1'], { cluster });
    expect({ code, err }).toMatchObject({ code: 1, err: expect.stringContaining('did not become healthy before the roll') });
    expect(restarted).toThrow(/ENOENT/);
  });

  it('stops if the command fails', async () => {
    const { code, err } = await flotilla(['cluster', 'roll', '--command', 'exit 3'], { cluster });
    expect({ code, err }).toMatchObject({ code: 1, err: expect.stringContaining('The command for broker 2 failed with exit 3: exit 3') });
  });

  it('stops if the command does not restart the broker', async () => {
    const { code, err } = await flotilla(['cluster', 'roll', '--command', 'true', '--timeout', '1'], { cluster });
    expect({ code, err }).toMatchObject({ code: 1, err: expect.stringContaining('still the same process') });
  });
});
