import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { ReplicaId } from '../../../src/base/ids.ts';
import { LOG_ORIGIN } from '../../../src/entry/chain.ts';
import { entryOf, entrySize } from '../../../src/entry/codec.ts';
import { proposalOf } from '../../../src/entry/configuration.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import type { TermStart } from '../../../src/entry/types.ts';
import { RaftLog } from '../../../src/raft/core/log.ts';
import { configurationOf, memberOf } from '../../sim/core/simulated-replica.ts';

/** The operations on a log. `n` gives the distance or the amount. */
const STEPS = [
  'append',
  'append',
  'append',
  'newTerm',
  'members',
  'truncate',
  'commit',
  'commit',
  'hand',
  'sync',
  'surface',
  'release',
  'drain',
  'drain',
  'restart',
];
const steps = fc.array(fc.record({ what: fc.constantFrom(...STEPS), n: fc.nat(12) }), { minLength: 10, maxLength: 40, size: 'max' });

const bytesOf = (entries: readonly Entry[]) => entries.reduce((sum, entry) => sum + entrySize(entry), 0);

/** A log and a simple model of it, which has all entries and each progress index. */
class TwoLogs {
  log = new RaftLog({ base: LOG_ORIGIN, tail: [], terms: [], firstReplicableIndex: 1 }, 0, { index: 0, configuration: configurationOf(3) });
  entries: Entry[] = [];
  /** The entries that were given to the write-ahead log. */
  disk: Entry[] = [];
  term = 1;
  commit = 0;
  durable = 0;
  surfaced = 0;
  /** Dropped from memory. */
  dropped = 0;

  do(what: string, n: number): void {
    const { log, entries } = this;
    if (what === 'append') for (let i = 0; i <= n; i++) this.#append(new Uint8Array((i * 7) % 20));
    else if (what === 'newTerm') this.term += 1 + n;
    else if (what === 'members') {
      const configuration = { ...configurationOf(1 + (n % 3)), learners: [memberOf(9)] };
      this.#push(entryOf(proposalOf(configuration), this.term, this.#last));
    } else if (what === 'truncate') {
      const index = Math.max(this.commit, entries.length - n);
      log.truncateTo(index);
      entries.length = index;
      this.durable = Math.min(this.durable, index);
    } else if (what === 'commit') {
      this.commit = Math.min(entries.length, this.commit + n);
      log.commitTo(this.commit);
    } else if (what === 'hand') {
      expect(log.hasNextUnstable || this.disk.length === entries.length).toBe(true);
      const unit = log.takeUnstable();
      if (unit.truncateTo !== undefined) this.disk.length = Math.min(this.disk.length, unit.truncateTo);
      this.disk.push(...unit.entries);
      expect(this.disk).toEqual(entries);
      expect(log.hasNextUnstable).toBe(false);
    } else if (what === 'sync') {
      const handed = this.disk.findIndex((entry, at) => entry !== entries[at]);
      const index = Math.max(0, Math.min(handed === -1 ? this.disk.length : handed, entries.length) - n);
      log.durableTo(index);
      this.durable = Math.max(this.durable, index);
    } else if (what === 'surface') {
      expect(log.hasNextCommitted).toBe(this.surfaced < this.commit);
      expect(log.takeCommitted()).toEqual(entries.slice(this.surfaced, this.commit));
      this.surfaced = this.commit;
    } else if (what === 'release') this.#release(n);
    else if (what === 'drain') this.#drain(n);
    else this.#restart(n);
  }

  get #last() {
    return this.entries.at(-1) ?? LOG_ORIGIN;
  }
  #append(payload: Uint8Array): void {
    this.#push(entryOf({ kind: EntryKind.batch, payload, recordCount: 1, payloadChecksum: payload.length }, this.term, this.#last));
  }
  #push(entry: Entry): void {
    this.log.append(entry);
    this.entries.push(entry);
  }

  /** An entry can leave memory only after these steps, which chance seldom puts in a row. */
  #drain(n: number): void {
    this.do('commit', this.entries.length);
    for (const what of ['hand', 'sync', 'surface']) this.do(what, 0);
    this.#release(n);
  }

  /** Checks that no more entries leave memory than necessary, and only applied and durable ones. */
  #release(n: number): void {
    const { log, entries } = this;
    const keep = n * 60;
    const may = Math.min(this.commit, this.surfaced, this.durable, entries.length - n);
    const released = log.release(entries.length - n, 1, keep);
    const dropped = log.firstWindowIndex - 1;
    expect(released).toEqual(entries.slice(this.dropped, dropped));
    this.#allowed = Math.max(this.#allowed, may);
    if (dropped > this.dropped) {
      expect(dropped).toBeLessThanOrEqual(this.#allowed);
      expect(bytesOf(entries.slice(dropped - 1))).toBeGreaterThan(keep);
    }
    if (bytesOf(entries.slice(dropped)) > keep) expect(dropped).toBeGreaterThanOrEqual(this.#allowed);
    this.dropped = dropped;
  }
  /** The entries up to here are in segments, and were released earlier. */
  #allowed = 0;

  /** Restarts with all but the last few committed entries in segments. */
  #restart(n: number): void {
    const { entries } = this;
    const at = Math.max(0, this.commit - n);
    const terms: TermStart[] = [];
    for (const { term, index } of entries.slice(0, at)) if (terms.at(-1)?.term !== term) terms.push({ term, index });
    const initial = { base: entries[at - 1] ?? LOG_ORIGIN, tail: entries.slice(at), terms, firstReplicableIndex: 1 };
    this.log = new RaftLog(initial, this.commit, this.configurationAt(at));
    Object.assign(this, { disk: [...entries], durable: entries.length, surfaced: at, dropped: at });
    this.#allowed = at;
  }

  configurationAt(index: number) {
    const entry = this.entries.slice(0, index).findLast(({ kind }) => kind === EntryKind.config);
    const voters = entry === undefined ? 3 : ((entry.payload[1] as number) ?? 0);
    const learners = entry === undefined ? [] : [memberOf(9)];
    return { index: entry?.index ?? 0, configuration: { ...configurationOf(voters), learners } };
  }

  check(): void {
    const { log, entries, commit, durable } = this;
    const last = entries.length;
    expect([log.lastIndex, log.lastTerm, log.commitIndex, log.durableIndex]).toEqual([last, this.#last.term, commit, durable]);
    expect(log.last).toMatchObject({ nextOffset: this.#last.nextOffset, chainLow: this.#last.chainLow });
    const indexes = [-1, ...Array(last + 2).keys()];
    expect(indexes.map((index) => log.termAt(index))).toEqual([undefined, 0, ...entries.map(({ term }) => term), undefined]);
    this.#checkMemory();
    for (const index of [0, commit, last, last + 3]) {
      const terms = [0, entries[commit]?.term ?? 1, this.term];
      const newest = terms.map((term) => entries.slice(0, index).findLast((entry) => entry.term <= term)?.index ?? 0);
      expect(terms.map((term) => log.lastIndexUpTo(index, term))).toEqual(newest);
      const isNewer = terms.map((term) => term > this.#last.term || (term === this.#last.term && index >= last));
      expect(terms.map((term) => log.isUpToDate(index, term))).toEqual(isNewer);
    }
    this.#checkMembers();
  }

  #checkMembers(): void {
    const { log, entries, commit } = this;
    const { index, configuration } = this.configurationAt(entries.length);
    expect([log.configurationIndex, log.configuration]).toEqual([index, configuration]);
    const isOfInterest = ({ kind, index }: Entry) => kind === EntryKind.config && index > commit;
    const since = [commit, ...entries.filter(isOfInterest).map((entry) => entry.index)].map((at) => this.configurationAt(at).configuration);
    const ids = [1, 2, 3, 9] as ReplicaId[];
    const voted = ids.map((id) => since.some(({ voters }) => voters.some(({ replicaId }) => replicaId === id)));
    expect(ids.map((id) => log.mayLead(id))).toEqual(voted);
  }

  #checkMemory(): void {
    const { log, entries, dropped } = this;
    const last = entries.length;
    expect(log.firstWindowIndex).toBe(dropped + 1);
    expect(log.between(dropped + 1, last)).toEqual(entries.slice(dropped));
    expect([log.between(dropped, last), log.between(dropped + 1, last + 1)]).toEqual([undefined, undefined]);
    expect([log.get(dropped), log.get(last + 1)]).toEqual([undefined, undefined]);
    expect(log.positionAt(dropped)).toMatchObject({ index: dropped, chainHigh: entries[dropped - 1]?.chainHigh ?? 0 });
    for (const maxBytes of [0, 130, 10_000]) {
      const page = log.from(dropped + 1, maxBytes);
      expect(page).toEqual(entries.slice(dropped, dropped + page.length));
      if (page.length > 1) expect(bytesOf(page)).toBeLessThanOrEqual(maxBytes);
      if (dropped + page.length < last) expect(bytesOf(entries.slice(dropped, dropped + page.length + 1))).toBeGreaterThan(maxBytes);
    }
  }
}

describe('the log', () => {
  test('matches a plain list of entries after any sequence of appends, truncations, commits, syncs and releases', async () => {
    await fc.assert(
      fc.property(steps, (given) => {
        const logs = new TwoLogs();
        for (const [at, { what, n }] of given.entries()) {
          logs.do(what, n);
          if (at % 3 === 0 || at === given.length - 1) logs.check();
        }
      }),
      { numRuns: 60, seed: 1 },
    );
  });

  test('keeps the position of its last entry, but not the payload, once all entries are released', () => {
    const logs = new TwoLogs();
    logs.do('append', 2);
    logs.do('drain', 0);
    expect([logs.log.last.index, logs.log.firstWindowIndex]).toEqual([3, 4]);
    expect(logs.log.last).not.toHaveProperty('payload');
  });
});
