import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { isDate, isMap, isSet, recognizeCopies } from '../../src/base/realms.ts';
import * as sdk from '../../src/client/index.ts';
import { isOutage } from '../../src/connect/api/errors.ts';
import { structuredValues } from '../../src/streams/state/values.ts';
import { TestCluster } from '../../src/testing/index.ts';

const foreign = () => runInNewContext('[new Date(5), new Map([[1, 2]]), new Set([3])]');

it('dates, maps and sets of another realm are told apart', () => {
  const values = [...foreign(), null, Object.create(null), runInNewContext('({})')];
  expect([isDate, isMap, isSet].map((is) => values.flatMap((value, at) => (is(value) ? at : [])))).toEqual([[0], [1], [2]]);
});

it('a store takes them', () => {
  expect(structuredValues.decode(structuredValues.encode(foreign()))).toStrictEqual([new Date(5), new Map([[1, 2]]), new Set([3])]);
});

it("the SDK takes them as times and settings, such as a file's mtime under Jest", async () => {
  await using cluster = await TestCluster.start({ time: 'virtual' });
  const client = await cluster.client();
  const timeMs = Math.floor(cluster.clock.now());
  const [time, configs] = runInNewContext(`[new Date(${timeMs}), new Map([['retention.ms', '60000']])]`);
  await client.admin.createTopic({ name: 't', partitions: 1, configs });
  expect.soft((await client.admin.listTopics())[0]?.configs).toMatchObject({ 'retention.ms': '60000' });
  expect(await client.producer().send('t', { value: '', timestamp: time, deliverAt: time })).toMatchObject({ timestamp: timeMs });
  expect([time, { time }].map((place) => sdk.normalizeOffsetSpec(place))).toEqual([{ time: timeMs }, { time: timeMs }]);
});

it("a network error of another realm is an outage, such as fetch's under Jest", () => {
  const failed = runInNewContext(`new TypeError('fetch failed', { cause: Object.assign(new Error(), { code: 'ECONNREFUSED' }) })`);
  expect(isOutage(failed)).toBe(true);
});

const errors = Object.entries<unknown>(sdk).filter(([name]) => name.endsWith('Error')) as [string, new () => unknown][];

it.each(errors)('%s recognizes its other copy, and no other class does', (name) => {
  class Copy extends Error {}
  recognizeCopies(Copy, name);
  expect(errors.filter(([, kind]) => new Copy() instanceof kind).map(([each]) => each)).toEqual([name]);
});

it('a subclass has only its own instances', () => {
  class Own extends sdk.FlotillaError {}
  const values: unknown[] = [new Own('ABORTED', ''), new sdk.FlotillaError('ABORTED', ''), new Error(), null, 'text'];
  expect(values.map((value) => value instanceof Own)).toEqual([true, false, false, false, false]);
  expect(values.map((value) => value instanceof sdk.FlotillaError)).toEqual([true, true, false, false, false]);
});
