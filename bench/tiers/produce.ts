/** The produce rate of a topic that is uploaded to a folder, beside that of one that is not. */
import { TemporaryDirectory } from '../../test/processes.ts';
import { type Figures, median } from '../figures.ts';
import { measureProduce, RECORD_BYTES } from '../measures.ts';
import { type Topics, withTopic } from '../peers/topics.ts';
import { TieredCluster, urlOf } from './cluster.ts';
import type { Scale } from './scale.ts';

/** Uploads start once a second, so a round must be long for the rest at its end to be small. */
const ROUND_FACTOR = 2;

export async function noteProduce(figures: Figures, { rounds, seconds, settings }: Scale): Promise<void> {
  using folder = new TemporaryDirectory();
  await using cluster = await TieredCluster.start(urlOf(folder), 3, settings);
  await produce(cluster, true, seconds);
  const measured: Awaited<ReturnType<typeof produce>>[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const uploads of round % 2 === 0 ? [false, true] : [true, false])
      measured.push(await produce(cluster, uploads, ROUND_FACTOR * seconds));
  }
  const uploading = measured.filter(({ uploads }) => uploads);
  const without = median(measured.filter(({ uploads }) => !uploads).map(({ rate }) => rate));
  const rate = median(uploading.map(({ rate }) => rate));
  figures.note('produce: without uploads, MB/s', without);
  figures.note('produce: with uploads, MB/s', rate);
  figures.note('produce: with uploads, to without', rate / without, { atLeast: 0.85 });
  figures.note("produce: least share uploaded at a round's end", Math.min(...uploading.map(({ share }) => share)), { atLeast: 0.9 });
}

function produce(cluster: TieredCluster, uploads: boolean, seconds: number) {
  const { admin } = cluster.client;
  const topics: Topics = {
    createTopic: (name, partitions) => admin.createTopic({ name, partitions, configs: { 'remote.storage.enable': String(uploads) } }),
    deleteTopic: (name) => admin.deleteTopic(name),
  };
  return withTopic(topics, async (topic) => {
    const before = await cluster.traffic('uploaded');
    const { records, megabytesPerSecond } = await measureProduce(cluster.client, topic, { seconds });
    return { uploads, rate: megabytesPerSecond, share: ((await cluster.traffic('uploaded')) - before) / (records * RECORD_BYTES) };
  });
}
