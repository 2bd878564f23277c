/** A storage sink whose configuration and offsets change while it has unfinished files. The topic says what the files must have. */
import { type GivenConfig, TestConnect } from 'flotilla/connect/testing';
import { type SeededRandom, simulate, type TestCluster } from 'flotilla/testing';
import { expect, it } from 'vitest';
import { startConnect } from '../../connectors/kit.ts';
import { seeds } from '../../seeds.ts';
import { further } from '../../variants.ts';
import { MockStore } from './mock-store.ts';

const SESSION_MS = 2_000;
const SINK = { 'connector.class': 'store-sink', topics: 'rows', 'value.converter.schemas.enable': false, 'errors.retry.delay.max.ms': 500 };
const BY_KIND = { 'partitioner.class': 'FieldPartitioner', 'partition.field.name': 'kind' };
const BY_HOUR = { 'partitioner.class': 'HourlyPartitioner', 'timestamp.extractor': 'RecordField', 'timestamp.field': 'at' };
const BY_CLOCK = {
  'partitioner.class': 'TimeBasedPartitioner',
  'timestamp.extractor': 'Wallclock',
  'path.format': 'HH-mm-ss',
  'partition.duration.ms': 15_000,
};
const OTHER_KIND = { transforms: 't', 'transforms.t.type': 'ReplaceField$Value', 'transforms.t.renames': 'kind:other,other:kind' };
const WITHOUT_MINOR = {
  transforms: 't',
  'transforms.t.type': 'Filter',
  'transforms.t.predicate': 'p',
  predicates: 'p',
  'predicates.p.type': 'HasHeaderKey',
  'predicates.p.name': 'minor',
};

const upTo = (count: number) => Array.from({ length: count }, (_, id) => id);
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const rowOf = (id: number, kind: number, other: number) => ({
  value: JSON.stringify({ id, kind, other, at: kind * 3_600_000 }),
  headers: id % 3 === 1 ? { minor: '' } : {},
});

/** Sorted, and with repeats. */
function storedIds(store: MockStore): number[] {
  const lines = Object.values(store.texts).flatMap((text) => text.trimEnd().split('\n'));
  return lines.map((line) => JSON.parse(line).id as number).sort((a, b) => a - b);
}

async function start(count: number) {
  const store = new MockStore();
  const { connect, cluster, send, until, setState } = await startConnect({ plugins: store.plugins });
  await send(
    'rows',
    upTo(count).map((id) => rowOf(id, id % 2, 1 - (id % 2))),
  );
  /** Runs the sink from this offset to the end. */
  const copy = async (config: GivenConfig, from = 0) => {
    if (store.files.size === 0) await connect.create('c', { ...SINK, 'rotate.schedule.interval.ms': -1 });
    await setState('STOPPED');
    const place = { partition: { kafka_topic: 'rows', kafka_partition: 0 }, offset: { kafka_offset: from } };
    await until(() => connect.ask((all, call) => all.alterOffsets('c', [place], call)).then(() => true));
    await connect.create('c', { ...SINK, 'rotate.schedule.interval.ms': 1_000, ...config });
    await setState('RUNNING');
    await until(async () => {
      await cluster.clock.advance(500);
      expect(await connect.offsets('c')).toMatchObject([{ offset: { kafka_offset: count } }]);
    });
  };
  return { store, copy };
}

// The mark of a small file lists its offsets, and that of a large one has its routing.
it.each([12, 900])('of %i records, it stores those that a filter had left out', async (count) => {
  const { store, copy } = await start(count);
  await copy(WITHOUT_MINOR);
  expect(storedIds(store)).not.toContain(1);
  await copy({});
  expect([...new Set(storedIds(store))]).toEqual(upTo(count));
});

it.each([
  ['time zone', BY_HOUR, { timezone: '+01:00' }, 'hour=00'],
  ['transform', BY_KIND, OTHER_KIND, 'kind=0'],
])('another %s sends unstored records into the range of a large file, and they are stored', async (_, config, change, unfinished) => {
  const { store, copy } = await start(900);
  await copy(config);
  for (const path of store.files.keys()) if (path.includes(unfinished)) store.files.delete(path);
  expect(storedIds(store)).toHaveLength(450);
  await copy({ ...config, ...change });
  expect([...new Set(storedIds(store))]).toEqual(upTo(900));
});

it('repeats nothing from the middle of large files, whatever ends the files now', async () => {
  const { store, copy } = await start(900);
  await copy({ ...BY_KIND, ...OTHER_KIND, 'flush.size': 200 });
  await copy({ ...BY_KIND, ...OTHER_KIND, 'flush.size': 7, 'rotate.interval.ms': 5_000, timezone: '+01:00' }, 301);
  expect(storedIds(store)).toEqual(upTo(900));
  // Files in users' stores have this hash, so another would repeat their records.
  expect([...store.files.values()][0]?.mark).toMatch(/ routing:6c51c58e659a754b_\d+$/);
});

it('stores the records before its first file, and those of a deleted file, once', async () => {
  const { store, copy } = await start(20);
  await copy({ 'flush.size': 3 }, 5);
  expect(store.files.delete('topics/rows/partition=0/rows+0+0000000011.json')).toBe(true);
  await copy({ 'flush.size': 4 });
  expect(storedIds(store)).toEqual(upTo(20));
});

it('goes on after a file of an earlier version, and repeats what its mark does not prove', async () => {
  const { store, copy } = await start(8);
  await copy({ 'flush.size': 4 });
  store.files.delete('topics/rows/partition=0/rows+0+0000000004.json');
  for (const [path, { bytes, mark = '' }] of store.files) store.files.set(path, { bytes, mark: `3 ${mark.split(' ')[1]} c` });
  await copy({}, 4);
  expect(storedIds(store)).toEqual(upTo(8));
  await copy({}, 2);
  expect(storedIds(store)).toEqual([0, 1, 2, 2, 3, 4, 5, 6, 7]);
});

function randomSink(random: SeededRandom, partitioner: GivenConfig): GivenConfig {
  return {
    ...SINK,
    ...(random.below(5) === 0 ? random.pick<GivenConfig>([{}, BY_KIND, BY_HOUR, BY_CLOCK]) : partitioner),
    ...random.pick<GivenConfig>([{}, OTHER_KIND, WITHOUT_MINOR]),
    timezone: random.pick(['UTC', '+01:00', '-01:00']),
    'format.class': random.below(6) === 0 ? 'ByteArrayFormat' : 'JsonFormat',
    'filename.offset.zero.pad.width': random.below(6) === 0 ? 0 : 10,
    'tasks.max': 1 + random.below(2),
    'flush.size': random.pick([30, 100, 600]),
    'rotate.schedule.interval.ms': random.pick([-1, -1, 4_000]),
  };
}

async function scenario(cluster: TestCluster, random: SeededRandom): Promise<void> {
  const store = new MockStore();
  await using connect = await TestConnect.start({ cluster, plugins: store.plugins, workers: 2, sessionTimeoutMs: SESSION_MS });
  const change = (work: () => Promise<unknown>) => cluster.until(() => work().then(() => true), '3m');
  const faults: ((worker: number, ms: number) => unknown)[] = [
    async (worker) => {
      connect.kill(worker);
      await change(() => connect.startWorker(worker));
    },
    (worker, ms) => connect.freeze(worker, ms),
    // It still reaches the store, and writes with the configuration that it had.
    (worker, ms) => setTimeout(connect.cutOff(worker), ms),
    async (_, ms) => {
      store.losesAnswers = true;
      await sleep(ms);
      store.losesAnswers = false;
    },
  ];
  const producer = (await cluster.client()).producer();
  const kind = () => random.pick([0, 1, 1, 1, 1, 2, 2, 2]);
  const partitioner = random.pick<GivenConfig>([BY_KIND, BY_HOUR, BY_CLOCK]);
  const configs: GivenConfig[] = [];
  let id = 0;
  for (let round = 0; round < 8; round++) {
    const rollback = random.below(3) === 0 ? configs.at(-2) : undefined;
    const config = rollback ?? randomSink(random, partitioner);
    configs.push(config);
    await change(() => connect.create('out', config));
    for (const partition of [0, 1]) {
      const rows = upTo(1 + random.below(600)).map(() => ({ ...rowOf(id++, kind(), kind()), partition }));
      producer.sendBatch('rows', rows).catch(() => {});
      await sleep(random.below(2 * SESSION_MS));
    }
    await random.pick(faults)(1 + random.below(2), random.below(3 * SESSION_MS));
  }
  await producer.close({ deadlineMs: 180_000 });
  let ids: number[] = [];
  await change(async () => {
    ids = (await cluster.records('rows')).map(({ value }) => JSON.parse(value ?? '').id as number);
  });
  expect(ids.length).toBeGreaterThan(500);
  const hasAll = async (isWanted: (id: number) => boolean) => {
    let missing = ids.filter(isWanted);
    for (let waitedMs = 0; missing.length > 0 && waitedMs < 180_000; waitedMs += 5_000) {
      await sleep(5_000);
      const stored = new Set(storedIds(store));
      missing = missing.filter((each) => !stored.has(each));
    }
    expect(missing.slice(0, 10), 'the first missing records').toEqual([]);
  };
  await change(() => connect.create('out', { ...SINK, ...partitioner, 'rotate.schedule.interval.ms': 1_000 }));
  await hasAll((each) => each % 3 !== 1);
  // Read from the start, the records that the filter has left out arrive too.
  await change(() => connect.ask((all, call) => all.setState('out', 'STOPPED', call)));
  await change(() => connect.ask((all, call) => all.alterOffsets('out', undefined, call)));
  await change(() => connect.ask((all, call) => all.setState('out', 'RUNNING', call)));
  await hasAll(() => true);
}

it.each(seeds([1], Number(process.env['CONNECT_SEEDS'] ?? further(1))))('no edit or crash loses a record (seed %i)', async (seed) => {
  await simulate({ seeds: [seed], topics: [{ name: 'rows', partitions: 2 }], within: '20m' }, scenario);
});
