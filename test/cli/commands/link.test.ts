/** `flotilla link` against a mock of `admin.links`. link.sim.test.ts runs it against two clusters. */
import { PassThrough } from 'node:stream';
import { expect, it, vi } from 'vitest';
import { type Client, FlotillaError, type LinkAdmin, type LinkFinding, type MirrorTopic } from '../../../src/client/index.ts';
import { NO_STATUS } from '../../../src/features/links/mirrors/status.ts';
import { flotilla, type Setting } from '../command-line.ts';

const CHECK = { sourceClusterId: 'east', isSourceFlotilla: false, topics: 2, partitions: 3, findings: [] };
const SECRET = 'hunter2';

function link(line: string | string[], links: Partial<LinkAdmin>, stdin: Setting['stdin'] = '', env = {}) {
  const connect = async () => ({ admin: { links }, [Symbol.asyncDispose]: async () => {} }) as Client;
  return flotilla(['link', ...(typeof line === 'string' ? line.split(' ') : line)], { connect, stdin, env });
}

function mirror(name: string, ...partitions: Partial<MirrorTopic['partitions'][number]>[]): MirrorTopic {
  const all = partitions.map((each, partition) => ({ ...NO_STATUS, partition, state: 'copying' as const, ...each }));
  return { name, topicId: '', sourceName: name, state: all[0]?.state ?? 'copying', promotedAtMs: undefined, partitions: all };
}

const found = (severity: LinkFinding['severity'], message: string, ...subjects: string[]): LinkFinding => {
  return { severity, kind: 'kind', message, subjects, count: subjects.length };
};
const typed = (text: string) => Object.assign(new PassThrough().end(`${text}\n`), { isTTY: true });

it.each(['utf8', 'utf16le'] as const)('reads properties in %s as Windows saves them, and lets flags override them', async (encoding) => {
  const lines = [
    '\ufeffbootstrap.servers = a:1',
    '# The login',
    'security.protocol=SASL_SSL ',
    'sasl.jaas.config=Module required \\',
    `    username="ann" password="${SECRET}";`,
    'acl.sync.enable=true',
  ];
  const create = vi.fn(async () => CHECK);
  const line = 'create old --config-file - --source b:2 --topics a*,!ab --groups g --config acl.sync.enable=false';
  const { code, out, err } = await link(line, { create }, Buffer.from(`${lines.join('\r\n')}\r\n`, encoding));
  expect([code, out, err]).toEqual([0, 'created old: it copies 2 topics with 3 partitions from the Kafka cluster east\n', '']);
  expect((create.mock.lastCall as unknown[])[1]).toEqual({
    'bootstrap.servers': 'b:2',
    'security.protocol': 'SASL_SSL',
    'sasl.jaas.config': `Module required username="ann" password="${SECRET}";`,
    'acl.sync.enable': 'false',
    'auto.create.mirror.topics.filters': 'a*,!ab',
    'consumer.offset.group.filters': 'g',
  });
});

it.each([
  [['create', 'old', '--source', 'a:1', '--config', `sasl.password:${SECRET}`], '', 2],
  [['create', 'old', '--source', 'a:1', '--config', `sasl.jaas.config Module password=${SECRET}`], '', 2],
  [['create', 'old', '--source', 'a:1', '--config', 'sasl.jaas.config=Module', 'required', `password=${SECRET}`], '', 2],
  [['create', 'old', '--source', `ann:${SECRET}@a:1`], '', 2],
  [['alter', 'old', '--delete-config', `sasl.password=${SECRET}`], '', 2],
  [['check', '--config-file', '-'], `sasl.password=a\n${SECRET}\n`, 1],
  [['check', '--config-file', '-'], `sasl.oauthbearer.token=${SECRET} # ours\n`, 1],
])('refuses %j without showing the secret', async (argv, stdin, code) => {
  for (const json of [[], ['--json']]) {
    const outcome = await link([...argv, ...json], {}, stdin);
    expect([outcome.code, outcome.out]).toEqual([code, '']);
    expect(outcome.err).not.toContain(SECRET);
  }
});

it("fills in a file's variables from its own environment", async () => {
  const create = vi.fn(async () => CHECK);
  const line = 'create old --source a:1 --config-file -';
  const file = `ssl.key.password=\${env:PASSWORD}\n`;
  expect(await link(line, { create }, file)).toMatchObject({ code: 1, err: expect.stringContaining('variable PASSWORD. Set it.') });
  await link(line, { create }, file, { PASSWORD: '$&' });
  expect(create.mock.calls as unknown[][]).toMatchObject([['old', { 'ssl.key.password': '$&' }, {}]]);
});

it('warns about a secret on the command line', async () => {
  const { err } = await link(`check --source a:1 --config sasl.password=${SECRET}`, { check: async () => CHECK });
  expect(err).toBe('flotilla: Other users of this machine can see sasl.password on the command line. Prefer --config-file.\n');
});

it.each(['check', 'check old --topics a', 'create old', 'alter old', 'create old --source a:1 --config bootstrap.servers=b:1'])(
  '%s is a wrong usage',
  async (line) => expect((await link(line, {})).code).toBe(2),
);

it.each(['check', 'create'])('%s fails on an error, and not on a warning', async (verb) => {
  const run = (severity: LinkFinding['severity'], more = '') =>
    link(`${verb} old --source a:1${more}`, { [verb]: async () => ({ ...CHECK, findings: [found(severity, 'Look.', 'a')] }) });
  expect(await run('warning')).toMatchObject({ code: 0, out: expect.stringContaining('WARNING  kind: Look.\n  a\n') });
  expect(await run('error', ' --json')).toMatchObject({ code: 1, json: { findings: [{ severity: 'error' }] } });
});

it('escapes what comes from the source', async () => {
  const text = 'x\x1b[2J\x9b\nERROR';
  const topics = [{ ...mirror('a', { problem: text }), sourceName: text }];
  const described = { name: 'old', state: 'active', sourceClusterId: text, configs: {}, findings: [found('info', text, text)], topics };
  const links = {
    describe: async () => described as never,
    promote: () => Promise.reject(new FlotillaError('LINK_SOURCE_FAILED', text)),
  };
  for (const line of ['describe old', 'describe old --json', 'promote old', 'promote old --json']) {
    const { out, err } = await link(line, links);
    expect(out + err).toContain('[2J');
    expect((out + err).replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
    expect(out + err).not.toMatch(/^ERROR/m);
  }
});

it('sums the lag, and marks what is not known', async () => {
  const topics = [
    mirror('a', { lagRecords: 1_000, lagMs: 200 }, { lagRecords: 500, lagMs: 3_000 }),
    mirror('b', { lagRecords: 0, lagMs: 0 }, { state: 'unavailable', problem: 'No leader.' }),
    mirror('c', {}),
    { ...mirror('d', { state: 'promoted', lagRecords: 9, lagMs: 9e6 }), promotedAtMs: 1 },
  ];
  const described = { name: 'old', state: 'active', sourceClusterId: 'e', configs: { 'bootstrap.servers': 'a:1' }, findings: [], topics };
  const links = { describe: async () => described as never, list: async () => [described] as never };
  const { out } = await link('describe old', links);
  expect(out).toMatch(/\na +copying +2 +1,500 +3 s\nb +copying +2 +0\+ +0 ms\+\nc +copying +1 +\? +\?\nd +promoted +1 +- +-\n/);
  expect(out).toContain('b/1: No leader.');
  expect((await link('list', links)).out).toMatch(/\nold +active +a:1 +3 +1 +1,500\+ +3 s\+ +1\n$/);
});

it('shows the progress of a promotion, and fails a dry run that would have to wait', async () => {
  const waiting = { isDone: false, topics: [mirror('a', { lagRecords: 7, lagMs: 2_000 })], findings: [] };
  const promote: LinkAdmin['promote'] = async (_, options) => {
    if (options?.validateOnly) return waiting;
    for (const _ of [1, 2]) options?.onProgress?.(waiting);
    return { isDone: true, topics: [mirror('a', { state: 'promoted' })], findings: [] };
  };
  expect(await link('promote old', { promote })).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^promoted 1 topic of old\n/),
    err: 'flotilla: waiting: 1 partition copying; 7 records and 2 s behind\n',
  });
  expect(await link('promote old --dry-run --json', { promote })).toMatchObject({ code: 1, json: { dryRun: true, isDone: false } });
});

it.each([
  ['', () => '', 1, [true]],
  ['', () => typed('yes'), 1, [true]],
  ['', () => typed('old'), 0, [true, false]],
  [' --yes', () => '', 0, [false]],
  [' --dry-run', () => '', 0, [true]],
])('a failover with "%s" needs the name or --yes (%#)', async (flags, stdin, code, dryRuns) => {
  const calls: unknown[] = [];
  const failover: LinkAdmin['failover'] = async (_, options) => {
    calls.push([options?.validateOnly === true, options?.topics]);
    return { isDone: true, topics: [], findings: [found('warning', 'Some may be missing.')] };
  };
  const outcome = await link(`failover old --topics a,b${flags}`, { failover }, stdin());
  expect([outcome.code, calls]).toEqual([code, dryRuns.map((isDry) => [isDry, ['a', 'b']])]);
  expect(outcome.out + outcome.err).toContain('Some may be missing.');
});
