import { describe, expect, test } from 'vitest';
import type { ReplicaId } from '../../../src/base/ids.ts';
import { entryOf } from '../../../src/entry/codec.ts';
import { proposalOf } from '../../../src/entry/configuration.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import type { LogCheck } from '../../../src/raft/core/types.ts';
import { configurationOf } from '../../sim/core/simulated-replica.ts';
import { OneCore, type ReadyOutput, sent } from './one-core.ts';
import { makeLog } from './script.ts';

/** Follows replica 2 in term 3. */
const following = (terms: readonly number[], commit = 0) => new OneCore({ terms, hardState: { term: 3, vote: 0, commit } });
const answersTo = (asked: ReadyOutput) =>
  sent(asked, 'appendResponse').map(({ rejected, matchIndex, rejectedIndex, hintIndex, hintTerm }) =>
    rejected ? { rejectedIndex, hintIndex, hintTerm } : { matchIndex },
  );
const termsOf = ({ core }: OneCore) => Array.from({ length: core.lastIndex }, (_, at) => core.termAt(at + 1));
const checkOf = ({ index, chainHigh, chainLow }: Entry): LogCheck => ({ index, chainHigh, chainLow });

describe('entries from a leader', () => {
  const leaders = makeLog([1, 1, 2, 3, 3]);
  const append = (one: OneCore, prevIndex: number, to: number, commit = 0, log = leaders) =>
    one.hear({ type: 'append', from: 2, prevIndex, prevTerm: log[prevIndex - 1]?.term ?? 0, commit, entries: log.slice(prevIndex, to) });

  test.each([
    ['are appended if they continue the log', [1, 1], 2, 5, [{ matchIndex: 5 }], [1, 1, 2, 3, 3]],
    ['are acknowledged if they are already in the log', [1, 1, 2, 3, 3], 0, 2, [{ matchIndex: 2 }], [1, 1, 2, 3, 3]],
    ['are appended if they overlap with the log', [1, 1, 2], 1, 4, [{ matchIndex: 4 }], [1, 1, 2, 3]],
    ['replace conflicting entries', [1, 1, 1, 1, 1, 1], 1, 4, [{ matchIndex: 4 }], [1, 1, 2, 3]],
    ['are acknowledged if the append is empty', [1, 1, 2, 3], 3, 3, [{ matchIndex: 3 }], [1, 1, 2, 3]],
    ['are rejected if they leave a gap', [1, 1], 3, 5, [{ rejectedIndex: 3, hintIndex: 2, hintTerm: 1 }], [1, 1]],
    [
      'are rejected if the preceding entry has an older term here',
      [1, 1, 1, 1],
      3,
      5,
      [{ rejectedIndex: 3, hintIndex: 3, hintTerm: 1 }],
      [1, 1, 1, 1],
    ],
    [
      'are rejected if the preceding entry has a newer term here',
      [1, 2, 2, 2],
      2,
      5,
      [{ rejectedIndex: 2, hintIndex: 1, hintTerm: 1 }],
      [1, 2, 2, 2],
    ],
  ])('%s', (_what, terms, from, to, answers, after) => {
    const one = following(terms);
    expect(answersTo(append(one, from, to))).toEqual(answers);
    expect(termsOf(one)).toEqual(after);
  });

  test("commit up to the lower of their last index and the leader's commit index, and never backwards", () => {
    const one = following([1, 1, 2, 3, 3]);
    for (const [prevIndex, to, commit, committed] of [
      [0, 2, 5, 2],
      [2, 4, 3, 3],
      [2, 4, 1, 3],
      [4, 5, 9, 5],
    ] as const) {
      append(one, prevIndex, to, commit);
      expect(one.core.commitIndex).toBe(committed);
    }
  });

  test('that no valid leader could have sent change nothing and get no response', () => {
    const one = following([1, 1]);
    const config = entryOf({ ...proposalOf(configurationOf(3)), payload: new Uint8Array([7]) }, 3, leaders[1]!);
    for (const entries of [[leaders[3]!], [leaders[2]!, leaders[4]!], makeLog([1, 1, 4]).slice(2), [config]]) {
      expect(one.hear({ type: 'append', from: 2, prevIndex: 2, prevTerm: 1, entries }).messages).toEqual([]);
    }
    expect(one.hear({ type: 'append', from: 2, prevIndex: 2, prevTerm: 4 }).messages).toEqual([]);
    expect(one.hear({ type: 'append', from: 2, prevIndex: 3, prevTerm: 3, entries: [{ ...leaders[3]!, term: 2 }] }).messages).toEqual([]);
    expect(termsOf(one)).toEqual([1, 1]);
  });

  test('apply a configuration at once, and revert it when they are truncated', () => {
    const one = following([1, 1]);
    const entry = entryOf(proposalOf(configurationOf(5)), 3, leaders[1]!);
    one.hear({ type: 'append', from: 2, prevIndex: 2, prevTerm: 1, entries: [entry] });
    expect([one.core.configuration, one.core.configurationIndex]).toEqual([configurationOf(5), 3]);
    one.hear({ type: 'append', from: 3, term: 4, prevIndex: 2, prevTerm: 1, entries: makeLog([1, 1, 4]).slice(2) });
    expect([one.core.configuration, one.core.configurationIndex]).toEqual([configurationOf(3), 0]);
  });

  test('that are older than the entries in memory are assumed to match', () => {
    const hardState = { term: 3, vote: 0, commit: 4 } as const;
    const log = {
      base: leaders[3]!,
      tail: [leaders[4]!],
      terms: [
        { term: 2, index: 3 },
        { term: 3, index: 4 },
      ],
      firstReplicableIndex: 4,
    };
    const one = new OneCore({ hardState, log });
    expect(append(one, 1, 2, 3).messages).toEqual([]);
    expect(answersTo(append(one, 1, 2, 4))).toEqual([{ matchIndex: 4 }]);
    expect(answersTo(append(one, 3, 5))).toEqual([{ matchIndex: 5 }]);
  });

  test('that do not continue this log are refused, and the leader is told where the logs diverge', () => {
    const other = makeLog([1, 1, 2, 3, 3]).map((entry) => ({ ...entry, chainLow: entry.chainLow ^ 1 }));
    const one = following([1, 1, 2]);
    expect(one.hear({ type: 'append', from: 2, prevIndex: 3, prevTerm: 2, entries: other.slice(3) }).messages).toEqual([]);
    expect(one.state).toMatchObject({ divergedIndex: 4, lastIndex: 3, damage: undefined });
    const answer = sent(one.hear({ type: 'heartbeat', from: 2 }), 'heartbeatResponse');
    expect(answer).toMatchObject([{ check: checkOf(leaders[2]!) }]);
    // The mismatch does not count in another term, and a matching append then clears it.
    expect(sent(one.hear({ type: 'heartbeat', from: 3, term: 4 }), 'heartbeatResponse')).toMatchObject([{ check: undefined }]);
    one.hear({ type: 'append', from: 3, prevIndex: 3, prevTerm: 2, entries: leaders.slice(3, 4) });
    expect(one.state).toMatchObject({ divergedIndex: 0, lastIndex: 4 });
  });

  test.each<[string, (entry: Entry) => Entry]>([
    ['first half of the chain hash', (entry) => ({ ...entry, chainHigh: entry.chainHigh ^ 1 })],
    ['second half of the chain hash', (entry) => ({ ...entry, chainLow: entry.chainLow ^ 1 })],
    ['offset', (entry) => ({ ...entry, nextOffset: entry.nextOffset + 1 })],
  ])('are refused with a different %s', (_what, change) => {
    const one = following([1, 1]);
    one.hear({ type: 'append', from: 2, prevIndex: 2, prevTerm: 1, entries: [change(leaders[2]!)] });
    expect(one.state).toMatchObject({ divergedIndex: 3, lastIndex: 2 });
  });

  test.each(['chainHigh', 'chainLow'] as const)('are not acknowledged if this log has their terms and a different %s', (half) => {
    const other = leaders.map((entry) => (entry.index < 4 ? entry : { ...entry, [half]: entry[half] ^ 1 }));
    const one = following([1, 1, 2, 3, 3]);
    expect(append(one, 2, 4, 4, other).messages).toEqual([]);
    // An empty append has no chain, so the follower has to remember the difference.
    expect(append(one, 4, 4, 4, other).messages).toEqual([]);
    expect(one.state).toMatchObject({ divergedIndex: 5, lastIndex: 5, commitIndex: 0 });
    // The leader can compare the logs at an entry that differs.
    expect(sent(one.hear({ type: 'heartbeat', from: 2 }), 'heartbeatResponse')).toMatchObject([{ check: checkOf(leaders[3]!) }]);
    expect(answersTo(append(one, 1, 3, 0, other))).toEqual([{ matchIndex: 3 }]);
  });

  test('that cannot be compared any more are acknowledged only if that cannot commit them', () => {
    const terms = leaders.slice(1, 4).map(({ term, index }) => ({ term, index }));
    const one = new OneCore({
      hardState: { term: 3, vote: 0, commit: 5 },
      log: { base: leaders[4]!, tail: [], terms, firstReplicableIndex: 3 },
    });
    expect(append(one, 3, 4, 3).messages).toEqual([]);
    expect(answersTo(append(one, 3, 4, 4))).toEqual([{ matchIndex: 4 }]);
    // An entry of an earlier term never commits by counting.
    expect(answersTo(append(one, 2, 3, 0))).toEqual([{ matchIndex: 3 }]);
  });

  test('that keep mismatching mark this replica as damaged once the leader has committed them', () => {
    const other = makeLog([1, 1, 3]).map((entry) => ({ ...entry, chainLow: entry.chainLow ^ 1 }));
    const send = (one: OneCore, commit: number) =>
      one.hear({ type: 'append', from: 2, prevIndex: 2, prevTerm: 1, commit, entries: other.slice(2) });
    const one = following([1, 1]);
    for (let i = 0; i < 50; i++) send(one, 2);
    expect(one.core.damage).toBeUndefined();
    send(one, 3);
    expect(one.core.damage).toMatchObject({ index: 2 });
    // Until then the two logs can be compared, which takes a few heartbeats.
    const early = following([1, 1]);
    for (let i = 1; i < 20; i++) {
      send(early, 3);
      expect(early.core.damage).toBeUndefined();
    }
    send(early, 3);
    expect(early.core.damage).toBeDefined();
    // An entry that is committed here cannot differ on the leader.
    const committed = following([1, 1, 1], 3);
    append(committed, 2, 4, 4);
    expect(committed.core.damage).toMatchObject({ index: 3 });
  });

  test('that would replace committed ones are refused, and their leader gets no vote until another is followed', () => {
    const one = following([1, 1, 1], 3);
    append(one, 2, 3);
    expect(one.state).toMatchObject({ divergedIndex: 3, commitIndex: 3, damage: undefined });
    const grants = (from: number, term: number) =>
      sent(one.hear({ type: 'vote', from, term, transfer: true, lastIndex: 9, lastTerm: 3 }), 'voteResponse').map(({ granted }) => granted);
    expect([grants(2, 4), grants(3, 4), grants(2, 5)]).toEqual([[false], [true], [false]]);
    one.hear({ type: 'append', from: 3, term: 6, prevIndex: 3, prevTerm: 1 });
    expect(grants(2, 7)).toEqual([true]);
  });
});

describe('a follower that gets a heartbeat', () => {
  const log = makeLog([1, 2]);

  test('confirms the requested read, and advances its commit index', () => {
    const one = following([1, 2]);
    expect(one.hear({ type: 'heartbeat', from: 2, readContext: 7, commit: 1 }).messages).toEqual([
      { type: 'heartbeatResponse', from: 1, to: 2, term: 3, readContext: 7, awake: false, check: undefined },
    ]);
    expect(one.core.commitIndex).toBe(1);
  });

  test('returns its chain hash at the requested index, if it knows it', () => {
    const one = following([1, 2]);
    const asks = (index: number) =>
      sent(one.hear({ type: 'heartbeat', from: 2, check: { index, chainHigh: 1, chainLow: 1 } }), 'heartbeatResponse');
    expect(asks(1)).toMatchObject([{ check: checkOf(log[0]!) }]);
    expect(asks(2)).toMatchObject([{ check: checkOf(log[1]!) }]);
    expect([asks(0)[0]?.check, asks(3)[0]?.check]).toEqual([undefined, undefined]);
  });

  test("quiesces without responding, but only if all the leader's entries are committed and durable here", () => {
    const last = { type: 'heartbeat', from: 2, quiesce: true } as const;
    const one = following([1, 2]);
    expect([one.hear({ ...last, commit: 2 }).messages, one.core.quiesced]).toEqual([[], true]);
    // Late messages leave the replica quiesced. New information wakes it.
    one.hear({ ...last, commit: 2 });
    one.hear({ type: 'heartbeatResponse', from: 3 });
    expect([one.core.quiesced, one.tick(100).messages]).toEqual([true, []]);
    one.hear({ type: 'heartbeatResponse', from: 3, awake: true });
    expect(one.core.quiesced).toBe(false);
    const newer = following([1, 2]);
    newer.hear({ ...last, commit: 2 });
    newer.hear({ ...last, from: 3, term: 4, commit: 2 });
    expect(newer.state).toMatchObject({ quiesced: true, leader: 3, term: 4 });
    const behind = following([1, 2]);
    expect([sent(behind.hear({ ...last, commit: 1 }), 'heartbeatResponse'), behind.core.quiesced]).toMatchObject([
      [{ awake: true }],
      false,
    ]);
    const differs = following([1, 2]);
    const check = { ...checkOf(log[1]!), chainLow: 1 };
    expect([sent(differs.hear({ ...last, commit: 2, check }), 'heartbeatResponse').length, differs.core.quiesced]).toEqual([1, false]);
    const slow = following([1]);
    slow.tell({ type: 'append', from: 2, prevIndex: 1, prevTerm: 1, commit: 2, entries: log.slice(1) });
    while (slow.core.hasReady()) slow.core.ready();
    slow.tell({ ...last, commit: 2 });
    expect(slow.state).toMatchObject({ quiesced: false, commitIndex: 2, durableIndex: 1, damage: undefined });
  });

  test('never campaigns while quiesced, and reports waking up unless the leader woke it', () => {
    const quiescent = () => {
      const one = following([1, 2]);
      one.hear({ type: 'heartbeat', from: 2, quiesce: true, commit: 2 });
      return one;
    };
    const one = quiescent();
    one.core.wake();
    expect(sent(one.settle(), 'heartbeatResponse')).toMatchObject([{ to: 2, awake: true, readContext: 0 }]);
    one.core.wake();
    expect(one.settle().messages).toEqual([]);
    expect([one.tick(9).messages, sent(one.tick(), 'vote').length]).toEqual([[], 2]);
    expect(sent(quiescent().hear({ type: 'append', from: 2, prevIndex: 2, prevTerm: 2 }), 'heartbeatResponse')).toEqual([]);
    const bereft = quiescent();
    bereft.core.leaderUnreachable();
    expect([bereft.settle().messages, sent(bereft.tick(), 'vote').length]).toEqual([[], 2]);
  });
});

describe('a damaged log', () => {
  const own = makeLog([1, 2]);

  test('takes its replica out of the group if a majority has a different entry', () => {
    const differs = { ...checkOf(own[1]!), chainHigh: 5 };
    const one = following([1, 2]);
    one.hear({ type: 'heartbeat', from: 2, check: differs });
    one.hear({ type: 'heartbeat', from: 2, check: checkOf(own[1]!), verdict: true });
    expect(one.core.damage).toBeUndefined();
    one.hear({ type: 'heartbeat', from: 2, check: differs, verdict: true });
    expect(one.state).toMatchObject({ damage: differs, role: 'follower', leader: 0 });
    expect([one.tick(100).messages, one.hear({ type: 'vote', from: 3, term: 9, lastIndex: 9, lastTerm: 9 }).messages]).toEqual([[], []]);
    one.core.campaign();
    expect([one.core.hasReady(), one.core.term]).toEqual([false, 3]);
  });

  test('is detected when an acknowledged entry is missing', () => {
    const one = following([1, 2]);
    expect(one.hear({ type: 'heartbeat', from: 2, commit: 3 }).messages).toEqual([]);
    expect(one.core.damage).toMatchObject({ index: 3 });
  });

  test('is identified by comparison with a majority of the voters', () => {
    const one = new OneCore({ voters: 5, terms: [1, 2] });
    one.lead();
    for (const from of [2, 3, 4, 5]) one.acknowledge(from);
    const checks: LogCheck[] = [];
    for (let tick = 1; tick <= 40; tick++) {
      for (const { check } of sent(one.tick(), 'heartbeat', 2)) if (check !== undefined) checks.push(check);
      for (const from of [2, 3, 4, 5]) one.hear({ type: 'heartbeatResponse', from });
    }
    // One heartbeat in ten carries a check, and heartbeats are sent every second tick.
    expect(checks).toEqual(new Array(2).fill(checkOf(one.core.entriesBetween(3, 3)![0]!)));
    const check = checks[0]!;
    const other = { ...check, chainLow: check.chainLow ^ 1 };
    const verdicts = () => sent(one.tick(2), 'heartbeat').map(({ to, check, verdict }) => ({ to, check, verdict }));
    one.hear({ type: 'heartbeatResponse', from: 2, check: other });
    // It is not yet known which log is right, so all followers are asked again.
    expect(verdicts()).toEqual([2, 3, 4, 5].map((to) => ({ to, check, verdict: false })));
    one.hear({ type: 'heartbeatResponse', from: 3, check });
    one.hear({ type: 'heartbeatResponse', from: 4, check });
    expect(verdicts()).toEqual([{ to: 2, check, verdict: true }, ...[3, 4, 5].map((to) => ({ to, check: undefined, verdict: false }))]);
    expect(one.core.progress().map(({ damaged }) => damaged)).toEqual([true, false, false, false]);
    // From then on, its entries do not count.
    one.core.propose([{ kind: EntryKind.batch, payload: new Uint8Array(0), recordCount: 0, payloadChecksum: 0 }]);
    one.settle();
    for (const from of [2, 3]) one.acknowledge(from);
    expect(one.core.commitIndex).toBe(3);
    one.acknowledge(4);
    expect(one.core.commitIndex).toBe(4);
    expect(one.core.transferLeadership(2 as ReplicaId)).toBe(false);
  });

  test('is investigated at the index where a follower reports a mismatch', () => {
    const one = new OneCore({ voters: 5, terms: [1, 2] });
    one.lead();
    for (const from of [2, 3, 4, 5]) one.acknowledge(from);
    const asked = () => sent(one.tick(2), 'heartbeat', 3).map(({ check }) => check);
    const differs = { ...checkOf(own[1]!), chainLow: 1 };
    // A check that matches, or that names an unknown entry, starts no investigation.
    for (const check of [checkOf(own[0]!), { ...differs, index: 9 }]) one.hear({ type: 'heartbeatResponse', from: 2, check });
    expect(asked()).toEqual([undefined]);
    one.hear({ type: 'heartbeatResponse', from: 2, check: differs });
    expect(asked()).toEqual([checkOf(own[1]!)]);
    // Only one mismatch is investigated at a time.
    one.hear({ type: 'heartbeatResponse', from: 4, check: { ...checkOf(own[0]!), chainLow: 1 } });
    expect(asked()).toEqual([checkOf(own[1]!)]);
    for (const from of [3, 5]) one.hear({ type: 'heartbeatResponse', from, check: checkOf(own[1]!) });
    expect([2, 3, 4, 5].map((from) => one.follower(from).damaged)).toEqual([true, false, false, false]);
    // After it restarts with an empty log, it is no longer marked as damaged.
    one.hear({ type: 'appendResponse', from: 2, probation: 3 });
    expect(one.follower(2)).toMatchObject({ damaged: false, probation: 3 });
    expect(sent(one.tick(2), 'heartbeat', 2)).toMatchObject([{ verdict: false }]);
  });

  test('on the leader makes it step down', () => {
    const one = new OneCore({ terms: [1, 2] });
    one.lead();
    for (const from of [2, 3]) one.acknowledge(from);
    const other = { index: 3, chainHigh: 1, chainLow: 2 };
    for (const from of [2, 3]) {
      expect(one.core.role).toBe('leader');
      one.hear({ type: 'heartbeatResponse', from, check: other });
    }
    expect(one.state).toMatchObject({ role: 'follower', damage: other });
    expect(one.tick(100).messages).toEqual([]);
  });
});
