import { describe, expect, test } from 'vitest';
import type { ReplicaId } from '../../../src/base/ids.ts';
import { indexesOf, OneCore, proposalOfBytes, type ReadyOutput, sent } from './one-core.ts';
import { makeLog } from './script.ts';

const id = (number: number) => number as ReplicaId;
const TERMS = [1, 1, 2, 2, 2, 3, 3, 3];
const LOG = makeLog(TERMS);

/** Returns a leader whose entries 1 to 8 are in segments and no longer in memory. Entries below `firstIndex` are deleted. */
function leading(firstIndex = 1, options: ConstructorParameters<typeof OneCore>[0] = {}): OneCore {
  const hardState = { term: 3, vote: 0, commit: 8 } as const;
  const one = new OneCore({ terms: TERMS, hardState, maxWindowBytes: 0, ...options });
  one.settle();
  one.core.release(8, firstIndex);
  one.lead();
  one.acknowledge(3);
  return one;
}
/** Follower 2 reports that its log ends at `hintIndex`. */
const lags = (one: OneCore, hintIndex: number): ReadyOutput =>
  one.hear({ type: 'appendResponse', from: 2, rejected: true, rejectedIndex: 8, hintIndex, hintTerm: TERMS[hintIndex - 1] ?? 0 });

describe('a follower that needs entries that are no longer in memory', () => {
  test('gets them from segments: one page at first, and more once the logs are known to match', () => {
    const one = leading();
    expect(one.core.entriesBetween(8, 9)).toBeUndefined();
    const asked = lags(one, 4);
    expect(asked.reads).toEqual([{ to: 2, fromIndex: 5, maxBytes: 1000 }]);
    expect(sent(asked, 'append', 2)).toEqual([]);
    // Nothing else is read for this follower, or sent to it, until the read completes.
    one.core.propose([proposalOfBytes(0)]);
    expect(one.settle()).toMatchObject({ reads: [], messages: [{ to: 3 }] });
    one.core.supplyEntries(id(2), LOG.slice(4, 6));
    expect(sent(one.settle(), 'append', 2)).toMatchObject([{ prevIndex: 4, prevTerm: 2, commit: 9, entries: LOG.slice(4, 6) }]);
    expect(one.acknowledge(2, 6).reads).toEqual([{ to: 2, fromIndex: 7, maxBytes: 4000 }]);
    one.core.supplyEntries(id(2), LOG.slice(6));
    // The later entries come from memory.
    expect(sent(one.settle(), 'append', 2).map(({ entries }) => indexesOf(entries))).toEqual([
      [7, 8],
      [9, 10],
    ]);
  });

  test('gets a long read in appends of the usual size, up to the in-flight limit', () => {
    const one = leading(1, { maxAppendBytes: 100, maxInflightMessages: 2 });
    lags(one, 0);
    one.core.supplyEntries(id(2), LOG.slice(0, 1));
    one.settle();
    one.acknowledge(2, 1);
    one.core.supplyEntries(id(2), LOG.slice(1));
    expect(sent(one.settle(), 'append', 2).map(({ entries }) => indexesOf(entries))).toEqual([
      [2, 3],
      [4, 5],
    ]);
    expect(one.acknowledge(2, 3).reads).toMatchObject([{ fromIndex: 6, maxBytes: 4000 - 96 }]);
  });

  test('gets each entry of a long read exactly once', () => {
    const one = leading(1, { maxAppendBytes: 100, maxInflightMessages: 10 });
    lags(one, 0);
    one.core.supplyEntries(id(2), LOG.slice(0, 1));
    one.settle();
    one.acknowledge(2, 1);
    one.core.supplyEntries(id(2), LOG.slice(1));
    const appends = sent(one.settle(), 'append', 2).map(({ entries }) => indexesOf(entries));
    expect(appends).toEqual([[2, 3], [4, 5], [6, 7], [8], [9]]);
  });

  test('gets entries one by one if each exceeds the append size limit', () => {
    const one = leading(1, { maxAppendBytes: 40 });
    lags(one, 0);
    one.core.supplyEntries(id(2), LOG.slice(0, 1));
    one.settle();
    one.acknowledge(2, 1);
    one.core.supplyEntries(id(2), LOG.slice(1));
    expect(sent(one.settle(), 'append', 2).map(({ entries }) => indexesOf(entries))).toEqual([[2], [3], [4]]);
  });

  test('causes another read after an empty result, or after an election timeout without a result', () => {
    const one = leading();
    lags(one, 4);
    one.core.supplyEntries(id(2), []);
    expect(one.settle().reads).toMatchObject([{ fromIndex: 5 }]);
    const reads: number[] = [];
    for (let tick = 1; tick <= 25; tick++) {
      if (one.tick().reads.length > 0) reads.push(tick);
      one.hear({ type: 'heartbeatResponse', from: 3 });
    }
    expect(reads).toHaveLength(2);
    expect(reads[1]! - reads[0]!).toBe(10);
  });

  test('is not sent entries that do not match the requested read', () => {
    const one = leading();
    lags(one, 4);
    const foreign = makeLog([1, 1, 2, 2, 4]);
    for (const entries of [LOG.slice(5), LOG.slice(3, 5), [LOG[4]!, LOG[6]!], foreign.slice(4)]) {
      one.core.supplyEntries(id(2), entries);
      const asked = one.settle();
      expect(sent(asked, 'append', 2)).toEqual([]);
      expect(asked.reads).toMatchObject([{ fromIndex: 5 }]);
    }
    one.core.supplyEntries(id(9), LOG);
    expect(one.settle().messages).toEqual([]);
  });

  test('gets a snapshot if the entries are deleted, and only heartbeats meanwhile', () => {
    const one = leading(6);
    expect(lags(one, 2).snapshots).toEqual([{ to: 2 }]);
    one.core.propose([proposalOfBytes(0)]);
    expect(sent(one.settle(), 'append', 2)).toEqual([]);
    const later = one.tick(2);
    expect([sent(later, 'heartbeat', 2).length, later.snapshots]).toEqual([1, []]);
    expect(lags(one, 2).messages).toEqual([]);
    one.core.snapshotDone(id(2), 8);
    expect(sent(one.settle(), 'append', 2)).toMatchObject([{ prevIndex: 8, prevTerm: 3, entries: [{ index: 9 }, { index: 10 }] }]);
    one.core.snapshotDone(id(2), 3);
    expect(one.follower(2)).toMatchObject({ state: 'probe', nextIndex: 9 });
  });

  test('is offered a snapshot again some time after a failed transfer', () => {
    const one = leading(6);
    lags(one, 2);
    one.core.snapshotDone(id(2), undefined);
    expect(one.settle().snapshots).toEqual([]);
    const offers: number[] = [];
    for (let tick = 1; tick <= 25; tick++) {
      if (one.tick().snapshots.length > 0) offers.push(tick);
      one.hear({ type: 'heartbeatResponse', from: 3 });
    }
    expect(offers).toHaveLength(1);
  });

  test('needs no snapshot if it turns out to have enough entries', () => {
    const one = leading(6);
    lags(one, 2);
    expect(one.acknowledge(2, 4).messages).toEqual([]);
    expect(one.follower(2).state).toBe('snapshot');
    expect(one.acknowledge(2, 5).reads).toMatchObject([{ to: 2, fromIndex: 6 }]);
  });

  test("continues at the end of the log if the snapshot's index is beyond it", () => {
    const one = leading(6);
    lags(one, 2);
    one.core.snapshotDone(id(2), 99);
    expect(one.follower(2).nextIndex).toBe(10);
  });
});

describe('an entry that is in a segment', () => {
  const hardState = { term: 3, vote: 0, commit: 8 } as const;

  test("stays in a leader's memory, up to a limit, until every follower has it", () => {
    const one = new OneCore({ terms: TERMS, hardState, maxWindowBytes: 144 });
    one.settle();
    one.lead();
    one.acknowledge(3);
    expect(one.core.release(8, 1)).toEqual(LOG.slice(0, 6));
    one.acknowledge(2, 7);
    expect(one.core.release(8, 1)).toEqual([LOG[6]]);
    one.acknowledge(2);
    expect([one.core.release(8, 1), one.core.entriesBetween(9, 9)?.length]).toEqual([[LOG[7]], 1]);
  });

  test("leaves a follower's memory at once, but its chain hash stays until the group quiesces", () => {
    const one = new OneCore({ terms: TERMS, hardState });
    one.settle();
    expect([one.core.release(8, 1), one.core.release(8, 1), one.core.termAt(8)]).toEqual([LOG, [], 3]);
    const checks = LOG.map(({ index, chainHigh, chainLow }) => ({ index, chainHigh, chainLow }));
    const answerTo = (check: (typeof checks)[number]) =>
      sent(one.hear({ type: 'heartbeat', from: 2, commit: 8, check: { ...check, chainLow: 0 } }), 'heartbeatResponse')[0]?.check;
    expect(checks.map(answerTo)).toEqual(checks);
    one.hear({ type: 'heartbeat', from: 2, quiesce: true, commit: 8 });
    one.core.release(8, 1);
    expect(checks.slice(6).map(answerTo)).toEqual([undefined, checks[7]]);
  });

  test('stays while a message that carries it waits for the next Ready', () => {
    const one = new OneCore({ terms: TERMS, hardState });
    one.settle();
    one.tell({ type: 'pull', from: 2, prevIndex: 2, prevTerm: 1 });
    expect(one.core.release(8, 1)).toEqual([]);
    one.settle();
    expect(one.core.release(8, 1)).toEqual(LOG);
  });

  test('needs no snapshot on a replica that already has it, which marks it as committed', () => {
    const one = new OneCore({ terms: TERMS });
    expect([one.core.hasCommitted(5, 3), one.core.hasCommitted(9, 3), one.core.commitIndex]).toEqual([false, false, 0]);
    expect([one.core.hasCommitted(5, 2), one.core.commitIndex]).toEqual([true, 5]);
    expect([one.core.hasCommitted(2, 1), one.core.commitIndex]).toEqual([true, 5]);
    one.lead();
    expect([one.core.hasCommitted(8, 3), one.core.commitIndex]).toEqual([true, 5]);
  });
});

describe('a replica that pulls', () => {
  /** Replica 3, whose log is LOG, answers replica 2. */
  const source = (firstIndex: number, written = 8) => {
    const one = new OneCore({ id: id(3), terms: TERMS, hardState: { term: 3, vote: 0, commit: 8 }, maxAppendBytes: 150 });
    one.settle();
    one.core.release(written, firstIndex);
    return one;
  };
  const pull = (one: OneCore, prevIndex: number, prevTerm = TERMS[prevIndex - 1] ?? 0) =>
    one.hear({ type: 'pull', from: 2, prevIndex, prevTerm });

  test("gets a page from memory, and the end of the source's log", () => {
    const answer = {
      type: 'pullResponse',
      from: 3,
      to: 2,
      term: 3,
      prevIndex: 2,
      prevTerm: 1,
      entries: LOG.slice(2, 5),
      lastIndex: 8,
      lastTerm: 3,
    };
    expect(pull(source(1, 0), 2).messages).toEqual([answer]);
  });

  test('gets entries from segments exactly once, after the host has read them', () => {
    const one = source(1);
    expect(pull(one, 2)).toMatchObject({ messages: [], reads: [{ to: 2, fromIndex: 3, maxBytes: 150 }] });
    one.core.supplyEntries(id(4), LOG.slice(2, 4));
    expect(one.settle().messages).toEqual([]);
    one.core.supplyEntries(id(2), LOG.slice(2, 4));
    expect(sent(one.settle(), 'pullResponse')).toMatchObject([{ to: 2, prevIndex: 2, prevTerm: 1, entries: LOG.slice(2, 4) }]);
    one.core.supplyEntries(id(2), LOG.slice(2, 4));
    expect(one.settle().messages).toEqual([]);
    for (const wrong of [[], LOG.slice(3), makeLog([1, 1, 3]).slice(2)]) {
      pull(one, 2);
      one.core.supplyEntries(id(2), wrong);
      expect(one.settle().messages).toEqual([]);
    }
  });

  test('gets a snapshot if the entries are deleted, and nothing if the logs differ or there are no more', () => {
    expect(pull(source(5), 3)).toMatchObject({ messages: [], reads: [], snapshots: [{ to: 2 }] });
    expect(pull(source(5), 4).reads).toHaveLength(1);
    for (const [index, term] of [
      [4, 1],
      [8, 3],
      [9, 3],
    ] as const)
      expect(pull(source(1, 0), index, term)).toMatchObject({ messages: [], reads: [], snapshots: [] });
  });

  test('gets a response even with an older term, but not from a source that hears a leader', () => {
    const one = source(1, 0);
    expect(sent(one.hear({ type: 'pull', from: 2, term: 1 }), 'pullResponse')).toMatchObject([{ term: 3, prevIndex: 0 }]);
    one.hear({ type: 'heartbeat', from: 1 });
    expect(pull(one, 2).messages).toEqual([]);
  });

  test('appends each page without acknowledging it, and campaigns after the last one', () => {
    const one = new OneCore({ terms: [1, 1] });
    one.core.campaign();
    one.settle();
    for (const from of [2, 3]) one.hear({ type: 'voteResponse', from, pre: true, lastIndex: 5, lastTerm: 2 });
    expect(sent(one.tick(10), 'pull')).toMatchObject([{ to: 2, prevIndex: 0 }]);
    const page = (entries: typeof LOG, from = 2) => {
      const prevIndex = entries[0]!.index - 1;
      return one.hear({
        type: 'pullResponse',
        from,
        term: 2,
        prevIndex,
        prevTerm: TERMS[prevIndex - 1] ?? 0,
        entries,
        lastIndex: 5,
        lastTerm: 2,
      });
    };
    // Ignored: a response from a replica that was not asked, and one from a source that no longer has more entries.
    one.hear({ type: 'pullResponse', from: 2, entries: makeLog([1, 1, 1]), lastIndex: 9, lastTerm: 0 });
    expect([page(LOG.slice(0, 4), 3).messages, one.core.lastIndex]).toEqual([[], 2]);
    expect(page(LOG.slice(0, 4)).messages).toEqual([{ type: 'pull', from: 1, to: 2, term: 2, prevIndex: 4, prevTerm: 2 }]);
    const last = page(LOG.slice(4, 5));
    expect(last.messages.map(({ type }) => type)).toEqual(['vote', 'vote']);
    expect(sent(last, 'vote')).toMatchObject([{ pre: true, lastIndex: 5, lastTerm: 2 }, {}]);
    expect(one.state).toMatchObject({ lastIndex: 5, commitIndex: 0, role: 'preCandidate' });
  });

  test('truncates entries that the source lacks, but only in a newer term and never committed ones', () => {
    const pulling = (terms: readonly number[], commit: number) => {
      const one = new OneCore({ terms, hardState: { term: 3, vote: 0, commit } });
      one.core.campaign();
      one.settle();
      for (const from of [2, 3]) one.hear({ type: 'voteResponse', from, pre: true, lastIndex: 8, lastTerm: 3 });
      one.tick(10);
      return one;
    };
    const page = { type: 'pullResponse', from: 2, prevIndex: 2, prevTerm: 1, entries: LOG.slice(2), lastIndex: 8, lastTerm: 3 } as const;
    const follows = pulling([1, 1, 2], 0);
    follows.hear(page);
    expect(follows.state).toMatchObject({ lastIndex: 8, term: 3 });
    const differs = pulling([1, 1, 1, 1], 2);
    differs.hear(page);
    expect(differs.state).toMatchObject({ lastIndex: 8, term: 4 });
    const committed = pulling([1, 1, 1, 1], 3);
    committed.hear(page);
    expect(committed.state).toMatchObject({ lastIndex: 4, term: 3 });
    // The pull is obsolete once the replica has heard from a leader, voted or begun a campaign.
    const news: ((one: OneCore) => void)[] = [
      (one) => one.hear({ type: 'heartbeat', from: 3 }),
      (one) => {
        one.hear({ type: 'heartbeat', from: 3 });
        one.core.leaderUnreachable();
      },
      (one) => one.hear({ type: 'vote', from: 3, term: 4, lastIndex: 9, lastTerm: 3 }),
      (one) => one.core.campaign(),
    ];
    for (const hear of news) {
      const one = pulling([1, 1, 2], 0);
      hear(one);
      one.hear({ ...page, term: one.core.term });
      expect(one.core.lastIndex).toBe(3);
    }
  });
});
