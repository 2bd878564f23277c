import { expect, test } from 'vitest';
import type { StateStore } from '../../../src/base/environment.ts';
import type { BrokerId } from '../../../src/base/ids.ts';
import { StoredAddresses } from '../../../src/broker/membership/stored-addresses.ts';
import type { MetadataImage } from '../../../src/metadata/image.ts';

function mockStore(values = new Map<string, Uint8Array | undefined>()): StateStore {
  return {
    get: async (key) => values.get(key),
    write: async (operations) => operations.forEach(({ key, value }) => void values.set(key, value)),
    entries: async () => [],
    close: async () => {},
  };
}

/** The brokers have the ids 1, 2 and so on. */
function imageOf(...addresses: string[]): MetadataImage {
  const brokers = new Map(addresses.map((peerAddress, at) => [at + 1, { brokerId: at + 1, peerAddress }]));
  return { brokers } as unknown as MetadataImage;
}

async function open(store: StateStore, peerAddress: string): Promise<StoredAddresses> {
  const stored = new StoredAddresses(store, { nodeId: 1 as BrokerId, voters: [], bootstrapServers: [], peerAddress });
  await stored.load();
  return stored;
}

test('old metadata adds addresses, and current metadata replaces them', async () => {
  const store = mockStore();
  await (await open(store, 'a:1')).update(imageOf('a:1', 'b:1'), true);
  await (await open(store, 'a:1')).update(imageOf('a:1', 'c:1', ''), false);
  expect((await open(store, 'a:1')).addresses).toEqual(['b:1', 'c:1']);
  await (await open(store, 'a:1')).update(imageOf('a:1', 'd:1'), true);
  expect((await open(store, 'a:1')).addresses).toEqual(['d:1']);
});

test('a copy at another address takes the addresses of its original neither from the store nor from the metadata', async () => {
  const store = mockStore();
  await (await open(store, 'a:1')).update(imageOf('a:1', 'b:1'), true);
  const copy = await open(store, 'copy:1');
  await copy.update(imageOf('a:1', 'b:1'), false);
  expect(copy.addresses).toEqual([]);
});

test.each(['{"own":"a:1","oth', 'null', '{"own":"a:1","others":7}'])('the damaged value %s counts as none', async (text) => {
  const store = mockStore(new Map([['metadata/addresses', new TextEncoder().encode(text)]]));
  expect((await open(store, 'a:1')).addresses).toEqual([]);
});
