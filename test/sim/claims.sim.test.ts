/** Proves that the simulator's checks of claims can fail. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { simulate } from './run.ts';

function failureOf(options: Parameters<typeof simulate>[0]): string {
  return execFileSync(process.execPath, [join(import.meta.dirname, 'without-claim.ts'), JSON.stringify(options)], { encoding: 'utf8' });
}

const short = { brokers: 3, untilItCounts: false, transactions: false, tiers: false };

test('a process that takes part beside its original is found out', () => {
  expect(failureOf({ seed: 1, safetyMs: 5_000, faults: ['clone'], ...short })).toMatch(
    /copy-\d takes part, while broker-\d runs on a copy of its disk, and answers/,
  );
});

test('so is one that takes an older copy of its disk for the newest', () => {
  expect(failureOf({ seed: 1, safetyMs: 10_000, faults: ['older-disk'], ...short })).toMatch(
    /broker-\d takes part, and does not know that its disk is older than incarnation/,
  );
});
