/**
 * `node bench/transactions/main.ts` starts clusters of three brokers and measures the cost of transactions. bench/README.md
 * describes the method.
 *
 *   --only rate        single-record transactions per second with Kafka's Java client, compared with Apache Kafka; needs Java and Maven
 *   --only share       rate of `client.process` with 100 ms transactions, relative to the same pipeline without transactions
 *   --only latency     time from a producer through `client.process` to a read_committed reader, with 100 ms and 10 ms transactions
 *   --only kill        time from kill -9 of a coordinator until its open transactions have ended
 *   --systems A,B      for `rate`: flotilla, kafka (default both)
 *   --rounds N         rounds of `rate`, `share` and `kill` (default 3)
 *   --seconds N        duration of a round of `rate`, and of each measurement of `latency` (default 10)
 *   --warm-up N        the longest warm-up of each system before `rate`, in seconds (default 360)
 *   --producers N      producers in `rate` and `kill` (default 50)
 *   --records N        records per round of `share` (default 100,000)
 *   --smoke            use small sizes to check that it works; the figures mean nothing
 *   --json             print one object at the end
 */

import { parseArgs } from 'node:util';
import { PeerError, runBenchmark } from '../command.ts';
import { chosen, Figures } from '../figures.ts';
import { MAX_WARM_UP_SECONDS } from '../warm-up.ts';
import { noteCoordinatorKill } from './coordinator-kill.ts';
import { noteLatency, noteShare } from './pipeline.ts';
import { noteRate } from './rate.ts';

const FULL = { rounds: 3, seconds: 10, 'warm-up': MAX_WARM_UP_SECONDS, producers: 50, records: 100_000 };
const SMOKE = { rounds: 1, seconds: 1, 'warm-up': 1, producers: 4, records: 2_000 };

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    systems: { type: 'string' },
    rounds: { type: 'string' },
    seconds: { type: 'string' },
    'warm-up': { type: 'string' },
    producers: { type: 'string' },
    records: { type: 'string' },
    smoke: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});

await runBenchmark(main);

async function main(): Promise<void> {
  const parts = chosen(values.only, ['rate', 'share', 'latency', 'kill']);
  const rounds = size('rounds');
  const seconds = size('seconds');
  const producers = size('producers');
  const records = size('records');
  const systems = chosen(values.systems, ['flotilla', 'kafka']);
  const figures = new Figures(values.json);
  if (parts.has('rate')) await noteRate(figures, { producers, rounds, seconds, maxWarmUpSeconds: size('warm-up') }, systems);
  if (parts.has('share')) await noteShare(figures, records, rounds);
  if (parts.has('latency')) await noteLatency(figures, seconds);
  if (parts.has('kill')) await noteCoordinatorKill(figures, producers, rounds);
  figures.end();
}

function size(name: keyof typeof FULL): number {
  const number = Number(values[name] ?? (values.smoke ? SMOKE : FULL)[name]);
  if (!Number.isInteger(number) || number < 1) throw new PeerError(`--${name} must be an integer of at least 1, not ${values[name]}.`);
  return number;
}
