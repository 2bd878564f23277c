import { describe, expect, test } from 'vitest';
import { ANOMALIES, check, type Operation } from '../checker.ts';
import type { ConnectorChange, ConnectorRead } from '../history.ts';
import { type Exercised, missingProof, WORKER_FAULTS } from './connectors.ts';

function found(history: readonly Operation[]): string[] {
  const { counts } = check(history);
  return ANOMALIES.filter((name) => counts[name] > 0);
}

describe('rows', () => {
  const ROWS = ['0.0', '0.1', '0.2'];
  /** The offsets leave room for the markers of transactions. */
  const moved = (topic: readonly string[], sink: readonly string[]): Operation[] => [
    ...ROWS.map((value): Operation => ({ type: 'send', partition: 0, producer: 0, value, outcome: 'ok', offset: -1 })),
    { type: 'poll', consumer: 1, partition: 0, records: topic.map((value, at) => ({ value, offset: 2 * at })) },
    { type: 'delivered', sink: 'complete', rows: ROWS },
    { type: 'delivered', sink: 'other', rows: sink },
  ];

  test.each([
    ['all arrive', ROWS, ROWS, []],
    ['a sink repeats some', ROWS, ['0.0', '0.1', '0.0', '0.1', '0.2'], []],
    ['the topic has one twice', ['0.0', '0.1', '0.1', '0.2'], ROWS, ['duplicate']],
    ['the topic lacks one', ['0.0', '0.2'], ROWS, ['lost-write']],
    ['the topic lacks the last', ['0.0', '0.1'], ROWS, ['lost-write']],
    ['the topic has them out of order', ['0.0', '0.2', '0.1'], ROWS, ['nonmonotonic-send']],
    ['the topic has one that nobody wrote', [...ROWS, '0.3'], ROWS, ['never-sent', 'undelivered']],
    ['one sink lacks one, and repeats another', ROWS, ['0.0', '0.0', '0.2'], ['undelivered']],
    ['one sink has none', ROWS, [], ['undelivered']],
    ['one sink has half a row', ROWS, [...ROWS, '0.'], ['never-sent']],
  ])('%s', (_, topic, sink, anomalies) => {
    expect(found(moved(topic, sink))).toEqual(anomalies);
  });
});

describe('changes', () => {
  /** Each call takes 5 ms. */
  const change = (begun: number, what: Partial<ConnectorChange>): Operation => ({
    type: 'connector-change',
    connector: 'c',
    outcome: 'ok',
    begun,
    ended: begun + 5,
    ...what,
  });
  const read = (begun: number, what: Partial<ConnectorRead>): Operation => ({
    type: 'connector-read',
    connector: 'c',
    setting: 1,
    begun,
    ended: begun + 5,
    ...what,
  });
  const created = change(0, { setting: 1, state: 'RUNNING' });

  test.each([
    ['the newest setting', [change(10, { setting: 2 }), read(20, { setting: 2 })]],
    ['either setting during a change', [read(8, { setting: 2 }), change(10, { setting: 2 }), read(12, { setting: 1 })]],
    ['an unanswered change that had no effect', [change(10, { setting: 2, outcome: 'info' }), read(20, { setting: 1 })]],
    ['one that had a late effect', [change(10, { setting: 2, outcome: 'info' }), change(20, { setting: 3 }), read(30, { setting: 2 })]],
    ["the same setting after another connector's change", [change(10, { connector: 'd', setting: 2 }), read(20, { setting: 1 })]],
    ['a pause that outlasts a restart', [change(10, { state: 'PAUSED' }), change(20, {}), read(30, { states: ['RUNNING', 'PAUSED'] })]],
  ])('a read may show %s', (_, history) => {
    expect(found([created, ...history])).toEqual([]);
  });

  test.each([
    ['a replaced setting', [change(10, { setting: 2 }), read(20, { setting: 1 })]],
    ['a setting that came back', [change(10, { setting: 2 }), read(20, { setting: 2 }), read(30, { setting: 1 })]],
    ['a refused setting', [change(10, { setting: 2, outcome: 'fail' }), read(20, { setting: 2 })]],
    ['a setting before its call', [read(10, { setting: 2 }), change(20, { setting: 2, outcome: 'info' })]],
    ["another connector's setting", [change(10, { connector: 'd', setting: 2 }), read(20, { setting: 2 })]],
    ['no connector', [read(10, { setting: -1 })]],
    ['a lost stop', [change(10, { state: 'STOPPED' }), read(20, { states: ['RUNNING', 'PAUSED'] })]],
    ['a lost resumption', [change(10, { state: 'PAUSED' }), change(20, { state: 'RUNNING' }), read(30, { states: ['PAUSED'] })]],
    [
      'a pause that a new setting undid',
      [change(10, { state: 'PAUSED' }), change(20, { setting: 2 }), read(30, { setting: 2, states: ['RUNNING'] })],
    ],
  ])('a read must not show %s', (_, history) => {
    expect(found([created, ...history])).toEqual(['lost-change']);
  });
});

test.each([
  ['RUNNING', ['RUNNING', 'RUNNING'], []],
  ['RUNNING', ['RUNNING', 'FAILED'], ['not-running']],
  ['RUNNING', ['UNASSIGNED'], ['not-running']],
  ['RUNNING', [], ['not-running']],
  ['FAILED', ['RUNNING'], ['not-running']],
])('a connector that ends %s with the tasks %j has the anomalies %j', (state, tasks, anomalies) => {
  expect(found([{ type: 'connector-status', connector: 'c', state, tasks }])).toEqual(anomalies);
});

test('a run needs a takeover in each fault of a worker, a fault of the brokers, and a change', () => {
  const full: Exercised = { faults: [...WORKER_FAULTS, 'kill'], takeovers: WORKER_FAULTS, changes: 1 };
  expect(missingProof(full)).toEqual([]);
  expect(missingProof({ ...full, takeovers: ['kill-worker', 'isolate-worker'] })).toEqual([expect.stringContaining('during pause-worker')]);
  expect(missingProof({ ...full, faults: WORKER_FAULTS })).toEqual([expect.stringContaining('no fault hit the brokers')]);
  expect(missingProof({ ...full, changes: 0 })).toEqual([expect.stringContaining('no change')]);
});
