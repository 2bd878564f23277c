/** Tests how commands, the SDK and metrics report transactions, against simulated brokers with an authorizer. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import { metrics } from '../../../src/features/catalog.ts';
import { ALICE, CLOSED, ClosedCluster } from '../../broker/access/closed-cluster.ts';
import { flotilla, type Setting } from '../command-line.ts';
import { ordersWith } from '../fake.ts';

const BOB = { FLOTILLA_USER: 'bob', FLOTILLA_PASSWORD: 'builder' };
let world: ClosedCluster;
let client: Client;

beforeAll(async () => {
  const authorizer = { 'authorizer.class.name': 'StandardAuthorizer', 'super.users': 'User:alice' };
  world = await new ClosedCluster(3, () => ({ ...CLOSED, ...authorizer, 'transaction.state.log.num.partitions': 3 })).start();
  client = await world.client();
  for (const name of ['orders', 'bills']) await world.settle(client.admin.createTopic({ name, partitions: 1, replicas: 3 }));
  // Load the modules first. Loading takes real time, during which virtual timeouts would expire.
  await Promise.all(['txn', 'topic', 'consume', 'health', 'group'].map((name) => import(`../../../src/cli/commands/${name}.ts`)));
});
afterAll(() => world[Symbol.asyncDispose]());

/** Virtual time starts to advance only when the command connects. */
async function run(line: string | readonly string[], env = { FLOTILLA_USER: ALICE.username, FLOTILLA_PASSWORD: ALICE.password }) {
  const connecting = Promise.withResolvers<void>();
  const connect: Setting['connect'] = (_bootstrap, signal, { sasl }) => {
    connecting.resolve();
    return Client.open(world.cluster.client('cli'), { bootstrap: world.cluster.bootstrap, signal, sasl });
  };
  const outcome = flotilla(typeof line === 'string' ? line.split(' ') : line, { env, connect });
  await Promise.race([connecting.promise, outcome]);
  let hasEnded = false;
  const ended = outcome.finally(() => {
    hasEnded = true;
  });
  // `consume --group` waits in real time between polls of the offsets, so virtual time must not run far ahead.
  for (let step = 0; step < 100 && !(await world.cluster.time.runUntil(() => hasEnded, 500)); step++) await sleep(100);
  const { code, out, err } = await world.settle(ended);
  return { code, out, err, json: line.includes('--json') ? JSON.parse(out) : undefined };
}

const pass = (ms: number) => world.cluster.time.runUntil(() => false, ms);

/** Opens a transaction with one record. The returned function ends it, and resolves with `committed` or the error code. */
async function begin(transactionalId: string, topic: string, value: string): Promise<() => Promise<string>> {
  const producer = client.producer({ transactionalId, transactionTimeoutMs: 60_000 });
  const sent = Promise.withResolvers<void>();
  const done = Promise.withResolvers<void>();
  const transaction = producer.transaction(async (tx) => {
    await tx.send(topic, { value });
    sent.resolve();
    await done.promise;
  });
  await world.settle(Promise.race([sent.promise, transaction]));
  return () => {
    done.resolve();
    return world.settle(transaction.then(() => 'committed').catch(({ code }) => code));
  };
}

/** Returns the sum over all brokers. */
async function metric(name: string, cause?: string): Promise<number> {
  const observed = await world.settle(Promise.all(world.cluster.machines.map(({ broker }) => broker!.observe())));
  const samples = observed.flatMap(metrics.find((each) => each.name === name)!.read);
  return samples.filter(({ labels }) => labels.cause === cause).reduce((sum, { value }) => sum + Number(value), 0);
}

it('txn commands create no internal topic in a cluster that never had a transaction', async () => {
  expect(await run('txn list')).toMatchObject({ code: 0, out: '', err: expect.stringContaining('No transaction is open') });
  expect((await run('txn list --all --json')).json).toEqual([]);
  for (const verb of ['describe', 'abort'])
    expect(await run(`txn ${verb} nobody`)).toMatchObject({ code: 1, err: expect.stringContaining("no transactional id 'nobody'.\n") });
  expect((await run('topic list --internal')).out).toBe('bills\norders\n');
});

describe('a transaction that stays open', () => {
  let end: () => Promise<string>;
  beforeAll(async () => {
    await (await begin('done', 'orders', 'committed'))();
    end = await begin('billing-1', 'orders', 'open');
    await world.settle(client.producer().send('orders', { value: 'later' }));
  });

  it('is listed and described', async () => {
    expect((await run('txn list')).out).toMatch(/^ID .*\nbilling-1 +ongoing +\d+ m?s +60 s +1 +\d+ +[123]\n$/);
    expect((await run('txn list --all --json')).json).toMatchObject([{ transactionalId: 'billing-1' }, { state: 'committed' }]);
    expect((await run('txn describe billing-1')).out).toMatch(
      /^billing-1: ongoing, .*\nbegan at .*timeout 60 s\n\nTOPIC.*\norders +0 +-\n$/,
    );
    expect((await run('txn describe Biling-1')).err).toContain("Did you mean 'billing-1'?");
  });

  it('appears in `topic describe`, with its id only for authorized users', async () => {
    expect((await run('topic describe orders')).out).toMatch(/ 2\n\nPARTITION +OPEN TRANSACTION .*\n0 +billing-1 +\d+ +2 +\d+ m?s\n/);
    await world.settle(
      client.admin.acls.create({ principal: 'bob', operation: 'describe', resourceType: 'topic', resourceName: 'orders' }),
    );
    const { json, out } = await run('topic describe orders --json', BOB);
    expect(json).toMatchObject({ partitions: [{ highWatermark: 4, lastStableOffset: 2, openTransactions: [{ firstOffset: 2 }] }] });
    expect(out).not.toContain('billing-1');
    expect(await run('txn abort billing-1', BOB)).toMatchObject({ code: 1, err: expect.stringContaining('flotilla acl add') });
  });

  it('hides later records, and consume explains why', async () => {
    const err = expect.stringContaining("An open transaction of 'billing-1' hides the records of orders/0 from offset 2 on");
    const argv = 'consume orders --until-end';
    expect(await run(argv)).toMatchObject({ code: 0, out: 'committed\n', err });
    expect(await run(`${argv} --from @2000-01-01`)).toMatchObject({ code: 0, out: 'committed\n', err });
    expect(await run(`${argv} --from 3`)).toMatchObject({ code: 0, out: '', err });
    expect(await run(`${argv} --isolation read_uncommitted`)).toMatchObject({ code: 0, out: 'committed\nopen\nlater\n', err: '' });
    for (const to of ['end', '@2100-01-01'])
      expect((await run(`group reset g --topic orders --to ${to} --dry-run --json`)).json).toMatchObject({ offsets: [{ offset: 2 }] });
    expect((await run('group reset g --topic orders --to 4 --dry-run')).err).toContain('open transaction from offset 2 on');
  });

  it('appears in `cluster health` after ten seconds, and in the metrics', async () => {
    expect((await run('cluster health')).out).not.toContain('billing-1');
    await pass(10_000);
    const { code, out } = await run('cluster health');
    expect(code).toBe(0);
    expect(out).toMatch(/'billing-1' \(open for \d+ s; 2 records behind it in orders\/0\)\n.*`flotilla txn abort billing-1`/);
    expect(await metric('flotilla_oldest_open_transaction_seconds')).toBeGreaterThan(10);
    expect(await metric('flotilla_last_stable_offset_lag_records')).toBe(2);
    expect([await metric('flotilla_transactions_open'), await metric('flotilla_transactional_ids')]).toEqual([1, 2]);
  });

  it('is aborted only once, and its producer gets an error', async () => {
    expect(await run('txn abort billing-1')).toMatchObject({ code: 0, out: 'aborted the transaction of billing-1\n' });
    await pass(500);
    expect((await run('txn abort billing-1 --json')).json).toEqual({ transactionalId: 'billing-1', aborted: false });
    expect(await end()).toBe('TRANSACTION_ABORTED');
    expect(await run('consume orders --until-end --isolation committed')).toMatchObject({ code: 0, out: 'committed\nlater\n', err: '' });
    expect(await metric('flotilla_transactions_aborted_total', 'operator')).toBe(1);
    expect(await metric('flotilla_transactions_committed_total')).toBe(1);
    expect(await metric('flotilla_oldest_open_transaction_seconds')).toBe(0);
  });
});

it('control characters in a transactional id are escaped in all output', async () => {
  const id = 'a\x1b[2J\u009b\nb';
  const end = await begin(id, 'bills', 'x');
  const lines = ['txn list', 'txn list --json', 'topic describe bills', 'consume bills --until-end --isolation committed'];
  for (const line of [...lines, ['txn', 'describe', id], ['txn', 'describe', `${id}c`], ['txn', 'abort', id]]) {
    const { out, err } = await run(line);
    expect(out + err).toMatch(/a\\u\{?0*1b/);
    expect((out + err).replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
  }
  await end();
});

it('a group has no lag after reading a partition that ends with an aborted record and its marker', async () => {
  await (await begin('last', 'bills', 'kept'))();
  const end = await begin('last', 'bills', 'aborted');
  await run('txn abort last');
  await end();
  expect(await run('consume bills --until-end --isolation committed --group g')).toMatchObject({ code: 0, out: 'kept\n', err: '' });
  expect((await run('group describe g --json')).json).toMatchObject({ partitions: [{ lag: 0 }] });
});

describe('--isolation', () => {
  it.each(['read_committed', 'READ_COMMITTED', 'read-committed', 'ReadCommitted', 'committed', '"read_committed"'])(
    'accepts %s',
    async (word) => {
      const cluster = ordersWith('a');
      await flotilla(['consume', 'orders', '--until-end', '--isolation', word], { cluster });
      expect(cluster.consumers).toMatchObject([{ isolation: 'read_committed' }]);
    },
  );

  it.each([
    ['--isolation', 'Give read_committed or read_uncommitted'],
    ['--isolation-level', "In Flotilla, Kafka's --isolation-level is --isolation."],
  ])('%s serializable is a usage error', async (option, advice) => {
    expect(await flotilla(['consume', 'orders', option, 'serializable'])).toMatchObject({ code: 2, err: expect.stringContaining(advice) });
  });
});
