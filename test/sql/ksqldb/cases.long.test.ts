/** Runs ksqlDB's own cases from the folder in KSQLDB_CASES. Their licence keeps them out of this repository. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { must } from '../../../src/base/assert.ts';
import { readCases } from '../../../src/sql/cases/case-file.ts';
import { runCase } from '../../../src/sql/cases/run-case.ts';
import { caseOptions } from '../host.ts';

const folder = must(process.env['KSQLDB_CASES'], 'KSQLDB_CASES names a folder');

describe.for(readdirSync(folder).filter((name) => name.endsWith('.json')))('%s', (file) => {
  test.for(readCases(readFileSync(join(folder, file), 'utf8')))('$name', async (given) => {
    // A restart after each record shows that all state is in the stores.
    for (const restarts of [false, true]) {
      const { passed, error, differences } = await runCase(given, { ...caseOptions, restarts });
      expect(passed, error ?? differences.join('\n')).toBe(true);
    }
  });
});
