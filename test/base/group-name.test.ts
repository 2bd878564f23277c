import { describe, expect, it } from 'vitest';
import { compareGroupNames, formatGroupName, parseGroupName } from '../../src/base/group-name.ts';
import { refusal } from '../refusal.ts';

describe('a Raft group name', () => {
  it.each(['metadata', 'orders/0', 'metadata/0', 'a.b_c-d/2147483647', `${'x'.repeat(249)}/7`])('%j is parsed and formatted', (text) => {
    expect(formatGroupName(parseGroupName(text))).toBe(text);
  });

  it.each(['', 'orders', 'orders/', '/0', 'orders/-1', 'orders/1.5', 'orders/x', 'a/b/0', 'orders/0.1', ' orders/0', 'Metadata', 'ä/0'])(
    '%j is rejected',
    (text) => {
      expect(() => parseGroupName(text)).toThrow(refusal('INVALID_REQUEST', 'TOPIC/PARTITION'));
    },
  );

  it('needs a partition below 2^31 and a topic of at most 249 characters', () => {
    expect(() => parseGroupName('orders/2147483648')).toThrow('is not the name of a Raft group');
    expect(() => parseGroupName(`${'x'.repeat(250)}/0`)).toThrow('is not the name of a Raft group');
  });

  it('sorts the metadata log first, then by topic, then by partition number', () => {
    const ordered = ['metadata', 'a/0', 'a/2', 'a/10', 'a.b/0', 'metadata/0', 'z/1'];
    const shuffled = ['a/10', 'z/1', 'metadata/0', 'a.b/0', 'a/2', 'metadata', 'a/0'].map(parseGroupName);
    expect(shuffled.sort(compareGroupNames).map(formatGroupName)).toEqual(ordered);
  });
});
