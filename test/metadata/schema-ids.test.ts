import { expect, test } from 'vitest';
import type { TopicId } from '../../src/base/ids.ts';
import { lastSchemaId, MAX_COUNTED_CONTEXTS, type SchemaIdsImage, withSchemaId } from '../../src/metadata/schema-ids.ts';

const registryTopicId = 'ab'.repeat(16) as TopicId;
const raised = (ids: SchemaIdsImage | undefined, context: string, lastId: number) =>
  withSchemaId(ids, { type: 'schemaIds', registryTopicId, context, lastId });

test('the highest id of a context never falls, and contexts count apart', () => {
  const ids = raised(raised(raised(undefined, '.', 9), '.', 4), '.eu', 2);
  expect(['.', '.eu', '.us'].map((context) => lastSchemaId(ids, context))).toEqual([9, 2, 0]);
});

test('contexts beyond the limit share their highest id, so that none is forgotten', () => {
  let ids: SchemaIdsImage | undefined;
  for (let at = 0; at < MAX_COUNTED_CONTEXTS; at++) ids = raised(ids, `.c${at}`, 1);
  ids = raised(raised(raised(ids, '.late', 8), '.later', 5), '.c0', 2);
  expect(['.c0', '.c1', '.late', '.later'].map((context) => lastSchemaId(ids, context))).toEqual([2, 1, 8, 8]);
  expect(ids.lastIds.size).toBe(MAX_COUNTED_CONTEXTS + 1);
});
