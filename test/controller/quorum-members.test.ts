import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import { FlotillaError } from '../../src/base/errors.ts';
import type { BrokerId } from '../../src/base/ids.ts';
import {
  controllersRecords,
  lostControllerRecords,
  MEMBERS_STEP_MS,
  type MetadataReplica,
  QuorumMembers,
} from '../../src/controller/quorum-members.ts';
import type { Configuration } from '../../src/entry/types.ts';
import { applyRecords, emptyImage } from '../../src/metadata/apply.ts';
import { type MetadataImage, namedControllers } from '../../src/metadata/image.ts';
import { metadataMachine } from '../../src/metadata/machine.ts';
import type { MetadataRecord } from '../../src/metadata/records.ts';
import { enter, isJoint, leave, nextMembers } from '../../src/raft/core/membership.ts';
import { brokerRecord, formed, replica, uuid } from '../metadata/arbitrary.ts';
import { ManualEnvironment } from '../rsm/fakes.ts';
import { refusalOf } from './quorum.ts';

const ids = (...brokers: number[]) => brokers as BrokerId[];

/** The leader's metadata log, with decisions and configurations in one order. Every broker sees the committed entries. */
class Log {
  /** The image after each entry. */
  readonly images: MetadataImage[] = [];
  configuration: Configuration = { voters: [replica(1, 1), replica(2, 2), replica(3, 3)], outgoing: [], learners: [] };

  constructor() {
    this.append([...formed, brokerRecord(4), brokerRecord(5), { type: 'setControllers', replicas: this.configuration.voters }]);
  }

  get image(): MetadataImage {
    return this.images.at(-1)!;
  }

  append(records: readonly MetadataRecord[]): void {
    const before = this.images.at(-1) ?? emptyImage;
    this.images.push(applyRecords(before, before.index + 1, records).image);
  }

  change(add: number[], remove: number[] = []): readonly MetadataRecord[] {
    const records = controllersRecords(this.image, { add: ids(...add), remove: ids(...remove) }, this.configuration);
    if (records.length > 0) this.append(records);
    return records;
  }

  repair(): void {
    const records = lostControllerRecords(this.image);
    if (records.length > 0) this.append(records);
  }

  /** The leader's next step, if there is one. */
  step(): boolean {
    const next = isJoint(this.configuration) ? undefined : nextMembers(this.configuration, this.image.controllers!.wanted);
    if (next === undefined && !isJoint(this.configuration)) return false;
    this.configuration = next === undefined ? leave(this.configuration) : enter(this.configuration, next, () => true);
    this.append(metadataMachine.configured!(this.configuration));
    return true;
  }

  wipe(broker: number): void {
    this.append([{ ...brokerRecord(broker), directoryId: uuid(0xff00 + this.image.index) } as MetadataRecord]);
  }

  get voters(): (readonly [number, number])[] {
    return this.configuration.voters.map(({ brokerId, replicaId }) => [brokerId, replicaId]);
  }
}

describe('the set of controllers', () => {
  test('is changed by one decision, and added controllers get new replica ids', () => {
    const log = new Log();
    log.change([4, 5], [1]);
    while (log.step());
    expect(log.voters).toEqual([
      [2, 2],
      [3, 3],
      [4, 4],
      [5, 5],
    ]);
    expect(log.change([4, 5], [1])).toEqual([]);
    log.change([1]);
    while (log.step());
    expect(log.voters.at(-1)).toEqual([1, 6]);
  });

  test('keeps the replica if a removal is undone in time, and gets a new replica otherwise', () => {
    const log = new Log();
    log.change([], [3]);
    log.change([3]);
    expect(log.step()).toBe(false);
    log.change([], [3]);
    log.step();
    log.change([3]);
    while (log.step());
    expect(log.voters.at(-1)).toEqual([3, 3]);
    log.change([], [3]);
    while (log.step());
    log.change([3]);
    while (log.step());
    expect(log.voters.at(-1)).toEqual([3, 4]);
  });

  test('replaces a lost disk only while a majority is intact and live', () => {
    const log = new Log();
    log.wipe(3);
    log.repair();
    while (log.step());
    expect(log.voters.at(-1)).toEqual([3, 4]);
    log.wipe(1);
    log.append([{ type: 'fenceBroker', brokerId: 2 as BrokerId }]);
    log.repair();
    expect(log.step()).toBe(false);
  });

  test('refuses invalid and unsafe changes', () => {
    const log = new Log();
    expect(refusalOf(() => log.change([], [1, 2, 3]))).toBe('INVALID_REQUEST: The last controller cannot be removed. Add another first.');
    expect(refusalOf(() => log.change([1], [2, 1]))).toBe('INVALID_REQUEST: Broker 1 cannot be both added and removed. Choose one.');
    for (const [add, remove] of [
      [[9], []],
      [[], [9]],
    ] as const)
      expect(refusalOf(() => log.change([...add], [...remove]))).toBe(
        'BROKER_ID_NOT_REGISTERED: Broker 9 does not exist or was removed. The brokers are 1, 2, 3, 4, 5.',
      );
    log.append([{ type: 'processRoles', brokerId: 4 as BrokerId, roles: { broker: true, controller: false } }]);
    const refused = 'INELIGIBLE_REPLICA: Broker 4 cannot become a controller:';
    expect(refusalOf(() => log.change([4]))).toBe(
      `${refused} its process.roles does not include controller. Add that role and restart it.`,
    );
    log.append([brokerRecord(4), { type: 'brokerState', brokerId: 4 as BrokerId, state: 'decommissioning' }]);
    expect(refusalOf(() => log.change([4]))).toBe(`${refused} it is about to leave the cluster.`);
    log.append([{ type: 'fenceBroker', brokerId: 4 as BrokerId }]);
    expect(refusalOf(() => log.change([4]))).toBe(`${refused} it is down. Start it first.`);
    // With two brokers down, three of five are a majority, but two of the remaining four are not.
    log.change([5]);
    log.append([1, 2].map((brokerId) => ({ type: 'fenceBroker', brokerId: brokerId as BrokerId })));
    expect(refusalOf(() => log.change([], [3]))).toBe(
      'INELIGIBLE_REPLICA: The controllers would be 1, 2, 5, but 1, 2 are down and the others are not a majority. Start them first, or add others.',
    );
    expect(refusalOf(() => log.change([], [1]))).toBe('none');
    expect(refusalOf(() => controllersRecords({ ...log.image, controllers: undefined }, { add: [], remove: [] }, log.configuration))).toBe(
      'INVALID_REQUEST: The controllers are not recorded yet. Try again shortly.',
    );
  });

  test('has at most seven members', () => {
    const log = new Log();
    log.append([6, 7, 8].map((brokerId) => brokerRecord(brokerId)));
    log.change([4, 5, 6, 7]);
    expect(refusalOf(() => log.change([8]))).toBe(
      'INVALID_REQUEST: A cluster can have at most 7 controllers, not 8. Three or five are enough.',
    );
    expect(refusalOf(() => log.change([8], [1]))).toBe('none');
  });

  test('can drop a broker that no longer exists, and adds a broker that is named twice only once', () => {
    const log = new Log();
    expect(log.change([4, 4])).toMatchObject([{ replicas: { length: 4 } }]);
    expect(log.change([], [5])).toEqual([]);
    log.append([{ type: 'removeBroker', brokerId: 4 as BrokerId }]);
    expect(log.change([], [4])).toMatchObject([{ replicas: { length: 3 } }]);
  });

  test('is not repaired before it is recorded', () => {
    expect(lostControllerRecords({ ...new Log().image, controllers: undefined })).toEqual([]);
  });

  test('does not replace a lost disk while the broker is down or lacks the controller role', () => {
    const log = new Log();
    log.wipe(3);
    log.append([{ type: 'fenceBroker', brokerId: 3 as BrokerId }]);
    expect(lostControllerRecords(log.image)).toEqual([]);
    log.append([
      { type: 'unfenceBroker', brokerId: 3 as BrokerId },
      { type: 'processRoles', brokerId: 3 as BrokerId, roles: { broker: true, controller: false } },
    ]);
    expect(lostControllerRecords(log.image)).toEqual([]);
    log.append([{ type: 'processRoles', brokerId: 3 as BrokerId, roles: { broker: true, controller: true } }]);
    expect(lostControllerRecords(log.image)).toMatchObject([
      { replicas: [{ replicaId: 1 }, { replicaId: 2 }, { replicaId: 4, brokerId: 3 }] },
    ]);
  });

  test('never readmits a replica that the metadata no longer lists (B14)', async () => {
    const some = fc.uniqueArray(fc.integer({ min: 1, max: 5 }), { maxLength: 3 });
    const choice = fc.oneof(
      { weight: 3, arbitrary: fc.tuple(fc.constant('change' as const), some, some) },
      { weight: 6, arbitrary: fc.constant(['step'] as const) },
      { weight: 1, arbitrary: fc.tuple(fc.constant('wipe' as const), fc.integer({ min: 1, max: 5 })) },
    );
    await fc.assert(
      fc.property(fc.array(choice, { maxLength: 60 }), (choices) => {
        const log = new Log();
        for (const [kind, a, b] of choices) {
          if (kind === 'step') log.step();
          else if (kind === 'change') refusalOf(() => log.change(a, b));
          else {
            log.wipe(a);
            log.repair();
          }
        }
        const gone = new Set<number>();
        let before: readonly number[] = [];
        for (const { controllers } of log.images) {
          const named = namedControllers(controllers!).map(({ replicaId }) => replicaId);
          for (const replicaId of before) if (!named.includes(replicaId as never)) gone.add(replicaId);
          expect(named.filter((replicaId) => gone.has(replicaId))).toEqual([]);
          before = named;
        }
        expect(log.configuration.voters.length).toBeGreaterThan(0);
      }),
      { numRuns: 300 },
    );
  });
});

describe('the leader of the metadata quorum', () => {
  /** Fakes the leader's replica. The test decides when a membership change takes effect and commits. */
  function lead(wanted: number[]) {
    const environment = new ManualEnvironment();
    const log = new Log();
    log.append([{ type: 'setControllers', replicas: wanted.map((id) => replica(id, id)) }]);
    const changes: { atMs: number; voters: number[]; learners: number[] }[] = [];
    const state = { image: log.image, configuration: log.configuration, configurationIndex: 5, commitIndex: 5, refuses: false };
    const changeMembers: MetadataReplica['changeMembers'] = ({ voters, learners }) => {
      const [voting, learning] = [voters, learners].map((members) => members.map(({ brokerId }) => brokerId as number));
      changes.push({ atMs: environment.now, voters: voting!, learners: learning! });
      if (state.refuses) throw new FlotillaError('REASSIGNMENT_IN_PROGRESS', 'it has not caught up');
      state.configuration = { voters, outgoing: [], learners };
      return ++state.configurationIndex;
    };
    const members = new QuorumMembers({
      replica: {
        get configuration() {
          return state.configuration;
        },
        get configurationIndex() {
          return state.configurationIndex;
        },
        get commitIndex() {
          return state.commitIndex;
        },
        changeMembers,
      },
      newest: () => state.image,
      environment,
      logger: silentLogger,
    });
    return { environment, state, changes, members };
  }

  test('changes the members step by step, each step after the previous one has committed', async () => {
    const { environment, state, changes, members } = lead([1, 2, 4]);
    members.start();
    expect(changes).toEqual([{ atMs: 0, voters: [1, 2, 3], learners: [4] }]);
    await environment.advance(10 * MEMBERS_STEP_MS);
    expect(changes).toHaveLength(1);
    state.commitIndex = state.configurationIndex;
    await environment.advance(MEMBERS_STEP_MS);
    expect(changes.slice(1)).toMatchObject([{ voters: [1, 2, 4] }]);
    state.commitIndex = state.configurationIndex;
    await environment.advance(10_000);
    expect(changes).toHaveLength(2);
  });

  test('retries while the replica refuses a change', async () => {
    const { environment, state, changes, members } = lead([3, 4, 5]);
    state.refuses = true;
    members.start();
    await environment.advance(3 * MEMBERS_STEP_MS);
    expect(changes).toHaveLength(4);
    state.refuses = false;
    await environment.advance(MEMBERS_STEP_MS);
    state.commitIndex = state.configurationIndex;
    expect(changes).toHaveLength(5);
    await environment.advance(MEMBERS_STEP_MS);
    expect(changes.at(-1)).toMatchObject({ voters: [3, 4, 5] });
  });

  test('notices a requested change within a second, and ignores changes after it loses leadership', async () => {
    const { environment, state, changes, members } = lead([1, 2, 3]);
    const { image } = state;
    state.image = { ...image, controllers: undefined };
    members.start();
    members.start();
    expect(environment.timers).toBe(1);
    await environment.advance(5_000);
    state.image = { ...image, controllers: { ...image.controllers!, wanted: [1, 2, 3, 4].map((id) => replica(id, id)) } };
    await environment.advance(1_000);
    expect(changes).toHaveLength(1);
    members.stop();
    state.commitIndex = state.configurationIndex;
    await environment.advance(5_000);
    expect([changes.length, environment.timers]).toEqual([1, 0]);
  });
});
