/** Checks the results of the application in `applications/contract.ts`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import type { Finished, Running } from '../running.ts';

/** Longer than any client retries, so that a hanging client fails the test with its output. */
const TIMEOUT_MS = 90_000;

export async function finished(application: Running): Promise<Finished> {
  const timer = setTimeout(() => void application.end(), TIMEOUT_MS);
  return application.finished.finally(() => clearTimeout(timer));
}

/** Waits for the condition. Also resolves if the application exits or hangs. */
export async function untilOrEnded(application: Running, condition: () => boolean): Promise<void> {
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  while (!(condition() || application.hasEnded || timeout.aborted)) await sleep(100);
}

export function readBy({ out }: Running): Set<number> {
  return new Set(Array.from(out.matchAll(/^read (\d+)\n/gm), ([, value]) => Number(value)));
}

/** Counts how many of the first `records` the application has not read. */
export function missingOf(application: Running, records: number): number {
  return records - [...readBy(application)].filter((value) => value < records).length;
}

/** Returns all output except the lines for records. */
export function diagnosticsOf({ said }: Running): string {
  return said.replaceAll(/^read \d+\n/gm, '');
}

/** Checks that the application exits without an error, and has read every record. */
export async function expectAllRead(application: Running, records: number): Promise<void> {
  const { code } = await finished(application);
  const outcome = { code, missing: missingOf(application, records) };
  expect.soft(outcome, `${application.command}: ${diagnosticsOf(application)}`).toEqual({ code: 0, missing: 0 });
}

/** Returns the error that the application's client reported. */
export async function errorOf(application: Running): Promise<string> {
  const { code, out } = await finished(application);
  const error = /^error (.*)/ms.exec(out)?.[1];
  if (error === undefined) throw new Error(`${application.command} reported no error, exit ${code}: ${diagnosticsOf(application)}`);
  return error.trim();
}
