import { expect, test } from 'vitest';
import type { BrokerId, ClusterId, DirectoryId, ReplicaId } from '../../../src/base/ids.ts';
import { addressOf, allAddresses, controllerAddresses, followPeers, type LocalBroker } from '../../../src/broker/membership/controllers.ts';
import { applyRecords } from '../../../src/metadata/apply.ts';
import type { MetadataRecord } from '../../../src/metadata/records.ts';
import { MetadataStore } from '../../../src/metadata/view.ts';
import type { Peer } from '../../../src/raft/types.ts';

const replica = (id: number) => ({
  replicaId: id as ReplicaId,
  brokerId: id as BrokerId,
  directoryId: String(id).repeat(32) as DirectoryId,
});
const registered = (id: number, peerAddress: string): MetadataRecord => {
  const { brokerId, directoryId } = replica(id);
  return { type: 'registerBroker', brokerId, directoryId, incarnation: 1, rack: undefined, listeners: new Map(), peerAddress };
};

/** Broker 1, whose file names brokers 1 to 3. The controllers are now brokers 2 and 4. */
function world(...records: MetadataRecord[]) {
  const metadata = new MetadataStore();
  const publish = (...more: MetadataRecord[]) => metadata.publish(applyRecords(metadata.image, metadata.image.index + 1, more));
  publish({ type: 'featureLevel', level: 3 }, { type: 'setControllers', replicas: [replica(2), replica(4)] }, ...records);
  const here: LocalBroker = {
    nodeId: 1 as BrokerId,
    voters: [1, 2, 3].map((id) => ({ brokerId: id as BrokerId, address: `file-${id}:1` })),
    bootstrapServers: ['server:1'],
    peerAddress: 'here:1',
  };
  let peers: readonly Peer[] = [];
  const founders = { clusterId: 'c'.repeat(32) as ClusterId, voters: [1, 2, 3].map(replica) };
  const host = {
    setPeers: (now: readonly Peer[]) => {
      peers = now;
    },
  };
  followPeers(host, metadata, here, founders);
  const called = () => Object.fromEntries(peers.map(({ brokerId, address }) => [brokerId, address]));
  return { metadata, here, publish, called };
}

const all = [2, 3, 4].map((id) => registered(id, `old-${id}:1`));

test('a broker at its registered address uses the addresses in the metadata, whatever its file says', () => {
  const { metadata, here, called } = world(registered(1, 'here:1'), ...all);
  expect(called()).toEqual({ 2: 'old-2:1', 3: 'old-3:1', 4: 'old-4:1' });
  expect(controllerAddresses(metadata.image, here)).toEqual(['old-2:1', 'old-4:1']);
});

test('a broker at a different address uses only its file, until the metadata has its new address', () => {
  const { metadata, here, publish, called } = world(registered(1, 'old-1:1'), ...all);
  const known = [...allAddresses(metadata.image, here), ...Object.values(called())];
  expect(known.filter((address) => address.startsWith('old'))).toEqual([]);
  expect(called()).toMatchObject({ 2: 'file-2:1' });
  expect(controllerAddresses(metadata.image, here)).toEqual(['file-2:1', 'file-3:1', 'server:1']);
  publish(registered(1, 'here:1'));
  expect(called()).toEqual({ 2: 'old-2:1', 3: 'old-3:1', 4: 'old-4:1' });
});

test('a copied broker that replays its metadata never calls the original brokers, even before it reads its own record', () => {
  const { publish, called } = world(...all);
  expect(called()).toEqual({ 2: 'file-2:1', 3: 'file-3:1' });
  publish(registered(1, 'old-1:1'));
  expect(called()).toEqual({ 2: 'file-2:1', 3: 'file-3:1' });
});

test('a forgotten address is looked up in the file, and is otherwise unknown', () => {
  const { metadata, here, called } = world(registered(1, 'here:1'), registered(2, ''), registered(4, ''));
  expect(addressOf(metadata.image, here, 2 as BrokerId)).toBe('file-2:1');
  expect(addressOf(metadata.image, here, 4 as BrokerId)).toBeUndefined();
  expect(called()).not.toHaveProperty('4');
});
