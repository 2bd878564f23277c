import { expect, it } from 'vitest';
import { MAX_AHEAD_BYTES, MAX_SCANS, SCAN_IDLE_MS, Scans } from '../../../src/bucket/scans.ts';

const BLOCK = 1 << 20;
const NO_LIMIT = Number.POSITIVE_INFINITY;

function blockOf(log: string, number: number) {
  return { from: `${log}${number}`, to: `${log}${number + 1}`, bytes: BLOCK };
}

/**
 * Simulates a reader that needs `blockMs` for each block, on a store that needs `downloadMs` for each of any number of downloads. Returns
 * how long the reader waited for the store, and its largest read-ahead in blocks.
 */
function scan({ blockMs, downloadMs }: { blockMs: number; downloadMs: number }) {
  const scans = new Scans();
  const arrivalsMs: number[] = [];
  let nowMs = 0;
  let waitedMs = 0;
  let mostAhead = 0;
  for (let number = 0; number < 500; number++) {
    arrivalsMs[number] ??= nowMs + downloadMs;
    const waitMs = Math.max(0, arrivalsMs[number] - nowMs);
    waitedMs += waitMs;
    nowMs += waitMs;
    scans.noteDownload(downloadMs);
    const ahead = Math.floor(scans.advance(blockOf('a', number), nowMs, NO_LIMIT) / BLOCK);
    for (let next = number + 1; next <= number + ahead; next++) arrivalsMs[next] ??= nowMs + downloadMs;
    mostAhead = Math.max(mostAhead, ahead);
    nowMs += blockMs;
  }
  return { waitedMs, mostAhead };
}

it.each([
  { blockMs: 25, downloadMs: 2 },
  { blockMs: 1_000, downloadMs: 50 },
])('reads two blocks ahead of a reader that needs $blockMs ms for a block, if a download takes $downloadMs ms', (times) => {
  expect(scan(times)).toEqual({ waitedMs: times.downloadMs, mostAhead: 2 });
});

it.each([2, 5, 20, 50, 100])('hides a latency of 50 ms from a reader that needs %i ms for a block, after four downloads', (blockMs) => {
  expect(scan({ blockMs, downloadMs: 50 }).waitedMs).toBeLessThanOrEqual(4 * 50);
});

it('limits the read-ahead of a reader that is faster than the store', () => {
  expect(scan({ blockMs: 0, downloadMs: 50 }).mostAhead).toBe(MAX_AHEAD_BYTES / BLOCK);
});

it('does not take downloads that wait behind each other for a slow store', () => {
  const scans = new Scans();
  let aheadBytes = 0;
  for (let number = 0; number < 100; number++) {
    // Bursts of eight downloads share one thread, and each needs 2 ms of it.
    scans.noteDownload(2 * (1 + (number % 8)));
    aheadBytes = Math.max(aheadBytes, scans.advance(blockOf('a', number), 25 * number, NO_LIMIT));
  }
  expect(aheadBytes).toBeLessThan(3 * BLOCK);
});

it('reads further ahead once the store has become slow', () => {
  const scans = new Scans();
  scans.noteDownload(2);
  const aheadBlocks = Array.from({ length: 50 }, (_, number) => {
    scans.noteDownload(50);
    return Math.floor(scans.advance(blockOf('a', number), 25 * number, NO_LIMIT) / BLOCK);
  });
  expect([aheadBlocks[1], aheadBlocks[49]]).toEqual([3, 28]);
});

it('remembers a limited number of scans', () => {
  const scans = new Scans();
  const shares = Array.from({ length: 2 * MAX_SCANS }, (_, log) => scans.advance(blockOf(`${log}/`, 0), 0, MAX_SCANS));
  expect(shares.at(-1)).toBe(1);
});

it('reads one block ahead of a reader that has jumped', () => {
  const scans = new Scans();
  for (let number = 0; number < 10; number++) scans.advance(blockOf('a', number), 0, NO_LIMIT);
  expect(scans.advance(blockOf('a', 50), 0, NO_LIMIT)).toBe(BLOCK);
});

it('divides the budget among the scans, until one has paused for long', () => {
  const scans = new Scans();
  const budget = 10 * BLOCK;
  const readFast = (log: string, nowMs: number) => [0, 1, 2, 3].map((number) => scans.advance(blockOf(log, number), nowMs, budget)).at(-1);
  expect([readFast('a', 0), readFast('b', 0), readFast('c', SCAN_IDLE_MS)]).toEqual([budget, budget / 2, budget]);
});
