/** Collects the brokers' defaults for a backup, and finds those that applied to a topic. */
import type { BrokerId } from '../../../base/ids.ts';
import type { DefaultValues } from '../../../broker/config/default-values.ts';
import type { MetadataImage, TopicImage } from '../../../metadata/image.ts';
import type { RecordedDefaults } from './format.ts';

/**
 * Groups the brokers by the defaults that they have reported. A registered broker that has not reported keeps those of the previous
 * backup, because the new backup keeps the earlier copy of its partitions too.
 */
export function recordDefaults(
  { brokers }: MetadataImage,
  reported: ReadonlyMap<BrokerId, DefaultValues>,
  previous: readonly RecordedDefaults[],
): RecordedDefaults[] {
  const byText = new Map<string, { readonly brokers: BrokerId[]; readonly values: DefaultValues }>();
  for (const brokerId of [...brokers.keys()].sort((a, b) => a - b)) {
    const values = reported.get(brokerId) ?? defaultsOfBroker(previous, brokerId);
    if (values === undefined || values.size === 0) continue;
    const text = JSON.stringify([...values].sort());
    const group = byText.get(text) ?? { brokers: [], values };
    group.brokers.push(brokerId);
    byText.set(text, group);
  }
  return [...byText.values()];
}

/**
 * Returns the distinct defaults of a topic's leaders, in the order of its partitions. For a partition without a leader, a replica's broker
 * counts. If none of the topic's brokers is recorded, the defaults of all brokers are returned.
 */
export function defaultsOfLeaders(recorded: readonly RecordedDefaults[], { partitions }: TopicImage): DefaultValues[] {
  const all = recorded.map(({ values }) => values);
  if (all.length <= 1) return all;
  const found = new Set<DefaultValues>();
  for (const { leader, replicas } of partitions) {
    const candidates = [leader, ...replicas.map(({ brokerId }) => brokerId)];
    const values = candidates.map((brokerId) => defaultsOfBroker(recorded, brokerId)).find((each) => each !== undefined);
    if (values !== undefined) found.add(values);
  }
  return found.size === 0 ? all : [...found];
}

function defaultsOfBroker(recorded: readonly RecordedDefaults[], brokerId: BrokerId | undefined): DefaultValues | undefined {
  return brokerId === undefined ? undefined : recorded.find(({ brokers }) => brokers.includes(brokerId))?.values;
}
