import { describe, expect, test } from 'vitest';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import type { Operation } from '../../jepsen-lite/checker.ts';
import { KeyedRecords } from '../compacted.ts';
import { Attempts } from '../transactions/attempts.ts';
import { CommittedLog } from '../transactions/committed-log.ts';
import { PROCESSORS } from '../transactions/pipeline.ts';
import { KEPT, RETAINED } from '../transactions/shape.ts';
import { checkPrefix, type RestoredLog } from './restored-records.ts';
import { checkTransactions } from './restored-transactions.ts';

/** An empty id is an offset without a record. */
function restored(name: string, ids: readonly string[]): RestoredLog {
  const records = new Map([...ids.entries()].filter(([, id]) => id !== ''));
  return { name, startOffset: 0, endOffset: ids.length, dueOffset: 0, records };
}

describe('the check of a restored partition', () => {
  const history = ['a', 'b', 'c'].map(
    (value, offset): Operation => ({ type: 'send', outcome: 'ok', partition: 0, producer: 1, value, offset }),
  );
  const check = (ids: string[], keyed?: KeyedRecords) => () => checkPrefix(restored('t-0', ids), 0, history, keyed);

  test('accepts only a prefix', () => {
    expect(check(['a', 'b'])).not.toThrow();
    expect(check(['a', '', 'c'])).toThrow('t-0@1 is restored without b');
    expect(check(['a', 'c'])).toThrow('t-0@1 is restored as c, but was b');
  });

  test('wants the last value at the cut, and no deleted key', () => {
    const keyed = new KeyedRecords(new SeededRandom(1), 1);
    for (const [offset, id] of ['a', 'b', 'c'].entries()) {
      keyed.sent(id, 0, 'key', id === 'c');
      keyed.seen(id, offset);
    }
    expect(check(['', 'b'], keyed)).not.toThrow();
    expect(check(['', '', ''], keyed)).not.toThrow();
    expect(check(['', ''], keyed)).toThrow('without b');
    expect(check(['', 'b', ''], keyed)).toThrow('without c');
  });
});

describe('the check of restored transactions', () => {
  /** One transaction wrote 1.0 and 1.1 to two partitions, and the offset 1 for the group `own`. */
  function check(ids: string[], groups: Record<string, number>, { commits = true, isConsistent = true } = {}) {
    const findings = { fail: (message: string) => expect.fail(message), count: () => {} };
    const attempts = new Attempts(findings);
    const attempt = Object.assign(attempts.begin({ transactionalId: 'own', isFenced: false }), { hasOffset: true });
    const models = [KEPT, RETAINED].map((topic) => new CommittedLog({ topic, partition: 0 }, attempts, findings));
    for (const model of models) model.addRecord(attempt.nextRecord(), 'key', 7);
    attempt.commits();
    for (const model of models) model.addMarker(7, commits ? 'commit' : 'abort');
    const logs = new Map(models.map(({ name }, at) => [name, restored(name, [ids[at] ?? ''])]));
    const offsets = new Map(Object.entries(groups).map(([id, offset]) => [id, new Map([[`${KEPT}-0`, { offset, acknowledged: [] }]])]));
    return () => checkTransactions({ logs, offsets, isConsistent, committing: [] }, models, attempts, ['own']);
  }

  test('accepts one that is whole or absent, or a half if partitions are stale', () => {
    expect(check(['1.0', '1.1'], { own: 1 })).not.toThrow();
    expect(check([], {})).not.toThrow();
    expect(check(['1.0'], {}, { isConsistent: false })).not.toThrow();
  });

  test('finds a half, an aborted record and an input without its output', () => {
    expect(check(['1.0'], { own: 1 })).toThrow('restored without 1.1');
    expect(check([], { own: 1 })).toThrow('restored without 1.0');
    expect(check(['1.0', '1.1'], {})).toThrow('group own has the offset undefined');
    expect(check(['1.0'], {}, { commits: false, isConsistent: false })).toThrow('was aborted');
    expect(check(['1.0', '1.1'], { own: 1, [PROCESSORS]: 1 })).toThrow('has no output');
  });
});
