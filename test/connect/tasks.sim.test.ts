import { defineSource, defineTransform } from 'flotilla/connect';
import type { GivenConfig } from 'flotilla/connect/testing';
import { describe, expect, it } from 'vitest';
import { type LogFields, type Logger, silentLogger } from '../../src/base/environment.ts';
import { STATUS_TOPIC } from '../../src/contracts/connect-state.ts';
import { SINK, SOURCE, start, TOLERANT } from './scene.ts';

const upTo = (count: number) => Array.from({ length: count }, (_, at) => at);

it('a warning stands in the status until it is cleared, is logged once, and has no secret', async () => {
  let isWorried = true;
  const worried = defineSource({
    name: 'worried',
    doc: 'Warns.',
    config: { login: { type: 'password', doc: 'A secret.' } },
    tasks({ warn }) {
      for (const table of upTo(23)) warn(`table ${table}`, `Table ${table} is left out.`);
      return [{}];
    },
    async *read({ config, warn, sleep }) {
      for (; ; await sleep(100)) {
        warn('login', isWorried ? `${config.login.reveal()} expires.` : undefined);
        yield { records: [] };
      }
    },
  });
  const logged: unknown[] = [];
  const log: Logger = { ...silentLogger, warn: (_, fields) => void logged.push(fields?.['warning']), child: () => log };
  const { cluster, connect, client, task } = await start({ plugins: [worried], log });
  await connect.create('in', { 'connector.class': 'worried', login: 'hunter2' });
  await cluster.until(async () => expect(await task('in')).toMatchObject({ state: 'RUNNING', warnings: ['[hidden] expires.'] }));
  expect((await connect.status('in')).connector.warnings?.slice(19)).toEqual(['Table 19 is left out.', "The worker's log has 3 more."]);
  const findings = await client.admin.flows.findings();
  expect(findings).toMatchObject([{ kind: 'connector-warning', severity: 'notice' }]);
  isWorried = false;
  await cluster.until(async () => expect(await task('in')).not.toHaveProperty('warnings'));
  expect(logged.slice(23)).toEqual(['[hidden] expires.']);
});

it("an earlier release's warnings end with the upgrade, because their causes may be gone", async () => {
  let isFirstRun = true;
  const once = defineSource({
    name: 'once',
    doc: 'Warns in its first run.',
    config: {},
    async *read({ warn, sleep }) {
      if (isFirstRun) warn('trap', 'Mind the trap.');
      isFirstRun = false;
      for (; ; await sleep(100)) yield { records: [] };
    },
  });
  const { cluster, connect, client, task, setState } = await start({ plugins: [once] });
  await connect.create('in', { 'connector.class': 'once' });
  await cluster.until(async () => expect(await task('in')).toMatchObject({ warnings: ['Mind the trap.'] }));
  await setState('in', 'PAUSED');
  await cluster.until(async () => expect(await task('in')).toMatchObject({ state: 'PAUSED' }));
  const { key, value } = (await cluster.records(STATUS_TOPIC)).findLast((record) => record.key?.startsWith('["warnings"'))!;
  await client.producer().send(STATUS_TOPIC, { key, value: JSON.stringify({ ...JSON.parse(value), edition: undefined }) });
  await cluster.clock.advance('5s');
  await setState('in', 'RUNNING');
  await cluster.clock.advance('10s');
  expect(await task('in')).toMatchObject({ state: 'RUNNING' });
  expect(await task('in')).not.toHaveProperty('warnings');
});

it('a sink says how many records were deleted before it read them, also on its next worker, until it is stopped', async () => {
  const { cluster, connect, client, send, task, setState } = await start();
  await send(['{"id":0}']);
  await connect.create('out', SINK);
  await cluster.until(async () => expect(await task('out')).toMatchObject({ records: 1 }));
  await setState('out', 'PAUSED');
  await cluster.until(async () => expect(await task('out')).toMatchObject({ state: 'PAUSED' }));
  await send(['{"id":1}', '{"id":2}', '{"id":3}']);
  await client.admin.deleteRecords([{ topic: 'rows', partition: 0, before: 3 }]);
  await setState('out', 'RUNNING');
  const warnings = [expect.stringContaining('missed up to 2 records. The last were at the offsets 1 to 2 of rows-0.')];
  await cluster.until(async () => expect(await task('out')).toMatchObject({ state: 'RUNNING', lag: 0, warnings }));
  await connect.crash();
  await cluster.until(async () => expect(await task('out')).toMatchObject({ state: 'RUNNING', records: 0, warnings }));
  await setState('out', 'STOPPED');
  await setState('out', 'RUNNING');
  await cluster.until(async () => expect(await task('out')).toMatchObject({ state: 'RUNNING' }));
  expect(await task('out')).not.toHaveProperty('warnings');
});

it("a connector's validate gives problems as a list, or problems and warnings, without secrets", async () => {
  const picky = defineSource({
    name: 'picky',
    doc: 'Finds what it is told to.',
    config: { finds: { type: 'string', doc: 'What.' }, login: { type: 'password', default: 'none', doc: 'A secret.' } },
    validate({ config: { finds, login } }) {
      const found = [{ key: 'login', message: `${login.reveal()} is weak.` }];
      return finds === 'list' ? found : { [finds]: found };
    },
    async *read() {},
  });
  const { connect } = await start({ plugins: [picky] });
  const config = (finds: string) => ({ 'connector.class': 'picky', login: 'hunter2', finds });
  const found = [{ key: 'login', message: '[hidden] is weak.' }];
  for (const finds of ['list', 'problems']) expect(await connect.validate(config(finds))).toMatchObject({ problems: found, warnings: [] });
  expect(await connect.validate(config('warnings'))).toMatchObject({ problems: [], warnings: found });
  expect(await connect.create('in', config('warnings'))).toMatchObject({ name: 'in' });
});

it('only one connector gets a claim, also if two ask at once', async () => {
  const jealous = defineSource({
    name: 'jealous',
    doc: 'Needs its id for itself.',
    config: { id: { type: 'string', doc: 'The id.' } },
    claims: ({ id }) => [{ key: 'id', what: `the id ${id}` }],
    async *read() {},
  });
  const { connect } = await start({ plugins: [jealous], provided: { 'env:ID': 'first' } });
  const config = (id: string) => ({ 'connector.class': 'jealous', id });
  await connect.create('a', config('first'));
  await connect.create('a', config('first'));
  const { problems } = await connect.validate(config(`\${env:ID}`));
  expect(problems).toEqual([{ key: 'id', message: 'Another connector uses the id [hidden]. Change id.' }]);
  await connect.create('a', config('second'));
  const outcomes = await Promise.allSettled(['b', 'c'].map((name) => connect.create(name, config('first'))));
  expect(outcomes.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
});

describe('a source', () => {
  it('stores its records with their offset, and only then acknowledges them', async () => {
    const { system, cluster, connect, values, task } = await start();
    system.insert('a', ...upTo(25));
    await connect.create('in', SOURCE);
    await cluster.until(() => system.acknowledged.get('a') === 25);
    expect(await values('rows')).toEqual(upTo(25).map(String));
    expect(await connect.offsets('in')).toEqual([{ partition: { table: 'a' }, offset: { position: 25 } }]);
    await cluster.until(async () => expect(await task('in')).toMatchObject({ state: 'RUNNING', records: 25, worker: 'worker-1:8083' }));
    expect(await connect.ask((all, call) => all.topics('in', call))).toEqual(['rows']);
  });

  it('stores the headers that each record had, whether their list is frozen or changes', async () => {
    const frozen = (value: string) => Object.freeze([Object.freeze({ key: 'h', value })]);
    const a = frozen('a');
    const b = frozen('b');
    const changing = [{ key: 'h', value: 'c' }];
    const headed = defineSource({
      name: 'headed',
      doc: 'Yields headers.',
      config: {},
      async *read() {
        yield { records: [a, a, b, a, changing].map((headers) => ({ topic: 'rows', value: 1, headers })) };
        changing[0] = { key: 'h', value: 'd' };
        yield { records: [{ topic: 'rows', value: 1, headers: changing }] };
      },
    });
    const { cluster, connect } = await start({ plugins: [headed] });
    await connect.create('in', { 'connector.class': 'headed' });
    expect((await cluster.records('rows', { count: 6 })).map(({ headers }) => headers['h'])).toEqual([...'aabacd']);
  });

  it('says in its status that it has found nothing to do', async () => {
    const idle = defineSource({ name: 'idle', doc: 'Has no tasks.', config: {}, tasks: () => [], async *read() {} });
    const { cluster, connect } = await start({ plugins: [idle] });
    await connect.create('in', { 'connector.class': 'idle' });
    await cluster.until(async () => expect((await connect.status('in')).connector.waiting).toMatch('has found nothing to do'));
  });

  it('repeats nothing after its worker is killed', async () => {
    const { system, connect, cluster, values } = await start();
    system.insert('a', ...upTo(300));
    await connect.create('in', SOURCE);
    await cluster.records('rows', { count: 20, isolation: 'read_uncommitted' });
    await connect.crash();
    await cluster.until(() => system.acknowledged.get('a') === 300);
    expect(await values('rows')).toEqual(upTo(300).map(String));
  });

  it('creates its topic by the first rule that matches', async () => {
    const { system, connect, cluster, client } = await start();
    system.insert('a', 1);
    const rules = { 'default.partitions': 2, 'default.retention.ms': 5_000, groups: 'wide', 'wide.include': 'ne.*', 'wide.partitions': 5 };
    await connect.create('in', {
      ...SOURCE,
      topic: 'new',
      ...Object.fromEntries(Object.entries(rules).map(([key, value]) => [`topic.creation.${key}`, value])),
    });
    await cluster.until(() => system.acknowledged.has('a'));
    const { partitions, configs } = await client.admin.describeTopic('new');
    expect([partitions.length, configs]).toEqual([5, { 'retention.ms': '5000' }]);
  });

  it('waits out an outage, and the status says so until it is over', async () => {
    const { system, cluster, connect, task, values } = await start();
    system.insert('a');
    system.isDown = true;
    await connect.create('in', SOURCE);
    await cluster.clock.advance('2m');
    expect(await task('in')).toMatchObject({ state: 'RUNNING', waiting: 'The mock system is down.' });
    system.isDown = false;
    await cluster.until(async () => expect(await task('in')).not.toHaveProperty('waiting'));
    system.insert('a', 7);
    expect(await values('rows', 1)).toEqual(['7']);
    expect(system.open).toBe(1);
  });

  it('fails at a record that is too large for its topic, or skips it', async () => {
    const { system, connect, values } = await start();
    system.insert('a', 1, 'x'.repeat(2_000_000), 3);
    await connect.create('in', SOURCE);
    expect(await connect.failure('in')).toMatch(
      /topic rows, in the batch that ends at {"position":3}: The record has 2000005 bytes.*errors.tolerance=all/,
    );
    await connect.create('in', { ...SOURCE, 'errors.tolerance': 'all' });
    expect(await values('rows', 2)).toEqual(['1', '3']);
  });

  it("cannot write to the workers' topics", async () => {
    const { system, connect } = await start();
    system.insert('a', 1);
    await connect.create('in', { ...SOURCE, topic: '__flotilla_connect_configs', 'errors.tolerance': 'all' });
    expect(await connect.failure('in')).toContain('belongs to the workers');
  });

  it('shows the stack of a bug, without its secrets', async () => {
    const broken = defineSource({
      name: 'broken',
      doc: 'Fails.',
      config: { url: { type: 'string', doc: 'A URL.' } },
      async *read({ config }) {
        yield { records: [] };
        throw new TypeError(`cannot use ${config.url}`);
      },
    });
    const { connect } = await start({ plugins: [broken], provided: { 'env:HOST': 'hidden-host' } });
    // biome-ignore lint/suspicious/noTemplateCurlyInString: a placeholder of Connect
    await connect.create('in', { 'connector.class': 'broken', url: 'db://ann:hunter2@${env:HOST}/' });
    expect(await connect.failure('in')).toMatch(/^TypeError: cannot use db:\/\/ann:\[hidden]@\[hidden]\/\n +at .*tasks.sim.test.ts/);
  });

  it('divides a new table among its tasks, and repeats nothing', async () => {
    const { system, connect, cluster, values } = await start();
    system.insert('b', ...upTo(2_000).map((row) => `b${row}`));
    await connect.create('in', { ...SOURCE, 'tasks.max': 2 });
    await cluster.until(() => system.acknowledged.has('b'));
    system.insert('a', 'a0');
    await cluster.until(() => system.acknowledged.get('b') === 2_000 && system.acknowledged.has('a'));
    expect((await connect.status('in')).tasks.map(({ share }) => share)).toEqual([{ tables: 'a' }, { tables: 'b' }]);
    expect((await values('rows')).filter((value) => value !== '"a0"')).toEqual(upTo(2_000).map((row) => `"b${row}"`));
  });
});

describe('a sink', () => {
  it('gets the records in order, in batches of its size, and commits them', async () => {
    const { system, cluster, connect, send, task } = await start();
    await send(upTo(250).map(String));
    await connect.create('out', SINK);
    await cluster.until(async () => expect(await task('out')).toMatchObject({ records: 250, lag: 0 }));
    expect([system.values, system.writes]).toEqual([upTo(250), [100, 100, 50]]);
    const offsets = [{ partition: { kafka_topic: 'rows', kafka_partition: 0 }, offset: { kafka_offset: 250 } }];
    await cluster.until(async () => expect(await connect.offsets('out')).toEqual(offsets));
  });

  it('stops exactly at a record that it cannot read, and goes on once the offset is moved', async () => {
    const { system, cluster, connect, send, setState, task } = await start();
    await send(['0', '1', '{oops', '3']);
    await connect.create('out', { ...SINK, 'value.converter': 'JsonConverter', 'value.converter.schemas.enable': false });
    expect(await connect.failure('out')).toMatch(
      /^The value converter failed for the record at offset 2 of rows-0: .*errors.tolerance=all/,
    );
    expect(await connect.offsets('out')).toMatchObject([{ offset: { kafka_offset: 2 } }]);
    expect(await task('out')).toMatchObject({ state: 'FAILED', lag: 2 });
    await setState('out', 'STOPPED');
    const past = [{ partition: { kafka_topic: 'rows', kafka_partition: 0 }, offset: { kafka_offset: 3 } }];
    await connect.ask((all, call) => all.alterOffsets('out', past, call));
    await setState('out', 'RUNNING');
    await cluster.until(() => expect(system.values).toEqual([0, 1, 3]));
  });

  it("keeps bad records as dead letters with Kafka's headers, and no secret", async () => {
    const lines: string[] = [];
    const write = (event: string, fields?: LogFields) => void lines.push(JSON.stringify([event, fields]));
    const log: Logger = { ...silentLogger, info: write, warn: write, error: write, child: () => log };
    const { system, cluster, connect, send, task } = await start({ log });
    await send(['0', '{oops', '"poison"', '3']);
    await connect.create('out', {
      ...SINK,
      ...TOLERANT,
      'value.converter.schemas.enable': false,
      login: 'hunter2',
      'errors.log.enable': true,
    });
    await cluster.until(async () => expect(await task('out')).toMatchObject({ records: 2, skipped: 2, deadLetters: 2 }));
    const [unreadable, refused] = await cluster.records('dead');
    const prefixed = (headers: GivenConfig) =>
      Object.fromEntries(Object.entries(headers).map(([name, value]) => [`__connect.errors.${name}`, value]));
    const { topicId } = await (await cluster.client()).admin.describeTopic('rows');
    const place = { topic: 'rows', 'topic.id': topicId, partition: '0', 'connector.name': 'out', 'task.id': '0' };
    expect(unreadable).toMatchObject({ value: '{oops', headers: prefixed({ ...place, offset: '1', stage: 'VALUE_CONVERTER' }) });
    const message = 'The mock refuses this row for the login [hidden]';
    expect(refused).toMatchObject({
      value: '"poison"',
      headers: prefixed({ offset: '2', stage: 'TASK_PUT', 'exception.message': message }),
    });
    expect(system.values).toEqual([0, 3]);
    expect(lines.join()).toContain('mock.refused');
    expect(JSON.stringify([lines, refused, await connect.status('out')])).not.toContain('hunter2');
  });

  it.each([true, false])('waits out an outage and loses nothing, with retry.in.place=%s', async (inPlace) => {
    const { system, cluster, connect, send, task } = await start();
    system.isDown = true;
    await send(upTo(5).map(String));
    await connect.create('out', { ...SINK, 'retry.in.place': inPlace });
    await cluster.clock.advance('3m');
    expect(await task('out')).toMatchObject({ state: 'RUNNING', waiting: 'The mock system is down.', lag: 5 });
    system.isDown = false;
    await cluster.until(async () => expect(await task('out')).toMatchObject({ records: 5, lag: 0 }));
    expect(await task('out')).not.toHaveProperty('waiting');
    expect([system.values, system.open]).toEqual([upTo(5), 1]);
  });

  it('repeats nothing when it is paused in the middle of a batch', async () => {
    const { system, cluster, connect, send, task, setState } = await start();
    await send(upTo(200).map(String));
    await connect.create('out', { ...SINK, 'batch.size': 1, 'delay.ms': 100 });
    await cluster.until(() => system.written.length > 3);
    await setState('out', 'PAUSED');
    await cluster.until(async () => (await task('out'))?.state === 'PAUSED');
    expect([system.open, system.written.length < 20]).toEqual([0, true]);
    await setState('out', 'RUNNING');
    await cluster.until(() => system.values.includes(199));
    expect(system.values).toEqual(upTo(200));
  });

  it("follows a pattern to new topics, but never to the workers' own", async () => {
    const { system, cluster, connect, client, send } = await start();
    await send(['1']);
    await connect.create('out', { 'connector.class': 'MockSink', 'topics.regex': '.*' });
    await cluster.until(() => system.written.length > 0);
    await client.admin.createTopic({ name: 'later' });
    await send(['2'], 'later');
    await cluster.until(() => system.written.length > 1);
    expect(system.written.map(({ topic }) => topic)).toEqual(['rows', 'later']);
  });

  it('applies transforms in order, also one that waits, and keeps where each record came from', async () => {
    const times = defineTransform({
      name: 'times',
      doc: 'Multiplies.',
      config: { by: { type: 'int', doc: 'The factor.' } },
      create:
        ({ by }) =>
        async (record) =>
          record.value === 0 ? null : { ...record, topic: `${record.topic}x${by}`, value: Number(record.value) * by },
    });
    const { system, cluster, connect, send } = await start({ plugins: [times] });
    await send(['0', '1']);
    const steps = {
      transforms: 'a, b',
      'transforms.a.type': 'times',
      'transforms.a.by': 2,
      'transforms.b.type': 'times',
      'transforms.b.by': 5,
    };
    await connect.create('out', { ...SINK, ...steps });
    await cluster.until(() =>
      expect(system.written).toMatchObject([{ topic: 'rowsx2x5', value: 10, origin: { topic: 'rows', offset: 1 } }]),
    );
  });
});
