/**
 * `npm run bench:transactions -- --peers DIR`: what transactions cost, on clusters of three brokers that it starts itself. docs/performance.md has the method.
 *
 *   --only rate        transactions of one record a second, by Kafka's Java client, in turn with Apache Kafka. Needs Java and Maven
 *   --only share       `client.process` with transactions of 100 ms, as a share of the same pipeline without transactions
 *   --only latency     from a producer through `client.process` to a read_committed reader, with transactions of 100 ms and of 10 ms
 *   --only kill        kill -9 of a coordinator: the time until its open transactions have ended
 *   --peers DIR        as for `npm run bench:peers`, or $FLOTILLA_PEERS. Without it, `rate` measures Flotilla alone
 *   --rounds N         of `rate`, `share` and `kill` (default 3)
 *   --seconds N        of a round of `rate`, and of each measurement of `latency` (default 10)
 *   --warm-up N        seconds of each system before the rounds of `rate` (default 40)
 *   --producers N      of `rate` and `kill` (default 50)
 *   --records N        that pass the pipeline in a round of `share` (default 100,000)
 *   --smoke            small sizes: shows that it runs, and measures nothing
 *   --json             one object at the end
 */
import { parseArgs } from 'node:util';
import { chosen, Figures } from './figures.ts';
import { Peer, PeerError } from './peers/system.ts';
import { noteCoordinatorKill } from './transactions/coordinator-kill.ts';
import { noteLatency, noteShare } from './transactions/pipeline.ts';
import { noteRate } from './transactions/rate.ts';

const FULL = { rounds: 3, seconds: 10, 'warm-up': 40, producers: 50, records: 100_000 };
const SMOKE = { rounds: 1, seconds: 1, 'warm-up': 1, producers: 4, records: 2_000 };

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    peers: { type: 'string' },
    rounds: { type: 'string' },
    seconds: { type: 'string' },
    'warm-up': { type: 'string' },
    producers: { type: 'string' },
    records: { type: 'string' },
    smoke: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});

try {
  await main();
} catch (error) {
  if (!(error instanceof PeerError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}

async function main(): Promise<void> {
  const parts = chosen(values.only, ['rate', 'share', 'latency', 'kill']);
  const [rounds, seconds, producers, records] = [size('rounds'), size('seconds'), size('producers'), size('records')];
  const figures = new Figures(values.json);
  if (parts.has('rate')) await noteRate(figures, { producers, rounds, seconds, warmUpSeconds: size('warm-up') }, kafkaPeer(figures));
  if (parts.has('share')) await noteShare(figures, records, rounds);
  if (parts.has('latency')) await noteLatency(figures, seconds);
  if (parts.has('kill')) await noteCoordinatorKill(figures, producers, rounds);
  figures.end();
}

function size(name: keyof typeof FULL): number {
  const number = Number(values[name] ?? (values.smoke ? SMOKE : FULL)[name]);
  if (!Number.isInteger(number) || number < 1) throw new PeerError(`--${name} takes a whole number from 1, not ${values[name]}.`);
  return number;
}

function kafkaPeer(figures: Figures): Peer | undefined {
  const directory = values.peers ?? process.env.FLOTILLA_PEERS;
  if (directory === undefined) {
    figures.say('Kafka is not measured: name a directory with a script kafka/kafka by --peers DIR or $FLOTILLA_PEERS.');
    return undefined;
  }
  const kafka = new Peer(directory, 'kafka', 'data/pids');
  if (!kafka.isThere) throw new PeerError(`${directory} has no script kafka/kafka. See node bench/peers.ts.`);
  if (kafka.pids().length > 0) throw new PeerError(`Kafka is up already. End it with ${directory}/kafka/kafka down.`);
  return kafka;
}
