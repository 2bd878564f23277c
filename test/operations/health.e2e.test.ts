/** Tests health checks, readiness and rolling restarts with real processes. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Client, connect, FlotillaError } from '../../src/client/index.ts';
import { Gaps } from '../jepsen-lite/gaps.ts';
import { LogWorkload } from '../jepsen-lite/workloads/log.ts';
import { BrokerUnderTest, freePorts, RestartCommand, run, TemporaryDirectory, until } from '../processes.ts';

const IDS = [1, 2, 3];
/** Generous, because the tests start a dozen processes and the machine may be busy. */
const TIMEOUT_MS = 300_000;
const directory = new TemporaryDirectory();
const brokers = new Map<number, BrokerUnderTest>();
let port = 0;
let bootstrap = '';
let client: Client;

beforeAll(async () => {
  // One client port per broker, followed by one probe port per broker.
  port = await freePorts(6);
  bootstrap = IDS.map((id) => `127.0.0.1:${port + id - 1}`).join(',');
  await Promise.all(IDS.map((id) => start(id)));
  client = await connect({ bootstrap });
}, TIMEOUT_MS);
afterAll(async () => {
  await client?.close();
  await Promise.all([...brokers.values()].map((broker) => broker.end('SIGKILL')));
  directory[Symbol.dispose]();
});

function start(id: number): Promise<BrokerUnderTest> {
  const settings = {
    'node.id': id,
    listeners: `PLAINTEXT://127.0.0.1:${port + id - 1}`,
    'controller.quorum.voters': IDS.map((each) => `${each}@127.0.0.1:${port + each - 1}`).join(','),
    'log.dirs': directory.join(`broker-${id}`),
    'default.replication.factor': 3,
    'flotilla.http.listener': `127.0.0.1:${probePort(id)}`,
  };
  const broker = new BrokerUnderTest(Object.entries(settings).flatMap(([key, value]) => ['--set', `${key}=${value}`]));
  brokers.set(id, broker);
  return broker.ready();
}

function probePort(id: number): number {
  return port + IDS.length + id - 1;
}

const flotilla = (...argv: string[]) => run(argv, { bootstrap });

async function probe(id: number, path: string): Promise<{ status: number; body: { reasons?: string[] } }> {
  const response = await fetch(`http://127.0.0.1:${probePort(id)}${path}`);
  return { status: response.status, body: (await response.json()) as { reasons?: string[] } };
}

/** On a busy machine the response may be late, and the retry then finds that the topic exists. */
async function createTopic(name: string, partitions: number): Promise<void> {
  await client.admin.createTopic({ name, partitions, replicas: 3 }).catch((error: unknown) => {
    if (!(error instanceof FlotillaError && error.code === 'TOPIC_ALREADY_EXISTS')) throw error;
  });
}

test(
  'health is degraded, with the reason, after a broker is killed, and healthy after it restarts',
  async () => {
    await createTopic('orders', 6);
    expect(await flotilla('cluster', 'health', '--wait')).toMatchObject({ code: 0 });
    for (const id of IDS) {
      expect(await probe(id, '/readyz')).toMatchObject({ status: 200, body: { reasons: [] } });
      expect(await probe(id, '/livez')).toMatchObject({ status: 200 });
    }
    await brokers.get(2)?.end('SIGKILL');
    // Some partitions are unavailable until other brokers lead them, and the controller must first notice that the broker is down.
    await until(async () => {
      const { status, findings } = await client.admin.clusterHealth();
      return status === 'degraded' && findings.some(({ kind }) => kind === 'broker-down');
    });
    const { code, out: screen } = await flotilla('cluster', 'health');
    expect(code).toBe(1);
    expect(screen).toContain('Broker 2 is down');
    expect(screen).toContain('7 partitions are under-replicated');
    expect(screen).toMatch(/orders\/\d \(without 2\)/);
    expect(screen).toContain('-> Start broker 2. The cluster needs another broker to rebuild its replicas elsewhere');
    expect(screen).toMatch(/\n2\s+down /);
    expect(await probe(1, '/readyz')).toMatchObject({ status: 200 });
    await expect(probe(2, '/livez')).rejects.toThrow();

    await start(2);
    const healed = await flotilla('cluster', 'health', '--wait');
    expect(healed).toMatchObject({ code: 0, out: expect.stringMatching(/^healthy/) });
    expect(await probe(2, '/readyz')).toMatchObject({ status: 200 });
  },
  TIMEOUT_MS,
);

test(
  'all brokers are restarted one by one under load, and no client notices',
  async () => {
    const workload = await LogWorkload.start({ bootstrap, gaps: new Gaps() }, { topic: 'rolled' });
    const restarted: number[] = [];
    await using restarts = await RestartCommand.open(async (id) => {
      restarted.push(id);
      const ended = await brokers.get(id)?.end('SIGTERM');
      if (ended?.code !== 0) throw new Error(`broker ${id} ended with exit ${ended?.code}: ${ended?.err}`);
      await start(id);
    });
    const roll = await flotilla('cluster', 'roll', '--command', restarts.command, '--timeout', '120');
    expect(roll, roll.err).toMatchObject({ code: 0, out: expect.stringMatching(/^3 brokers restarted/) });
    expect(restarted.sort()).toEqual(IDS);
    const { failures, verdict } = await workload.finish();
    expect(failures).toEqual([]);
    const { valid, counts, sends } = verdict;
    expect(valid, JSON.stringify(counts)).toBe(true);
    expect(sends).toMatchObject({ fail: 0, info: 0 });
    expect(sends.ok).toBeGreaterThan(100);
  },
  TIMEOUT_MS,
);

test(
  '`feature` shows the finalized level and refuses a downgrade',
  async () => {
    const { code, out } = await flotilla('feature', 'list', '--json');
    expect(code).toBe(0);
    const { finalized, available, brokers: told } = JSON.parse(out) as { finalized: number; available: number; brokers: unknown[] };
    expect({ finalized, available, brokers: told.length }).toEqual({ finalized: available, available, brokers: 3 });
    expect((await flotilla('feature', 'upgrade')).out).toContain('already');
    expect(await flotilla('feature', 'upgrade', String(finalized - 1))).toMatchObject({
      code: 1,
      err: expect.stringContaining('cannot go back'),
    });
  },
  TIMEOUT_MS,
);
