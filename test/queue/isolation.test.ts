import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import { ISOLATION } from '../../src/broker/config/group-settings.ts';
import { isolationEpochOf, removeIsolation, storeIsolation } from '../../src/features/queues/operations/isolation.ts';

type Settings = Record<string, string>;
const { signal } = new AbortController();

/** A mock of the controller. A removal reaches it only after `deliverRemoval`. */
function mockController() {
  const image = { index: 1, groupConfigs: new Map<string, Map<string, string>>() };
  const removal = Promise.withResolvers<void>();
  const stored = () => Object.fromEntries(image.groupConfigs.get('g') ?? []);
  const operate = async ({ before, configs }: { before: Settings; configs: Settings }) => {
    await (ISOLATION in configs ? undefined : removal.promise);
    if (!isDeepStrictEqual(before, stored())) throw new FlotillaError('INVALID_UPDATE_VERSION', 'The settings have changed.');
    image.groupConfigs.set('g', new Map(Object.entries(configs)));
    return { index: ++image.index };
  };
  const context = { broker: { metadata: { image, reached: async () => {} } }, controller: { operate } };
  return { context: context as unknown as Parameters<typeof storeIsolation>[0], stored, deliverRemoval: removal.resolve };
}

test.each(['before', 'after'])("a new group keeps its isolation if a deleted namesake's removal commits just %s it", async (order) => {
  const { context, stored, deliverRemoval } = mockController();
  await storeIsolation(context, 'g', 'read_committed', signal);
  const removing = removeIsolation(context, 'g', isolationEpochOf(context, 'g')!, signal);
  if (order === 'before') deliverRemoval();
  await storeIsolation(context, 'g', 'read_committed', signal);
  deliverRemoval();
  await removing;
  expect(stored()[ISOLATION]).toBe('read_committed');
  await removeIsolation(context, 'g', isolationEpochOf(context, 'g')!, signal);
  expect(stored()).toEqual({});
});
