import { describe, expect, it, test } from 'vitest';
import type { TopicId } from '../../../src/base/ids.ts';
import { loadConfig } from '../../../src/broker/config/config.ts';
import {
  checkGroupId,
  type MemberInput,
  type OffsetInput,
  validateMember,
  validateOffsets,
  validateSubscription,
} from '../../../src/broker/operations/groups/group-input.ts';
import { partitionKey } from '../../../src/coordinator/group/state/partition-key.ts';
import { details, subscription } from '../../coordinator/group/fixtures.ts';
import { refusalOf } from '../../refusal.ts';

const config = loadConfig({ set: ['node.id=1', 'offset.metadata.max.bytes=10'] }).groups;
const key = partitionKey('0'.repeat(32) as TopicId, 1);
const plain: OffsetInput = { key, offset: 5n, leaderEpoch: -1, metadata: '', acknowledged: [], rewind: false };
const ranges = (...pairs: [first: bigint, last: bigint][]) => ({ acknowledged: pairs.map(([first, last]) => ({ first, last })) });

test('a member’s assignor data is copied out of the message that it came in', () => {
  const message = Buffer.from('message');
  const { userData } = validateSubscription(subscription(['t'], { userData: message.subarray(0, 3) }));
  message.fill(0);
  expect(Buffer.from(userData).toString()).toBe('mes');
});

test.each([
  ['no characters', '', 'none'],
  ['as many bytes as Kafka takes', 'g'.repeat(32_767), 'none'],
  ['more bytes', 'é'.repeat(16_384), 'INVALID_GROUP_ID: A group id can have at most 32767 bytes, not 32768.'],
])('a group id with %s', (_what, groupId, refusal) => {
  expect(refusalOf(() => checkGroupId(groupId))).toBe(refusal);
});

describe('offsets to commit', () => {
  it('keep their order, with positions converted to numbers', () => {
    const given = [
      { ...plain, leaderEpoch: -7, ...ranges([5n, 5n], [7n, 9n]) },
      { ...plain, offset: 2n ** 53n - 2n, rewind: true },
    ];
    const common = { leaderEpoch: -1, metadata: '' };
    const acknowledged = [
      { first: 5, last: 5 },
      { first: 7, last: 9 },
    ];
    expect(validateOffsets(given, config)).toEqual([
      [key, { ...common, offset: 5, acknowledged, rewind: false }],
      [key, { ...common, offset: 2 ** 53 - 2, acknowledged: [], rewind: true }],
    ]);
  });

  it.each<[what: string, given: Partial<OffsetInput>, refusal: string]>([
    ['a position below 0', { offset: -1n }, 'INVALID_REQUEST: -1 is not a valid offset.'],
    ['a position beyond the safe integer range', { offset: 2n ** 53n + 1n }, 'INVALID_REQUEST: 9007199254740993 is not a valid offset.'],
    [
      'a range below the offset',
      ranges([4n, 6n]),
      'INVALID_REQUEST: Ranges of acknowledged offsets must lie above the offset, be in ascending order and not overlap',
    ],
    ['overlapping ranges', ranges([6n, 7n], [7n, 8n]), 'INVALID_REQUEST: Ranges of acknowledged offsets'],
    ['a range that ends before it begins', ranges([7n, 6n]), 'INVALID_REQUEST: Ranges of acknowledged offsets'],
    [
      'too many ranges',
      ranges(...Array.from({ length: 1_001 }, (): [bigint, bigint] => [6n, 6n])),
      'INVALID_REQUEST: A commit can have at most 1000',
    ],
    [
      'metadata that is too long',
      { metadata: 'éèêëàùéèêëà' },
      'OFFSET_METADATA_TOO_LARGE: The metadata of an offset has 11 characters, more than offset.metadata.max.bytes=10.',
    ],
  ])('are refused with %s', (_what, given, refusal) => {
    expect(refusalOf(() => validateOffsets([{ ...plain, ...given }], config))).toContain(refusal);
  });

  it('may have metadata of exactly the maximum size', () => {
    expect(refusalOf(() => validateOffsets([{ ...plain, metadata: 'éèêëà' }], config))).toBe('none');
  });
});

describe('a member', () => {
  const given = details('m', ['a']);

  it('gets the timeouts that it asks for, within limits, or the defaults', () => {
    const timeouts = (asked: Partial<MemberInput>) => {
      const { rebalanceTimeoutMs, sessionTimeoutMs } = validateMember({ ...given, ...asked }, config);
      return [rebalanceTimeoutMs, sessionTimeoutMs];
    };
    expect(timeouts({ rebalanceTimeoutMs: 0, sessionTimeoutMs: 0 })).toEqual([60_000, 10_000]);
    expect(timeouts({ rebalanceTimeoutMs: 4_000_000_000, sessionTimeoutMs: 1_000 })).toEqual([86_400_000, 1_000]);
  });

  it.each<[what: string, given: Partial<MemberInput>, refusal: string]>([
    ['an id', { memberId: '' }, 'INVALID_REQUEST: member_id is empty. A member must generate its own id, such as a UUID.'],
    ['a subscription', { subscription: undefined }, 'INVALID_REQUEST: A member must join with a subscription.'],
    [
      'a rack name within the length limit',
      { rack: 'r'.repeat(10_001) },
      "INVALID_REQUEST: A member's ids and rack can have at most 10000 characters.",
    ],
    [
      'a session timeout in the allowed range',
      { sessionTimeoutMs: 999 },
      'INVALID_SESSION_TIMEOUT: A session timeout of 999 ms is not within',
    ],
  ])('is refused without %s', (_what, without, refusal) => {
    expect(refusalOf(() => validateMember({ ...given, ...without }, config))).toContain(refusal);
  });
});

describe('a subscription', () => {
  it('may name thousands of topics, since Java clients match patterns themselves', () => {
    const topics = Array.from({ length: 5_000 }, (_, at) => `orders-of-customer-${at}`);
    expect(validateSubscription(subscription(topics)).topics).toHaveLength(5_000);
  });

  it('lists each topic once, and shares no memory with the message that it came in', () => {
    const userData = new Uint8Array([1, 2]);
    const kept = validateSubscription({ ...subscription([]), topics: ['b', 'a', 'b'], userData });
    userData.fill(0);
    expect([kept.topics, [...kept.userData]]).toEqual([
      ['a', 'b'],
      [1, 2],
    ]);
  });

  it.each([
    [
      'names',
      { topics: Array.from({ length: 21_000 }, (_, at) => `${at}`.padStart(200, 't')) },
      'INVALID_REQUEST: The names of the subscribed topics have 4200000 bytes, but the limit is 4194304. Use a pattern.',
    ],
    ['user data', { userData: new Uint8Array(65_537) }, 'INVALID_REQUEST: user_data can have at most 65536 bytes.'],
    ['a pattern', { pattern: '(' }, 'INVALID_REGULAR_EXPRESSION: '],
    ['an assignor', { assignor: 'nonsense' }, 'UNSUPPORTED_ASSIGNOR: '],
  ])('is refused with %s that it cannot accept', (_what, given, refusal) => {
    expect(refusalOf(() => validateSubscription({ ...subscription(['a']), ...given }))).toContain(refusal);
  });
});
