import { describe, expect, test } from 'vitest';
import { type Arrangement, arrange, prefixesIn, prefixOf } from '../../../src/console/topics/arrange.ts';
import { settingsIn } from '../../../src/console/topics/setting-lines.ts';

const names = ['__consumer_offsets', '_schemas', 'audit', 'eu.clicks', 'shop.eu.a', 'shop.eu.b', 'shop.orders', 'tmp-1', 'tmp-2'];

function listed(how: Partial<Arrangement>) {
  const usual = { prefix: '', favourites: new Set<string>(), hiddenPrefixes: [], showsHidden: false, isGrouped: true };
  const { entries, hidden } = arrange(
    names.map((name) => ({ name })),
    { ...usual, ...how },
  );
  return `${entries.map(({ name, isGroup, topics }) => (isGroup ? `${name}(${topics.length})` : name)).join(' ')}; ${hidden} hidden`;
}

describe('the list of topics', () => {
  test('hides the topics of the system and those with a hidden prefix, until they are asked for', () => {
    expect(listed({ isGrouped: false, hiddenPrefixes: ['shop'] })).toBe('audit eu.clicks tmp-1 tmp-2; 5 hidden');
    expect(listed({ isGrouped: false, hiddenPrefixes: ['shop'], showsHidden: true })).toBe(`${names.join(' ')}; 0 hidden`);
  });

  test('a group needs two topics, and has groups of its own', () => {
    expect(listed({})).toBe('audit eu.clicks shop.(3) tmp-(2); 2 hidden');
    expect(listed({ prefix: 'shop.' })).toBe('shop.eu.(2) shop.orders; 0 hidden');
  });

  test('a favourite is neither hidden nor grouped', () => {
    const favourites = new Set(['tmp-2', 'shop.orders', 'gone']);
    expect(listed({ favourites, hiddenPrefixes: ['tmp'] })).toBe('audit eu.clicks shop.(2) shop.orders tmp-2; 3 hidden');
  });

  test('prefixes', () => {
    expect(['a.b.c', 'a_b', '__consumer_offsets', 'audit', '...'].map(prefixOf)).toEqual(['a.', 'a_', '__consumer_', '', '']);
    expect(prefixesIn(' tmp-*, "test." ;tmp-\r\n*')).toEqual(['tmp-', 'test.']);
  });
});

test('settings are read as people paste them, and a wrong line is named', () => {
  const settings = { 'retention.ms': '7d', 'cleanup.policy': 'compact,delete' };
  expect(settingsIn('\ufeff# old\r\n retention.ms = "7d"\r\n\r\ncleanup.policy: compact,delete')).toEqual({ settings, problem: undefined });
  expect(settingsIn('retention.ms 7d').problem).toContain("'retention.ms 7d' is not key=value");
});
