/**
 * `node bench/tiers/main.ts` measures tiered storage and the restore. bench/README.md has the methods. It needs 30 GB of disk.
 *
 *   --only A,B   produce, folder, delay, readers, fetches, trickle, history, topic, checks, petabyte, requests (default all)
 *                `folder` and `delay` need Java and Maven, and `delay` and `topic` need SeaweedFS
 *   --warm-up N  the longest warm-up of each system, in seconds (default 360)
 *   --smoke      only check that the parts run
 *   --json       print one object at the end
 */
import { parseArgs } from 'node:util';
import { numberFlag, runBenchmark } from '../command.ts';
import { chosen, Figures } from '../figures.ts';
import { MAX_WARM_UP_SECONDS } from '../warm-up.ts';
import { noteChecks } from './checks.ts';
import { noteFetches } from './fetches.ts';
import { noteHistory } from './history.ts';
import { notePetabyte } from './petabyte.ts';
import { noteProduce } from './produce.ts';
import { noteReaders } from './readers.ts';
import { noteDelay, noteFolder } from './replay.ts';
import { noteRequests } from './requests.ts';
import { FULL, SMOKE } from './scale.ts';
import { noteTopicRestore } from './topic-restore.ts';
import { noteTrickle } from './trickle.ts';

const PARTS = {
  produce: noteProduce,
  folder: noteFolder,
  delay: noteDelay,
  readers: noteReaders,
  fetches: noteFetches,
  trickle: noteTrickle,
  history: noteHistory,
  topic: noteTopicRestore,
  checks: noteChecks,
  petabyte: notePetabyte,
  requests: noteRequests,
};

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    'warm-up': { type: 'string', default: String(MAX_WARM_UP_SECONDS) },
    smoke: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});

await runBenchmark(async () => {
  const figures = new Figures(values.json);
  const scale = values.smoke ? SMOKE : { ...FULL, warmUpSeconds: numberFlag('warm-up', values['warm-up'], 0) };
  for (const part of chosen(values.only, Object.keys(PARTS) as (keyof typeof PARTS)[])) await PARTS[part](figures, scale);
  figures.end();
});
