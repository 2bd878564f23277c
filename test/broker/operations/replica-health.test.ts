import { expect, it } from 'vitest';
import { METADATA_GROUP } from '../../../src/base/ids.ts';
import type { BrokerContext } from '../../../src/broker/operations/context.ts';
import { recoveredAlone, replicaHealth } from '../../../src/broker/operations/health/replica-health.ts';
import type { MetadataImage } from '../../../src/metadata/image.ts';

const voters = [1, 2, 3].map((brokerId) => ({ brokerId }));
/** By default, this broker is the leader. */
const replica = (of: { leader?: number; inSync?: number[]; quarantined?: string; onProbation?: boolean; group?: string }) => {
  const { leader = 1, inSync = [1, 2, 3], ...rest } = of;
  const leadership = { leader: leader === 0 ? undefined : { brokerId: leader }, role: leader === 1 ? 'leader' : 'follower', ready: true };
  return { leadership, inSync: () => inSync, configuration: { voters }, quarantined: undefined, onProbation: false, ...rest };
};

/** Returns the health of broker 1, where partition n of a topic has the n-th replica. Undefined means that the replica is not open. */
function healthOf(
  replicas: readonly (ReturnType<typeof replica> | undefined)[],
  { minInsync = 2, failure = undefined as string | undefined } = {},
) {
  const assigned = replicas.map((each, partition) => ({
    topicId: 't',
    partition,
    group: String(partition),
    opened: each && { minInsyncReplicas: minInsync },
    failure,
    gaveUp: false,
  }));
  const broker = { assignedReplicas: { all: () => assigned }, config: { nodeId: 1 } } as unknown as BrokerContext;
  const get = (group: string) => (group === METADATA_GROUP ? undefined : replicas[Number(group)]);
  const damageOf = (group: string) => (group === 'rotten' ? 'an entry rotted' : undefined);
  return [...replicaHealth(broker, { get, damageOf } as never)].map(({ problem, status }) => [problem?.kind, status?.leader, status?.lag]);
}

it('an unhealthy replica is reported with the kind of problem, and with its leader if it takes part in the group', () => {
  const damaged = replica({ leader: 2, group: 'rotten' });
  expect(
    healthOf([undefined, replica({ quarantined: 'it differs' }), replica({ onProbation: true }), damaged, replica({ leader: 0 })]),
  ).toEqual([
    ['opening', undefined, undefined],
    ['quarantined', undefined, undefined],
    ['onProbation', undefined, undefined],
    ['damaged', 2, undefined],
    [undefined, 0, undefined],
  ]);
  expect(healthOf([undefined], { failure: 'no room' })).toEqual([['failed', undefined, undefined]]);
});

it('a leader reports which voters lag, whether it therefore refuses records, and whether min.insync.replicas is unreachable', () => {
  const lagOf = (inSync: number[], minInsync: number) => healthOf([replica({ inSync })], { minInsync })[0]?.[2];
  expect(lagOf([1, 2, 3], 3)).toBeUndefined();
  expect(lagOf([1, 2], 2)).toEqual({ brokers: [3], refusesRecords: false, unreachableMinInsync: 0 });
  expect(lagOf([1], 2)).toEqual({ brokers: [2, 3], refusesRecords: true, unreachableMinInsync: 0 });
  expect(lagOf([1, 2, 3], 4)).toEqual({ brokers: [], refusesRecords: true, unreachableMinInsync: 4 });
});

it('a quorum recovered from one survivor is reported until it has a second voter', () => {
  const image = (voters: number) =>
    ({ recovery: { brokerId: 2 }, controllers: { voters: Array(voters).fill({}) } }) as unknown as MetadataImage;
  expect([1, 2].map((voters) => recoveredAlone(image(voters)))).toEqual([2, undefined]);
  expect(recoveredAlone({ ...image(1), recovery: undefined })).toBeUndefined();
});
