/** Tests how the SDK detects a wrong address, attempt by attempt. reachability.sim.test.ts tests the consequences. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { LogFields } from '../../../src/base/environment.ts';
import { FlotillaError } from '../../../src/base/errors.ts';
import { Channels } from '../../../src/client/cluster/channels.ts';
import { MetadataCache } from '../../../src/client/cluster/metadata-cache.ts';
import { Reachability, type UnreachableBrokerError } from '../../../src/client/cluster/reachability.ts';
import { Admin } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { logLine } from '../log-line.ts';
import { ScriptedBrokers } from '../scripted-brokers.ts';

const BROKERS = 8;
const { method } = Admin;
const address = (broker: number) => `b${broker}:9400`;

let brokers: ScriptedBrokers;
let reach: Reachability;
let closing: AbortController;
let warned: string[];
/** The failure of an attempt at each broker's address. A broker without an entry answers. */
let failures: Map<number, string>;
/** The brokers that other brokers report as running. */
let running: Set<number>;

beforeEach(async () => {
  brokers = new ScriptedBrokers(BROKERS);
  closing = new AbortController();
  warned = [];
  const others = Array.from({ length: BROKERS - 1 }, (_, at) => at + 2);
  failures = new Map(others.map((broker) => [broker, `${address(broker)} refused the connection`]));
  running = new Set(others);
  const nodes = [1, ...others].map((brokerId) => ({ brokerId, address: address(brokerId), alive: true }));
  brokers.answer(method.metadata, (_request, broker) => {
    const failure = failures.get(broker);
    if (failure !== undefined) throw new FlotillaError('NETWORK_EXCEPTION', failure);
    return { brokers: nodes };
  });
  brokers.answer(method.describeConfigs, ({ of }) => {
    if (of.case === 'brokerId' && running.has(of.value)) return { brokerId: of.value };
    throw new FlotillaError('INVALID_REQUEST', 'it is down');
  });
  const { environment } = brokers;
  const channels = new Channels(brokers.connect);
  const metadata = new MetadataCache(environment, channels, [address(1), address(8)], closing.signal);
  await brokers.settle(metadata.refresh());
  const log = { debug() {}, info() {}, error() {}, warn: (event: string, fields?: LogFields) => void warned.push(logLine(event, fields)) };
  reach = new Reachability({ environment, channels, metadata, log, closing: closing.signal });
});

/** Tries the addresses repeatedly, as their users would. Returns the milliseconds until they are considered wrong. */
async function foundAfter(withinMs: number, ...asked: number[]): Promise<number | undefined> {
  const startMs = brokers.time.nowMs;
  while (brokers.time.nowMs - startMs < withinMs) {
    if (reach.unreachableError(...asked.map(address)) !== undefined) return brokers.time.nowMs - startMs;
    await brokers.time.run(100);
  }
  return undefined;
}
const saying = (broker: number, reason = 'ECONNREFUSED') =>
  `Broker ${broker} advertises ${address(broker)}, which cannot be reached from here (${reason}).`;
const remedy = 'Set advertised.listeners on that broker to an address that clients can reach.';

it('an address is wrong, and logged once, if its broker runs but it does not answer for four seconds', async () => {
  const afterMs = await foundAfter(20_000, 2);
  expect(afterMs).toBeGreaterThanOrEqual(4_500);
  expect(afterMs).toBeLessThan(6_000);
  expect(reach.unreachableError(address(2))).toMatchObject({
    code: 'NETWORK_EXCEPTION',
    retriable: false,
    what: saying(2),
    remedy,
    message: `${saying(2)} ${remedy}`,
  });
  expect(warned).toEqual([`broker.unreachable: ${saying(2)} ${remedy}`]);
  const asked = brokers.asked.length;
  await foundAfter(1, 2);
  await brokers.time.run(20_000);
  expect(brokers.asked).toHaveLength(asked);
});

describe('an address is not wrong', () => {
  it('while other brokers report its broker as down, and the wait starts when the broker runs', async () => {
    running.delete(2);
    expect(await foundAfter(40_000, 2)).toBeUndefined();
    running.add(2);
    expect(await foundAfter(20_000, 2)).toBeGreaterThanOrEqual(4_000);
  });

  it('until a full wait has passed since its broker was last down', async () => {
    reach.unreachableError(address(2));
    await brokers.time.run(3_000);
    running.delete(2);
    await brokers.time.run(1_000);
    running.add(2);
    expect(await foundAfter(20_000, 2)).toBeGreaterThanOrEqual(4_000);
  });

  it('once it has answered', async () => {
    reach.unreachableError(address(2));
    await brokers.time.run(3_000);
    failures.delete(2);
    expect(await foundAfter(20_000, 2)).toBeUndefined();
    expect(warned).toEqual([]);
  });

  it('if it is a bootstrap address that times out, because the network may be cut', async () => {
    for (const broker of [2, 8]) failures.set(broker, 'it did not answer in time');
    expect(await foundAfter(20_000, 8)).toBeUndefined();
    expect(await foundAfter(20_000, 2)).toBeDefined();
    expect(reach.unreachableError(address(2))?.what).toBe(saying(2, 'no answer'));
    failures.set(8, `${address(8)} refused the connection`);
    expect(await foundAfter(20_000, 8)).toBeDefined();
  });

  it('if it is empty or belongs to no known broker', async () => {
    expect(await foundAfter(10_000, 99)).toBeUndefined();
    expect(reach.unreachableError('')).toBeUndefined();
  });
});

it('a set of addresses is wrong only if all of them are', async () => {
  expect(await foundAfter(20_000, 2, 3)).toBeDefined();
  expect(await foundAfter(10_000, 2, 1)).toBeUndefined();
});

it('detects all wrong addresses, checking at most five at a time', async () => {
  const others = [2, 3, 4, 5, 6, 7, 8];
  for (const broker of others) reach.unreachableError(address(broker));
  await brokers.time.run(600);
  expect(new Set(brokers.calls('DescribeConfigs').map(({ request }) => JSON.stringify(request))).size).toBe(5);
  expect(await foundAfter(30_000, ...others)).toBeLessThan(15_000);
  expect(warned).toHaveLength(others.length);
});

describe('a call', () => {
  const failed = (broker: number) => {
    const error = new FlotillaError('NETWORK_EXCEPTION', 'gone');
    return reach.watch(address(broker), Promise.reject(error)).catch((thrown: unknown) => thrown);
  };

  it('fails with its own error until the address is known to be wrong, and returns its response if it has one', async () => {
    expect(await failed(2)).toMatchObject({ message: 'gone' });
    await foundAfter(20_000, 2);
    expect((await failed(2)) as UnreachableBrokerError).toMatchObject({ what: saying(2) });
    expect(await reach.watch(address(2), Promise.resolve(7))).toBe(7);
  });
});

describe('a report, which cannot wait,', () => {
  const explained = (brokerId: number, error: FlotillaError, at = address(brokerId)) =>
    brokers.settle(reach.explain({ brokerId, address: at }, error, new AbortController().signal));
  const gone = new FlotillaError('NETWORK_EXCEPTION', 'gone');

  it('says immediately that the address is wrong if the broker runs', async () => {
    expect(await explained(2, gone)).toMatchObject({ what: saying(2) });
  });

  it('keeps the original error if nothing shows that the address is wrong', async () => {
    const answer = new FlotillaError('STORAGE_ERROR', 'its disk');
    expect(await explained(2, answer)).toBe(answer);
    expect(await explained(2, gone, '')).toBe(gone);
    expect(await explained(1, gone)).toBe(gone);
    running.delete(3);
    expect(await explained(3, gone)).toBe(gone);
    failures.delete(4);
    expect(await explained(4, gone)).toBe(gone);
  });
});

it('checks stop when the client closes', async () => {
  reach.unreachableError(address(2));
  await brokers.time.run(1_000);
  closing.abort(new FlotillaError('CLOSED', 'the client is closed'));
  await brokers.time.run(1);
  expect(brokers.time.nextEventMs).toBe(Number.POSITIVE_INFINITY);
});
