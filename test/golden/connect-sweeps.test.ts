/** The stored notice of a resync, and a sink's state and notes. Never change these texts: later releases must read them. */
import { expect, it } from 'vitest';
import { openSweeps } from '../../src/admin/flows/sweep-findings.ts';
import { noteRecord } from '../../src/connect/cluster/sink-notes.ts';
import { noticeRecord } from '../../src/connect/cluster/sweep-log.ts';
import { parseSweepEntry, type SweepEntry, sweepStateKey } from '../../src/contracts/connect-sweeps.ts';

const NOTICE = {
  key: '{"resynced":"shop.orders"}',
  value: '{"version":1,"id":"r2","tables":["db.orders"],"topic":"shop.orders","topicId":"0a","from":[5,0],"to":[9,2],"isShared":false}',
};
const STATE = {
  key: '{"sweeps":"copy","topic":"shop.orders"}',
  value:
    '{"version":1,"plugin":"jdbc-sink","created":7,"finished":{"id":"r1","topicId":"0a","to":[4,0]},"blocked":{"id":"r2","obstacle":"expired"}}',
};

it('writes version 1, with keys that earlier releases do not take for offsets', () => {
  const notice = { id: 'r2', tables: ['db.orders'], topic: 'shop.orders', topicId: '0a', from: [5, 0], to: [9, 2], isShared: false };
  expect(noticeRecord(notice)).toEqual({ ...NOTICE, partition: 0 });
  expect(sweepStateKey('copy', 'shop.orders')).toBe(STATE.key);
});

it('reads version 1, and passes over offsets and later versions', () => {
  const entries = new Map([NOTICE, STATE].map(({ key, value }) => [key, parseSweepEntry(JSON.parse(value), key) as SweepEntry]));
  expect(openSweeps(entries)).toEqual([{ connector: 'copy', topic: 'shop.orders', plugin: 'jdbc-sink', created: 7, obstacle: 'expired' }]);
  expect(parseSweepEntry({ version: 2 }, NOTICE.key)).toBeUndefined();
  expect(parseSweepEntry({ version: 1 }, '["in",{}]')).toBeUndefined();
});

it("writes version 1 of a sink's note", () => {
  expect(noteRecord('copy', 'a"b')).toEqual({ key: '{"notes":"copy","text":"a\\"b"}', value: '{"version":1}', partition: 0 });
});
