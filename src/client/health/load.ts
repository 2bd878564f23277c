/** Findings about load: partitions that receive far more of their topic's traffic than the others. */

import { isOrAre, many, percent } from '../../base/format-value.ts';
import { finding, type HealthFinding, Tally } from './findings.ts';
import { type HotKey, keyText, type PartitionLoad } from './partition-load.ts';
import type { KnownTopic, TopicLoad } from './reports.ts';
import type { HealthView } from './view.ts';

/** A partition is hot if it receives more than this multiple of the other partitions' average. */
const HOT_FACTOR = 3;
/** A partition that receives less than this per second is never reported as hot. */
const MIN_BYTES = 1e6;
const MIN_RECORDS = 1_000;
/** A key with at least this share of a hot partition's records is reported as the cause. */
const HOT_KEY_SHARE = 0.3;

export function loadFindings({ report, reports }: HealthView): HealthFinding[] {
  const hot = new Tally();
  let keyed = 0;
  for (const topic of report.topics) {
    const loads = [...reports.values()].flatMap(({ loads: all }) => all.get(topic.topicId) ?? []);
    for (const { partition, share, key } of hotPartitions(topic, loads)) {
      if (key !== undefined) keyed++;
      const reason = key === undefined ? '' : `; the key ${keyText(key)} has ${percent(key.share)} of its records`;
      hot.add(() => `${topic.name}/${partition} (${percent(share)} of the traffic of ${topic.partitions.length} partitions${reason})`);
    }
  }
  if (hot.count === 0) return [];
  const message = `${many(hot.count, 'partition')} ${isOrAre(hot.count)} hot. ${hot.count === 1 ? 'It receives' : 'They receive'} far more traffic than the other partitions of the topic.`;
  const remedy = [...(keyed < hot.count ? [SPREAD] : []), ...(keyed > 0 ? [DIVIDE] : [])].join(' ');
  return finding('hot-partition', hot, message, remedy);
}

const SPREAD =
  'To spread the keys, add partitions with `flotilla topic alter TOPIC --partitions N`, or use a key with more distinct values.';
const DIVIDE =
  'All records with the same key go to one partition, so more partitions do not spread a hot key. Use a compound key, such as customer and order, or no key if their order does not matter.';

interface HotPartition {
  readonly partition: number;
  /** The partition's share of the topic's produce traffic. */
  readonly share: number;
  readonly key: HotKey | undefined;
}

/** Returns the partitions whose byte rate or record rate is both high and far above that of the others. */
function hotPartitions({ partitions: { length: count } }: KnownTopic, loads: readonly TopicLoad[]): HotPartition[] {
  if (count < 2) return [];
  const measures = [
    { least: MIN_BYTES, of: ({ producedBytes }: Pick<PartitionLoad, 'producedBytes' | 'producedRecords'>) => producedBytes },
    { least: MIN_RECORDS, of: ({ producedRecords }: Pick<PartitionLoad, 'producedBytes' | 'producedRecords'>) => producedRecords },
  ];
  return loads
    .flatMap(({ busiest }) => busiest)
    .flatMap((load) => {
      const shares = measures.flatMap(({ least, of }) => {
        const total = loads.reduce((sum, each) => sum + of(each), 0);
        const others = (total - of(load)) / (count - 1);
        return of(load) >= least && of(load) > HOT_FACTOR * others ? [of(load) / total] : [];
      });
      const [key] = load.hotKeys;
      return shares.length === 0
        ? []
        : [
            {
              partition: load.partition,
              share: Math.max(...shares),
              key: key !== undefined && key.share >= HOT_KEY_SHARE ? key : undefined,
            },
          ];
    });
}
