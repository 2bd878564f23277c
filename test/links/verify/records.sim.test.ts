/** `verify` and `promote` against a mock source, whose log changes behind the link's back. */
import { expect, test } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { VerifyOptions, VerifyReport } from '../../../src/client/index.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { BatchBuilder } from '../../../src/record/builder.ts';
import { kindsOf } from '../follow-world.ts';
import { type MockSource, TIME } from '../mock-source.ts';
import { LINK, MockWorld } from '../mock-world.ts';

const verify = (world: MockWorld, options?: VerifyOptions) => world.sim.settle(world.links.verify(LINK, options), 600_000);

function writeMany(source: MockSource, batches: number, bytes = 10): void {
  for (let at = 0; at < batches; at++) source.write([`k${source.end}:${'x'.repeat(bytes)}`]);
}

/** Gives a batch of one record another value, as a restore of another history would. */
function rewrite(source: MockSource, offset: number): void {
  const { end, batches } = source;
  source.batches = batches.slice(0, offset);
  source.end = offset;
  source.write([`k${offset}:secret`]);
  source.batches.push(...batches.slice(offset + 1));
  source.end = end;
}

test('a changed record is named, keeps promote from switching, and the advice keeps both copies', async () => {
  await using world = await MockWorld.start();
  writeMany(world.source, 10);
  await world.link();
  const equal = { topic: 'orders', partition: 0, state: 'equal', fromOffset: 0, toOffset: 10, position: 10, records: 10 };
  expect(await verify(world)).toEqual({ outcome: 'equal', partitions: [equal], settings: 1, findings: [] });

  rewrite(world.source, 4);
  const report = await verify(world);
  const difference = { offset: 4, source: 'a record', mirror: 'a record with another value' };
  expect(report).toMatchObject({ outcome: 'different', partitions: [{ state: 'different', difference }] });
  expect(JSON.stringify(report)).not.toContain('secret');
  const refusal = await world.sim.refused(
    world.links.promote(LINK),
    'INVALID_REQUEST',
    /^Nothing was promoted\. records-differ: orders\/0 differs at offset 4/,
  );
  expect((await world.status()).state).toBe('copying');
  const [, link = '', topic = ''] = /flotilla link failover (\S+) --topics (\w+)/.exec(refusal.message) ?? [];
  await world.settle(world.links.failover(link, { topics: [topic] }));
  expect(await world.read()).toHaveLength(10);
});

test('markers that Kafka has rewritten or emptied, and different starts, are no differences', async () => {
  await using world = await MockWorld.start();
  const { source } = world;
  source.settings = { 'cleanup.policy': 'compact' };
  writeMany(source, 3);
  const aborted = source.write(['a:0'], { id: 1, isTransactional: true });
  const abort = source.mark(1, 'abort');
  source.write(['a:1', 'b:1'], { id: 2, isTransactional: true });
  const commit = source.mark(2, 'commit');
  source.write(['a:2']);
  await world.link({ 'mirror.log.start.sync.enable': false });
  source.empty(aborted);
  source.empty(abort);
  source.setDeleteHorizon(commit);
  source.compact(5);
  source.deleteBefore(2);
  expect(await verify(world)).toMatchObject({ outcome: 'equal', partitions: [{ fromOffset: 2, toOffset: 9, records: 3 }] });
});

test('a key that the source deleted while the link was down is found', async () => {
  await using world = await MockWorld.start();
  const { source } = world;
  source.settings = { 'cleanup.policy': 'compact' };
  source.write(['kept:1', 'gone:1']);
  await world.link();
  await world.whileDown(() => {
    const builder = new BatchBuilder({ crc32c });
    builder.append(Buffer.from('gone'), null, [], TIME);
    source.append(builder.build());
    source.write(['last:1']);
    source.compact(1, 2);
  });
  await world.caughtUp();
  const difference = { offset: 1, source: 'no record, and no later one of that key', mirror: 'the newest record of a key' };
  expect(await verify(world)).toMatchObject({ outcome: 'different', partitions: [{ difference }] });
});

test('a source that is shorter than its mirror, or another topic, is a difference', async () => {
  await using world = await MockWorld.start();
  writeMany(world.source, 5);
  await world.link();
  world.source.elect(3);
  expect(await verify(world)).toMatchObject({ outcome: 'different', partitions: [{ difference: { offset: 3, source: 'its end' } }] });
  world.source.topicId = 'b'.repeat(32);
  expect(kindsOf(await verify(world))).toEqual({
    'error topics-differ': ['orders (a topic that was created again at the source, 1 partition here)'],
  });
});

test('damaged bytes on the disk are a difference', async () => {
  await using world = await MockWorld.start();
  writeMany(world.source, 300, 10_000);
  await world.link();
  await world.run(5_000);
  await world.settle((await world.replica()).log.flush());
  const { disk } = world.sim.cluster.machine(1);
  const { topicId } = await world.replica();
  const segment = disk.files().find((path) => path.includes(topicId) && path.endsWith('.log')) ?? '';
  disk.corrupt(segment, 35_000, 1);
  const difference = { offset: 3, mirror: expect.stringContaining('damaged') };
  expect(await verify(world)).toMatchObject({ outcome: 'different', partitions: [{ difference }] });
});

test('what could not be compared is never called equal', async () => {
  await using world = await MockWorld.start();
  await world.link();
  expect(await verify(world)).toMatchObject({ outcome: 'empty', partitions: [{ state: 'empty' }] });
  writeMany(world.source, 5);
  await world.caughtUp();
  const unchecked = (problem: RegExp) => ({
    outcome: 'incomplete',
    partitions: [{ state: 'unchecked', problem: expect.stringMatching(problem) }],
  });
  world.source.fetchError = new FlotillaError('TOPIC_AUTHORIZATION_FAILED', 'The mock refuses.');
  expect(await verify(world)).toMatchObject(unchecked(/The mock refuses/));
  world.source.fetchError = undefined;
  world.source.damage = (records) => records.fill(0, 70, 75);
  expect(await verify(world)).toMatchObject(unchecked(/damaged batch at offset 0/));
  world.source.damage = () => {};

  await world.settle(world.links.alter(LINK, { set: { 'cluster.link.paused': true } }));
  await world.run(1_000);
  writeMany(world.source, 2);
  expect(await verify(world)).toMatchObject(unchecked(/ends at offset 5, and the source at 7\. The link is paused/));
  await world.settle(world.links.alter(LINK, { remove: ['cluster.link.paused'] }));
  expect(await verify(world)).toMatchObject({ outcome: 'equal', partitions: [{ records: 7 }] });
  await world.sim.refused(world.links.verify(LINK, { topics: ['other'] }), 'RESOURCE_NOT_FOUND', /has no mirror other/);
  await world.sim.refused(world.links.verify(LINK, { cursor: 'AAAA' }), 'INVALID_REQUEST', /cursor does not belong/);
});

test('it keeps the rate limit and its ends, and continues after every broker has restarted', async () => {
  await using world = await MockWorld.start({ brokers: 3 });
  const { source, sim } = world;
  source.maxBytes = 5_000;
  writeMany(source, 200, 1_000);
  await world.link();
  await world.settle(world.links.alter(LINK, { set: { 'link.max.bytes.per.second': 10_000 } }));
  let fetched = 0;
  source.damage = (records) => {
    fetched += records.length;
  };
  const reports: VerifyReport[] = [];
  const onProgress = (report: VerifyReport) => {
    reports.push(report);
    writeMany(source, 1);
  };
  const result = world.links.verify(LINK, { onProgress });
  await world.run(12_000);
  expect(fetched).toBeGreaterThan(80_000);
  expect(fetched).toBeLessThan(135_000);
  await sim.restartAll();
  expect(await world.settle(result)).toMatchObject({ outcome: 'equal', partitions: [{ toOffset: 200, records: 200 }] });
  const positions = reports.map(({ partitions }) => partitions[0]?.position ?? 0);
  expect(new Set(positions).size).toBeGreaterThan(5);
  expect(positions).toEqual(positions.toSorted((a, b) => a - b));
  expect(fetched, 'it did not begin again').toBeLessThan(330_000);
  expect(await verify(world, { cursor: reports.at(-1)?.cursor })).toMatchObject({ outcome: 'equal', partitions: [{ records: 200 }] });
});

test('a quick verification says that it took samples, and one after a failover ends at the switch', async () => {
  await using world = await MockWorld.start();
  world.source.maxBytes = 64 << 10;
  writeMany(world.source, 200, 10_000);
  await world.link();
  const quick = await verify(world, { quick: true });
  expect(quick).toMatchObject({ outcome: 'sampled', partitions: [{ state: 'sampled' }] });
  expect(quick.partitions[0]?.records).toBeLessThan(120);
  await world.settle(world.links.failover(LINK));
  writeMany(world.source, 3);
  await world.send('own');
  const report = await verify(world);
  expect(report).toMatchObject({ outcome: 'equal', settings: undefined, partitions: [{ toOffset: 200, records: 200 }] });
  expect(kindsOf(report)).toEqual({ 'warning beyond-switch': ['orders/0'] });
});
