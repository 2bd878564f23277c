/** Steps for random topologies. Each is written twice: with the library, and as a plain computation over all records. */
import { defineTopic, json, string } from '../../../src/client/index.ts';
import { hopping, type Sources, type Stream, session, sliding, tumbling } from '../../../src/streams/index.ts';
import type { SeededRandom } from '../../../src/testing/index.ts';

export const topicOf = (name: string) => defineTopic(name, { key: string(), value: json<number>() });

export interface Row {
  readonly key: string;
  readonly value: number;
  readonly timestamp: number;
}

export type Numbers = Stream<string, number>;
export type Tables = Readonly<Record<string, readonly Row[]>>;

export interface Step {
  readonly text: string;
  /** The topic that it reads besides its input. */
  readonly reads?: string;
  stream(input: Numbers, from: Sources): Numbers;
  batch(rows: readonly Row[], topics: Tables): Row[];
}

export interface Draw {
  readonly random: SeededRandom;
  readonly name: string;
  readonly grace: number;
}

/** Values stay small, and 0 stays 0, so the records that close the last windows pass every step. */
const mixed = (a: number, b: number) => (a * 31 + b) % 1_000_003;
const byKey = (rows: readonly Row[]) => [...Map.groupBy(rows, ({ key }) => key).values()];

export function filter(): Step {
  const keep = (value: number) => value % 4 !== 1;
  return { text: 'filter', stream: (input) => input.filter(keep), batch: (rows) => rows.filter(({ value }) => keep(value)) };
}

export function rekey({ random }: Draw): Step {
  const count = random.pick([1, 3, 8]);
  const keyOf = (value: number) => `k${value % count}`;
  return {
    text: `${count} new keys`,
    stream: (input) => input.selectKey(keyOf),
    batch: (rows) => rows.map((row) => ({ ...row, key: keyOf(row.value) })),
  };
}

export function repartition({ name }: Draw): Step {
  return { text: 'repartition', stream: (input) => input.repartition(name), batch: (rows) => [...rows] };
}

export function call({ name }: Draw, wait: (ms: number) => Promise<unknown>): Step {
  return {
    text: 'mapAsync',
    stream: (input) => input.mapAsync(name, (value) => wait(value % 53 === 1 ? 1_500 : value % 5).then(() => 2 * value)),
    batch: (rows) => rows.map((row) => ({ ...row, value: 2 * row.value })),
  };
}

export function merge({ name }: Draw): Step {
  return {
    text: 'merge',
    reads: name,
    stream: (input, from) => input.merge(from.stream(topicOf(name))),
    batch: (rows, topics) => [...rows, ...topics[name]!],
  };
}

/** A record gets the row of its time. */
export function lookUp({ name, random }: Draw): Step {
  const reads = `${name}-table`;
  const options = { repartition: random.chance(0.3), history: random.chance(0.3) ? '1d' : undefined };
  return {
    text: `look up ${JSON.stringify(options)}`,
    reads,
    stream: (input, from) => input.leftJoin(name, from.table(topicOf(reads), options), (value, row) => value && mixed(value, row ?? 0)),
    batch: (rows, topics) =>
      rows.map(({ key, value, timestamp }) => {
        const row = topics[reads]!.findLast((each) => each.key === key && each.timestamp <= timestamp);
        return { key, value: mixed(value, row?.value ?? 0), timestamp };
      }),
  };
}

/** With `reads` of `events`, the topology feeds itself. */
export function join({ name, random, grace }: Draw, kind: 'join' | 'leftJoin' | 'outerJoin', reads = name): Step {
  const within = { before: random.pick([0, 10, 40]), after: random.pick([0, 10, 40]) };
  const meet = (a: Row, b: Row) =>
    a.key === b.key && b.timestamp >= a.timestamp - within.before && b.timestamp <= a.timestamp + within.after;
  const paired = (a: number | null, b: number | null) => mixed(a ?? 0, b ?? 0);
  return {
    text: `${kind} ${reads} ${JSON.stringify(within)}`,
    reads,
    stream: (input, from) => input[kind as 'outerJoin'](name, from.stream(topicOf(reads)), paired, { within, grace }),
    batch(rows, { [reads]: others = [] }) {
      const pairs = rows.flatMap((a) =>
        others
          .filter((b) => meet(a, b))
          .map((b) => ({ key: a.key, value: paired(a.value, b.value), timestamp: Math.max(a.timestamp, b.timestamp) })),
      );
      const left = kind === 'join' ? [] : rows.filter((a) => !others.some((b) => meet(a, b)));
      const right = kind === 'outerJoin' ? others.filter((b) => !rows.some((a) => meet(a, b))) : [];
      return [...pairs, ...left.map((a) => ({ ...a, value: paired(a.value, null) })), ...right];
    },
  };
}

function windowsOf({ random, grace }: Draw) {
  const size = random.pick([20, 60, 200]);
  const between = (rows: readonly Row[], starts: readonly number[], length: number) =>
    [...new Set(starts)].map((start) => rows.filter(({ timestamp }) => timestamp >= start && timestamp < start + length));
  const aligned = (advance: number) => (rows: readonly Row[]) => {
    const starts = rows.flatMap(({ timestamp }) => [0, 1].map((back) => (Math.floor(timestamp / advance) - back) * advance));
    return between(rows, starts, size);
  };
  const slid = (rows: readonly Row[]) => {
    const starts = rows.flatMap(({ timestamp }) => [timestamp - size, timestamp + 1]);
    return between(rows, starts, size + 1);
  };
  const sessions = (rows: readonly Row[]) => {
    const found: Row[][] = [];
    for (const row of rows.toSorted((a, b) => a.timestamp - b.timestamp)) {
      if (row.timestamp - (found.at(-1)?.at(-1)?.timestamp ?? 0) > size) found.push([]);
      found.at(-1)!.push(row);
    }
    return found;
  };
  const kinds = [
    { windows: tumbling(size, { grace }), split: aligned(size) },
    { windows: hopping(size, { advance: size / 2, grace }), split: aligned(size / 2) },
    { windows: sliding(size, { grace }), split: slid },
    { windows: session(size, { grace }), split: sessions },
  ];
  return random.pick(kinds);
}

/** With `updates`, each result has its window in its key, and -1 deletes it. So it must be the last step. */
export function sum(draw: Draw, emit: 'final' | 'updates'): Step {
  const { windows, split } = windowsOf(draw);
  const totalOf = (rows: readonly Row[]): Row => ({
    key: rows[0]!.key,
    value: rows.reduce((total, { value }) => total + value, 0),
    timestamp: Math.max(...rows.map(({ timestamp }) => timestamp)),
  });
  return {
    text: `${emit} sum in ${JSON.stringify(windows)}`,
    stream: (input) =>
      input
        .groupByKey()
        .window(windows as ReturnType<typeof tumbling>)
        .reduce(draw.name, (a, b) => a + b, { emit })
        .toStream()
        .map((value, { key, start, end }) => ({ key: emit === 'final' ? key : `${key} ${start} ${end}`, value: value ?? -1 })),
    batch: (rows) =>
      byKey(rows)
        .flatMap(split)
        .filter(({ length }) => length > 0)
        .map(totalOf),
  };
}
