import { expect, it } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { BrokerId, DirectoryId } from '../../../src/base/ids.ts';
import {
  GATHER_MS,
  LOAD_INTERVAL_MS,
  MANY_OPENING,
  MAX_REPORTED_LEADERS,
  Registration,
} from '../../../src/broker/membership/registration.ts';
import type { Partition } from '../../../src/broker/partition/partition.ts';
import type { Partitions } from '../../../src/broker/partition/partitions.ts';
import type { BrokerHeartbeat, Controller } from '../../../src/controller/types.ts';
import { applyRecords } from '../../../src/metadata/apply.ts';
import { ALL_ROLES } from '../../../src/metadata/image.ts';
import { MetadataStore } from '../../../src/metadata/view.ts';
import { topicId } from '../fake-replica.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

/** A broker with `count` open partitions, none of which it leads. Records what the controller receives from it. */
function broker(count: number, machine?: string, earlier?: readonly number[]) {
  const metadata = new MetadataStore();
  let looks = 0;
  let term = 0;
  const refusals: FlotillaError[] = [];
  const heard: string[][] = [];
  /** All heartbeats, including refused ones. */
  const sent: BrokerHeartbeat[] = [];
  /** Responses wait for `held`. */
  const answers = { held: Promise.resolve() };
  const interval = { ms: 1000 };
  const opening = { count: 0 };
  const refused: string[] = [];
  const errors: string[] = [];
  const open = Array.from({ length: count }, (_, partition) => {
    const replica = { leadership: { ready: false, term: 0 } };
    return { topicId, partition, replica, leaderEpoch: 0 };
  });
  const partitions = {
    *all() {
      for (const each of open) {
        looks++;
        yield each;
      }
    },
    get: (_: unknown, partition: number) => open[partition],
  } as unknown as Partitions;
  const controller = {
    registerBroker: async () => {},
    heartbeat: async (heartbeat: BrokerHeartbeat) => {
      const { leaders } = heartbeat;
      sent.push(heartbeat);
      await answers.held;
      const refusal = refusals.shift();
      if (refusal !== undefined) throw refusal;
      heard.push(leaders.map(({ partition, leaderEpoch }) => `${partition}@${leaderEpoch}`));
    },
  } as unknown as Controller;
  const environment = new ManualEnvironment();
  const registration = new Registration({
    registration: {
      brokerId: 1 as BrokerId,
      directoryId: 'd'.repeat(32) as DirectoryId,
      incarnation: 1,
      earlier,
      rack: undefined,
      machine,
      listeners: new Map(),
      peerAddress: 'here:1',
      roles: ALL_ROLES,
    },
    controller,
    partitions,
    backlog: () => opening.count,
    metadata,
    environment,
    log: { ...silentLogger, error: (event) => void errors.push(event) },
    get heartbeatIntervalMs() {
      return interval.ms;
    },
    requestTimeoutMs: 1000,
    refused: (error) => void refused.push(error.code),
  });
  const lead = (partition: number, ready = true) => {
    const one = open[partition];
    if (one === undefined) return;
    term++;
    Object.assign(one, { leaderEpoch: term, replica: { leadership: { ready, term } } });
    registration.leadershipChanged(one as unknown as Partition);
  };
  return {
    registration,
    environment,
    metadata,
    heard,
    sent,
    answers,
    interval,
    opening,
    refused,
    errors,
    open,
    refusals,
    lead,
    looks: () => looks,
  };
}

it('inspects only partitions whose leadership changed, since thousands change at startup', async () => {
  const { registration, heard, lead, looks } = broker(1000);
  registration.start();
  await settled();
  const before = looks();
  for (let partition = 0; partition < 50; partition++) {
    lead(partition);
    await settled();
  }
  expect(looks()).toBe(before);
  expect(heard.flat()).toEqual(Array.from({ length: 50 }, (_, at) => `${at}@${at + 1}`));
  await registration.stop();
});

it('gathers new leaderships while many replicas wait to be opened', async () => {
  const { registration, environment, heard, lead, opening } = broker(30);
  opening.count = MANY_OPENING;
  registration.start();
  await settled();
  for (let partition = 0; partition < 20; partition++) {
    lead(partition);
    await settled();
  }
  opening.count = 0;
  environment.advance(GATHER_MS);
  await settled();
  lead(20);
  await settled();
  expect(heard.map(({ length }) => length)).toEqual([0, 20, 1]);
  await registration.stop();
});

it('repeats unacknowledged leaderships, and all of them after a new registration', async () => {
  const { registration, environment, heard, refusals, lead, open } = broker(3);
  registration.start();
  await settled();
  lead(0);
  await settled();
  expect(heard.flat()).toEqual(['0@1']);
  refusals.push(new FlotillaError('REQUEST_TIMED_OUT', 'lost'));
  lead(1);
  await settled();
  expect(heard.flat()).toEqual(['0@1']);
  environment.advance(5000);
  await settled();
  expect(heard.flat()).toEqual(['0@1', '1@2']);
  refusals.push(new FlotillaError('BROKER_ID_NOT_REGISTERED', 'who?'));
  environment.advance(5000);
  await settled();
  environment.advance(5000);
  await settled();
  expect(heard.at(-1)).toEqual(['0@1', '1@2']);
  // A replica that is being opened, or was replaced, is not reported.
  lead(2, false);
  await settled();
  expect(heard.flat().some((what) => what.startsWith('2@'))).toBe(false);
  const former = open[2];
  open[2] = { ...open[1] } as (typeof open)[number];
  registration.leadershipChanged(former as unknown as Partition);
  await settled();
  expect(heard.flat().some((what) => what.startsWith('2@'))).toBe(false);
  await registration.stop();
});

it('stops permanently if the controller refuses its data directory', async () => {
  const { registration, environment, heard, refused, refusals, lead } = broker(1);
  refusals.push(new FlotillaError('DATA_DIRECTORY', 'removed'));
  registration.start();
  await settled();
  expect(refused).toEqual(['DATA_DIRECTORY']);
  lead(0);
  environment.advance(60_000);
  await settled();
  expect([heard, environment.timers]).toEqual([[], 0]);
  await registration.stop();
});

it('stops permanently as a duplicate, without any metadata, if it has heard at its start that its directory is registered', async () => {
  const { registration, refused, refusals } = broker(1, undefined, [0]);
  refusals.push(new FlotillaError('DUPLICATE_BROKER_REGISTRATION', 'a copy'));
  registration.start();
  await settled();
  expect(refused).toEqual(['DUPLICATE_BROKER_REGISTRATION']);
});

it.each([
  ['stops as a duplicate of its own directory', 'd', ['DUPLICATE_BROKER_REGISTRATION']],
  ['keeps trying as a duplicate of another directory', 'e', []],
])('%s, by its metadata', async (_, digit, expected) => {
  const { registration, metadata, refused, refusals } = broker(1);
  const other = { brokerId: 1 as BrokerId, directoryId: digit.repeat(32) as DirectoryId, incarnation: 2, rack: undefined };
  metadata.publish(applyRecords(metadata.image, 1, [{ type: 'registerBroker', ...other, listeners: new Map(), peerAddress: 'there:1' }]));
  refusals.push(new FlotillaError('DUPLICATE_BROKER_REGISTRATION', 'another one is there'));
  registration.start();
  await settled();
  expect(refused).toEqual(expected);
  await registration.stop();
});

it.each([
  ['id', 'DUPLICATE_BROKER_REGISTRATION', 'broker.duplicate'],
  ['address', 'INVALID_CONFIG', 'broker.address-taken'],
] as const)('logs once that another broker has its %s, and keeps trying', async (_, code, event) => {
  const { registration, environment, heard, errors, refusals, lead } = broker(1);
  const refusal = () => new FlotillaError(code, 'another one is there');
  refusals.push(refusal(), refusal(), refusal());
  registration.start();
  await settled();
  for (let round = 0; round < 4; round++) {
    environment.advance(5000);
    await settled();
  }
  expect(errors).toEqual([event]);
  lead(0);
  await settled();
  expect(heard.flat()).toEqual(['0@1']);
  await registration.stop();
});

it('reports changes made during a heartbeat right after it: newer leaderships, and that it is stopping', async () => {
  const { registration, heard, sent, answers, lead } = broker(2);
  registration.start();
  await settled();
  const answered = Promise.withResolvers<void>();
  answers.held = answered.promise;
  lead(0);
  await settled();
  lead(0);
  lead(1);
  registration.announceStop();
  await settled();
  expect(sent).toHaveLength(2);
  answered.resolve();
  await settled();
  expect(heard.slice(1)).toEqual([['0@1'], ['0@2', '1@3']]);
  expect(sent.map(({ stopping }) => stopping)).toEqual([false, false, true]);
  await registration.stop();
});

it('reports more leaderships than fit in one heartbeat without pausing', async () => {
  const { registration, environment, heard, open } = broker(MAX_REPORTED_LEADERS + 1);
  // The broker finds the leaderships when it registers. Nothing else triggers a report.
  for (const each of open) Object.assign(each, { leaderEpoch: 1, replica: { leadership: { ready: true, term: 1 } } });
  registration.start();
  await settled();
  expect([heard.map((leaders) => leaders.length), environment.now]).toEqual([[MAX_REPORTED_LEADERS, 1], 0]);
  await registration.stop();
});

it('reports its leader load periodically, and again if the report was lost', async () => {
  const { registration, environment, sent, refusals } = broker(1);
  refusals.push(new FlotillaError('REQUEST_TIMED_OUT', 'lost'));
  registration.start();
  for (let ms = 0; ms <= LOAD_INTERVAL_MS + 1000; ms += 1000) {
    await settled();
    environment.advance(1000);
  }
  await settled();
  const told = sent.flatMap(({ load }, at) => (load === undefined ? [] : at));
  expect(told.slice(0, 2)).toEqual([0, 1]);
  expect(told).toHaveLength(3);
  await registration.stop();
});

it('sends heartbeats at its interval, applies a new interval at once, and backs off after failures', async () => {
  const { registration, environment, sent, refusals, interval } = broker(1);
  const beats = async (ms: number) => {
    const before = sent.length;
    for (let passed = 0; passed < ms; passed += 50) {
      environment.advance(50);
      await settled();
    }
    return sent.length - before;
  };
  registration.start();
  await settled();
  expect(await beats(10_000)).toBe(10);
  interval.ms = 5_000;
  registration.reschedule();
  await settled();
  expect(await beats(10_000)).toBe(2);
  refusals.push(...Array.from({ length: 100 }, () => new FlotillaError('NOT_CONTROLLER', 'ask another')));
  await beats(5_000);
  // After 50 ms, 100, 200, 400, 800 and 1600, and then every 2 s.
  expect([await beats(350), await beats(2_800), await beats(8_000)]).toEqual([3, 3, 4]);
  await registration.stop();
  expect([environment.timers, await beats(10_000)]).toEqual([0, 0]);
});
