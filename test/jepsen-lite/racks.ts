/** The cluster of `--racks`: brokers in three racks, on small disks of different sizes, with data for the balancer to move. */
import { randomBytes } from 'node:crypto';
import type { Client } from '../../src/client/index.ts';

export const RACKS: readonly string[] = ['a', 'b', 'c'];
/** With fewer, the replicas of a rack that is cut off have nowhere to go, and every broker is a controller. */
export const MIN_BROKERS = RACKS.length + 1;
/** The free space below which a broker rejects records. */
export const WATERMARK_BYTES = 8 * 2 ** 20;
export const SETTLE_MS = 2_000;

/** With the defaults, a broker alone would fill a small disk, and the balancer would wait longer than a fault lasts. */
export const RACK_SETTINGS: readonly string[] = [
  'flotilla.wal.file.bytes=2MiB',
  'flotilla.disk.reserve.bytes=4MiB',
  `flotilla.disk.free.min.bytes=${WATERMARK_BYTES}`,
  `flotilla.balancer.settle.ms=${SETTLE_MS}`,
];

const SIZE_FACTORS = [1, 1.5, 1.25, 2];
const BASE_MEGABYTES = 96;
/** More than any workload writes to one broker, so that a disk is full only while a fault fills it. */
const MEGABYTES_PER_SECOND = 1;
const BALLAST = { name: 'ballast', partitions: 12, replicas: 3 };
const BALLAST_RECORD_BYTES = 128 * 1024;

export function rackOf(brokerId: number): string {
  return RACKS[(brokerId - 1) % RACKS.length] as string;
}

/** Returns the size of a broker's disk for a run whose faults last this long. */
export function diskMegabytes(brokerId: number, seconds: number): number {
  const factor = SIZE_FACTORS[(brokerId - 1) % SIZE_FACTORS.length] as number;
  return Math.ceil(factor * (BASE_MEGABYTES + seconds * MEGABYTES_PER_SECOND));
}

/** Creates an idle topic with partitions of different sizes. A workload's few partitions could not be spread evenly. */
export async function createBallast(client: Client): Promise<void> {
  await client.admin.createTopic(BALLAST);
  await using producer = client.producer();
  for (let partition = 0; partition < BALLAST.partitions; partition++) {
    const records = Array.from({ length: partition + 1 }, () => ({ partition, value: randomBytes(BALLAST_RECORD_BYTES) }));
    await Promise.all(records.map((record) => producer.send(BALLAST.name, record)));
  }
}
