import { describe, expect, test } from 'vitest';
import { compilePattern, MAX_PATTERN_LENGTH, PatternMatches } from '../../../../src/coordinator/group/members/topic-pattern.ts';
import type { MetadataImage } from '../../../../src/metadata/image.ts';
import { refusalOf, Topics } from '../fixtures.ts';

describe('a topic pattern', () => {
  test.each([
    ['orders', ['orders']],
    ['order.*', ['order', 'orders', 'orders.eu']],
    ['.*eu', ['orders.eu']],
    ['order|trades', ['order', 'trades']],
    ['', []],
  ])('%j matches whole names', (pattern, names) => {
    expect(['order', 'orders', 'orders.eu', 'trades'].filter(compilePattern(pattern))).toEqual(names);
  });

  test('is refused with the reason if it is invalid RE2 or too long', () => {
    expect(refusalOf(() => compilePattern('a('))).toMatch(
      /^INVALID_REGULAR_EXPRESSION: The topic pattern is not a valid RE2 expression: .*missing closing \)/,
    );
    expect(refusalOf(() => compilePattern('(?=a)b'))).toMatch(/^INVALID_REGULAR_EXPRESSION/);
    expect(refusalOf(() => compilePattern('a'.repeat(MAX_PATTERN_LENGTH)))).toBe('none');
    expect(refusalOf(() => compilePattern('a'.repeat(MAX_PATTERN_LENGTH + 1)))).toMatch(/it has 1001 characters, and the limit is 1000/);
  });

  test('matches quickly even if a backtracking engine would not', () => {
    expect(compilePattern('(a*)*b')('a'.repeat(200))).toBe(false);
  });
});

describe('the topics that a pattern matches', () => {
  test('come from the given image, regardless of earlier lookups', () => {
    const topics = new Topics();
    const matches = new PatternMatches();
    const one = topics.create(1, 1);
    const before = topics.store.image;
    expect(matches.topics('topic-.*', before)).toEqual([one]);
    const two = topics.create(2, 1);
    expect([...matches.topics('topic-.*', topics.store.image)].sort()).toEqual([one, two]);
    expect(matches.topics('topic-2', topics.store.image)).toEqual([two]);
    expect(matches.topics('topic-.*', before)).toEqual([one]);
    topics.delete(one);
    expect(matches.topics('topic-.*', topics.store.image)).toEqual([two]);
  });

  test.each([
    ['.*', ['__heartbeats', 'orders']],
    ['__heart.*', ['__heartbeats']],
    ['__consumer.*|orders', ['__consumer_offsets', 'orders']],
  ])('include an internal topic only if asked for by its underscores: %s', (pattern, matched) => {
    const { image } = new Topics().store;
    const names = ['__consumer_offsets', '__transaction_state', '__heartbeats', 'orders'];
    const topicIds = new Map(names.map((name) => [name, name])) as unknown as MetadataImage['topicIds'];
    expect(new PatternMatches().topics(pattern, { ...image, topicIds })).toEqual(matched);
  });

  test('are recomputed only when topics are created or deleted', () => {
    const topics = new Topics();
    const matches = new PatternMatches();
    const topicId = topics.create(1, 1);
    const found = matches.topics('topic-.*', topics.store.image);
    topics.grow(topicId, 1);
    expect(matches.topics('topic-.*', topics.store.image)).toBe(found);
  });

  test('are cached for at most a thousand patterns', () => {
    const { image } = new Topics().store;
    const matches = new PatternMatches();
    const first = matches.topics('first', image);
    for (let at = 0; at < 999; at++) matches.topics(`${at}`, image);
    expect(matches.topics('first', image)).toBe(first);
    matches.topics('another', image);
    expect(matches.topics('first', image)).not.toBe(first);
  });
});
