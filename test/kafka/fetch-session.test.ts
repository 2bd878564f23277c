import { expect, it } from 'vitest';
import { FetchSessions, MAX_SESSION_PARTITIONS, type SessionPosition, type SessionRequest } from '../../src/kafka/fetch-session.ts';
import { ManualEnvironment } from '../broker/manual-environment.ts';

const at = (partition: number, offset = 0) => ({ name: 'orders', topicId: '', partition, offset });
type Position = ReturnType<typeof at>;
type Sessions = FetchSessions<Position>;

const told = { errorCode: 0, lastStableOffset: 0, highWatermark: 1, logStartOffset: 0, mustRespond: false };

function request(sessionId: number, sessionEpoch: number, positions: readonly Position[], forgotten: readonly SessionPosition[] = []) {
  return { sessionId, sessionEpoch, positions, forgotten, byId: false } satisfies SessionRequest<Position>;
}

const open = () => new FetchSessions<Position>(new ManualEnvironment());

it("remembers a client's partitions, and applies additions, changes and removals", () => {
  const sessions = open();
  const { sessionId } = sessions.open(request(0, 0, [at(0), at(1)]));
  expect(sessionId).toBeGreaterThan(0);
  const next = sessions.open(request(sessionId, 1, [at(1, 7), at(2)], [at(0)]));
  expect(next).toMatchObject({ errorCode: 0, sessionId, positions: [at(1, 7), at(2)] });
  expect(sessions.open(request(sessionId, 2, [])).positions).toEqual([at(1, 7), at(2)]);
});

it('reports all partitions first and then only changes, and moves partitions with records to the end', () => {
  const sessions = open();
  const first = sessions.open(request(0, 0, [at(0), at(1)]));
  expect([at(0), at(1)].map((position) => first.mustInclude(position, told))).toEqual([true, true]);
  const second = sessions.open(request(first.sessionId, 1, []));
  expect(second.mustInclude(at(0), { ...told, mustRespond: true })).toBe(true);
  expect(second.mustInclude(at(1), told)).toBe(false);
  const third = sessions.open(request(first.sessionId, 2, []));
  expect(third.positions).toEqual([at(1), at(0)]);
  expect(third.mustInclude(at(1), { ...told, highWatermark: 2 })).toBe(true);
  expect(third.mustInclude(at(0), { ...told, errorCode: 6 })).toBe(true);
  const fourth = sessions.open(request(first.sessionId, 3, []));
  expect(fourth.mustInclude(at(0), told)).toBe(true);
  expect(fourth.mustInclude(at(0), { ...told, logStartOffset: 1 })).toBe(true);
  expect(fourth.mustInclude(at(0), { ...told, logStartOffset: 1, lastStableOffset: 1 })).toBe(true);
});

it('refuses an unknown session, a wrong epoch, and a switch from topic names to ids', () => {
  const sessions = open();
  expect(sessions.open(request(5, 1, [])).errorCode).toBe(70);
  expect(sessions.open(request(0, 1, [])).errorCode).toBe(70);
  const { sessionId } = sessions.open(request(0, 0, [at(0)]));
  expect(sessions.open(request(sessionId, 2, [])).errorCode).toBe(71);
  expect(sessions.open({ ...request(sessionId, 1, []), byId: true }).errorCode).toBe(106);
  expect(sessions.open(request(sessionId, 1, [])).errorCode).toBe(0);
});

it('ends when its last partition is removed or the client closes it, and is not created for too many partitions', () => {
  const sessions = open();
  const first = sessions.open(request(0, 0, [at(0)]));
  expect(sessions.open(request(first.sessionId, 1, [], [at(0)]))).toMatchObject({ errorCode: 0, sessionId: 0, positions: [] });
  const second = sessions.open(request(0, 0, [at(0)]));
  expect(sessions.open(request(second.sessionId, -1, [at(0)]))).toMatchObject({ sessionId: 0, positions: [at(0)] });
  expect(sessions.open(request(second.sessionId, 1, [])).errorCode).toBe(70);
  const many = Array.from({ length: MAX_SESSION_PARTITIONS + 1 }, (_, partition) => at(partition));
  expect(sessions.open(request(0, 0, many))).toMatchObject({ sessionId: 0, positions: many });
});

it('gives no session, or ends one that grows, once the sessions of all connections have too many partitions', () => {
  const slots = { used: 0, max: () => 3 };
  const [one, other] = [0, 1].map(() => new FetchSessions<Position>(new ManualEnvironment(), slots)) as [Sessions, Sessions];
  const { sessionId } = one.open(request(0, 0, [at(0), at(1)]));
  expect(other.open(request(0, 0, [at(0), at(1)]))).toMatchObject({ errorCode: 0, sessionId: 0, positions: [at(0), at(1)] });
  expect(other.open(request(0, 0, [at(0)])).sessionId).toBeGreaterThan(0);
  expect(one.open(request(sessionId, 1, [at(2)], [at(0)])).sessionId).toBe(sessionId);
  expect(one.open(request(sessionId, 2, [at(3)]))).toMatchObject({ errorCode: 0, sessionId: 0, positions: [at(1), at(2), at(3)] });
  other.end();
  expect(slots.used).toBe(0);
});
