/** What the application of `applications/contract.ts` has done. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import type { Finished, Running } from '../running.ts';

/** Longer than any client tries, so that one that hangs fails with what it said. */
const PATIENCE_MS = 90_000;

export async function finished(application: Running): Promise<Finished> {
  const timer = setTimeout(() => void application.end(), PATIENCE_MS);
  return application.finished.finally(() => clearTimeout(timer));
}

/** Also resolves when the application ends, or hangs. */
export async function untilOrEnded(application: Running, condition: () => boolean): Promise<void> {
  const patience = AbortSignal.timeout(PATIENCE_MS);
  while (!(condition() || application.hasEnded || patience.aborted)) await sleep(100);
}

export function readBy({ out }: Running): Set<number> {
  return new Set(Array.from(out.matchAll(/^read (\d+)\n/gm), ([, value]) => Number(value)));
}

/** How many of the first `records` it has not read. */
export function missingOf(application: Running, records: number): number {
  return records - [...readBy(application)].filter((value) => value < records).length;
}

/** All that it said, but the records. */
export function complaintsOf({ said }: Running): string {
  return said.replaceAll(/^read \d+\n/gm, '');
}

/** It ends without an error, and has read every record. */
export async function expectAllRead(application: Running, records: number): Promise<void> {
  const { code } = await finished(application);
  const outcome = { code, missing: missingOf(application, records) };
  expect.soft(outcome, `${application.command}: ${complaintsOf(application)}`).toEqual({ code: 0, missing: 0 });
}

/** The error that its client reported. */
export async function errorOf(application: Running): Promise<string> {
  const { code, out } = await finished(application);
  const error = /^error (.*)/ms.exec(out)?.[1];
  if (error === undefined) throw new Error(`${application.command} reported no error, exit ${code}: ${complaintsOf(application)}`);
  return error.trim();
}
