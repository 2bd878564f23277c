/** What tests say about a FlotillaError. */
import { expect } from 'vitest';
import { type ErrorCode, FlotillaError } from '../src/base/errors.ts';

/** Matches an error with this code whose message has the text, or matches the pattern: `expect(work).toThrow(refusal('X', /y/))`. */
export function refusal(code: ErrorCode, fragment: string | RegExp = '') {
  const message = typeof fragment === 'string' ? expect.stringContaining(fragment) : expect.stringMatching(fragment);
  return expect.objectContaining({ code, message });
}

/** Returns the code and message of the FlotillaError that `work` throws, or `none` if it succeeds. */
export function refusalOf(work: () => unknown): string {
  try {
    work();
  } catch (error) {
    if (error instanceof FlotillaError) return `${error.code}: ${error.message}`;
    throw error;
  }
  return 'none';
}

/** Returns the code of the FlotillaError that `work` throws, or `none` if it succeeds. */
export function codeOf(work: () => unknown): string {
  return refusalOf(work).replace(/:.*/s, '');
}

/** Resolves with the code of the FlotillaError that the promise rejects with, or with `none` if it resolves. */
export function rejectionCodeOf(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => 'none',
    (error: unknown) => (error instanceof FlotillaError ? error.code : String(error)),
  );
}
