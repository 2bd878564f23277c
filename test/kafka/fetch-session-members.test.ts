/** Which partitions of a fetch session are the same, and that a session inherits nothing from the one before it. */
import { expect, it } from 'vitest';
import { FetchSessions, MAX_SESSION_PARTITIONS, type SessionPosition, type SessionRequest } from '../../src/kafka/fetch-session.ts';
import { ManualEnvironment } from '../broker/manual-environment.ts';

type Sessions = FetchSessions<SessionPosition>;

const named = (name: string, partition = 0) => ({ name, topicId: '', partition });
const withId = (topicId: string) => ({ name: '', topicId, partition: 0 });
const told = { errorCode: 0, lastStableOffset: 0, highWatermark: 1, logStartOffset: 0, mustRespond: false };
const fresh = (): Sessions => new FetchSessions(new ManualEnvironment());

/** Sends a request. Every partition is in the same state, so only those that the client has not heard of are `reported`. */
function ask(sessions: Sessions, request: Partial<SessionRequest<SessionPosition>>) {
  const { mustInclude, ...opened } = sessions.open({
    sessionId: 0,
    sessionEpoch: 0,
    positions: [],
    forgotten: [],
    byId: false,
    ...request,
  });
  return { ...opened, reported: opened.positions.filter((position) => mustInclude(position, told)) };
}

it.each([
  ['topic name', named('orders'), named('refunds'), false],
  ['topic id', withId('a'.repeat(32)), withId('b'.repeat(32)), true],
  ['number', named('orders', 0), named('orders', 1), false],
])('partitions that differ only in their %s are added, reported and forgotten separately', (_, one, other, byId) => {
  const sessions = fresh();
  const { sessionId } = ask(sessions, { positions: [one], byId });
  expect(ask(sessions, { sessionId, sessionEpoch: 1, positions: [other], byId })).toMatchObject({
    positions: [one, other],
    reported: [other],
  });
  expect(ask(sessions, { sessionId, sessionEpoch: 2, forgotten: [one], byId })).toMatchObject({ positions: [other], reported: [] });
  expect(ask(sessions, { sessionId, sessionEpoch: 3, positions: [one], byId })).toMatchObject({ reported: [one] });
});

const tooMany = Array.from({ length: MAX_SESSION_PARTITIONS }, (_, partition) => named('wide', partition));

it.each<[string, Partial<SessionRequest<SessionPosition>>]>([
  ['was still open', { sessionEpoch: 2 }],
  ['was closed', { sessionEpoch: -1 }],
  ['lost its last partition', { sessionEpoch: 2, forgotten: [named('old'), named('orders')] }],
  ['grew too large', { sessionEpoch: 2, positions: tooMany }],
])('a session behaves as on a new connection after one that %s', (_, last) => {
  for (const byId of [false, true]) {
    const used = fresh();
    const { sessionId: old } = ask(used, { positions: [named('old'), named('orders')] });
    ask(used, { sessionId: old, sessionEpoch: 1 });
    ask(used, { sessionId: old, ...last });
    const life = (sessions: Sessions) => {
      const first = ask(sessions, { positions: [named('new')], byId });
      const next = ask(sessions, { sessionId: first.sessionId, sessionEpoch: 1, positions: [named('orders')], byId });
      return [first, next].map(({ errorCode, positions, reported }) => ({ errorCode, positions, reported }));
    };
    const expected = life(fresh());
    expect(expected[1]).toEqual({ errorCode: 0, positions: [named('new'), named('orders')], reported: [named('orders')] });
    expect(life(used)).toEqual(expected);
  }
});

it('a request without a session leaves the open session as it was', () => {
  const sessions = fresh();
  const { sessionId } = ask(sessions, { positions: [named('orders')] });
  const apart = [named('orders'), named('refunds')];
  expect(ask(sessions, { sessionEpoch: -1, positions: apart })).toMatchObject({ sessionId: 0, reported: apart });
  expect(ask(sessions, { sessionId, sessionEpoch: 1 })).toMatchObject({ errorCode: 0, positions: [named('orders')], reported: [] });
});
