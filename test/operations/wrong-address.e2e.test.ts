/** Tests what users see if a broker's advertised.listeners is unreachable. Real processes connect to the address that does answer. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WRONG_AFTER_MS } from '../../src/client/cluster/reachability.ts';
import { connect } from '../../src/client/index.ts';
import { BrokerUnderTest, freePorts, run, TemporaryDirectory } from '../processes.ts';

/** Starts a broker that listens on `port` and advertises the port `advertised`. */
function start(home: TemporaryDirectory, port: number, advertised: number): Promise<BrokerUnderTest> {
  const settings = {
    'node.id': 1,
    listeners: `PLAINTEXT://127.0.0.1:${port}`,
    'advertised.listeners': `PLAINTEXT://127.0.0.1:${advertised}`,
    'log.dirs': home.join('data'),
    'flotilla.wal.file.bytes': '1MiB',
  };
  return new BrokerUnderTest(Object.entries(settings).flatMap(([key, value]) => ['--set', `${key}=${value}`])).ready();
}

describe('a broker that advertises the wrong port', () => {
  let home: TemporaryDirectory;
  let broker: BrokerUnderTest;
  let port: number;
  let saying: string;
  const flotilla = (argv: readonly string[], stdin = '') => run(argv, { bootstrap: `127.0.0.1:${port}`, stdin });

  beforeAll(async () => {
    home = new TemporaryDirectory();
    port = await freePorts(2);
    saying = `Broker 1 advertises 127.0.0.1:${port + 1}, which cannot be reached from here (ECONNREFUSED)`;
    broker = await start(home, port, port + 1);
    expect(await flotilla(['topic', 'create', 'orders', '--partitions', '2'])).toMatchObject({ code: 0, out: 'created orders\n' });
  });

  afterAll(async () => {
    await broker?.end('SIGKILL');
    home?.[Symbol.dispose]();
  });

  it('makes each command that needs it fail with its address and the setting to fix', async () => {
    const commands = [
      ['produce', 'orders'],
      ['consume', 'orders', '--from', 'beginning', '--until-end'],
      ['consume', 'orders'],
      ['consume', 'orders', '--group', 'billing'],
      ['group', 'list'],
    ];
    const ended = await Promise.all(commands.map((argv) => flotilla(argv, 'a record')));
    for (const [at, { code, out, err }] of ended.entries()) {
      expect({ argv: commands[at], code, out }).toEqual({ argv: commands[at], code: 1, out: '' });
      // On a slow machine, a command says that it is still waiting before it gives up.
      const lines = err.split('\n').filter((line) => !line.includes('Still retrying after'));
      expect(lines).toEqual([expect.stringContaining(`${saying}. Set advertised.listeners on that broker`), '']);
    }
    expect(ended[0]?.err).toMatch(/^flotilla: Line 1: orders-[01]: not appended\. Broker 1 advertises/m);
  });

  it('is reported by `cluster health` and `cluster describe`', async () => {
    const health = await flotilla(['cluster', 'health']);
    expect(health).toMatchObject({ code: 2, out: expect.stringMatching(/^unavailable: .*\n {2}-> Set advertised\.listeners/) });
    expect(health.out).toContain(saying);
    const described = await flotilla(['cluster', 'describe']);
    expect(described).toMatchObject({ code: 0, err: expect.stringContaining(saying) });
  });
});

it('a producer waits for a restarting broker for longer than WRONG_AFTER_MS', async () => {
  using home = new TemporaryDirectory();
  const port = await freePorts(1);
  let broker = await start(home, port, port);
  try {
    await using client = await connect({ bootstrap: `127.0.0.1:${port}` });
    await client.admin.createTopic({ name: 'orders', partitions: 1 });
    const producer = client.producer();
    await producer.send('orders', { value: 'before' });
    await broker.end('SIGKILL');
    const sent = producer.send('orders', { value: 'meanwhile' });
    await sleep(2 * WRONG_AFTER_MS);
    broker = await start(home, port, port);
    expect(await sent).toMatchObject({ offset: 1 });
  } finally {
    await broker.end('SIGKILL');
  }
});
