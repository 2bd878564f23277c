import { describe, expect, test } from 'vitest';
import { FlotillaError } from '../../../../src/base/errors.ts';
import { type MemberConnection, MemberSession } from '../../../../src/coordinator/group/members/session.ts';
import type { Member } from '../../../../src/coordinator/group/state/image.ts';
import { type PartitionKey, partitionKey } from '../../../../src/coordinator/group/state/partition-key.ts';
import { uuid } from '../../../metadata/arbitrary.ts';
import { ManualEnvironment } from '../../../rsm/fakes.ts';
import { details } from '../fixtures.ts';

const [p0, p1] = [0, 1].map((number) => partitionKey(uuid(1), number)) as [PartitionKey, PartitionKey];

function member(epoch: number, target: readonly PartitionKey[], held: readonly PartitionKey[]): Member {
  const timeouts = { sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 5_000 };
  return { ...details('m', [], timeouts), epoch, target: new Set(target), held: new Map(held.map((key) => [key, 1])) };
}

function open(first: Member) {
  const environment = new ManualEnvironment();
  const told: Parameters<MemberConnection['sendUpdate']>[0][] = [];
  const gaveUp: string[] = [];
  const session = new MemberSession({ environment, member: first, onExpired: (why) => void gaveUp.push(why) });
  const ended: FlotillaError[] = [];
  const connection = {
    sendUpdate: (news: (typeof told)[number]) => void told.push(news),
    requestAssignment: () => undefined,
    end: (reason: FlotillaError) => void ended.push(reason),
  };
  session.connect(connection, first);
  return { environment, told, gaveUp, session, connection, ended };
}

describe('a member’s session', () => {
  test('does not release a partition because of a report about an earlier revision', () => {
    const { session, told } = open(member(1, [p0], [p0]));
    session.changed(member(2, [p0, p1], [p0, p1]));
    session.changed(member(2, [p0], [p0, p1]));
    expect(told.map(({ revision, assigned }) => [revision, assigned?.size])).toEqual([
      [1, 1],
      [2, 2],
      [3, 1],
    ]);
    // The member is about to read the revision that has p1, and will work on p1 until it reads the next one.
    expect(session.holds(1, new Set([p0]))).toEqual(new Set());
    expect(session.holds(3, new Set([p0]))).toEqual(new Set([p1]));
  });

  test('can release partitions one at a time', () => {
    const { session } = open(member(1, [p0, p1], [p0, p1]));
    session.changed(member(1, [], [p0, p1]));
    expect(session.holds(2, new Set([p1]))).toEqual(new Set([p0]));
    expect(session.holds(2, new Set())).toEqual(new Set([p1]));
    expect(session.holds(2, new Set())).toEqual(new Set());
  });

  test('sends only the epoch if nothing else changed, and nothing before the member has an epoch', () => {
    const { session, told } = open(member(0, [p0], []));
    expect(told).toEqual([]);
    expect(session.holds(0, new Set())).toEqual(new Set());
    session.changed(member(3, [p0], [p0]));
    session.changed(member(4, [p0], [p0]));
    expect(told).toEqual([
      { epoch: 3, revision: 1, assigned: new Set([p0]) },
      { epoch: 4, revision: 1, assigned: undefined },
    ]);
  });

  test('expires when the member is silent, and repeats the removal request until it succeeds', async () => {
    const { environment, gaveUp, session } = open(member(1, [p0], [p0]));
    await environment.advance(9_000);
    session.recordHeartbeat();
    await environment.advance(9_999);
    expect(gaveUp).toEqual([]);
    await environment.advance(2_001);
    expect(gaveUp).toEqual(Array(3).fill('no heartbeat for 10000 ms'));
  });

  test('is disconnected if it does not release partitions in time, and keeps them until it rejoins or expires', async () => {
    const { environment, gaveUp, session, ended, connection } = open(member(1, [p0, p1], [p0, p1]));
    session.changed(member(1, [p0], [p0, p1]));
    await environment.advance(4_000);
    session.recordHeartbeat();
    expect(ended).toEqual([]);
    await environment.advance(1_000);
    expect(ended).toMatchObject([{ code: 'UNKNOWN_MEMBER_ID', message: expect.stringContaining('within 5000 ms') }]);
    expect([session.isExpelled, session.isConnected, gaveUp]).toEqual([true, false, []]);
    // Its last message came after 4 seconds.
    await environment.advance(8_999);
    expect(gaveUp).toEqual([]);
    await environment.advance(1);
    expect(gaveUp).toHaveLength(1);
    session.connect(connection, member(0, [p0], []));
    expect(session.isExpelled).toBe(false);
  });

  test('never expires while heartbeats arrive', async () => {
    const { environment, gaveUp, session } = open(member(1, [p0], [p0]));
    for (let round = 0; round < 20; round++) {
      await environment.advance(9_999);
      session.recordHeartbeat();
    }
    expect(gaveUp).toEqual([]);
  });

  test('uses the newest timeout, even if it is shorter', async () => {
    const { environment, gaveUp, session } = open(member(1, [p0], [p0]));
    session.changed({ ...member(1, [p0], [p0]), sessionTimeoutMs: 2_000 });
    await environment.advance(1_999);
    expect(gaveUp).toEqual([]);
    await environment.advance(1);
    expect(gaveUp).toEqual(['no heartbeat for 2000 ms']);
  });

  test('counts the release timeout from the first revocation, not from the latest', async () => {
    const { environment, session, ended } = open(member(1, [p0, p1], [p0, p1]));
    session.changed(member(1, [p0], [p0, p1]));
    await environment.advance(4_000);
    session.recordHeartbeat();
    session.changed(member(1, [], [p0, p1]));
    await environment.advance(999);
    expect(ended).toEqual([]);
    await environment.advance(1);
    expect(ended).toHaveLength(1);
  });

  test('stays if it releases partitions in time, and gets the full timeout for the next revocation', async () => {
    const { environment, session, ended } = open(member(1, [p0, p1], [p0, p1]));
    for (const [revision, target] of [[p0], [p0, p1], []].entries()) {
      session.changed(member(1, target, [p0, p1]));
      await environment.advance(4_000);
      session.recordHeartbeat();
      session.holds(revision + 2, new Set(target));
      await environment.advance(4_000);
      session.recordHeartbeat();
    }
    expect(ended).toEqual([]);
  });

  test('resends the whole assignment on a new stream, and ignores the end of the old stream', () => {
    const { session, connection, told } = open(member(2, [p0], [p0]));
    const next: typeof told = [];
    const other = { ...connection, sendUpdate: (news: (typeof told)[number]) => void next.push(news) };
    session.connect(other, member(2, [p0], [p0]));
    expect(next).toEqual([{ epoch: 2, revision: 1, assigned: new Set([p0]) }]);
    session.disconnected(connection);
    expect([session.isConnected, session.connection]).toEqual([true, other]);
    session.disconnected(other);
    session.changed(member(3, [p0, p1], [p0, p1]));
    expect([session.isConnected, told.length, next.length]).toEqual([false, 1, 1]);
  });

  test('gets a full timeout when the member opens a new stream', async () => {
    const { environment, session, connection, gaveUp } = open(member(1, [p0], [p0]));
    await environment.advance(9_000);
    session.connect(connection, member(1, [p0], [p0]));
    await environment.advance(9_999);
    expect(gaveUp).toEqual([]);
  });

  test('sends nothing if nothing changed', () => {
    const { session, told } = open(member(1, [p0], [p0]));
    session.changed(member(1, [p0], [p0]));
    expect(told).toHaveLength(1);
  });

  test('sends the new partitions even if their number is unchanged', () => {
    const { session, told } = open(member(1, [p0], [p0]));
    session.changed(member(2, [p1], [p0, p1]));
    expect(told.at(-1)).toEqual({ epoch: 2, revision: 2, assigned: new Set([p1]) });
    session.changed(member(3, [p0, p1], [p0, p1]));
    const p2 = partitionKey(uuid(1), 2);
    session.changed(member(4, [p1, p2], [p1, p2]));
    expect(told.at(-1)).toEqual({ epoch: 4, revision: 4, assigned: new Set([p1, p2]) });
  });

  test('is disconnected when its offsets are reset', () => {
    const { session, ended, told } = open(member(2, [p0], [p0]));
    session.changed(member(0, [p0], [p0]));
    expect(ended).toMatchObject([
      { code: 'UNKNOWN_MEMBER_ID', message: 'Member m was removed from its group because its offsets were reset. Join again.' },
    ]);
    expect([session.isExpelled, session.isConnected, told.length]).toEqual([true, false, 1]);
  });

  test('reports the reason once when it ends, and leaves no timers', async () => {
    const { environment, gaveUp, session, ended } = open(member(1, [p0], [p0]));
    const reason = new FlotillaError('NOT_COORDINATOR', 'gone');
    session.end(reason);
    session.end(reason);
    await environment.advance(100_000);
    expect([gaveUp, ended, environment.timers]).toEqual([[], [reason], 0]);
  });
});
