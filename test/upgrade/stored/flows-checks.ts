/** Checks that a stored cluster's connectors, queries and application go on, with the input that they had left and with new input. */
import { join } from 'node:path';
import { expect } from 'vitest';
import * as sdk from '../../../src/client/index.ts';
import * as streams from '../../../src/streams/index.ts';
import { CURRENT_SOURCES } from '../releases.ts';
import { defineApplication, LARGE_AMOUNT } from './application.ts';
import type { Opened } from './checks.ts';
import { appendLines, linesOf, OWNER } from './flows-writer.ts';
import { nextPayments, read, send } from './records.ts';

/** The group of a killed worker first waits for its session to end. */
const PATIENTLY = { timeout: 90_000, interval: 250 };

export async function expectFlows(opened: Opened): Promise<void> {
  const { cluster, client, contents } = opened;
  appendLines(cluster, contents.lines);
  await using producer = client.producer();
  const { payments } = contents.topics;
  payments.records.push(...(await send(producer, 'payments', nextPayments(payments))));
  await Promise.all([cluster.startWorker(CURRENT_SOURCES, contents.access.passwords.worker), expectApplication(opened)]);
  await expectConnectors(opened);
  await expectQueries(opened);
  await cluster.worker.end('SIGKILL');
}

async function expectConnectors(opened: Opened): Promise<void> {
  const { cluster, client, contents } = opened;
  const call = callerOf(opened);
  expect((await call('GET', '/connectors')).sort()).toEqual(Object.keys(contents.connectors));
  for (const [name, config] of Object.entries(contents.connectors)) {
    expect(await call('GET', `/connectors/${name}/config`)).toEqual({ ...config, name });
  }
  await expect.poll(() => linesOf(cluster, 'copy.log'), PATIENTLY).toEqual(contents.lines);
  expect((await read(client, 'lines')).map(({ value }) => value)).toEqual(contents.lines);
  await expect.poll(() => call('GET', '/connectors/lines-paused/status'), PATIENTLY).toMatchObject({ tasks: [{ state: 'PAUSED' }] });
  expect(linesOf(cluster, 'paused.log').length).toBeLessThan(contents.lines.length);
  await call('PUT', '/connectors/lines-paused/resume');
  await expect.poll(() => linesOf(cluster, 'paused.log'), PATIENTLY).toEqual(contents.lines);
}

async function expectQueries(opened: Opened): Promise<void> {
  const call = callerOf(opened);
  const payments = paymentsOf(opened);
  const rowsBy = (keyOf: (payment: Payment) => unknown, columnsOf: (amounts: number[]) => number[]) =>
    [...Map.groupBy(payments, keyOf)].map(([key, group]) => [key, ...columnsOf(group.map(({ amount }) => amount))]);
  const byCustomer = ({ customer }: Payment) => customer;
  const expected = {
    LARGE: ['customer, amount', payments.filter(isLarge).map(({ customer, amount }) => [customer, amount])],
    TOTALS: ['customer, total', rowsBy(byCustomer, (amounts) => [amounts.reduce((sum, amount) => sum + amount)])],
    DAILY: ['parity, n', rowsBy(parityOf, (amounts) => [amounts.length])],
    PEAKS: ['customer, peak, n', rowsBy(byCustomer, (amounts) => [Math.max(...amounts), amounts.length])],
  };
  const names = Object.keys(opened.contents.queries);
  for (const name of names) {
    const [columns, rows] = expected[name];
    const select = async () => (await call('POST', '/query-stream', { sql: `SELECT ${columns} FROM ${name};` })).slice(1).sort();
    await expect.poll(select, { ...PATIENTLY, message: name }).toEqual(rows.sort());
  }
  const [{ queries }] = await call('POST', '/ksql', { ksql: 'SHOW QUERIES;' });
  expect(Object.fromEntries(queries.map(({ sinks, queryString }) => [sinks[0], queryString]))).toEqual(opened.contents.queries);
}

async function expectApplication(opened: Opened): Promise<void> {
  const { cluster, client, contents } = opened;
  const payments = paymentsOf(opened);
  await using application = await defineApplication(sdk, streams).start(client, { directory: join(cluster.directory, 'application') });
  const { byCustomer, bySize } = application.stores;
  for (const [customer, { length }] of Map.groupBy(payments, (payment) => payment.customer)) {
    await expect.poll(() => byCustomer.get(customer), PATIENTLY).toBe(length);
  }
  for (const [size, { length }] of Map.groupBy(payments, (payment) => (isLarge(payment) ? 'large' : 'small'))) {
    await expect.poll(() => bySize.get(size), PATIENTLY).toBe(length);
  }
  const valuesOf = (records: readonly { value: string | null }[]) => records.map(({ value }) => value).sort();
  await expect
    .poll(async () => valuesOf(await read(client, 'ledger-copies')), PATIENTLY)
    .toEqual(valuesOf(contents.topics.payments.records));
}

interface Payment {
  readonly customer: string;
  readonly amount: number;
}

const isLarge = ({ amount }: Payment) => amount >= LARGE_AMOUNT;
const parityOf = ({ amount }: Payment) => amount % 2;

function paymentsOf({ contents }: Opened): Payment[] {
  return contents.topics.payments.records.map(({ key, value }) => ({ customer: key, amount: JSON.parse(value).amount }));
}

function callerOf({ cluster, contents }: Opened) {
  return cluster.callWorker.bind(cluster, { user: OWNER, password: contents.access.passwords[OWNER] });
}
