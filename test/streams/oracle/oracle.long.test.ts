/** Gives the same topologies and random records to Kafka's TopologyTestDriver and to ours, and compares what each record causes. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { defineStreams, type Stream } from '../../../src/streams/index.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { JAVA, jarsOf } from '../../interop/java/jvm.ts';
import { Running } from '../../interop/running.ts';
import { seeds } from '../../seeds.ts';
import { differences } from './differences.ts';
import { type Case, cases, topics } from './topologies.ts';

interface Input {
  readonly topic: 'a' | 'b';
  readonly key: string | null;
  readonly value: string | null;
  readonly timestamp: number;
}

const RECORDS = 150;

/** Few keys and close times, so that records meet. Some are late, some have equal times, and now and then time jumps. */
function inputsOf({ inputs, isInOrder = false }: Case, seed: number): Input[] {
  const random = new SeededRandom(seed);
  let now = 0;
  const records = Array.from({ length: RECORDS }, (_, number): Input => {
    now += random.chance(0.03) ? random.below(80) : random.below(4);
    const lateness = isInOrder || random.chance(0.6) ? 0 : random.below(random.chance(0.7) ? 12 : 45);
    return {
      topic: random.pick(inputs),
      key: random.chance(0.05) ? null : random.pick(['a', 'b', 'c']),
      value: random.chance(0.12) ? null : `${random.pick(['a', 'b', 'c', 'x'])}${number}`,
      timestamp: Math.max(0, now - lateness),
    };
  });
  // These make everything due that still waits.
  return [...records, ...[500, 1000].flatMap((later) => inputs.map((topic) => ({ topic, key: 'z', value: 'x0', timestamp: now + later })))];
}

/**
 * Kafka's versioned store forgets a delete that has the time of the row's newest version, so an older record then revives the row. Such
 * deletes get a later time here. steps.test.ts tests what we do with them.
 */
function withDistinctDeletes(inputs: readonly Input[]): Input[] {
  const versions = new Set<string>();
  return inputs.map((input) => {
    const versionAt = (time: number) => `${input.topic} ${input.key} ${time}`;
    let { timestamp } = input;
    if (input.value !== null) versions.add(versionAt(timestamp));
    else while (versions.has(versionAt(timestamp))) timestamp++;
    return { ...input, timestamp };
  });
}

const runs = Object.entries(cases).flatMap(([name, each]) =>
  seeds([1, 2, 5_024, 971_047], 3).map((seed) => {
    const inputs = inputsOf(each, seed);
    return { name, seed, inputs: name.includes('versioned') ? withDistinctDeletes(inputs) : inputs };
  }),
);
const differing = differences.map((difference) => ({
  ...difference,
  inputs: difference.records.map((record): Input => {
    const [key = '', value = '', time] = record.split(' ');
    return { topic: 'a', key, value, timestamp: Number(time) };
  }),
}));
const allRuns = [...runs, ...differing];
const kafka = new Map<(typeof allRuns)[number], string[][]>();

beforeAll(async () => {
  const jars = await jarsOf(join(import.meta.dirname, 'pom.xml'));
  const lines = allRuns.flatMap(({ name, inputs }) => [
    `begin ${name}`,
    ...inputs.map(({ topic, key, value, timestamp }) => `${topic} ${key ?? '-'} ${value ?? '-'} ${timestamp}`),
  ]);
  const state = mkdtempSync(join(tmpdir(), 'flotilla-oracle-'));
  const [java, ...options] = JAVA;
  const args = [...options, `-Dstate=${state}`, '-cp', join(jars, '*'), join(import.meta.dirname, 'Oracle.java')];
  const { code, out, err } = await new Running(java, args, `${lines.join('\n')}\n`).finished;
  rmSync(state, { recursive: true });
  expect(code, err).toBe(0);
  const answers = out.split('\n').map((line) => (line === '' ? [] : line.split('\t')));
  for (const run of allRuns) kafka.set(run, answers.splice(0, run.inputs.length));
});

/** The driver restarts now and then, so all that a step knows must be in its store. */
function ours({ build }: Pick<Case, 'build'>, inputs: readonly Input[]): string[][] {
  // Kafka skips a table's records without a key, and records whose group is null.
  const options = { onError: 'skip' } as const;
  const driver = defineStreams('oracle', (from) => (build(from) as Stream<string | null, string | null>).to(topics.out), options).test();
  return inputs.map(({ topic, ...record }, at) => {
    if (at % 40 === 39) driver.restart();
    driver.send(topics[topic], record);
    return driver.read(topics.out).map(({ key, value, timestamp }) => `${key ?? '-'} ${value ?? '-'} ${timestamp}`);
  });
}

/** Kafka deletes rows that it has never sent. */
function withoutNeedlessDeletes(outputs: readonly string[][]): string[][] {
  const rows = new Set<string>();
  const isNeeded = (output: string) => {
    const [key = '', value] = output.split(' ');
    return value === '-' ? rows.delete(key) : rows.add(key);
  };
  return outputs.map((caused) => caused.filter(isNeeded));
}

const isUnmatched = (output: string) => output.includes('null');

/**
 * Kafka sends many unmatched records later than they are due. A very late record can match one meanwhile, and then Kafka never sends it.
 * So each of Kafka's must be among ours so far, and each of our others must have found a partner afterwards. The exception is a record that
 * Kafka sends as it arrives, because its window has ended. We let that one wait during the grace.
 */
function expectEarlierUnmatched(inputs: readonly Input[], mine: readonly string[][], theirs: readonly string[][]): void {
  const recordOf = (output: string) => output.split(' ')[1]!.replace(/&?null&?/, '');
  const waiting = new Map<string, number>();
  const sentOnArrival = new Set<string>();
  for (const [at, caused] of mine.entries()) {
    const { value, timestamp } = inputs[at]!;
    for (const output of caused.filter(isUnmatched)) if (!sentOnArrival.delete(output)) waiting.set(output, at);
    for (const output of theirs[at]!.filter(isUnmatched)) {
      if (waiting.delete(output)) continue;
      expect([recordOf(output), output.split(' ')[2]], `${output} at record ${at}`).toEqual([value, String(timestamp)]);
      sentOnArrival.add(output);
    }
  }
  for (const [output, at] of waiting) {
    const value = recordOf(output);
    const matches = mine
      .slice(at)
      .flat()
      .filter((each) => !isUnmatched(each));
    expect(
      matches.flatMap((each) => each.split(' ')[1]!.split('&')),
      `${output} of record ${at}`,
    ).toContain(value);
  }
}

test.each(runs)('$name gives what Kafka Streams gives (seed $seed)', (run) => {
  const each = cases[run.name]!;
  const { allows = [] } = each;
  let mine = ours(each, run.inputs);
  let theirs = kafka.get(run)!;
  expect(theirs.flat().length).toBeGreaterThan(10);
  if (allows.includes('needless deletes')) theirs = withoutNeedlessDeletes(theirs);
  // Kafka sends an update twice if one record's left window is another's right window.
  if (allows.includes('repeats')) theirs = theirs.map((caused) => [...new Set(caused)]);
  if (allows.includes('earlier unmatched')) expectEarlierUnmatched(run.inputs, mine, theirs);
  [mine, theirs] = [mine, theirs].map((outputs) =>
    outputs.map((caused) => {
      const compared = caused
        .filter((output) => !(allows.includes('earlier unmatched') && isUnmatched(output)))
        .map((output) => (allows.includes('times of deletes') ? output.replace(/ - \d+$/, ' -') : output));
      return allows.includes('order') ? compared.sort() : compared;
    }),
  ) as [string[][], string[][]];
  const at = mine.findIndex((caused, index) => caused.join() !== theirs[index]!.join());
  const before = run.inputs
    .slice(Math.max(0, at - 12), at + 1)
    .map(({ topic, key, value, timestamp }) => `${topic} ${key} ${value} ${timestamp}`);
  expect(mine[at], `record ${at}, the last of:\n${before.join('\n')}\n`).toEqual(theirs[at]);
});

test.each(differing)('unlike in Kafka Streams, $title', (run) => {
  expect(ours(run, run.inputs)).toEqual(run.ours);
  expect(kafka.get(run)).toEqual(run.kafka);
});
