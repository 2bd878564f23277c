/** Starts brokers with the files from `flotilla security init`, and with `flotilla dev --secure`. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { flotilla } from '../cli/command-line.ts';
import { BrokerUnderTest, freePorts, run, start, TemporaryDirectory } from '../processes.ts';

test('a cluster starts from the files of `security init` and `security issue`, and the profile can log in', async () => {
  using directory = new TemporaryDirectory();
  const options = ['--hosts', `127.0.0.1:${await freePorts(2)}`, '--password-file', directory.join('password')];
  await flotilla(['security', 'init', directory.path, ...options]);
  await flotilla(['security', 'issue', directory.path, '--broker', '2', '--host', 'localhost']);
  const brokers = [1, 2].map((id) => new BrokerUnderTest(['--config', directory.join(`broker-${id}`, 'broker.yaml')]));
  try {
    await Promise.all(brokers.map((broker) => broker.ready()));
    const health = await run(['--profile', directory.join('client', 'profile.yaml'), 'cluster', 'health', '--wait']);
    expect(health).toMatchObject({ code: 0, out: expect.stringContaining('2 brokers') });
  } finally {
    await Promise.all(brokers.map((broker) => broker.end('SIGKILL')));
  }
});

test('dev --secure prints a working login, also after a restart on the same data', async () => {
  using directory = new TemporaryDirectory();
  const port = await freePorts(1);
  const topics: string[][] = [];
  for (const name of ['first', 'second']) {
    const dev = start(['dev', '--secure', '--json', '--brokers', '1', '--port', String(port), '--data', directory.path]);
    const ended = once(dev, 'close');
    try {
      const [line] = await once(createInterface({ input: dev.stdout! }), 'line');
      const { ready, ca, user, password, ...rest } = JSON.parse(line);
      expect([ready, rest]).toEqual([[`127.0.0.1:${port}`], { data: directory.path, console: `https://127.0.0.1:${port}/console/` }]);
      await using client = await connect({
        bootstrap: ready[0],
        tls: { ca: readFileSync(ca, 'utf8') },
        sasl: { username: user, password },
      });
      await client.admin.createTopic({ name, partitions: 1 });
      topics.push((await client.admin.listTopics()).map((topic) => topic.name).sort());
    } finally {
      dev.kill('SIGINT');
      await ended;
    }
  }
  expect(topics).toEqual([['first'], ['first', 'second']]);
});

test('dev --secure takes a setting that is valid only with security, on its first start', async () => {
  const settings = ['--set', 'sasl.enabled.mechanisms=SCRAM-SHA-512', '--set', 'super.users=User:admin;User:ops'];
  const dev = start(['dev', '--secure', '--brokers', '1', '--port', String(await freePorts(1)), ...settings]);
  const ended = once(dev, 'close');
  const [line] = await Promise.race([once(createInterface({ input: dev.stdout! }), 'line'), ended]);
  dev.kill('SIGINT');
  await ended;
  expect(String(line)).toMatch(/^ready/);
});
