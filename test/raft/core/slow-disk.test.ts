import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Entry } from '../../../src/entry/entry.ts';
import type { PersistUnit } from '../../../src/raft/core/types.ts';
import { OneCore } from './one-core.ts';
import { makeLog } from './script.ts';

/** Leaders change, and each keeps part of the follower's log. The disk writes at random times and reports completion later. */
const steps = fc.array(
  fc.oneof(
    fc.record({ what: fc.constant('append' as const), keeps: fc.nat(4), adds: fc.nat(3), isNew: fc.boolean(), commits: fc.nat(3) }),
    fc.record({ what: fc.constantFrom('take' as const, 'write' as const, 'tell' as const, 'vote' as const) }),
  ),
  { minLength: 10, maxLength: 40, size: 'max' },
);

test('a follower acknowledges only entries that are on its disk, even if the log is truncated during a write', async () => {
  await fc.assert(
    fc.property(steps, (given) => {
      const one = new OneCore();
      const { core } = one;
      const disk: Entry[] = [];
      const taken: { unit: PersistUnit; acknowledges: number }[] = [];
      const written: typeof taken = [];
      let terms: number[] = [];
      let term = 1;
      let hardState = { term: 0, vote: 0, commit: 0 };

      const take = () => {
        while (core.hasReady()) {
          const { persist: unit, afterPersist, messages } = core.ready();
          // A deposed leader may get acknowledgements for entries that were truncated since. These cannot form a majority.
          const matches = [...messages, ...afterPersist].map((message) =>
            message.type === 'appendResponse' && message.term === core.term ? message.matchIndex : 0,
          );
          if (unit !== undefined) taken.push({ unit, acknowledges: Math.max(0, ...matches) });
          else expect(Math.max(0, ...matches)).toBeLessThanOrEqual(core.durableIndex);
        }
      };
      const write = () => {
        const next = taken.shift();
        if (next === undefined) return;
        const { unit } = next;
        if (unit.hardState !== undefined) hardState = unit.hardState;
        // A crash may leave only this much of the unit, so the commit index must not point beyond it.
        expect(hardState.commit).toBeLessThanOrEqual(disk.length);
        if (unit.truncateTo !== undefined) disk.length = Math.min(disk.length, unit.truncateTo);
        disk.push(...unit.entries);
        expect(disk.map(({ index }) => index)).toEqual(disk.map((_, at) => at + 1));
        expect(disk.length).toBeGreaterThanOrEqual(next.acknowledges);
        written.push(next);
      };
      const isSame = () => {
        const differs = disk.findIndex((entry, at) => core.termAt(at + 1) !== entry.term);
        return differs === -1 ? disk.length : differs;
      };
      for (const step of given) {
        if (step.what === 'append') {
          if (step.isNew) term = core.term + 1;
          const keeps = step.isNew ? Math.max(core.commitIndex, terms.length - step.keeps) : terms.length;
          const prevIndex = Math.max(0, keeps - 1);
          terms = [...terms.slice(0, keeps), ...new Array(step.adds).fill(term)];
          const entries = makeLog(terms).slice(prevIndex);
          const commit = Math.min(terms.length, core.commitIndex + step.commits);
          const prevTerm = terms[prevIndex - 1] ?? 0;
          one.tell({ type: 'append', from: 2, term, prevIndex, prevTerm, commit, entries });
        } else if (step.what === 'vote') {
          one.tell({ type: 'vote', from: 3, term: core.term + 1, lastIndex: 99, lastTerm: 99, transfer: true });
          term = core.term + 1;
        } else if (step.what === 'take') take();
        else if (step.what === 'write') write();
        else {
          const done = written.splice(0, 2).at(-1);
          if (done !== undefined) core.persisted(done.unit.token);
        }
        expect(core.durableIndex).toBeLessThanOrEqual(isSame());
      }
      take();
      while (taken.length > 0) write();
      for (const { unit } of written) core.persisted(unit.token);
      expect([core.durableIndex, disk.length, isSame()]).toEqual([core.lastIndex, core.lastIndex, core.lastIndex]);
      expect(hardState).toMatchObject({ term: core.term, vote: core.vote });
    }),
    { numRuns: 80, seed: 1 },
  );
});
