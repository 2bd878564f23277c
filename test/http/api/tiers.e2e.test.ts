import { globSync, renameSync } from 'node:fs';
import { expect, test } from 'vitest';
import { TemporaryDirectory } from '../../processes.ts';
import { SOON, startRecordsRig } from './records-rig.ts';

test('a page of old records names the object that is missing, and has them once it is back', async () => {
  using store = new TemporaryDirectory();
  const settings = [`flotilla.remote.storage.url=${store.path}`, 'log.retention.check.interval.ms=100'];
  await using rig = await startRecordsRig({ settings });
  const topic = await rig.topic(1, { 'remote.storage.enable': 'true', 'local.retention.ms': '1' });
  await topic.send({ records: [{ value: 'old' }] });
  await expect.poll(async () => (await rig.client.admin.describeTopic(topic.name)).partitions[0]?.tiers?.localStartOffset, SOON).toBe(1);
  const [object = ''] = globSync(`${store.path}/**/*.segment`);
  renameSync(object, `${object}.away`);
  const response = await rig.api.fetch(`${topic.path}?timeoutMs=20000`);
  expect([response.status, await response.text()]).toEqual([503, expect.stringContaining('segment is missing')]);
  renameSync(`${object}.away`, object);
  await expect.poll(() => topic.values(), SOON).toEqual(['old']);
});
