/**
 * Tests brokers that advertise an address this client cannot reach, and brokers that are merely down. Runs production brokers on virtual
 * time.
 */

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { LogFields } from '../../../src/base/environment.ts';
import { type FlotillaError, messageOf } from '../../../src/base/errors.ts';
import { Client } from '../../../src/client/client.ts';
import { UnreachableBrokerError } from '../../../src/client/cluster/reachability.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import type { Connect, RpcChannel } from '../../../src/rpc/types.ts';
import { TestCluster } from '../../../src/testing/index.ts';
import { logLine } from '../log-line.ts';

/** Longer than it takes to detect a wrong address, and longer than a user waits for an answer. */
const LONG_MS = 20_000;
/** A new address may take this long to become known everywhere. */
const SHORT_MS = 4_000;
const BROKERS = [1, 2, 3];

let cluster: TestCluster;
/** Maps the address that the client dials to the address of the broker that it reaches. All other addresses are unreachable. */
let doors: Map<string, string>;
let warnings: string[];
/** Each broker's partition of `spread` (one replica), and the partition of `copied` (three replicas) whose preferred leader it is. */
let ledBy: Map<number | undefined, number>;
let preferring: Map<number | undefined, number>;

const addressOf = (broker: number) => cluster.bootstrap.split(',')[broker - 1] as string;
const wait = <T>(promise: Promise<T>) => cluster.clock.ahead(promise);
const failure = (promise: Promise<unknown>): Promise<FlotillaError> =>
  wait(
    promise.then(
      (value) => Promise.reject(new Error(`no error, but ${JSON.stringify(value)}`)),
      (error) => error,
    ),
  );

beforeEach(async () => {
  cluster = await TestCluster.start({ brokers: 3, time: 'virtual' });
  const { admin } = await cluster.client();
  const firstReplicas = async (name: string, replicas: number) => {
    const { partitions } = await admin.createTopic({ name, partitions: 3, replicas });
    return new Map(partitions.map(({ partition, replicas: [first] }) => [first, partition]));
  };
  ledBy = await firstReplicas('spread', 1);
  preferring = await firstReplicas('copied', 3);
  doors = new Map([['door:1', addressOf(1)]]);
  warnings = [];
});

afterEach(() => cluster.close());

/** Returns a client that bootstraps from one address and reaches brokers only through `doors`. */
async function outside(bootstrap = 'door:1'): Promise<Client> {
  const { environment, connect } = cluster.world.client('outside');
  const throughDoors: Connect = (address) => {
    const opened: RpcChannel[] = [];
    const open = () => {
      const channel = connect(doors.get(address) ?? `nowhere (${address})`);
      opened.push(channel);
      return channel;
    };
    return {
      address,
      unary: (method, request, options) => open().unary(method, request, options),
      stream: (method, receiver, options) => open().stream(method, receiver, options),
      close: () => {
        for (const channel of opened) channel.close();
      },
    };
  };
  const logger = {
    debug() {},
    info() {},
    warn: (event: string, fields?: LogFields) => void warnings.push(logLine(event, fields)),
    error() {},
  };
  return wait(Client.open({ crc32c, environment, connect: throughDoors }, { bootstrap, logger }));
}

const saying = (broker: number) =>
  `Broker ${broker} advertises ${addressOf(broker)}, which cannot be reached from here (ECONNREFUSED). ` +
  'Set advertised.listeners on that broker to an address that clients can reach.';

describe('an unreachable advertised address', () => {
  it.each(BROKERS)('fails a send to broker %i within seconds, says what to set and that nothing was appended', async (broker) => {
    const client = await outside();
    const partition = ledBy.get(broker) as number;
    const begun = cluster.clock.now();
    const error = await failure(client.producer().send('spread', { value: 'x', partition }));
    expect(error).toMatchObject({ code: 'NETWORK_EXCEPTION', retriable: false });
    expect(error.message).toBe(`spread-${partition}: not appended. ${saying(broker)}`);
    expect(cluster.clock.now() - begun).toBeLessThan(10_000);
    expect(warnings).toContain(`broker.unreachable: ${saying(broker)}`);
    await wait(client.close());
  });

  it('fails everything else that needs that broker', async () => {
    const client = await outside();
    const { admin } = client;
    const partition = ledBy.get(2) as number;
    const first = (records: AsyncIterable<unknown>) => records[Symbol.asyncIterator]().next();
    const begun = cluster.clock.now();
    const errors = await Promise.all([
      failure(admin.listOffsets([{ topic: 'spread', partition, at: 'end' }])),
      failure(admin.listOffsets([{ topic: 'spread', partition, at: 'beginning' }])),
      failure(first(client.consumer({ topics: [{ topic: 'spread', partitions: [partition] }], from: 'beginning' }))),
      failure(first(client.consumer({ topics: [{ topic: 'spread', partitions: [partition] }], from: { offset: 0 } }))),
    ]);
    expect(errors.map(messageOf)).toEqual(Array(errors.length).fill(saying(2)));
    const ofGroups = await Promise.all([
      failure(first(client.subscribe('spread', { group: 'g' }))),
      failure(admin.groups.describe('g')),
      failure(admin.groups.list()),
    ]);
    for (const error of ofGroups) expect(BROKERS.map(saying)).toContain(error.message);
    expect(cluster.clock.now() - begun).toBeLessThan(20_000);
    await wait(client.close());
  });

  it('appears in reports instead of the result of that broker', async () => {
    doors.set(addressOf(1), addressOf(1)).set(addressOf(3), addressOf(3));
    const client = await outside();
    const { admin } = client;
    const reports = await wait(admin.brokerReports());
    expect(reports.map(({ report }) => report instanceof UnreachableBrokerError)).toEqual([false, true, false]);
    const { status, findings } = await wait(admin.clusterHealth());
    expect(status).toBe('degraded');
    const { message, remedy } = findings.find(({ kind }) => kind === 'broker-unreachable') ?? {};
    expect(`${message} ${remedy}`).toBe(saying(2));
    const { silent } = await wait(admin.describeRaftGroup('metadata'));
    expect(silent.map(({ brokerId, error }) => [brokerId, error.message])).toEqual([[2, saying(2)]]);
    expect((await wait(admin.scrub({ now: false }))).map(({ error }) => error?.message)).toEqual([undefined, saying(2), undefined]);
    doors.delete(addressOf(1));
    doors.delete(addressOf(3));
    expect(BROKERS.map(saying)).toContain((await failure((await outside()).admin.clusterHealth())).message);
    await wait(client.close());
  });

  it('does not prevent reading a partition that has a reachable replica', async () => {
    const partition = preferring.get(2) as number;
    await (await cluster.client()).producer().send('copied', { value: 'x', partition });
    doors.set(addressOf(1), addressOf(1)).set(addressOf(3), addressOf(3));
    const client = await outside();
    for (const from of ['beginning', { offset: 0 }] as const) {
      const records = client.consumer({ topics: [{ topic: 'copied', partitions: [partition] }], from })[Symbol.asyncIterator]();
      expect((await wait(records.next())).value).toMatchObject({ offset: 0 });
    }
    await wait(client.close());
  });

  it('is used as soon as it answers', async () => {
    const client = await outside();
    const producer = client.producer();
    const record = { value: 'x', partition: ledBy.get(2) };
    await failure(producer.send('spread', record));
    await failure(producer.send('spread', record));
    doors.set(addressOf(2), addressOf(2));
    expect(await wait(producer.send('spread', record))).toMatchObject({ offset: 0 });
    await wait(client.close());
  });

  it('does not fail a partition that has worked before, because leadership may move back', async () => {
    const { admin } = await cluster.client();
    doors.set(addressOf(1), addressOf(1));
    const client = await outside();
    const producer = client.producer();
    const partition = preferring.get(1) as number;
    await wait(producer.send('copied', { value: 'before', partition }));
    await admin.transferLeader('copied', partition, 2);
    // After a while the controller moves leadership back to the preferred broker.
    expect(await wait(producer.send('copied', { value: 'meanwhile', partition }))).toMatchObject({ offset: 1 });
    expect(warnings).toContain(`broker.unreachable: ${saying(2)}`);
    await wait(client.close());
  });

  it('is named in the delivery timeout error', async () => {
    const { admin } = await cluster.client();
    doors.set(addressOf(1), addressOf(1));
    const partition = preferring.get(2) as number;
    await admin.transferLeader('copied', partition, 1);
    const client = await outside();
    const producer = client.producer({ deliveryTimeoutMs: LONG_MS });
    await wait(producer.send('copied', { value: 'before', partition }));
    await admin.transferLeader('copied', partition, 2);
    const error = await failure(producer.send('copied', { value: 'never', partition }));
    expect(error.code).toBe('REQUEST_TIMED_OUT');
    expect(error.message).toContain(saying(2));
    await wait(client.close());
  });
});

describe('an offline broker', () => {
  const stalled = () => expect.stringMatching(`^operation\\.stalled: Still retrying after 5 s: writing to spread-${ledBy.get(2)}\\.`);

  beforeEach(() => {
    for (const broker of BROKERS) doors.set(addressOf(broker), addressOf(broker));
  });

  const away = async <T>(broker: number, work: Promise<T>): Promise<T> => {
    await cluster.clock.advance(LONG_MS);
    await cluster.restart(broker);
    return wait(work);
  };

  it('gets a pending record after a long restart, from a producer that knew it', async () => {
    const client = await outside();
    const producer = client.producer();
    const record = { value: 'x', partition: ledBy.get(2) };
    await wait(producer.send('spread', record));
    cluster.kill(2);
    expect(await away(2, producer.send('spread', record))).toMatchObject({ offset: 1 });
    expect(warnings).toEqual([stalled()]);
    await wait(client.close());
  });

  it('gets a pending record after a long restart, from a client that connected while it was down', async () => {
    cluster.kill(2);
    const client = await outside();
    expect(await away(2, client.producer().send('spread', { value: 'x', partition: ledBy.get(2) }))).toMatchObject({ offset: 0 });
    expect(warnings).toEqual([stalled()]);
    await wait(client.close());
  });

  it('causes sends to fail with an error that says the record was not appended', async () => {
    cluster.kill(2);
    const client = await outside();
    const producer = client.producer({ deliveryTimeoutMs: 5_000 });
    const late = await failure(producer.send('spread', { value: 'x', partition: ledBy.get(2) }));
    expect(late).toMatchObject({ code: 'REQUEST_TIMED_OUT' });
    expect(late.message).toMatch(/It was not appended\. The last error was: Cannot reach .*broker-2.* \(ECONNREFUSED\)\.$/);
    const closed = producer.send('spread', { value: 'x', partition: ledBy.get(2) });
    const error = failure(closed);
    await wait(producer.close({ deadlineMs: 1_000 }));
    expect(await error).toMatchObject({ code: 'CLOSED', message: expect.stringMatching(/It was not appended\.$/) });
    await wait(client.close());
  });

  it('is waited for if its address has answered before, even though the broker still runs', async () => {
    const client = await outside();
    const producer = client.producer();
    await wait(producer.send('spread', { value: 'x', partition: ledBy.get(2) }));
    doors.delete(addressOf(2));
    const sent = producer.send('copied', { value: 'x', partition: preferring.get(2) });
    await cluster.clock.advance(LONG_MS);
    doors.set(addressOf(2), addressOf(2));
    expect(await wait(sent)).toMatchObject({ offset: 0 });
    expect(warnings).toEqual([]);
    await wait(client.close());
  });

  it('is waited for if its address becomes reachable after a short delay', async () => {
    doors.delete(addressOf(2));
    const client = await outside();
    const sent = client.producer().send('spread', { value: 'x', partition: ledBy.get(2) });
    await cluster.clock.advance(SHORT_MS);
    doors.set(addressOf(2), addressOf(2));
    expect(await wait(sent)).toMatchObject({ offset: 0 });
    expect(warnings).toEqual([]);
    await wait(client.close());
  });

  it('is not reported as misconfigured if the network to its bootstrap address is cut', async () => {
    const client = await outside(`${addressOf(1)},${addressOf(2)}`);
    const ways = [
      ['outside', 'broker-2'],
      ['broker-2', 'outside'],
    ] as const;
    const heal = cluster.world.network.impose(ways, { blocked: true });
    const sent = client.producer().send('spread', { value: 'x', partition: ledBy.get(2) });
    await cluster.clock.advance(LONG_MS);
    heal();
    expect(await wait(sent)).toMatchObject({ offset: 0 });
    expect(warnings).toEqual([stalled()]);
    await wait(client.close());
  });
});
