import { expect, test } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import type { BrokerId, ReplicaId } from '../../../src/base/ids.ts';
import { type DamagedSegment, Refetch } from '../../../src/raft/repair/refetch.ts';
import { chainOf } from '../../storage/fixture.ts';
import { groupKey } from './cluster.ts';

const member = (number: number) => ({ replicaId: number as ReplicaId, brokerId: number as BrokerId, directoryId: '' });
const segment = {
  replica: {
    group: groupKey(0),
    replicaId: 1,
    closed: false,
    core: { leader: 2, configuration: { voters: [1, 2, 3].map(member), outgoing: [], learners: [] } },
  },
  repair: { write: async () => {} },
  firstIndex: 1,
} as unknown as DamagedSegment;

/** @param answers The responses of brokers 2 and 3. A broker that is `down` is not asked. */
function refetch(answers: Readonly<Record<number, 'has' | 'gone' | 'notNow' | 'down'>>) {
  const asked: number[] = [];
  const request = async (_replica: unknown, { brokerId }: { brokerId: BrokerId }) => {
    asked.push(brokerId);
    const answer = answers[brokerId];
    if (answer === 'has') return { entries: chainOf(3), without: undefined };
    return { entries: [], without: answer === 'gone' ? ('gone' as const) : ('notNow' as const) };
  };
  const options = { exchange: { request }, isAlive: (broker: BrokerId) => answers[broker] !== 'down', log: silentLogger };
  return new Refetch(options as unknown as ConstructorParameters<typeof Refetch>[0])
    .refetch(segment, [1, 3])
    .then((outcome) => ({ outcome, asked }));
}

test.each([
  ['has', 'gone', 'repaired', [2]],
  ['gone', 'has', 'repaired', [2, 3]],
  ['gone', 'gone', 'gone', [2, 3]],
  // A broker that was not asked may have the entries.
  ['gone', 'down', 'notNow', [2]],
  ['down', 'gone', 'notNow', [3]],
  ['down', 'down', 'notNow', []],
  ['gone', 'notNow', 'notNow', [2, 3]],
] as const)('refetching with answer %s from the leader and %s from the other replica ends as %s', async (leader, other, outcome, asked) => {
  expect(await refetch({ 2: leader, 3: other })).toEqual({ outcome, asked });
});
