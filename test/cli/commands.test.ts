import type { Command } from 'commander';
import { describe, expect, it } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import { RELEASE } from '../../src/base/release.ts';
import { defineProgram } from '../../src/cli/program.ts';
import { UnreachableBrokerError } from '../../src/client/cluster/reachability.ts';
import { flotilla } from './command-line.ts';
import { FakeCluster, ordersWith } from './fake.ts';
import { useVirtualClock } from './virtual-clock.ts';

it.each([
  ['--version', RELEASE],
  ['version', RELEASE],
  ['version --json', `{"version":"${RELEASE}"}`],
])('flotilla %s prints the version', async (command, line) => {
  expect(await flotilla(command.split(' '))).toMatchObject({ code: 0, out: `${line}\n` });
});

describe('exit codes', () => {
  it.each([
    [['topic', 'list'], 0],
    [['--help'], 0],
    [['topic', 'create', '--help'], 0],
    [['topic', 'describe', 'none'], 1],
    [['topic', 'delete', 'none'], 1],
    [[], 2],
    [['topic'], 2],
    [['topics'], 2],
    [['topic', 'create'], 2],
    [['topic', 'create', 'x', '--partitions', '0'], 2],
    [['topic', 'create', 'x', '--replicas', 'three'], 2],
    [['topic', 'create', 'x', '--config', 'novalue'], 2],
    [['raft', 'describe', 'none/0'], 1],
    [['raft', 'list', '--topic', 'none'], 1],
    [['raft', 'list', '--broker', '9'], 1],
    [['raft', 'describe'], 2],
    [['raft', 'describe', 'none'], 2],
    [['raft', 'list', '--broker', 'one'], 2],
    [['topic', 'list', '--bogus'], 2],
    [['topic', 'alter', 'x'], 2],
    [['config', 'get'], 2],
    [['config', 'get', 'brokers'], 2],
    [['config', 'get', 'broker/0'], 2],
    [['config', 'get', 'cluster', 'num.partition'], 2],
    [['config', 'get', 'topic/none'], 1],
    [['config', 'put', 'cluster'], 2],
    [['config', 'set', 'cluster'], 2],
    [['config', 'set', 'cluster', 'num.partitions'], 2],
    [['config', 'set', 'cluster', 'num.partition=6'], 1],
    [['config', 'unset', 'cluster', 'num.partition'], 2],
    [['topic', 'alter', 'none', '--config', 'retention.ms=1h'], 1],
    [['topic', 'delete-records', 'x'], 2],
    [['topic', 'delete-records', 'none', '--before', 'end'], 1],
    [['topic', 'list', '--bootstrap', 'nowhere'], 2],
    [['consume', 'x', '--from', 'somewhere'], 2],
    [['produce', 'x', '--acks', 'some'], 2],
    // Without a file, the environment and --set must provide all settings. Here they do not.
    [['start'], 1],
    [['completion', 'tcsh'], 2],
  ])('%j exits with %d', async (argv, code) => {
    expect((await flotilla(argv)).code).toBe(code);
  });

  it('prints the error and a hint on stderr', async () => {
    const outcome = await flotilla(['topic', 'describe', 'none']);
    expect(outcome).toMatchObject({ code: 1, out: '' });
    expect(outcome.err).toContain("Topic 'none' does not exist.");
    expect(outcome.err).toContain('flotilla topic list');
  });

  it('prints the error as JSON with --json', async () => {
    const { err, out } = await flotilla(['topic', 'describe', 'none', '--json']);
    expect(out).toBe('');
    expect(JSON.parse(err)).toEqual({
      error: { code: 'UNKNOWN_TOPIC_OR_PARTITION', retriable: true, message: "Topic 'none' does not exist." },
    });
  });

  it('names the equivalent of an option from Kafka’s tools', async () => {
    const { code, err } = await flotilla(['consume', 'orders', '--from-beginning']);
    expect([code, err]).toEqual([2, expect.stringContaining("In Flotilla, Kafka's --from-beginning is --from beginning.")]);
    expect((await flotilla(['consume', 'orders', '--bogus'])).err).not.toContain('Kafka');
  });

  it('ignores a carriage return after the last argument', async () => {
    const cluster = new FakeCluster();
    await flotilla(['topic', 'create', 'orders\r'], { cluster });
    expect([...cluster.topics.keys()]).toEqual(['orders']);
  });

  it.each([
    ['nowhere.csv', /^flotilla: There is no file .*nowhere\.csv\.\n$/],
    ['src', /src is a directory, not a file\./],
  ])('says what is wrong with the file %s', async (file, message) => {
    expect((await flotilla(['group', 'reset', 'billing', '--file', file])).err).toMatch(message);
  });

  it('closes the client after both success and failure', async () => {
    const cluster = new FakeCluster();
    await flotilla(['topic', 'list'], { cluster });
    await flotilla(['topic', 'describe', 'none'], { cluster });
    expect(cluster.closed).toBe(2);
  });

  it.each([
    'dev',
    'start',
    'config',
    'config get',
    'config set',
    'config unset',
    'format',
    'security init',
    'security issue',
    'produce',
    'consume',
    'topic create',
    'topic list',
    'topic describe',
    'topic alter',
    'topic delete-records',
    'topic delete',
    'cluster describe',
    'cluster balance',
    ...['list', 'get', 'register', 'check', 'delete', 'diff', 'compatibility'].map((verb) => `schema ${verb}`),
    ...'create validate config list status pause resume stop restart delete offsets'.split(' ').map((verb) => `connect ${verb}`),
    ...'check create list describe alter pause resume delete promote failover reverse export'.split(' ').map((verb) => `link ${verb}`),
    'reassign plan',
    'reassign apply',
    'reassign status',
    'reassign cancel',
    'reassign throttle',
    'leader transfer',
    'leader elect',
    'raft list',
    'raft describe',
    'bench produce',
    'bench consume',
    'bench latency',
    'completion',
  ])('%s has help with examples', async (command) => {
    const { out, code } = await flotilla([...command.split(' '), '--help']);
    expect(code).toBe(0);
    expect(out).toContain('Examples:\n  $ ');
  });
});

describe('cluster describe', () => {
  it('shows the brokers, the controller and the health of each partition', async () => {
    const cluster = ordersWith();
    cluster.deadBrokers = [3];
    const described = (await flotilla(['cluster', 'describe', '--json'], { cluster })).json;
    expect(described).toMatchObject({
      controller: 2,
      controllerEpoch: 4,
      voters: [1, 2, 3],
      brokers: [{ id: 1, alive: true }, {}, { id: 3, alive: false }],
    });
    expect(described).toMatchObject({
      topics: [{ partitions: [{ health: 'under-replicated' }, { health: 'under-replicated' }, { leader: 3, health: 'leaderless' }] }],
    });
    const { out } = await flotilla(['cluster', 'describe'], { cluster });
    expect(out).toContain('broker 2 in epoch 4 leads the metadata quorum of 1, 2, 3');
    expect(out).toMatch(/^3 +127\.0\.0\.1:7103 +- +dead/m);
  });

  it('warns about a wrong address, but not about a broker that is down', async () => {
    const cluster = ordersWith();
    const told = new UnreachableBrokerError('broker 2 is elsewhere');
    const down = new FlotillaError('NETWORK_EXCEPTION', "127.0.0.1:7103 can't be reached");
    const broker = (brokerId: number) => ({ brokerId, address: `127.0.0.1:710${brokerId}`, rack: undefined, alive: true });
    cluster.reports = [
      { ...broker(2), report: told },
      { ...broker(3), report: down },
    ];
    const { code, err } = await flotilla(['cluster', 'describe'], { cluster });
    expect({ code, err }).toEqual({ code: 0, err: `\n${told.message}\n` });
  });
});

describe('bench', () => {
  it('reports in JSON and deletes its topic', async () => {
    useVirtualClock();
    const cluster = new FakeCluster();
    const { json, code } = await flotilla(['bench', 'latency', '--seconds', '1', '--rate', '200', '--json'], { cluster });
    expect(code).toBe(0);
    expect(json).toMatchObject({ bench: 'latency', correctedForCoordinatedOmission: true, latencyMs: { count: expect.any(Number) } });
    expect((json as { records: number }).records).toBeGreaterThan(50);
    expect(cluster.topics.size).toBe(0);
  });

  it('latency with a rate does not wait for earlier records; without one it does', async () => {
    useVirtualClock();
    const inFlightAt = async (rate: string) => {
      const cluster = new FakeCluster();
      await flotilla(['bench', 'latency', '--seconds', '1', '--rate', rate, '--record-size', '1'], { cluster });
      return cluster.maxUnacknowledged;
    };
    const [paced, waiting] = await Promise.all([inFlightAt('5000'), inFlightAt('0')]);
    expect(paced).toBeGreaterThan(1);
    expect(waiting).toBe(1);
  });

  it('closes its client only after the run when it is given a topic', async () => {
    useVirtualClock();
    const cluster = ordersWith();
    const closedAtSend = new Set<number>();
    cluster.failSend = () => void closedAtSend.add(cluster.closed);
    const { code } = await flotilla(['bench', 'produce', '--topic', 'orders', '--seconds', '1', '--rate', '200'], { cluster });
    expect([code, [...closedAtSend], cluster.closed]).toEqual([0, [0], 1]);
  });

  it('consume reads the records that it wrote', async () => {
    useVirtualClock();
    const argv = ['bench', 'consume', '--seconds', '1', '--fill', '10k', '--record-size', '100', '--json'];
    expect((await flotilla(argv)).json).toMatchObject({ bench: 'consume', records: expect.toSatisfy((records: number) => records > 0) });
  });
});

describe('completion', () => {
  it.each(['bash', 'zsh', 'fish'])('the %s script contains every command, and options and values', async (shell) => {
    const { out, code } = await flotilla(['completion', shell]);
    expect(code).toBe(0);
    const pathsOf = (command: Command): string[] =>
      command.commands.flatMap((child) => [child.name(), ...pathsOf(child).map((path) => `${child.name()} ${path}`)]);
    const paths = pathsOf(defineProgram({ stdout: process.stdout, stderr: process.stderr, env: {} }, () => {}));
    expect(paths).toContain('topic create');
    expect(paths.filter((path) => !out.includes(`'${path}'`))).toEqual([]);
    for (const word of ['until-end', 'latency', 'key-value']) expect(out).toContain(word);
  });
});
