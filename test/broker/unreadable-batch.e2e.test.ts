/** Every kind of reader meets a batch that an earlier release stored unchecked, between two sound records. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { decodeGroupKey } from '../../src/base/ids.ts';
import { EntryKind } from '../../src/entry/entry.ts';
import { stampBatch, storedCrc } from '../../src/record/batch.ts';
import { openEvents, type RecordsRig, startRecordsRig } from '../http/api/records-rig.ts';
import { run } from '../processes.ts';
import { oddBatches } from '../record/odd-batches.ts';

let rig: RecordsRig;
let topic: Awaited<ReturnType<RecordsRig['topic']>>;

beforeAll(async () => {
  rig = await startRecordsRig();
  topic = await rig.topic();
  await topic.send([{ value: 'before' }]);
  const { broker } = rig.brokers[0]!;
  const topicId = broker.metadata?.topicIds.get(topic.name);
  const replica = [...broker.replicas].find(({ group }) => decodeGroupKey(group).topicId === topicId)!;
  const { bytes: payload } = oddBatches(Date.now()).find(({ what }) => what === 'gzip: nothing is compressed')!;
  stampBatch(payload, replica.nextOffset, replica.leadership.term);
  replica.propose({ kind: EntryKind.batch, payload, recordCount: 3, payloadChecksum: storedCrc(payload) });
  await topic.send([{ value: 'after' }]);
});
afterAll(() => rig[Symbol.asyncDispose]());

const NAMED = /offsets 1 to 3 of t1-0 cannot be read\. .* Continue at offset 4/;

test('a group of the SDK skips it if told to, and commits past it', async () => {
  const offsets: number[] = [];
  {
    await using subscription = rig.client.subscribe(topic.name, { group: 'sdk', skipUnreadable: true });
    for await (const record of subscription) {
      record.ack();
      if (offsets.push(record.offset) === 2) break;
    }
  }
  expect(offsets).toEqual([0, 4]);
  expect((await rig.client.admin.groups.describe('sdk')).offsets).toMatchObject([{ offset: 5 }]);
});

test('flotilla consume names it, or skips it and says so', async () => {
  const consume = (...more: string[]) => run(['consume', topic.name, '--until-end', ...more], { bootstrap: rig.bootstrap });
  expect(await consume()).toMatchObject({ code: 1, out: 'before\n', err: expect.stringMatching(NAMED) });
  const skipped = { code: 0, out: 'before\nafter\n', err: expect.stringContaining('Skipped offsets 1 to 3 of t1-0') };
  expect(await consume('--skip-unreadable')).toMatchObject(skipped);
});

test('REST names it, or skips it in a search and in a group', async () => {
  await expect(topic.read({ from: 'beginning' })).rejects.toThrow(NAMED);
  const { records } = await topic.read({ from: 'beginning', skipUnreadable: true });
  expect(records.map(({ value }) => value)).toEqual(['before', 'after']);
  await using events = await openEvents(rig.api, `/api/groups/rest/events?topic=${topic.name}&skipUnreadable=true`);
  const next = async () => (await events.next<{ offset: number }>()).data.offset;
  expect([await next(), await next()]).toEqual([0, 4]);
});
