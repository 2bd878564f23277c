/**
 * `node bench/balancer/main.ts` measures the balancer. bench/README.md has the methods. It needs 5 GB of disk.
 *
 *   --only A,B   join, day, pauses (default all)
 *   --smoke      only check that the parts run
 *   --json       print one object at the end
 */
import { parseArgs } from 'node:util';
import { runBenchmark } from '../command.ts';
import { chosen, Figures } from '../figures.ts';
import { noteDay } from './day.ts';
import { noteJoin } from './join.ts';
import { notePauses } from './pauses.ts';
import { FULL, SMOKE } from './scale.ts';

const PARTS = { join: noteJoin, day: noteDay, pauses: notePauses };

const { values } = parseArgs({
  options: { only: { type: 'string' }, smoke: { type: 'boolean', default: false }, json: { type: 'boolean', default: false } },
});

await runBenchmark(async () => {
  const figures = new Figures(values.json);
  const scale = values.smoke ? SMOKE : FULL;
  for (const part of chosen(values.only, Object.keys(PARTS) as (keyof typeof PARTS)[])) await PARTS[part](figures, scale);
  figures.end();
});
