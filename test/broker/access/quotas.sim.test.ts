import { create } from '@bufbuild/protobuf';
import { describe, expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { Caller } from '../../../src/broker/access/caller.ts';
import { MAX_ACCOUNTS, Quotas } from '../../../src/broker/access/quotas/quotas.ts';
import { readableBytes, Throttle } from '../../../src/broker/access/quotas/throttle.ts';
import { callOf } from '../../../src/broker/rpc/call.ts';
import { withRequestQuota } from '../../../src/broker/rpc/request-quota.ts';
import { Admin, CreateTopicRequestSchema } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { Controller } from '../../../src/gen/flotilla/v1/controller_pb.ts';
import { emptyImage } from '../../../src/metadata/apply.ts';
import { BROKER } from '../../../src/security/principal.ts';
import { entityKey, type Quota } from '../../../src/security/quota.ts';
import { refusalOf } from '../../refusal.ts';
import { call } from '../handlers.ts';
import { ManualEnvironment } from '../manual-environment.ts';
import { ClosedCluster } from './closed-cluster.ts';

const alice: Caller = { principal: 'User:alice', host: '10.0.0.1', clientId: 'app', listener: 'CLIENT' };
const PRODUCE = 'producer_byte_rate';

function broker(...initial: readonly Quota[]) {
  const environment = new ManualEnvironment();
  const metadata = { image: emptyImage };
  const set = (...all: readonly Quota[]) => {
    const quotas = new Map(all.map((quota) => [entityKey(quota.entity), quota]));
    metadata.image = { ...emptyImage, security: { ...emptyImage.security, quotas } };
  };
  set(...initial);
  const quotas = new Quotas(metadata, environment);
  const waitAfter = (caller: Caller, bytes: number) => {
    const throttle = new Throttle({ quotas, environment });
    throttle.take(caller, PRODUCE, bytes);
    return throttle.waitMs;
  };
  return { environment, quotas, set, waitAfter, connect: () => new Throttle({ quotas, environment }) };
}

const ofAlice = (values: Quota['values']): Quota => ({ entity: { user: 'alice' }, values });

describe('bytes', () => {
  it('beyond a quarter second of quota cause a wait, however long the account was idle', () => {
    const { environment, waitAfter } = broker(ofAlice({ [PRODUCE]: 1000 }));
    expect([waitAfter(alice, 250), waitAfter(alice, 1000)]).toEqual([0, 1000]);
    environment.advance(3_600_000);
    expect(waitAfter(alice, 1000)).toBe(750);
  });

  it("count against one account for all of a user's connections, and a default quota applies to each user separately", () => {
    const { waitAfter } = broker({ entity: { user: null }, values: { [PRODUCE]: 1000 } });
    const callers = [alice, { ...alice, clientId: 'other' }, { ...alice, principal: 'User:bob' }, { ...alice, principal: BROKER }];
    expect(callers.map((caller) => waitAfter(caller, 1000))).toEqual([750, 1750, 750, 0]);
  });

  it('are shared evenly among several connections', () => {
    const { environment, connect } = broker(ofAlice({ [PRODUCE]: 1000 }));
    const sent = [0, 0, 0];
    for (const at of sent.keys()) {
      const throttle = connect();
      const send = () => {
        for (throttle.join(alice, PRODUCE); !throttle.holds(send); sent[at]! += 100) throttle.take(alice, PRODUCE, 100);
      };
      send();
    }
    for (let ms = 0; ms < 30_000; ms += 10) environment.advance(10);
    for (const bytes of sent) expect(Math.abs(bytes - 10_000)).toBeLessThanOrEqual(400);
  });

  it('that an account owes delay a new connection only once', () => {
    const { environment, connect, waitAfter } = broker(ofAlice({ [PRODUCE]: 1000 }));
    waitAfter(alice, 1250);
    const throttle = connect();
    throttle.join(alice, PRODUCE);
    expect(throttle.waitMs).toBe(1000);
    waitAfter(alice, 5000);
    environment.advance(1000);
    throttle.join(alice, PRODUCE);
    expect(throttle.waitMs).toBe(0);
  });

  it('cause a shorter wait as soon as the quota is raised or removed', () => {
    const { environment, connect, set } = broker(ofAlice({ [PRODUCE]: 10 }));
    const throttle = connect();
    throttle.take(alice, PRODUCE, 1000);
    let asked = 0;
    expect([throttle.holds(() => asked++), throttle.holds(() => asked++)]).toEqual([true, true]);
    set(ofAlice({ [PRODUCE]: 100 }));
    expect(throttle.waitMs).toBe(9975);
    set();
    environment.advance(1000);
    expect([asked, throttle.waitMs]).toEqual([1, 0]);
  });

  it('stay owed while a flood of client ids comes and goes', () => {
    const { waitAfter, quotas } = broker({ entity: { clientId: null }, values: { [PRODUCE]: 1000 } });
    waitAfter(alice, 1250);
    const idle = quotas.accountOf({ ...alice, clientId: 'idle' }, PRODUCE);
    for (let id = 0; id < MAX_ACCOUNTS; id++) quotas.accountOf({ ...alice, clientId: String(id) }, PRODUCE);
    expect(waitAfter(alice, 0)).toBe(1000);
    expect(quotas.accountOf({ ...alice, clientId: 'idle' }, PRODUCE)).not.toBe(idle);
  });

  it('in one response are limited to one second of quota', () => {
    const { quotas } = broker(ofAlice({ consumer_byte_rate: 1000 }));
    expect([500, 5000].map((bytes) => readableBytes(quotas, alice, bytes))).toEqual([500, 1000]);
    expect(readableBytes(quotas, { ...alice, principal: 'User:bob' }, 5000)).toBe(5000);
  });
});

it("a request's time counts against request_percentage even if it fails, and causes at most one second of waiting", () => {
  const { environment, connect } = broker(ofAlice({ request_percentage: 1 }));
  const throttle = connect();
  const work = () => {
    environment.now += 10;
    throw new Error('refused');
  };
  expect(() => throttle.timed(alice, 5, work)).toThrow('refused');
  expect(throttle.waitMs).toBe(500);
  expect(() => throttle.timed(alice, 5, work)).toThrow('refused');
  expect(throttle.waitMs).toBe(1000);
});

it('a claim to forward does not skip the quota of topic changes on a PLAINTEXT listener for clients', async () => {
  await using open = await new ClosedCluster(1, () => ({}), true).start();
  const { admin } = await open.client({});
  await open.settle(admin.quotas.alter({ user: 'ANONYMOUS' }, { set: { controller_mutation_rate: 0.1 } }));
  const channel = open.channel(1, 9001);
  const codes = [];
  for (const name of ['a', 'b']) {
    const request = create(CreateTopicRequestSchema, { name, partitions: 5, forwarded: true });
    codes.push((await open.settle(channel.unary(Admin.method.createTopic, request, { timeoutMs: 5_000 }))).error?.code);
  }
  channel.close();
  expect(codes).toEqual([undefined, new FlotillaError('THROTTLING_QUOTA_EXCEEDED', '').number]);
});

it('only a caller that may be a broker can mark a call as forwarded, which exempts it from quotas', () => {
  const isForwarded = (principal?: string) => {
    const login = principal === undefined ? undefined : { principal, byDelegationToken: false };
    const context = { listener: 'A', headers: {}, peer: '10.0.0.1:1', signal: new AbortController().signal, login };
    return callOf(context, { timeoutMs: 0 }, true).forwarded;
  };
  expect([undefined, BROKER, 'User:alice', 'User:ANONYMOUS'].map(isForwarded)).toEqual([true, true, false, false]);
});

it("a default quota does not count brokers' heartbeats, which are anonymous on a PLAINTEXT listener", async () => {
  const { environment, quotas } = broker({ entity: { user: null }, values: { request_percentage: 1 } });
  const handle = async () => {
    environment.now += 50;
  };
  const unary = new Map([Controller.method.brokerHeartbeat, Admin.method.metadata].map((method) => [method.name, { method, handle }]));
  const counted = withRequestQuota({ unary, streams: new Map() }, { quotas, environment });
  const throttledAfter = async (name: string) => {
    await counted.unary.get(name)?.handle({} as never, call);
    return quotas.throttled.get('request_percentage');
  };
  expect(await throttledAfter('BrokerHeartbeat')).toBe(0);
  expect(await throttledAfter('Metadata')).toBe(1);
});

it('connections wait for their turn, and a connection that would wait too long is not counted', () => {
  const { environment, quotas } = broker({ entity: { ip: null }, values: { connection_creation_rate: 2 } });
  const waits = Array.from({ length: 100 }, () => quotas.admit('10.0.0.1'));
  expect(waits.slice(0, 4)).toEqual([0, 0, 500, 1000]);
  expect(waits.slice(22, 24)).toEqual([10_500, Number.POSITIVE_INFINITY]);
  expect(quotas.admit('10.0.0.2')).toBe(0);
  environment.advance(11_000);
  expect(quotas.admit('10.0.0.1')).toBe(0);
  expect(quotas.throttled.get('connection_creation_rate')).toBe(98);
});

it('topic changes are refused while the caller is over its quota, and a failed change is not counted', () => {
  const { environment, quotas } = broker(ofAlice({ controller_mutation_rate: 2 }));
  const change = (partitions: number, isLenient = false) => refusalOf(() => quotas.changeTopics(alice, partitions, isLenient));
  quotas.changeTopics(alice, 500, false)();
  expect([change(20), change(6)]).toEqual(['none', 'none']);
  expect(change(1)).toBe('THROTTLING_QUOTA_EXCEEDED: User:alice is over its quota controller_mutation_rate=2. Try again in 3 s.');
  expect(change(2, true)).toBe('none');
  environment.advance(3999);
  expect(change(1)).toMatch(/^THROTTLING/);
  environment.advance(1);
  expect(change(1)).toBe('none');
});
