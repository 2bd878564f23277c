import { beforeEach, expect, test } from 'vitest';
import type { BrokerId, ReplicaId } from '../../../src/base/ids.ts';
import type { RaftCore } from '../../../src/raft/core/raft.ts';
import { InSyncTracker } from '../../../src/raft/replica/in-sync.ts';
import { brokers, configurationOf, replicaIdOf } from './cluster.ts';

const [leader, second, third] = brokers as [BrokerId, BrokerId, BrokerId];

let inSync: InSyncTracker;
let core: {
  lastIndex: number;
  commitIndex: number;
  readonly followers: Map<BrokerId, { matchIndex: number; silent?: boolean; damaged?: boolean; probation?: number }>;
};
let dead: Set<BrokerId>;

beforeEach(() => {
  inSync = new InSyncTracker();
  core = { lastIndex: 10, commitIndex: 0, followers: new Map([second, third].map((broker) => [broker, { matchIndex: 0 }])) };
  dead = new Set();
});

function voters(): readonly BrokerId[] {
  const progress = () =>
    [...core.followers].map(([brokerId, state]) => ({
      replicaId: replicaIdOf(brokerId) as ReplicaId,
      brokerId,
      silent: false,
      damaged: false,
      probation: 0,
      ...state,
    }));
  const seen = { leader: replicaIdOf(leader), configuration: configurationOf(0), progress } as unknown as RaftCore;
  return inSync.voters(seen, (broker) => !dead.has(broker));
}

test("a follower is in sync if it has the new leader's whole log, and later what was committed one to two intervals ago", () => {
  inSync.begin(core as unknown as RaftCore);
  expect(voters()).toEqual([leader]);
  core.followers.get(second)!.matchIndex = 10;
  core.followers.get(third)!.matchIndex = 9;
  expect(voters()).toEqual([leader, second]);
  const seen = [100, 200, 300].map((commitIndex) => {
    core.commitIndex = commitIndex;
    core.followers.get(second)!.matchIndex = commitIndex;
    inSync.sample(core as unknown as RaftCore);
    return voters();
  });
  expect(seen).toEqual([
    [leader, second],
    [leader, second],
    [leader, second],
  ]);
  // The third replica was left at 9. Now it lacks an entry that was committed two samples ago.
  core.followers.get(third)!.matchIndex = 199;
  expect(voters()).toEqual([leader, second]);
  core.followers.get(third)!.matchIndex = 200;
  expect(voters()).toEqual([leader, second, third]);
});

test('a follower that is unreachable, silent, damaged or on probation is not in sync, even with all entries', () => {
  inSync.begin(core as unknown as RaftCore);
  for (const state of [{}, { silent: true }, { damaged: true }, { probation: 7 }]) {
    core.followers.set(second, { matchIndex: 10, ...state });
    expect(voters()).toEqual(Object.keys(state).length === 0 ? [leader, second] : [leader]);
  }
  core.followers.set(second, { matchIndex: 10 });
  dead.add(second);
  expect(voters()).toEqual([leader]);
});
