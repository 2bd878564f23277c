/**
 * `node bench/links/main.ts` measures links from one broker of Apache Kafka to three Flotilla brokers. It needs Java and Maven.
 * bench/README.md describes the method.
 *
 *   --only cpu       records for each CPU second of the copier and the destination, beside a warm MirrorMaker 2
 *   --only rates     the rate with and without a round trip of 100 ms, and the lag at half of the full rate
 *   --only verify    the time of `verify` for a whole topic, to that of copying it
 *   --only failover  the time from `failover` until all partitions take writes
 *   --only cuts      the age of the newest consistent cut, from a source of three Flotilla brokers
 *   --only release   the rate beside that of the release in --against
 *   --against FOLDER a clone of another release. Without it, the part `release` is left out.
 *   --records N      records in a round of `cpu` (default 2,000,000)
 *   --megabytes N    the size of a round of `rates`, `verify`, `cuts` and `release` (default 500)
 *   --rounds N       default 3
 *   --seconds N      the duration of the load whose lag is measured (default 30)
 *   --partitions N   the partitions of `failover` (default 1,000)
 *   --warm-up N      the longest warm-up of each system, in seconds (default 360)
 *   --smoke          use small sizes to check that it works; the figures mean nothing
 *   --json           print one object at the end
 */

import { parseArgs } from 'node:util';
import { numberFlag, runBenchmark } from '../command.ts';
import { chosen, Figures } from '../figures.ts';
import { MAX_WARM_UP_SECONDS } from '../warm-up.ts';
import { Clusters } from './clusters.ts';
import { noteCpu } from './cpu.ts';
import { noteCuts } from './cuts.ts';
import { noteFailover } from './failover.ts';
import { noteRates } from './rates.ts';
import { noteRelease } from './release.ts';
import { noteVerify } from './verify.ts';

const FULL = { records: 2_000_000, megabytes: 500, rounds: 3, seconds: 30, partitions: 1_000, 'warm-up': MAX_WARM_UP_SECONDS };
const SMOKE = { records: 200_000, megabytes: 60, rounds: 1, seconds: 2, partitions: 20, 'warm-up': 0 };

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    against: { type: 'string' },
    records: { type: 'string' },
    megabytes: { type: 'string' },
    rounds: { type: 'string' },
    seconds: { type: 'string' },
    partitions: { type: 'string' },
    'warm-up': { type: 'string' },
    smoke: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});

await runBenchmark(main);

async function main(): Promise<void> {
  const parts = chosen(values.only, ['cpu', 'rates', 'verify', 'cuts', 'release', 'failover']);
  const rounds = size('rounds');
  const partitions = size('partitions');
  const cpuPlan = { rounds, records: size('records'), maxWarmUpSeconds: size('warm-up', 0) };
  const ratePlan = { rounds, megabytes: size('megabytes'), seconds: size('seconds') };
  const figures = new Figures(values.json);
  await using opened = new AsyncDisposableStack();
  const clusters = await Clusters.start(opened);
  if (parts.has('cpu')) await noteCpu(clusters, cpuPlan, figures);
  if (parts.has('rates')) await noteRates(clusters, ratePlan, figures);
  if (parts.has('verify')) await noteVerify(clusters, ratePlan, figures);
  if (parts.has('cuts')) await noteCuts(clusters, ratePlan, figures);
  if (parts.has('release') && values.against !== undefined) await noteRelease(clusters, values.against, ratePlan, figures);
  if (parts.has('failover')) await noteFailover(clusters, partitions, figures);
  figures.end();
}

function size(name: keyof typeof FULL, min = 1): number {
  return Math.ceil(numberFlag(name, values[name] ?? String((values.smoke ? SMOKE : FULL)[name]), min));
}
