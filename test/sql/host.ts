/** What SQL's functions get from outside, in a test. */
import { nodeCryptography } from '../../src/platform/cryptography.ts';
import type { Host } from '../../src/sql/functions/definition.ts';
import { BUILT_IN } from '../../src/sql/functions/index.ts';

let drawn = 0;

export const host: Host = {
  wallMs: () => Date.UTC(2026, 0, 1),
  uint32: () => Math.imul(++drawn, 0x9e3779b1) >>> 0,
  md5: (bytes) => nodeCryptography.hash('md5', bytes),
};

export const caseOptions = { functions: BUILT_IN, host, signal: new AbortController().signal };
