/** The `connect` commands and `cluster health` against the real REST function and a simulated worker, behind a mock of the port. */
import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { start } from './connect-scene.ts';

const SOURCE = 'name=in\nconnector.class=mock-source\ntopic=rows';
const SINK = 'name: out\nconnector.class: mock-sink\ntopics: rows\nlogin: open-sesame';

function terminal(typed: string) {
  const stdin = Object.assign(new PassThrough(), { isTTY: true });
  stdin.write(`${typed}\n`);
  return stdin;
}

it('creates, changes, pauses and deletes a connector', async () => {
  const { run } = await start();
  const wrong = '--set batch.size=0 --set delay.ms=soon';
  const problems = expect.stringMatching(/\n {2}batch\.size: .*\n {2}delay\.ms: /);
  expect(await run(`validate - ${wrong}`, SINK)).toMatchObject({ code: 1, out: problems });
  expect(await run(`create - ${wrong}`, SINK)).toMatchObject({ code: 1, err: problems });
  expect((await run('validate - --json', SOURCE)).json).toMatchObject({ valid: true, guarantee: 'exactly-once' });
  expect(await run('create - --set batch.sise=5', SINK)).toMatchObject({
    code: 0,
    out: 'Created connector out.\n1 task is running.\n',
    err: expect.stringMatching(/Warning: batch\.sise: .*batch\.size/),
  });
  expect(await run('create -', SINK)).toMatchObject({ code: 1, err: expect.stringContaining('Add --replace') });
  expect((await run('config out --set batch.size=5 --unset batch.sise')).code).toBe(0);
  const saved = await run('config out --json');
  expect(saved.json).toEqual({ name: 'out', 'connector.class': 'mock-sink', topics: 'rows', login: '[hidden]', 'batch.size': '5' });
  expect((await run('create - --replace --json', saved.out)).json).toMatchObject({ action: 'changed', state: 'running' });
  expect((await run('pause out --json')).json).toMatchObject({ state: 'paused', tasks: [{ state: 'paused' }] });
  expect(await run('restart out')).toMatchObject({ code: 1, err: expect.stringContaining('connect resume out') });
  expect((await run('resume out')).out).toBe('Resumed connector out.\n1 task is running.\n');
  expect(await run('delete out')).toMatchObject({ code: 1, err: expect.stringContaining('Add --yes') });
  expect(await run('delete out', terminal('y'))).toMatchObject({ code: 1, err: expect.stringContaining('Nothing was changed') });
  expect((await run('delete out', terminal('out'))).code).toBe(0);
  expect(await run('status out')).toMatchObject({ code: 1, err: expect.stringContaining('flotilla connect list') });
});

it("sets and resets offsets, and keeps a number's digits", async () => {
  const { run } = await start();
  const stopped = { initial_state: 'stopped', config: { 'connector.class': 'mock-source', topic: 'rows' } };
  expect((await run('create - --name in --replace', JSON.stringify(stopped))).out).toBe('Created connector in.\nIt is stopped.\n');
  const offsets = '{"offsets":[{"partition":{"table":"a"},"offset":{"lsn":9223372036854775807,"position":1}}]}\n';
  expect(await run('offsets in --file - --json', offsets)).toMatchObject({ code: 0, out: offsets });
  expect((await run('offsets in')).out).toContain('9223372036854775807');
  expect(await run('offsets in rows/0=1')).toMatchObject({ code: 1, err: expect.stringContaining('is a source') });
  expect((await run('offsets in --reset')).code).toBe(1);
  expect((await run('offsets in --reset --yes --json')).json).toEqual({ offsets: [] });
  await run('create -', SINK);
  expect(await run('offsets out rows/0=0')).toMatchObject({ code: 1, err: expect.stringContaining('`flotilla connect stop out`') });
  expect((await run('stop out')).out).toBe('Stopped connector out.\n');
  expect((await run('offsets out rows/0=0')).out).toMatch(/^rows +0 +0$/m);
  for (const usage of ['rows=0', 'rows/0=0 --reset']) expect((await run(`offsets out ${usage}`)).code).toBe(2);
});

describe('cluster health', () => {
  it('reports a failure, an outage and no worker, and `--wait` ignores them', async () => {
    const { system, cluster, connect, run, health, received } = await start();
    expect(await health()).toMatchObject({ code: 0, out: expect.not.stringMatching(/connector|worker/) });
    system.insert('a', 'poison');
    await run('create -', SOURCE);
    expect(await run('create -', SINK)).toMatchObject({ code: 1, err: expect.stringContaining('Task 0 has failed') });
    system.isDown = true;
    await cluster.until(async () => (await connect.status('in')).tasks[0]?.waiting !== undefined);
    const calls = received.length;
    const { code, out } = await health();
    expect([code, received.length]).toEqual([1, calls]);
    expect(out).toMatch(/DEGRADED {2}1 connector has failed\.\n {2}connector\/out .*task 0.*`flotilla connect restart --only-failed out`/s);
    expect(out).toMatch(/NOTE {2}1 connector waits out an outage\.\n {2}connector\/in .*task 0.*The mock system is down/s);
    expect((await health('--json')).out).toContain('"named":["out (task 0: ');
    expect((await health('--wait', '--timeout', '0')).code).toBe(0);

    await run('stop in');
    system.isDown = false;
    expect((await run('restart out --task 0')).code).toBe(1);
    // Without the bad record, a restart that includes the task cures it.
    await (await cluster.client()).admin.deleteRecords([{ topic: 'rows', partition: 0, before: 'end' }]);
    expect(await run('restart out')).toMatchObject({ code: 0, out: 'Restarted connector out.\n1 task is running.\n' });
    expect((await run('restart out --only-failed')).out).toContain('Nothing has failed');
    await cluster.clock.advance(2_000);
    const { out: after } = await health();
    expect([after.includes('has failed'), after.includes('connector/out lost up to')]).toEqual([false, true]);

    connect.kill(1);
    await cluster.clock.advance(10_000);
    const lack = expect.objectContaining({ kind: 'no-worker', named: ['out'] });
    expect((await health('--json')).json).toMatchObject({ status: 'degraded', findings: expect.arrayContaining([lack]) });
  });
});
