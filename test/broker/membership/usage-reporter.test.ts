import { expect, test } from 'vitest';
import { MIN_USAGE_INTERVAL_MS, USAGE_INTERVAL_MS, UsageReporter } from '../../../src/broker/membership/usage-reporter.ts';
import { emptyImage } from '../../../src/metadata/apply.ts';
import { ManualEnvironment } from '../../rsm/fakes.ts';

const DELETE_DELAY_MS = 25_000;
const replica = (partition: number, sizeBytes: number) => ({ topicId: 't', partition, replica: { log: { sizeBytes }, nextOffset: 7 } });

/** Starts a reporter with mocks for the broker's replicas, disk and metadata. */
async function started() {
  const environment = new ManualEnvironment();
  const broker = { environment, replicas: [replica(0, 100), replica(3, 40)], backlog: 0, reports: [], changeMetadata: () => {} };
  const subscribe = (listener) => {
    broker.changeMetadata = listener;
    return () => {};
  };
  new UsageReporter({
    environment,
    partitions: { all: () => broker.replicas },
    disk: { measure: async () => ({ device: '8:1', freeBytes: 1000, watermarkBytes: 49.5 }) },
    metadata: { image: emptyImage, subscribe },
    overheadGrowthBytes: () => 200,
    backlog: () => broker.backlog,
    deleteDelayMs: () => DELETE_DELAY_MS,
    report: (usage) => broker.reports.push(usage),
  }).start();
  await environment.advance(0);
  return broker;
}

test('it reports at once, then periodically, and sooner after a change of the metadata', async () => {
  const { environment, reports, changeMetadata } = await started();
  expect(reports).toEqual([
    {
      disk: { device: '8:1', freeBytes: 1000, watermarkBytes: 250, reclaimableBytes: 0 },
      topics: [{ topicId: 't', partitions: [0, 3], bytes: [100, 40], endOffsets: [7, 7] }],
    },
  ]);
  await environment.advance(USAGE_INTERVAL_MS);
  expect(reports).toHaveLength(2);
  changeMetadata();
  changeMetadata();
  await environment.advance(2 * MIN_USAGE_INTERVAL_MS);
  expect(reports).toHaveLength(3);
});

test('a removed replica counts as reclaimable until its files are deleted', async () => {
  const { environment, replicas, reports } = await started();
  replicas.pop();
  await environment.advance(4 * USAGE_INTERVAL_MS);
  expect(reports.map(({ disk }) => disk.reclaimableBytes)).toEqual([0, 40, 40, 40, 0]);
});

test('it does not report while many replicas are still to be opened, because their files would count as other data', async () => {
  const broker = await started();
  broker.backlog = 500;
  await broker.environment.advance(2 * USAGE_INTERVAL_MS);
  expect(broker.reports).toHaveLength(1);
  broker.backlog = 0;
  await broker.environment.advance(MIN_USAGE_INTERVAL_MS);
  expect(broker.reports).toHaveLength(2);
});
