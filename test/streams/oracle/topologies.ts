/** The topologies of Oracle.java, written with `flotilla/streams`. */
import { defineTopic, nullable, string } from '../../../src/client/index.ts';
import { hopping, type Sources, type Stream, session, sliding, type Table, tumbling, type Windowed } from '../../../src/streams/index.ts';

type Text = string | null;
const text = nullable(string());
export const topics = {
  a: defineTopic('a', { key: text, value: text }),
  b: defineTopic('b', { key: text, value: text }),
  out: defineTopic('out', { key: text, value: text }),
};

export interface Case {
  readonly inputs: readonly ('a' | 'b')[];
  /** The ways in which the outputs of one record may differ from Kafka's. See the test. */
  readonly allows?: readonly ('order' | 'repeats' | 'needless deletes' | 'times of deletes' | 'earlier unmatched')[];
  /** True if its records must come in the order of their times. */
  readonly isInOrder?: boolean;
  build(from: Sources): Stream<Text, Text> | Stream<string, Text> | Stream<string, string> | Stream<Text, string>;
}

const appending = { initial: () => '0', add: (sum: string, value: Text) => `${sum}+${value}` };
const starring = (sum: string, value: Text) => `${sum}*${value}`;
const pair = (a: Text, b: Text) => `${a}&${b}`;
const group = (value: Text) => (value === null || value.startsWith('x') ? null : value.slice(0, 1));
export const isEven = (value: Text) => value !== null && value.charCodeAt(value.length - 1) % 2 === 0;
const within = { within: { before: 6, after: 9 }, grace: 5 };

export const a = (from: Sources) => from.stream(topics.a);
const b = (from: Sources) => from.stream(topics.b);
export const table = (from: Sources, topic: 'a' | 'b') => from.table(topics[topic]);
const versioned = (from: Sources, topic: 'a' | 'b') => from.table(topics[topic], { history: 25 });

function windows<Value>(results: Table<Windowed<string>, Value>): Stream<string, Text> {
  return results
    .toStream()
    .map((value, { key, start, end }) => ({ key: `${key}@${start}/${end}`, value: value === null ? null : String(value) }));
}

function hops(from: Sources, emit: 'updates' | 'final') {
  return windows(
    a(from)
      .groupByKey()
      .window(hopping(12, { advance: 5, grace: 3 }))
      .aggregate('sum', { ...appending, emit }),
  );
}

export function sessions(from: Sources, grace: number, emit: 'updates' | 'final') {
  const merge = (earlier: string, later: string) => `(${earlier}|${later})`;
  return windows(
    a(from)
      .groupByKey()
      .window(session(5, { grace }))
      .aggregate('sum', { ...appending, merge, emit }),
  );
}

export function slides(from: Sources, grace: number) {
  return windows(a(from).groupByKey().window(sliding(8, { grace })).aggregate('sum', appending));
}

function regrouped(rows: Table<string, string>) {
  return rows
    .groupBy(group)
    .aggregate('sum', { ...appending, subtract: (sum, value) => `${sum}-${value}` })
    .toStream();
}

function stateless(from: Sources) {
  const { even, keyed } = a(from)
    .filter((_, key) => key !== 'c')
    .flatMapValues((value) => [value, `${value}1`])
    .split({ even: isEven, keyed: (_, key) => key !== null });
  return even
    .map((value, key) => ({ key: value, value: key }))
    .merge(
      keyed.flatMap((value, key) => [1, 2].map((n) => ({ key: `${key}${n}` as Text, value }))),
      b(from)
        .selectKey(group)
        .mapValues((value): Text => `${value}!`),
    );
}

const one = (build: Case['build'], ...allows: NonNullable<Case['allows']>): Case => ({ inputs: ['a'], build, allows });
const two = (build: Case['build'], ...allows: NonNullable<Case['allows']>): Case => ({ inputs: ['a', 'b'], build, allows });
const cogroup = (from: Sources) => a(from).groupByKey().cogroup(appending.add).cogroup(b(from).groupByKey(), starring);

export const cases: Readonly<Record<string, Case>> = {
  stateless: two(stateless),
  count: one((from) => a(from).groupByKey().count('count').toStream().mapValues(String)),
  reduce: one((from) =>
    a(from)
      .groupBy(group)
      .reduce('sum', (sum, value) => (value.endsWith('7') ? null : sum + value))
      .toStream(),
  ),
  cogroup: two((from) => cogroup(from).aggregate('sum', { initial: appending.initial }).toStream()),
  'cogroup-windows': two((from) =>
    windows(
      cogroup(from)
        .window(tumbling(10, { grace: 1000 }))
        .aggregate('sum', { initial: appending.initial }),
    ),
  ),
  'to-table': one((from) => a(from).selectKey(group).toTable('rows').toStream()),
  tumbling: one((from) =>
    windows(
      a(from)
        .groupByKey()
        .window(tumbling(10, { grace: 4 }))
        .count('count'),
    ),
  ),
  hopping: one((from) => hops(from, 'updates')),
  'hopping-final': one((from) => hops(from, 'final'), 'order'),
  session: one((from) => sessions(from, 6, 'updates')),
  'session-no-grace': one((from) => sessions(from, 0, 'updates')),
  'session-final': one((from) => sessions(from, 6, 'final'), 'order'),
  // With a short grace, Kafka loses late records. test/streams/windows.test.ts checks that case against the definition.
  sliding: one((from) => slides(from, 1000), 'order', 'repeats'),
  'sliding-in-order': { ...one((from) => slides(from, 0), 'order', 'repeats'), isInOrder: true },
  suppress: one((from) => a(from).groupByKey().aggregate('sum', appending).suppress('calm', { for: 7, maxKeys: 2 }).toStream()),
  'stream-join': two((from) => a(from).join('join', b(from), pair, within)),
  'stream-left-join': two((from) => a(from).leftJoin('join', b(from), pair, within), 'earlier unmatched'),
  'stream-outer-join': two((from) => a(from).outerJoin('join', b(from), pair, within), 'earlier unmatched'),
  lookup: two((from) => a(from).join('join', table(from, 'b'), pair, { history: 'none' })),
  'left-lookup': two((from) => a(from).selectKey(group).leftJoin('join', table(from, 'b').filter(isEven), pair, { history: 'none' })),
  global: two((from) => a(from).join('join', from.globalTable(topics.b), pair, { on: group })),
  'left-global': two((from) => a(from).leftJoin('join', from.globalTable(topics.b), pair, { on: group })),
  'versioned-lookup': two((from) => a(from).leftJoin('join', versioned(from, 'b'), pair)),
  'versioned-grace': two((from) => a(from).join('join', versioned(from, 'b'), pair, { grace: 6 }), 'order'),
  schedule: one((from) =>
    a(from).process<Text, Text>('ticker', (context) => {
      context.every(10, (time) => context.emit('tick', `t${time}`));
      return { record: ({ key, value }) => context.emit(key, value) };
    }),
  ),
  'table-filter': one((from) =>
    table(from, 'a')
      .filter(isEven)
      .mapValues((value) => `${value}!`)
      .toStream(),
  ),
  'table-aggregate': one((from) => regrouped(table(from, 'a'))),
  'table-count': one((from) => table(from, 'a').groupBy(group).count('count').mapValues(String).toStream()),
  'table-join': two((from) => table(from, 'a').join('join', table(from, 'b'), pair).toStream(), 'needless deletes'),
  'table-left-join': two((from) => table(from, 'a').leftJoin('join', table(from, 'b'), pair).toStream(), 'needless deletes'),
  'table-outer-join': two((from) => table(from, 'a').outerJoin('join', table(from, 'b'), pair).toStream(), 'needless deletes'),
  'table-join-aggregate': two((from) => regrouped(table(from, 'a').join('join', table(from, 'b'), pair))),
  'table-foreign-key': two(
    (from) => table(from, 'a').join('join', table(from, 'b'), pair, { on: group }).toStream(),
    'needless deletes',
    'times of deletes',
  ),
  'table-left-foreign-key': two(
    (from) => table(from, 'a').leftJoin('join', table(from, 'b'), pair, { on: group }).toStream(),
    'needless deletes',
    'times of deletes',
  ),
  'table-versioned': one((from) => versioned(from, 'a').toStream()),
  'table-versioned-join': two((from) => versioned(from, 'a').join('join', versioned(from, 'b'), pair).toStream(), 'needless deletes'),
  'table-versioned-aggregate': one((from) => regrouped(versioned(from, 'a'))),
};
