/** Tests how a broker saves the highest schema ids when the controller or `_schemas` fails. Both are mocks. */
import { expect, test, vi } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { TopicId } from '../../../src/base/ids.ts';
import { SCHEMAS_TOPIC } from '../../../src/base/internal-topics.ts';
import { SchemaIds } from '../../../src/broker/coordinators/schemas/ids.ts';
import type { Controller } from '../../../src/controller/types.ts';
import { emptyImage } from '../../../src/metadata/apply.ts';
import type { MetadataImage } from '../../../src/metadata/image.ts';
import type { SchemaRegistry } from '../../../src/registry/types.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

const TOPIC_ID = 'current' as TopicId;
const ID = { context: '.', id: 7 };
const { signal } = new AbortController();

const never = () => new Promise<never>(() => {});
const savedFor = (topicId: string) => ({ schemaIds: { registryTopicId: topicId as TopicId, lastIds: new Map([[ID.context, ID.id]]) } });

function setUp(changes: Partial<MetadataImage> = {}) {
  const image = { ...emptyImage, topicIds: new Map([[SCHEMAS_TOPIC, TOPIC_ID]]), ...changes };
  const environment = new ManualEnvironment();
  const operate = vi.fn<Controller['operate']>(async () => ({ index: 1 }));
  const lastIds = vi.fn<SchemaRegistry['lastIds']>(async () => ({ topicId: TOPIC_ID, ids: [ID, { context: '.eu', id: 2 }] }));
  const info = vi.fn();
  const ids = new SchemaIds({
    controller: { operate },
    metadata: { image, subscribe: () => () => {}, reached: async () => {} },
    environment,
    log: { ...silentLogger, info },
    openReader: async () => ({ lastIds }),
    loaded: () => undefined,
  });
  return { ids, environment, operate, lastIds, info };
}

test('a registration goes on if the controller does not answer, and the log says so', async () => {
  const { ids, environment, operate, info } = setUp();
  operate.mockImplementation(never);
  const kept = ids.keep(TOPIC_ID, ID, signal);
  environment.advance(2_000);
  await kept;
  expect(info.mock.calls).toEqual([['schema-id.not-saved', { ...ID, reason: expect.stringContaining('Timed out') }]]);
});

test.each([new FlotillaError('INVALID_REQUEST', 'a refusal'), new TypeError('a bug')])('$message is not hidden', async (error) => {
  const { ids, operate, lastIds } = setUp(savedFor(TOPIC_ID));
  operate.mockRejectedValue(error);
  await expect(ids.keep(TOPIC_ID, { ...ID, id: 8 }, signal)).rejects.toBe(error);
  lastIds.mockRejectedValue(error);
  await expect(ids.keepAll(signal)).rejects.toBe(error);
});

test('a deletion first saves the ids that the metadata lacks, and fails if it cannot', async () => {
  const { ids, operate } = setUp(savedFor(TOPIC_ID));
  await ids.keepAll(signal);
  const operations = operate.mock.calls.map(([operation]) => operation);
  expect(operations).toEqual([{ type: 'keepSchemaId', registryTopicId: TOPIC_ID, context: '.eu', lastId: 2 }]);
  operate.mockRejectedValue(new FlotillaError('NOT_CONTROLLER', 'no controller'));
  await expect(ids.keepAll(signal)).rejects.toMatchObject({ code: 'NOT_CONTROLLER' });
});

test('a topic that cannot be read may be deleted if the metadata has its ids', async () => {
  const { ids, environment, lastIds } = setUp(savedFor(TOPIC_ID));
  lastIds.mockImplementation(never);
  const kept = ids.keepAll(signal);
  await settled();
  environment.advance(5_000);
  await expect(kept).resolves.toBeUndefined();
});

test.each([
  ['no ids', {}],
  ['only the ids of an earlier topic', savedFor('earlier')],
])('a topic that cannot be read stays if the metadata has %s', async (_, changes) => {
  const { ids, lastIds } = setUp(changes);
  lastIds.mockRejectedValue(new FlotillaError('LEADER_NOT_AVAILABLE', 'no leader'));
  await expect(ids.keepAll(signal)).rejects.toMatchObject({ code: 'LEADER_NOT_AVAILABLE' });
});
