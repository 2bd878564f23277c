/** Adds partitions and moves replicas. The brokers are separate processes, and the CLI runs in this process. */
import { writeFileSync } from 'node:fs';
import { Readable, Writable } from 'node:stream';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connectCluster } from '../../src/cli/connect.ts';
import { DevCluster } from '../../src/cli/dev/cluster.ts';
import { execute } from '../../src/cli/main.ts';
import { type Ended, freePorts, TemporaryDirectory, until } from '../processes.ts';

/** Like `run` in processes.ts, but in this process, so that each of the many commands takes only milliseconds. */
async function command(argv: readonly string[], bootstrap: string, stdin: string): Promise<Ended> {
  const out = [] as Buffer[];
  const err = [] as Buffer[];
  const into = (chunks: Buffer[]) =>
    new Writable({
      write(chunk: Buffer, _encoding, done) {
        chunks.push(Buffer.from(chunk));
        done();
      },
    });
  const streams = {
    stdin: Readable.from([Buffer.from(stdin)]),
    stdout: into(out),
    stderr: into(err),
    env: { FLOTILLA_BOOTSTRAP: bootstrap },
  };
  const code = await execute(['--bootstrap', bootstrap, ...argv], streams, connectCluster);
  return { code, out: Buffer.concat(out).toString(), err: Buffer.concat(err).toString() };
}

describe('four broker processes', () => {
  let cluster: DevCluster;
  const directory = new TemporaryDirectory();
  const flotilla = (argv: readonly string[], stdin = '') => command(argv, cluster.bootstrap, stdin);
  const partitionsOf = async (topic: string) =>
    JSON.parse((await flotilla(['topic', 'describe', topic, '--json'])).out).partitions as { replicas: number[]; leader: number }[];
  const status = async () =>
    JSON.parse((await flotilla(['reassign', 'status', '--json'])).out) as { partition: number; addingReplicas: { brokerId: number }[] }[];

  beforeAll(async () => {
    // A broker that is paused for a while must not be considered dead.
    cluster = await DevCluster.start({ brokers: 4, port: await freePorts(4), set: ['broker.session.timeout.ms=60s'] });
  });
  afterAll(async () => {
    await cluster.end();
    directory[Symbol.dispose]();
  });

  it('a running consumer reads partitions that are added to its topic', async () => {
    await flotilla(['topic', 'create', 'grows', '--partitions', '1', '--replicas', '3']);
    const stop = new AbortController();
    await using client = await connectCluster(cluster.bootstrap, stop.signal);
    const read: string[] = [];
    const reading = (async () => {
      for await (const { value } of client.consumer({ topics: ['grows'], from: 'beginning', signal: stop.signal }))
        read.push(new TextDecoder().decode(value ?? undefined));
    })().catch(() => {});
    await flotilla(['produce', 'grows'], 'before');
    await until(() => read.includes('before'));
    expect(await flotilla(['topic', 'alter', 'grows', '--partitions', '3'])).toMatchObject({ code: 0, out: 'grows: 3 partitions\n' });
    expect(await flotilla(['produce', 'grows', '--partition', '2'], 'after')).toMatchObject({ code: 0 });
    await until(() => read.includes('after'));
    stop.abort();
    await reading;
    expect(await flotilla(['topic', 'alter', 'grows', '--partitions', '2'])).toMatchObject({
      code: 1,
      err: expect.stringContaining('3 partitions'),
    });
  });

  it('a reassignment can be cancelled or completed, and no record is lost', async () => {
    await flotilla(['topic', 'create', 'moves', '--partitions', '1', '--replicas', '3']);
    const lines = Array.from({ length: 1_000 }, (_, at) => `value ${at}`);
    await flotilla(['produce', 'moves'], lines.join('\n'));
    const before = await partitionsOf('moves');
    const absent = [1, 2, 3, 4].filter((id) => !before[0]!.replicas.includes(id))[0]!;
    const wanted = [...new Set([absent, ...before[0]!.replicas])].slice(0, 3).join(',');
    const plan = await flotilla(['reassign', 'plan', '--topics', 'moves', '--brokers', wanted]);
    expect(plan).toMatchObject({ code: 0, err: expect.stringContaining('to be copied') });
    const file = directory.join('plan.json');
    writeFileSync(file, plan.out);

    const newcomer = cluster.broker(absent)!;
    process.kill(newcomer.pid!, 'SIGSTOP');
    try {
      expect(await flotilla(['reassign', 'apply', file])).toMatchObject({ code: 0, err: expect.stringContaining('Moving 1 partition') });
      await until(async () => (await status()).some(({ addingReplicas }) => addingReplicas.some(({ brokerId }) => brokerId === absent)));
      const other = directory.join('other.json');
      writeFileSync(other, JSON.stringify({ version: 1, partitions: [{ topic: 'moves', partition: 0, replicas: [absent] }] }));
      expect(await flotilla(['reassign', 'apply', other])).toMatchObject({
        code: 1,
        out: '',
        err: expect.stringContaining('is moving to brokers'),
      });
      expect(await flotilla(['reassign', 'cancel', '--all'])).toMatchObject({
        code: 0,
        out: expect.stringContaining('moves/0 goes back to'),
      });
      await until(async () => (await status()).length === 0);
    } finally {
      process.kill(newcomer.pid!, 'SIGCONT');
    }
    expect((await partitionsOf('moves')).map(({ replicas }) => replicas)).toEqual(before.map(({ replicas }) => replicas));

    const applied = await flotilla(['reassign', 'apply', '--wait', file]);
    expect(applied).toMatchObject({ code: 0, err: expect.stringContaining('moved') });
    for (const { replicas } of await partitionsOf('moves')) expect(replicas.toSorted().join()).toBe(wanted.split(',').toSorted().join());
    const elected = await flotilla(['leader', 'elect', '--preferred', '--all']);
    expect(elected).toMatchObject({ code: 0 });
    for (const { replicas, leader } of await partitionsOf('moves')) expect(leader).toBe(replicas[0]);

    expect(await flotilla(['topic', 'alter', 'moves', '--replicas', '4', '--wait'])).toMatchObject({
      code: 0,
      out: 'moves: 4 replicas each\n',
    });
    const [first] = await partitionsOf('moves');
    expect(first!.replicas).toHaveLength(4);
    expect(await flotilla(['leader', 'transfer', 'moves/0', '--to', String(first!.replicas[3])])).toMatchObject({ code: 0 });
    expect(await flotilla(['cluster', 'balance'])).toMatchObject({ code: 0 });
    expect(await flotilla(['cluster', 'balance', '--dry-run'])).toMatchObject({ code: 0, out: expect.stringContaining('nothing to move') });
    const consumed = await flotilla(['consume', 'moves', '--from', 'beginning', '--until-end']);
    expect(consumed.out.trim().split('\n').sort()).toEqual(lines.sort());
  }, 120_000);
});
