/**
 * `node bench/compression/main.ts` measures each compression setting of the producer in turn on three brokers, and prints the medians
 * of several rounds. The data sets are `flights` (the demo's records), `documents` (eleven flights each, 1 KiB) and `random`
 * (incompressible, 1 KiB).
 *
 *   --systems A,B            flotilla, kafka (default both); Kafka needs Java and Maven
 *   --warm-up N              with Kafka, the longest warm-up of each system, in seconds (default 360)
 *   --rounds N               number of rounds (default 3)
 *   --seconds N              how long to produce for each figure in each round (default 2)
 *   --only documents,random  use only these data sets
 *   --json                   print one array at the end, with the medians and every round
 */

import { parseArgs } from 'node:util';
import { numberFlag, PeerError, runBenchmark } from '../command.ts';
import { chosen, judged, median } from '../figures.ts';
import { MAX_WARM_UP_SECONDS } from '../warm-up.ts';
import { DATA, dataSets, type Measured, type Note } from './data.ts';
import { measureFlotilla } from './flotilla.ts';
import { measureKafka } from './kafka.ts';

const COLUMNS: readonly (readonly [keyof Measured, string])[] = [
  ['produceMBs', 'produce MB/s'],
  ['wirePercent', 'wire %'],
  ['clientSecondsPerGB', 'client s/GB'],
  ['brokerSecondsPerGB', 'brokers s/GB'],
  ['consumeMBs', 'consume MB/s'],
];

interface Row {
  readonly system: string;
  readonly data: string;
  readonly valueBytes: number;
  readonly compression: string;
  readonly rounds: Measured[];
}

const { values } = parseArgs({
  options: {
    systems: { type: 'string' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '2' },
    'warm-up': { type: 'string', default: String(MAX_WARM_UP_SECONDS) },
    only: { type: 'string' },
    json: { type: 'boolean', default: false },
  },
});
const rows = new Map<string, Row>();

await runBenchmark(main);

async function main(): Promise<void> {
  const names = chosen(values.only, DATA);
  const rounds = Number(values.rounds);
  const seconds = Number(values.seconds);
  if (!(rounds >= 1 && seconds > 0)) throw new PeerError('--rounds must be at least 1, and --seconds must be above 0.');
  const systems = chosen(values.systems, ['flotilla', 'kafka']);
  const sets = (await dataSets()).filter(({ name }) => names.has(name));
  const warming = { maxSeconds: numberFlag('warm-up', values['warm-up'], 0), print: values.json ? console.error : console.log };
  if (systems.has('flotilla'))
    await measureFlotilla(sets, rounds, seconds, noteFor('flotilla'), systems.has('kafka') ? warming : undefined);
  // Kafka's JVMs use CPU even when idle, so Kafka starts only after Flotilla has finished.
  if (systems.has('kafka')) await measureKafka(sets, rounds, seconds, noteFor('kafka'), warming);
  if (values.json) console.log(JSON.stringify([...rows.values()].map((row) => ({ ...row, medians: mediansOf(row) }))));
  else print();
}

function noteFor(system: string): Note {
  return ({ name: data, valueBytes }, compression, measured) => {
    const name = `${system} ${data} ${compression}`;
    const row = rows.get(name) ?? { system, data, valueBytes: Math.round(valueBytes), compression, rounds: [] };
    rows.set(name, row);
    row.rounds.push(measured);
    if (!values.json) console.log(`round ${row.rounds.length}: ${name} ${measured.produceMBs.toFixed(1)} MB/s`);
  };
}

function mediansOf({ rounds }: Row): Partial<Measured> {
  const measured = COLUMNS.filter(([of]) => rounds[0]?.[of] !== undefined);
  return Object.fromEntries(measured.map(([of]) => [of, median(rounds.flatMap((round) => round[of] ?? []))]));
}

function print(): void {
  const line = (name: string, cells: readonly string[]) => console.log(name.padEnd(36) + cells.map((cell) => cell.padStart(14)).join(''));
  console.log();
  line('medians, of the bytes of values', [...COLUMNS.map(([, title]) => title), 'to none']);
  const verdicts: string[] = [];
  for (const row of rows.values()) {
    const { system, data, valueBytes, compression } = row;
    const medians = mediansOf(row);
    const ratio = Number(medians.produceMBs) / Number(mediansOf(rows.get(`${system} ${data} none`) ?? row).produceMBs);
    line(`${system} ${data} (${valueBytes} B) ${compression}`, [
      ...COLUMNS.map(([of]) => medians[of]?.toFixed(1) ?? '-'),
      ratio.toFixed(2),
    ]);
    if (compression === 'auto' && data !== 'random')
      verdicts.push(`${data}, auto to none: ${ratio.toFixed(2)} (${judged(ratio, { atLeast: 2 })})`);
  }
  console.log(`\n${verdicts.join('\n')}`);
}
