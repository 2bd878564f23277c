/** A worker that keeps losing its session is alive, but moves no records. */
import { expect, test } from 'vitest';
import { jobFindings } from '../../../src/admin/flows/connector-findings.ts';
import { type GroupProgress, stalledIn } from '../../../src/admin/flows/readers.ts';
import { UnassignedWaits } from '../../../src/admin/flows/unassigned.ts';

test.each([
  ['never runs', 'uuuuu', 'nnndd'],
  ['runs for a moment now and then', 'ururu', 'n-n-d'],
  ['moves twice', 'urruu', 'n--nn'],
  ['is edited', 'uuuee', 'nnnnn'],
])('the severity of a task that %s, every 20 seconds', (_, states, severities) => {
  const waits = new UnassignedWaits();
  const seen = Array.from(states, (state, at) => {
    const findings = jobFindings('out', [{ id: 0, state: state === 'r' ? 'RUNNING' : 'UNASSIGNED' }]);
    const connector = { type: 'connector', name: 'out', state: 'running', reads: [], writes: [], findings } as const;
    const [judged] = waits.judge(new Map([[state === 'e' ? 'edited' : 'first', connector]]), at * 20_000);
    return judged?.findings[0]?.severity[0] ?? '-';
  });
  expect(seen.join('')).toBe(severities);
});

test.each([
  [1, 0],
  [4, 1],
])('an application that has rebalanced %i times in a minute, and commits nothing, has %i stalled partitions', (rebalances, stalled) => {
  const waiting = { offset: 0, stillMs: 90_000, next: { waitedMs: 90_000 }, log: { lastStableOffset: 9, end: 9 } };
  const groups = [
    { members: 0, partitions: [waiting] },
    { members: 1, partitions: [], activity: { sinceRebalanceMs: 2_000, rebalances } },
  ];
  expect(stalledIn(groups as unknown as GroupProgress[], 15_000)).toHaveLength(stalled);
});
