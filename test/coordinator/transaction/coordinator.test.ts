/** A coordinator whose log commits, and whose markers are written, only when the test says so. */
import { beforeEach, describe, expect, it } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import type { TopicId } from '../../../src/base/ids.ts';
import { partitionKey } from '../../../src/coordinator/group/state/partition-key.ts';
import { TransactionCoordinator } from '../../../src/coordinator/transaction/coordinator.ts';
import { WAIT_SLICE_MS } from '../../../src/coordinator/transaction/marker-writer.ts';
import type { Entry } from '../../../src/entry/entry.ts';
import type { ReplicaOwner } from '../../../src/raft/types.ts';
import type { Marker } from '../../../src/record/marker.ts';
import type { StateMachineReplica } from '../../../src/rsm/types.ts';
import { ManualEnvironment, settled } from '../../broker/manual-environment.ts';

const partitions = [0, 1].map((number) => partitionKey('ab'.repeat(16) as TopicId, number));
const MAX_BYTES = 16_000;
const producer = { transactionalId: 'pay', producerId: 1, epoch: 0 };

let environment: ManualEnvironment;
let coordinator: TransactionCoordinator;
let owner: ReplicaOwner;
let uncommitted: Entry[];
let markers: { readonly marker: Marker; readonly metadataIndex: number; readonly signal: AbortSignal; readonly written: () => void }[];
let ended: string[];
let term: number;
let lastIndex: number;
let producerIds: number;

beforeEach(async () => {
  environment = new ManualEnvironment();
  uncommitted = [];
  markers = [];
  ended = [];
  term = 0;
  lastIndex = 0;
  producerIds = 0;
  coordinator = await TransactionCoordinator.open({
    partition: 0,
    environment,
    log: silentLogger,
    checksum: () => 0,
    wallClockMs: () => environment.wallMs(),
    writeMarker: (_, marker, metadataIndex, signal) => new Promise((written) => markers.push({ marker, metadataIndex, signal, written })),
    maxBytes: MAX_BYTES,
    ended: (how) => ended.push(how),
    failed: expect.unreachable as never,
  });
  const propose = (proposal: object) => {
    uncommitted.push({ ...proposal, index: ++lastIndex, term } as Entry);
    return { index: lastIndex, term };
  };
  const log = { lastIndex: 0, firstReplicableIndex: 1 };
  owner = coordinator.attach({ propose, readIndex: async () => 0, commitIndex: 0, log } as unknown as StateMachineReplica);
  await settled();
  lead(true);
  await committed(init('pay'));
});

const terms = (withinMs = 60_000) => ({ deadlineMs: environment.monotonicMs() + withinMs, newProducerId: async () => ++producerIds });
const init = (transactionalId: string) => coordinator.initProducer({ transactionalId, timeoutMs: 10_000 }, terms());
const add = (epoch = 0, withinMs?: number) =>
  coordinator.addPartitions({ ...producer, epoch, partitions, adds: true, metadataIndex: 9 }, terms(withinMs));
const commit = () => coordinator.end({ ...producer, outcome: 'commit', raisesEpoch: true }, terms());
const stateOf = async (id = 'pay') => (await committed(coordinator.read((image) => image.get(id))))?.state;

function lead(leads: boolean): void {
  lastIndex -= uncommitted.splice(0).length;
  owner.leadershipChanged({ role: leads ? 'leader' : 'follower', term: ++term, leader: undefined, ready: leads });
}

async function pass(ms = 0): Promise<void> {
  environment.advance(ms);
  for (let turn = 0; turn < 3; turn++) {
    await settled();
    environment.advance(0);
  }
}

/** Tracks the outcome of a promise. It is undefined while the promise is pending. */
function watched(promise: Promise<unknown>): { outcome?: unknown } {
  const watch: { outcome?: unknown } = {};
  promise.catch((error: { code: string }) => error.code).then((outcome) => Object.assign(watch, { outcome }));
  return watch;
}

async function commitAll(): Promise<void> {
  await pass();
  owner.apply(uncommitted.splice(0));
  await pass();
}

async function committed<T>(promise: Promise<T>): Promise<T> {
  watched(promise);
  await commitAll();
  return promise;
}

async function writeMarkers(count = markers.length): Promise<void> {
  for (const { written } of markers.splice(0, count)) written();
  await pass();
}

describe('a transaction coordinator', () => {
  it('neither answers nor writes a marker before the outcome has committed (hazard B34)', async () => {
    await committed(add());
    const ending = watched(commit());
    await pass();
    expect([ending.outcome, markers]).toEqual([undefined, []]);
    await commitAll();
    expect(ending.outcome).toEqual({ producerId: 1, epoch: 1 });
    const marker = { producerId: 1, epoch: 1, serial: 1, outcome: 'commit' };
    expect(markers).toMatchObject(Array(2).fill({ marker, metadataIndex: 9 }));
  });

  it("drops a waiting request whose caller has given up, so that it does not fence the caller's next try", async () => {
    await committed(add());
    const gaveUp = new AbortController();
    watched(coordinator.initProducer({ transactionalId: 'pay', timeoutMs: 10_000 }, { ...terms(), signal: gaveUp.signal }));
    await commitAll();
    gaveUp.abort();
    const again = init('pay');
    await writeMarkers();
    const { epoch } = await committed(again);
    expect(await committed(add(epoch))).toBe(2);
  });

  it('holds the next transaction until every marker is written, and then needs one entry for both', async () => {
    await committed(add());
    await committed(commit());
    const next = watched(add(1));
    await writeMarkers(1);
    await pass(3 * WAIT_SLICE_MS);
    expect([next.outcome, uncommitted]).toEqual([undefined, []]);
    await writeMarkers();
    expect(uncommitted).toHaveLength(1);
    await commitAll();
    expect(next.outcome).toBe(2);
  });

  it('tells a request that has waited for markers until its deadline to try again', async () => {
    await committed(add());
    await committed(commit());
    const next = watched(add(1, 500));
    await pass();
    await pass(WAIT_SLICE_MS);
    expect(next.outcome).toBe('CONCURRENT_TRANSACTIONS');
  });

  it('completes a transaction by itself when no other follows', async () => {
    await committed(add());
    await committed(commit());
    await writeMarkers();
    await pass(1_000);
    await commitAll();
    expect([await stateOf(), environment.timers]).toEqual(['committed', 0]);
  });

  it('stops when it is deposed, and writes the markers again when it leads again', async () => {
    await committed(add());
    await committed(commit());
    const next = watched(add(1));
    await pass();
    lead(false);
    await pass();
    expect([next.outcome, environment.timers, markers.every(({ signal }) => signal.aborted)]).toEqual(['NOT_COORDINATOR', 0, true]);
    lead(true);
    // The writes from the previous leadership give up, which says nothing about the markers.
    await writeMarkers(2);
    expect(environment.timers).toBe(0);
    await pass(1_000);
    expect([await stateOf(), markers.length]).toEqual(['committing', 2]);
  });

  it('refuses a request only on the basis of committed state', async () => {
    watched(init('pay'));
    const refused = watched(add());
    await pass();
    expect(refused.outcome).toBeUndefined();
    lead(false);
    await pass();
    expect(refused.outcome).toBe('NOT_COORDINATOR');
  });

  it('counts a timeout from the first write, across a change of coordinator', async () => {
    await pass(5_000);
    await committed(add());
    await pass(6_000);
    lead(false);
    lead(true);
    await pass(3_990);
    expect(await stateOf()).toBe('ongoing');
    await pass(10);
    await commitAll();
    expect([await stateOf(), ended]).toEqual(['aborting', ['timeout']]);
  });

  it('does not let an operator abort a committing transaction or a transaction of another epoch', async () => {
    await committed(add());
    expect(await committed(coordinator.abort('pay', terms(), 5))).toBe(false);
    await committed(commit());
    await expect(committed(coordinator.abort('pay', terms()))).rejects.toMatchObject({ code: 'INVALID_TXN_STATE' });
    await expect(committed(coordinator.abort('nobody', terms()))).rejects.toMatchObject({ code: 'TRANSACTIONAL_ID_NOT_FOUND' });
  });

  it('lets idle ids expire, but not one that is open or was just used', async () => {
    await committed(Promise.all([init('idle'), init('back'), add()]));
    await pass(1_000);
    await committed(Promise.all([init('back'), coordinator.expire(environment.wallMs() - 500)]));
    expect([await stateOf(), await stateOf('idle'), await stateOf('back')]).toEqual(['ongoing', undefined, 'empty']);
  });

  it('refuses new ids when it is full, forgets none, and has room again when they have expired', async () => {
    const ids = Array.from({ length: 800 }, (_, at) => `id-${at}`);
    const outcomes = await committed(Promise.allSettled(ids.map(init)));
    const accepted = ids.filter((_, at) => outcomes[at]?.status === 'fulfilled');
    expect(accepted.length).toBeGreaterThan(500);
    expect(outcomes.at(-1)).toMatchObject({ reason: { code: 'POLICY_VIOLATION' } });
    expect(await committed(coordinator.read((image) => accepted.filter((id) => image.get(id) === undefined)))).toEqual([]);
    await pass(1_000);
    expect(await committed(init('pay'))).toEqual({ producerId: 1, epoch: 1 });
    const expiry = watched(coordinator.expire(environment.wallMs() - 500).then(() => 'done'));
    await commitAll();
    expect(coordinator.counts.ids, 'one turn removes only some').toBeGreaterThan(100);
    while (expiry.outcome === undefined) await commitAll();
    await committed(init('new'));
    expect(coordinator.counts.ids).toBe(2);
  });
});
