import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import { collectionsOffsetProblem, StaleCollections } from '../../../../connectors/mongodb/debezium/stale-collections.ts';

const GOLDEN = [{ partition: { server: 'p', catalog: 'collections', page: 0 }, offset: { version: 1, items: ['shop.a', 'shop.b'] } }];
const GOLDEN_FILTER = { partition: { server: 'p', catalog: 'filter' }, offset: { filter: '[null,null,"",null,null,null,null]' } };

/** The engine of resyncs is a mock that lists the marks. */
function open(offsets: readonly { partition: object; offset: object }[], existing: string[], includes = '') {
  const marked: string[] = [];
  const marks = {
    markStale: (name: string) => marked.push(`stale ${name}`),
    markDropped: (name: string) => marked.push(`dropped ${name}`),
    isStale: () => false,
  };
  const offset = (wanted: object) => offsets.find(({ partition }) => isDeepStrictEqual(partition, wanted))?.offset;
  const context = { config: { 'topic.prefix': 'p', 'collection.include.list': includes }, offsets: () => offsets, offset };
  return { marked, stale: new StaleCollections(context as never, { captures: () => true, list: async () => existing }, marks, existing) };
}

test('golden: version 1 of the stored collections shows which one has disappeared in a gap', async () => {
  expect(open([], ['shop.a', 'shop.b']).stale.takeChanges()).toEqual([...GOLDEN, GOLDEN_FILTER]);
  expect(GOLDEN.map(({ offset }) => collectionsOffsetProblem(offset))).toEqual([undefined]);
  const { stale, marked } = open(GOLDEN, ['shop.a']);
  await stale.markUnknown('A gap.');
  expect(marked).toEqual(['stale shop.a', 'dropped shop.b']);
});

test('a collection counts as added after an edit of the lists, and not if it was only created meanwhile', () => {
  const existing = ['shop.a', 'shop.b', 'shop.c'];
  expect(collectionsOffsetProblem(GOLDEN_FILTER.offset)).toBeUndefined();
  expect(open([...GOLDEN, GOLDEN_FILTER], existing).stale.added).toEqual([]);
  expect(open([...GOLDEN, GOLDEN_FILTER], existing, 'shop.*').stale.added).toEqual(['shop.c']);
  expect(open([], existing).stale.added).toEqual([]);
});
