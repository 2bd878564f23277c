/** A random topology with its input, and the results that a batch computation gives. Every record is on time. */
import { crc32 } from 'node:zlib';
import { partitionForKey } from '../../../src/client/index.ts';
import { defineStreams, type StreamsApplication } from '../../../src/streams/index.ts';
import type { SeededRandom } from '../../../src/testing/index.ts';
import { call, type Draw, filter, join, lookUp, merge, type Row, rekey, repartition, type Step, sum, topicOf } from './steps.ts';

export const out = topicOf('out');

export interface Sent extends Row {
  readonly topic: string;
  readonly partition: number;
}

export interface Scenario {
  readonly text: string;
  readonly application: StreamsApplication<unknown>;
  readonly partitions: Readonly<Record<string, number>>;
  /** In the order in which live producers would write them. The last ones only close the windows. */
  readonly records: readonly Sent[];
  readonly expected: readonly string[];
  /** Brings the records of `out` into the form of `expected`. */
  resultsOf(written: readonly Row[]): string[];
}

const START = 10_000;
/** No result of the real records has such a time. */
const CLOSING = 1_000_000;
const KEYS = Array.from({ length: 8 }, (_, at) => `k${at}`);
const textsOf = (rows: readonly Row[]) => rows.map(({ key, value, timestamp }) => `${timestamp} ${key.split(' ')[0]} ${value}`).sort();

/** With one partition, a grace must also cover the last millisecond. */
function drawSteps(random: SeededRandom, disorder: number, isSingle: boolean, wait: (ms: number) => Promise<unknown>): Step[] {
  const steps: Step[] = [];
  const draw = (): Draw => ({ random, name: `s${steps.length}`, grace: disorder + (isSingle ? 1 : 0) });
  const choices = [
    filter,
    rekey,
    rekey,
    repartition,
    merge,
    lookUp,
    (own: Draw) => join(own, 'join'),
    (own: Draw) => sum(own, 'final'),
    (own: Draw) => call(own, wait),
    (own: Draw) => join(own, random.pick(['leftJoin', 'outerJoin'] as const)),
    (own: Draw) => join(own, 'join', 'events'),
  ];
  for (let count = random.below(4); count > 0; count--) steps.push(random.pick(choices)(draw()));
  steps.push(random.chance(0.2) ? join(draw(), 'join') : sum(draw(), random.pick(['final', 'updates'] as const)));
  return steps;
}

/** A table's key stays in one partition. A stream's records may also be spread evenly, or nearly all lie in one. */
function drawPartitioner(random: SeededRandom, topic: string, count: number): (key: string) => number {
  const murmur2 = (key: string) => partitionForKey(new TextEncoder().encode(key), count);
  const byKey = [murmur2, murmur2, (key: string) => crc32(key) % count];
  const spread = [() => random.below(count), () => (random.chance(0.95) ? 0 : count - 1)];
  return random.pick(topic.endsWith('table') ? byKey : [...byKey, ...spread]);
}

export function drawScenario(random: SeededRandom, length: number, wait: (ms: number) => Promise<unknown>): Scenario {
  const width = 1 + random.below(8);
  const disorder = random.pick([0, 0, 10, 50]);
  const steps = drawSteps(random, disorder, width === 1, wait);
  const topics = [...new Set(['events', ...steps.flatMap(({ reads }) => reads ?? [])])];
  const partitions = Object.fromEntries(topics.map((topic, at) => [topic, at > 0 && random.chance(0.3) ? 1 + random.below(width) : width]));
  const partitioners = new Map(topics.map((topic) => [topic, drawPartitioner(random, topic, partitions[topic]!)]));
  const sent = (topic: string, row: Row): Sent => ({ ...row, topic, partition: partitioners.get(topic)!(row.key) });
  const keys = KEYS.slice(0, random.pick([2, 5, 8]));
  // Each key has a row from the start, because a record that is older than its row finds that row only in a backlog.
  const firstRows = (topic: string) => KEYS.map((key) => sent(topic, { key, value: 0, timestamp: 1 }));
  const real = topics.filter((topic) => topic.endsWith('table')).flatMap(firstRows);
  for (let now = START; real.length < length; now += random.pick([0, 10, 10, 20])) {
    const topic = random.pick(['events', ...topics]);
    const isTable = topic.endsWith('table');
    // A row that is written after a record of the same time would be seen only in a replay.
    if (isTable) now += 10;
    const timestamp = now - (isTable ? 0 : random.pick([0, 0, disorder, random.below(disorder + 1)]));
    real.push(sent(topic, { key: keys[random.below(1 + random.below(keys.length))]!, value: 1 + real.length, timestamp }));
  }
  const closing = steps.flatMap((_, round) =>
    topics.flatMap((topic) => KEYS.map((key) => sent(topic, { key, value: 0, timestamp: CLOSING + round * START }))),
  );
  const tables = Object.fromEntries(topics.map((name) => [name, real.filter(({ topic }) => topic === name)]));
  const hasUpdates = steps.at(-1)!.text.startsWith('updates');
  return {
    text: `${steps.map(({ text }) => text).join(', ')} on ${JSON.stringify(partitions)} with a disorder of ${disorder}`,
    application: defineStreams('app', (from) =>
      steps.reduce((input, step) => step.stream(input, from), from.stream(topicOf('events'))).to(out),
    ),
    partitions: { ...partitions, out: 1 },
    records: [...real, ...closing],
    expected: textsOf(steps.reduce((rows: readonly Row[], step) => step.batch(rows, tables), tables['events']!)),
    resultsOf(written) {
      const rows = hasUpdates ? [...new Map(written.map((row) => [row.key, row])).values()] : written;
      return textsOf(rows.filter(({ value, timestamp }) => timestamp < CLOSING && value !== -1));
    },
  };
}
