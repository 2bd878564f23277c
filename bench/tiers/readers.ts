/** One broker's memory while many readers are at different places of old data. */
import { connect } from '../../src/client/index.ts';
import { TemporaryDirectory } from '../../test/processes.ts';
import { type Figures, sum } from '../figures.ts';
import { measureProduce, RECORD_BYTES } from '../measures.ts';
import { largestResident } from '../processes.ts';
import { BACKUPS, ONLY_REMOTE, TieredCluster, urlOf } from './cluster.ts';
import type { Scale } from './scale.ts';

const TOPIC = 'old';
const READERS = 50;
const SAMPLE_MS = 20;

export async function noteReaders(figures: Figures, scale: Scale): Promise<void> {
  using folder = new TemporaryDirectory();
  const records = await fill(urlOf(folder), scale);
  // A broker that had taken the records would serve the readers from the memory that this had left behind.
  await using cluster = await TieredCluster.start(urlOf(folder), 1, scale.settings);
  const { brokers, client } = cluster;
  await client.admin.restoreCluster({ from: urlOf(folder) });
  const pids = [brokers.pid(1)];
  const before = largestResident(pids);
  const samples = [before];
  using _sampling = setInterval(() => samples.push(largestResident(pids)), SAMPLE_MS);
  const count = Math.floor(records / READERS);
  const startMs = performance.now();
  const { bytes, downloadedBytes } = await cluster.fromStore(async () => {
    const readers = Array.from({ length: READERS }, (_, at) => read(brokers.bootstrap, at * count, count));
    return { bytes: sum(await Promise.all(readers)) * RECORD_BYTES };
  });
  figures.note('readers: MB/s of all', bytes / 1e3 / (performance.now() - startMs));
  figures.note('readers: bytes downloaded, to bytes read', downloadedBytes / bytes);
  figures.note('readers: memory before, MB', before);
  figures.note(`readers: peak memory with ${READERS}, MB more`, Math.max(...samples) - before, { atMost: 150 });
}

/** Leaves a backup in the store, and returns its number of records. */
async function fill(url: string, { storedBytes, settings }: Scale): Promise<number> {
  await using cluster = await TieredCluster.start(url, 1, { ...settings, ...BACKUPS });
  const { client } = cluster;
  await client.admin.createTopic({ name: TOPIC, partitions: 1, replicas: 1, configs: ONLY_REMOTE });
  const { records } = await measureProduce(client, TOPIC, { bytes: 3 * storedBytes });
  await cluster.untilRemote(TOPIC);
  await client.admin.createBackup();
  return records;
}

/** Reads on a connection of its own. Returns how many of the wanted records it got. */
async function read(bootstrap: string, offset: number, count: number): Promise<number> {
  await using client = await connect({ bootstrap });
  await using consumer = client.consumer({ topics: [TOPIC], from: { offset }, until: 'end' });
  let seen = 0;
  for await (const { records } of consumer.batches()) {
    seen += records.length;
    if (seen >= count) return count;
  }
  return seen;
}
