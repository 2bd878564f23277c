import { describe, expect, test } from 'vitest';
import { Checker } from '../checker.ts';
import type { Line, TopicCall } from '../history.ts';

function anomaliesOf(lines: readonly Line[]): string[] {
  const checker = new Checker();
  for (const line of lines) checker.add(line);
  return Object.entries(checker.finish().counts).flatMap(([name, count]) => (count > 0 ? [name] : []));
}

describe('a topic that several clients change', () => {
  const call = (
    what: TopicCall['call'],
    outcome: TopicCall['outcome'],
    begun: number,
    ended: number,
    more: Partial<TopicCall> = {},
  ): Line => ({
    type: 'topic-call',
    topic: 't',
    call: what,
    outcome,
    begun,
    ended,
    ...more,
  });
  const created = call('create', 'ok', 1, 2, { setting: 7, partitions: 2 });

  test.each<[string, Line[]]>([
    ['created once', [created, call('create', 'exists', 3, 4), call('read', 'ok', 5, 6, { setting: 7 })]],
    [
      'created by either of two',
      [call('create', 'ok', 1, 9, { setting: 8 }), call('create', 'exists', 2, 8), call('read', 'ok', 10, 11, { setting: 8 })],
    ],
    ['grown', [created, call('grow', 'ok', 3, 4, { partitions: 5 }), call('grow', 'has-more', 5, 6, { partitions: 4 })]],
    ['changed by a call without an answer', [created, call('set', 'info', 3, 4, { setting: 9 }), call('read', 'ok', 5, 6, { setting: 9 })]],
    [
      'deleted again by a call that came twice',
      [created, call('delete', 'ok', 3, 4, { repeated: true }), call('create', 'ok', 5, 6), call('read', 'missing', 7, 8)],
    ],
    [
      'deleted by another while a call for it was repeated',
      [created, call('delete', 'ok', 3, 4), call('delete', 'ok', 3, 6, { repeated: true }), call('read', 'missing', 7, 8)],
    ],
  ])('%s', (_, lines) => {
    expect(anomaliesOf(lines)).toEqual([]);
  });

  test.each<[string, Line[]]>([
    ['created twice', [created, call('create', 'ok', 3, 4)]],
    ['deleted twice', [created, call('delete', 'ok', 3, 4), call('delete', 'ok', 5, 6)]],
    ['read as it was before', [created, call('set', 'ok', 3, 4, { setting: 9 }), call('read', 'ok', 5, 6, { setting: 7 })]],
    ['smaller than it was made', [created, call('grow', 'ok', 3, 4, { partitions: 5 }), call('grow', 'ok', 5, 6, { partitions: 4 })]],
    ['gone without a call', [created, call('read', 'missing', 3, 4)]],
  ])('%s is found', (_, lines) => {
    expect(anomaliesOf(lines)).toEqual(['topic-not-linearizable']);
  });
});

test('what was read, and is gone when all is read back, is lost', () => {
  const records = [0, 1].map((offset) => ({ offset, value: `1.${offset}` }));
  const sent = records.map((record): Line => ({ type: 'send', partition: 0, producer: 1, outcome: 'ok', ...record }));
  const readBack = (...left: typeof records): Line[] => [
    { type: 'read-back', consumer: 2, is: 'begun' },
    { type: 'poll', consumer: 2, partition: 0, records: left },
    { type: 'read-back', consumer: 2, is: 'done' },
  ];
  const followed: Line[] = [...sent, { type: 'poll', consumer: 1, partition: 0, records }];
  expect(anomaliesOf([...followed, ...readBack(...records)])).toEqual([]);
  expect(anomaliesOf([...followed, ...readBack(...records.slice(0, 1))])).toEqual(['lost-write']);
  // The read-back may not have reached the end.
  expect(anomaliesOf([...followed, ...readBack().slice(0, 2)])).toEqual([]);
});

describe('a compacted topic', () => {
  const send = (offset: number, key: string, tombstone = false): Line => {
    const sent = { type: 'send', partition: 0, value: `1.${offset}`, producer: 1, key, tombstone } as const;
    return offset < 100 ? { ...sent, outcome: 'ok', offset } : { ...sent, outcome: 'info' };
  };
  const left = (...offsets: number[]): Line => ({
    type: 'survivors',
    partition: 0,
    records: offsets.map((offset) => ({ offset, value: `1.${offset}` })),
  });
  const sent = [send(0, 'a'), send(1, 'b'), send(2, 'a'), send(3, 'b', true)];

  test.each<[string, Line[]]>([
    ['is not cleaned yet', [...sent, left(0, 1, 2, 3)]],
    ['has the newest value, and the tombstone', [...sent, left(2, 3)]],
    ['has no tombstone any more', [...sent, left(2)]],
    ['may have lost what may have been deleted', [...sent, send(100, 'a', true), left()]],
  ])('%s', (_, lines) => {
    expect(anomaliesOf(lines).filter((name) => name !== 'unseen')).toEqual([]);
  });

  test.each<[string, Line[], string]>([
    ['the newest value is gone', [...sent, left(3)], 'lost-key'],
    ['only an older one is left', [...sent, left(0)], 'old-value'],
    ['a deleted one is back', [...sent, left(1, 2)], 'old-value'],
  ])('%s', (_, lines, anomaly) => {
    expect(anomaliesOf(lines)).toContain(anomaly);
  });
});
