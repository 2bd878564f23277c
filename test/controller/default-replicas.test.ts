import { describe, expect, it } from 'vitest';
import type { BrokerId, ClusterId, DirectoryId, ReplicaId, TopicId } from '../../src/base/ids.ts';
import { newTopicRecords } from '../../src/controller/default-replicas.ts';
import { applyRecords, emptyImage } from '../../src/metadata/apply.ts';
import type { MetadataRecord } from '../../src/metadata/records.ts';
import { brokerRecord, uuid } from '../metadata/arbitrary.ts';

const topicId = uuid<TopicId>(1);
const id = (brokerId: number) => ({ brokerId: brokerId as BrokerId });
const down = (broker: number): MetadataRecord => ({ type: 'fenceBroker', ...id(broker) });
const drained = (broker: number): MetadataRecord => ({ type: 'brokerState', ...id(broker), state: 'draining' });
const leaving = (broker: number): MetadataRecord => ({ type: 'brokerState', ...id(broker), state: 'decommissioning' });
const onMachine = (broker: number, machine: string): MetadataRecord => ({ type: 'brokerMachine', ...id(broker), machine });
const onlyController = (broker: number): MetadataRecord => ({
  type: 'processRoles',
  ...id(broker),
  roles: { broker: false, controller: true },
});
const threeVoters: MetadataRecord = {
  type: 'setControllers',
  replicas: [1, 2, 3].map((broker) => ({ ...id(broker), replicaId: broker as ReplicaId, directoryId: uuid<DirectoryId>(broker) })),
};

/** Returns how many replicas each partition of a new topic has, and how many it is owed. */
function created(brokers: number, changes: readonly MetadataRecord[], { configured = undefined as number | undefined, replicas = 0 } = {}) {
  const { image } = applyRecords(emptyImage, 1, [
    { type: 'featureLevel', level: 17 },
    { type: 'clusterFormed', clusterId: uuid<ClusterId>(9), nextReplicaId: 1 },
    ...Array.from({ length: brokers }, (_, at) => brokerRecord(at + 1)),
    ...changes,
  ]);
  const request = { name: 't', partitions: 2, replicas, configs: new Map(), validateOnly: false };
  const after = applyRecords(image, 2, newTopicRecords(image, request, configured, { topicId, seed: 1, limitsOf: () => ({}) })).image;
  const [first, second] = after.topics.get(topicId)!.partitions.map((each) => [each.replicas.length, each.owedReplicas]);
  expect(second).toEqual(first);
  return first;
}

describe('a topic without a number of replicas', () => {
  it.each([
    ['one broker', 1, [], [1, 0]],
    ['two brokers', 2, [], [2, 0]],
    ['five brokers', 5, [], [3, 0]],
    ['three brokers on one machine', 3, [1, 2, 3].map((broker) => onMachine(broker, 'a')), [1, 0]],
    ['one broker and two dedicated controllers', 3, [threeVoters, onlyController(2), onlyController(3)], [1, 0]],
    ['three brokers, of which one is leaving', 3, [leaving(3)], [2, 0]],
    ['three brokers, of which one is down', 3, [down(3)], [3, 0]],
    ['three brokers, of which one is drained', 3, [drained(3)], [2, 1]],
    ['three brokers, of which one is drained and down', 3, [drained(3), down(3)], [2, 1]],
    ['three voters, of which one has not registered', 2, [threeVoters], [2, 1]],
  ])('in a new cluster with %s', (_, brokers, changes, expected) => {
    expect(created(brokers, changes)).toEqual(expected);
  });

  it.each([
    ['one of two brokers is down', 2, [down(2)]],
    ['two of three brokers are unavailable', 3, [down(2), drained(3)]],
    ['two of three voters have not registered', 1, [threeVoters]],
  ])('is refused if %s, unless it gives the number', (_, brokers, changes) => {
    expect(() => created(brokers, changes)).toThrow(/by default, but only 1 of the machines .* give the number of replicas/);
    expect(created(brokers, changes, { replicas: 1 })).toEqual([1, 0]);
  });

  it('gets exactly the configured number, or is refused', () => {
    expect(created(3, [], { configured: 1 })).toEqual([1, 0]);
    expect(() => created(3, [drained(3)], { configured: 3 })).toThrow(/needs 3 live brokers/);
  });
});
