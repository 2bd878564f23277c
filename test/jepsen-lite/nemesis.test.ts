import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { faultNames } from './faults/index.ts';
import { leastCovered, recordRun, totalsOf, validRuns } from './ledger.ts';
import { nemesisOf, shareOf } from './nemesis.ts';
import { EXCLUDED, nameOf, possibleFaults, possiblePairs } from './pairs.ts';

describe('a list of nemeses', () => {
  test('is a storm of all that its names stand for', () => {
    expect(nemesisOf('kill,power')).toEqual({ kind: 'storm', steps: [['kill', 'power-cut', 'power-cut-all']] });
  });

  test('with a pair in it is a row', () => {
    expect(nemesisOf('kill+slow,wipe')).toEqual({ kind: 'row', steps: [['kill', 'slow'], ['wipe']] });
  });

  test('has only names that there are', () => {
    expect(() => nemesisOf('kill,boredom')).toThrow('there is no nemesis boredom');
  });
});

describe('pairs', () => {
  const all = { machines: undefined, namespaces: undefined };
  const pairs = possiblePairs({ brokers: 5, tiered: true, missing: all });

  test('are each there once, and none that is excluded', () => {
    expect(new Set(pairs).size).toBe(pairs.length);
    for (const { pair } of EXCLUDED) expect(pairs).not.toContain(nameOf(pair));
    const paired = new Set(pairs.flatMap((pair) => pair.split('+')));
    expect(faultNames.filter((name) => !paired.has(name))).toEqual([
      'kill-leader',
      'swallow-leader',
      ...nemesisOf('balancing').steps.flat(),
    ]);
  });

  test('are those that can be done here', () => {
    expect(possiblePairs({ brokers: 3, missing: all }).filter((pair) => pair.includes('ring'))).toEqual([]);
    expect(
      possiblePairs({ brokers: 3, missing: { ...all, machines: 'no compiler' } }).filter((pair) => pair.includes('power-cut')),
    ).toEqual([]);
    expect(possiblePairs({ brokers: 3, missing: all }).filter((pair) => pair.includes('store'))).toEqual([]);
    expect(pairs).toContain('power-cut+ring');
    expect(pairs).toContain('kill+overload');
    expect(possiblePairs({ brokers: 3, secure: true, missing: all }).filter((pair) => pair.includes('overload'))).toEqual([]);
  });
});

test('--racks allows the faults of the balancer, and leaves out those that choose a placement or need the usual disks', () => {
  const names = possibleFaults({ brokers: 4, racks: true, missing: { machines: undefined, namespaces: undefined } });
  expect(names).toEqual(expect.arrayContaining(['grow', 'decommission', 'cut-rack', 'fill-disks', 'kill', 'wipe', 'isolate']));
  expect(names.filter((name) => ['join', 'reassign', 'power-cut', 'rot'].includes(name))).toEqual([]);
});

test('the shares of a seed have each fault once, and the next seed deals them out differently', () => {
  const all = nemesisOf('all');
  const dealt = (seed: number) => ['1/3', '2/3', '3/3'].map((share) => shareOf(all, share, seed).steps.flat());
  expect(dealt(7).flat().sort()).toEqual(all.steps.flat().sort());
  expect(dealt(8)).not.toEqual(dealt(7));
  for (const share of ['0/3', '4/3', 'half']) expect(() => shareOf(all, share, 7)).toThrow('must be like 2/3');
});

describe('the ledger', () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-ledger-'));
  const path = join(directory, 'ledger.ndjson');
  afterAll(() => rmSync(directory, { recursive: true }));
  const run = { command: 'npm run jepsen', brokers: 3, seconds: 60, acknowledged: 9 };

  test('adds up over runs of the same code, and says what is next', () => {
    recordRun({ ...run, covered: { 'kill+slow': { seconds: 20, acknowledged: 5 } } }, path);
    recordRun({ ...run, covered: { 'kill+slow': { seconds: 20, acknowledged: 4 }, 'kill+wipe': { seconds: 10, acknowledged: 1 } } }, path);
    const runs = validRuns(path);
    expect(totalsOf(runs).get('kill+slow')).toEqual({ seconds: 40, acknowledged: 9 });
    expect(leastCovered(['kill+slow', 'kill+wipe', 'kill+stop'], 2, runs)).toEqual(['kill+stop', 'kill+wipe']);
  });

  test('leaves out runs of other code', () => {
    writeFileSync(path, readFileSync(path, 'utf8').replace(/"code":"\w+"/, '"code":"another"'));
    expect(validRuns(path)).toHaveLength(1);
  });
});
