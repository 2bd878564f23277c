/**
 * Gives a source connector access to the worker's own cluster, so that it can create topics, move group offsets and read small topics
 * (`SourceContext.destination`).
 */
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import type { Destination, Position } from '../api/destination.ts';
import type { RawConfig } from '../api/settings.ts';
import type { Attempt } from './attempt.ts';
import type { Destinations } from './destinations.ts';
import { readTopic } from './source-topic.ts';

export function createDestination(attempt: Attempt, destinations: Destinations): Destination {
  const { client, rights, signal } = attempt;
  return {
    clusterId: client.clusterId,
    async ensureTopic({ name, partitions, replicas, configs = {}, defaults }) {
      await destinations.prepare(name, { partitions, ...(replicas !== undefined && { replicas }) });
      const found = await client.admin.describeTopic(name, { signal });
      if (found.partitions.length < partitions) {
        await rights.require('alter', 'topic', name, signal);
        // INVALID_PARTITIONS is ignored, because another task may have added the partitions first. A compacted topic grows too, because
        // the connector keeps each record's partition.
        await client.admin.createPartitions(name, partitions, { signal, force: true }).catch(unless('INVALID_PARTITIONS'));
      }
      const wanted = { ...defaults, ...found.configs, ...configs };
      const changes = Object.entries(wanted).filter(([key, value]) => found.configs[key] !== value);
      if (changes.length === 0) return {};
      destinations.forget(name);
      return configure(attempt, name, changes);
    },
    advanceGroup: (group, offsets) => advanceGroup(attempt, group, offsets),
    read: (topic, cursor) => readTopic(attempt, topic, cursor),
  };
}

/** Applies the settings, and returns the reason for each that is refused. If the whole change is refused, it applies them one by one. */
async function configure({ client, rights, signal }: Attempt, name: string, changes: readonly [string, string][]): Promise<RawConfig> {
  await rights.require('alter-configs', 'topic', name, signal);
  const refusalOf = (set: readonly [string, string][]) =>
    client.admin.alterTopicConfigs(name, { set: Object.fromEntries(set) }, { signal }).then(
      () => undefined,
      (error: unknown) => unless('INVALID_CONFIG')(error) ?? sentenceOf(error),
    );
  if ((await refusalOf(changes)) === undefined) return {};
  const refused: [string, string][] = [];
  for (const change of changes) {
    const reason = await refusalOf([change]);
    if (reason !== undefined) refused.push([change[0], reason]);
  }
  return Object.fromEntries(refused);
}

async function advanceGroup({ client, rights, signal }: Attempt, group: string, offsets: readonly Position[]): Promise<boolean> {
  const { groups } = client.admin;
  await rights.require('read', 'group', group, signal);
  for (const topic of new Set(offsets.map((each) => each.topic))) await rights.require('read', 'topic', topic, signal);
  const found = await groups.describe(group, { signal }).catch(unless('GROUP_ID_NOT_FOUND'));
  if (found !== undefined && found.members.length > 0) return false;
  const present = new Map(found?.offsets.map(({ topic, partition, offset }) => [`${topic} ${partition}`, offset]));
  const later = offsets.filter(({ topic, partition, offset }) => offset > (present.get(`${topic} ${partition}`) ?? -1));
  if (later.length === 0) return true;
  const moved = groups.resetOffsets(group, later, { signal }).then(() => true);
  return (await moved.catch(unless('NON_EMPTY_GROUP'))) ?? false;
}

function unless(code: FlotillaError['code']): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof FlotillaError && error.code === code)) throw error;
  };
}
