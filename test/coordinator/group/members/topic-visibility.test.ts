import { expect, it } from 'vitest';
import type { TopicId } from '../../../../src/base/ids.ts';
import type { MemberConnection } from '../../../../src/coordinator/group/members/session.ts';
import { TopicVisibility } from '../../../../src/coordinator/group/members/topic-visibility.ts';
import type { Member } from '../../../../src/coordinator/group/state/image.ts';
import { partitionKey } from '../../../../src/coordinator/group/state/partition-key.ts';

const [orders, wages, refunds] = ['a', 'b', 'c'].map((digit) => digit.repeat(32)) as [TopicId, TopicId, TopicId];

it('a member that has not connected to a new coordinator keeps its topics, and gets the other visible topics when it returns', () => {
  const session = {};
  let connection: MemberConnection | undefined;
  const sight = new TopicVisibility({ sessionOf: () => session, connectionOf: () => connection, rights: () => 1 });
  const member = { memberId: 'one', target: new Set([partitionKey(orders, 0)]) } as unknown as Member;
  const matched = [orders, wages, refunds];
  expect(sight.visible('billing', member, matched)).toEqual([orders]);
  expect(sight.takeGain('billing')).toBe(false);
  connection = { maySee: (topicId) => topicId !== wages } as MemberConnection;
  expect(sight.visible('billing', member, matched)).toEqual([orders, refunds]);
  expect([sight.takeGain('billing'), sight.takeGain('billing')]).toEqual([true, false]);
});
