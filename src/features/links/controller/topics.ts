/** Creates a mirror for each new topic of the source, and gives mirrors their new partitions. It never deletes a topic. */
import { FlotillaError } from '../../../base/errors.ts';
import { randomUuid, type TopicId } from '../../../base/ids.ts';
import { isInternal, SCHEMAS_TOPIC } from '../../../base/internal-topics.ts';
import { isVendorTopic } from '../../../broker/config/vendor-topics.ts';
import { imageOfTopic } from '../../../broker/coordinators/topic.ts';
import { orRefusal } from '../../../broker/operations/security/change.ts';
import type { LinkFinding } from '../../../contracts/links.ts';
import { SQL_PREFIX } from '../../../contracts/sql-state.ts';
import { checkTopicName } from '../../../controller/policy.ts';
import { createTopicRecord, growTopicRecords } from '../../../controller/topics.ts';
import { applyRecords } from '../../../metadata/apply.ts';
import type { MetadataImage, TopicImage } from '../../../metadata/image.ts';
import { isMirroring, type LinkImage } from '../../../metadata/links.ts';
import type { MetadataRecord } from '../../../metadata/records.ts';
import type { SourceTopic } from '../mirrors/source.ts';
import { callSource, type TopicOrigin } from '../mirrors/source-call.ts';
import { topicsOf } from './context.ts';
import { findingAbout, unmatchedText } from './findings.ts';
import { closesRing, fetchLineages, followAncestors, type SourceLineages, type TopicLineage, withAncestors } from './lineage.ts';
import { isPromotedCopyOf, ownerFields, ownerOf } from './ownership.ts';
import { beginsQueries } from './queries/obstacles.ts';
import { replicasFor } from './replicas.ts';
import { committerOf } from './rules/preview.ts';
import { copiesTopic } from './selection.ts';
import { findMirrorPairs, type LinkSync, type SyncRound } from './sync.ts';
import { readSettings } from './topic-settings.ts';

const OTHER_NAMES = 'Leave them out by the filter, or copy them under other names with a link that has a cluster.link.prefix.';

/** Limits on one metadata entry, which bound its size and the time that placing its replicas takes. */
const TOPICS_PER_ENTRY = 50;
const PARTITIONS_PER_ENTRY = 10_000;

export const topicsSync: LinkSync = {
  name: 'topics',
  intervalMs: ({ topicsIntervalMs }, { isSwitched }) => (isSwitched ? undefined : topicsIntervalMs),
  async run(round) {
    const { missing, findings, lineages } = await planTopics(round);
    const copied = await readSettings(
      round,
      missing.map(({ name }) => name),
    );
    const refusals = new Map<string, string>();
    await addPartitions(round, refusals);
    await createMirrors(round, { missing, lineages }, copied.byTopic, refusals);
    await followAncestors(round, lineages);
    const refused = [...Map.groupBy(refusals.keys(), (name) => refusals.get(name))].flatMap(([why, names]) =>
      findingAbout(names, 'error', 'topic-refused', `These topics cannot follow. ${why}`),
    );
    if (round.purpose === 'check') return [...findings, ...refused, ...copied.findings];
    // Report only the errors about settings. `settingsSync` reports the rest, once the mirrors exist.
    return [...findings, ...refused, ...copied.findings.filter(({ severity }) => severity === 'error')];
  },
};

/** The mirrors that a link has yet to create, and the problems with source topics that it cannot copy. */
export interface TopicPlan extends Pick<SourceLineages, 'lineages'> {
  /** The source's topics that need a mirror. */
  readonly missing: readonly SourceTopic[];
  readonly findings: readonly LinkFinding[];
}

/** @throws The errors of LinkSource. */
export async function planTopics(round: SyncRound): Promise<TopicPlan> {
  const { context, link, settings, metadata, only } = round;
  if (only !== undefined || link.isSwitched) return { missing: [], findings: [], lineages: undefined };
  const { origins, lineages } = await fetchLineages(round);
  const withQueries = await beginsQueries(round);
  const { image } = context.broker.metadata;
  const known = new Set(topicsOf(image, link).map(({ mirror }) => mirror.sourceName));
  const chosen = [...metadata.topics.values()].filter(({ name }) => !known.has(name) && !isInternal(name) && settings.topics(name));
  const kinds = Map.groupBy(chosen, ({ name, topicId }) => {
    const origin = origins.get(topicId);
    if (!copiesTopic(round, name, withQueries)) return name.startsWith(SQL_PREFIX) ? 'queries' : 'workers';
    if (origin !== undefined && image.topics.has(origin.sourceTopicId as TopicId)) return 'reversible';
    // Leave out two kinds of topic. The first is a source topic that is still a mirror of a topic that was deleted from this cluster, and
    // so gets no more records. The second is `_schemas`, if the link adds a prefix to topic names.
    if (origin?.isPromoted === false || (name === SCHEMAS_TOPIC && settings.prefix !== '')) return 'left';
    if (!settings.createsTopics) return 'left';
    if (closesRing(image, lineages?.get(topicId))) return 'ring';
    // The broker that has listed the lineages does not know this topic yet. Wait, because it may be a copy of one of this cluster's.
    if (lineages?.has(topicId) === false) return 'unsettled';
    return image.topicIds.has(settings.prefix + name) ? 'taken' : 'missing';
  });
  const names = (kind: Parameters<typeof kinds.get>[0]) => (kinds.get(kind) ?? []).map(({ name }) => name);
  const ring =
    "These topics are copies of this cluster's own, which have reached the source through other links. They are not copied back.";
  const unsettled = 'The source has just created or deleted these topics, and not all of its brokers know it yet. Try again.';
  const reversible = `These topics began as mirrors of this cluster's. To follow them, run flotilla link reverse ${link.name}.`;
  const workers = "The workers' topics are not copied. Create the connectors here again.";
  const skipped = [...metadata.topics.keys()].filter((name) => settings.skipsVendorTopics && isVendorTopic(name) && !known.has(name));
  const vendors = "The source's own brokers or agents write these topics, so they are not copied. To copy them, give the link a filter.";
  const findings = [
    ...reportNameClashes(round, image, names('taken')),
    ...findingAbout(round.purpose === 'regular' ? [] : names('unsettled'), 'error', 'source-failed', unsettled),
    ...findingAbout(names('ring'), 'info', 'ring', ring),
    ...findingAbout(settings.topics.unmatched([...metadata.topics.keys()]), 'warning', 'no-such-topic', unmatchedText('topic')),
    ...findingAbout(names('reversible'), 'info', 'reversible', reversible),
    ...findingAbout(names('workers'), 'warning', 'workers', workers),
    ...findingAbout(skipped, 'info', 'vendor-topics-skipped', vendors),
    ...findingAbout(names('left'), 'info', 'not-copied', "The link's settings give these topics no mirror."),
  ];
  return { missing: kinds.get('missing') ?? [], findings, lineages };
}

/** The source's topics that began as mirrors of this cluster, by their ids there. @throws The errors of LinkSource. */
export async function fetchOrigins({ context, source, metadata, signal }: SyncRound): Promise<ReadonlyMap<string, TopicOrigin>> {
  if (!metadata.isFlotilla) return new Map();
  const { clusterId } = context.broker.metadata.image;
  const { origins } = await callSource(source, undefined, { case: 'origins', value: { clusterId: clusterId ?? '' } }, signal);
  return new Map(origins.map((origin) => [origin.topicId, origin]));
}

async function addPartitions(round: SyncRound, refusals: Map<string, string>): Promise<void> {
  const { context, signal } = round;
  const commit = committerOf(round);
  for (const { topic, original } of findMirrorPairs(round)) {
    const { name, topicId } = topic;
    const partitions = original.partitions.length;
    if (partitions <= topic.partitions.length) continue;
    const seed = context.broker.environment.uint32();
    await commit((image, _atMs, limitsOf) => {
      if (!isMirroring(image.topics.get(topicId))) return [];
      return unlessRefused(name, refusals, () => growTopicRecords(image, { topic: name, topicId, partitions }, { seed, limitsOf }));
    }, signal);
  }
}

/**
 * Creates mirrors for the topics. It skips those whose settings are unknown, because the default retention might delete a compacted topic's
 * records.
 */
async function createMirrors(
  round: SyncRound,
  { missing, lineages }: Omit<TopicPlan, 'findings'>,
  configs: ReadonlyMap<string, ReadonlyMap<string, string>>,
  refusals: Map<string, string>,
): Promise<void> {
  const { context, link, signal } = round;
  const { environment, log } = context.broker;
  const commit = committerOf(round);
  const draw = () => ({ topicId: randomUuid(() => environment.uint32()) as TopicId, seed: environment.uint32() });
  for (const run of splitIntoEntries(missing.filter(({ name }) => configs.has(name)))) {
    const drawn = run.map((original) => ({
      original,
      lineage: lineages?.get(original.topicId),
      own: configs.get(original.name) ?? new Map(),
      draw: draw(),
    }));
    const records = await commit((image, atMs, limitsOf) => {
      if (image.links?.get(link.name)?.configs !== link.configs || image.links.get(link.name)?.isSwitched) return [];
      let after = image;
      return drawn.flatMap((topic) => {
        const mirror = { ...topic, draw: { ...topic.draw, limitsOf } };
        const added = unlessRefused(topic.original.name, refusals, () => mirrorRecords(round, after, mirror, atMs));
        after = applyRecords(after, after.index, added).image;
        return added;
      });
    }, signal);
    for (const record of records) if (record.type === 'createTopic') log.info('mirror.created', { link: link.name, topic: record.name });
  }
}

/** A mirror topic to create: its source topic, its own settings, and the random id and placement seed that were drawn for it. */
interface NewMirror {
  readonly original: SourceTopic;
  readonly lineage: TopicLineage | undefined;
  readonly own: ReadonlyMap<string, string>;
  readonly draw: Parameters<typeof createTopicRecord>[2];
}

function mirrorRecords(round: SyncRound, image: MetadataImage, topic: NewMirror, atMs: number): MetadataRecord[] {
  const { link, settings } = round;
  const { original, lineage, own: configs, draw } = topic;
  const name = settings.prefix + original.name;
  checkTopicName(name);
  const replicas = replicasFor(round, original);
  const source = { sourceName: original.name, sourceTopicId: original.topicId };
  const mirror = { ...ownerFields(link), ...source, generation: 1, sinceMs: atMs, isReversed: false };
  return [
    createTopicRecord(image, { name, partitions: original.partitions.length, replicas, configs, validateOnly: false }, draw),
    { type: 'topicMirror', topicId: draw.topicId, mirror: withAncestors(image, mirror, lineage) },
  ];
}

function unlessRefused(name: string, refusals: Map<string, string>, recordsOf: () => MetadataRecord[]): MetadataRecord[] {
  const records = orRefusal(recordsOf);
  if (!(records instanceof FlotillaError)) return records;
  refusals.set(name, records.message);
  return [];
}

function* splitIntoEntries(topics: readonly SourceTopic[]): Generator<SourceTopic[]> {
  let run: SourceTopic[] = [];
  let partitions = 0;
  for (const topic of topics) {
    if (run.length === TOPICS_PER_ENTRY || (run.length > 0 && partitions + topic.partitions.length > PARTITIONS_PER_ENTRY)) {
      yield run;
      run = [];
      partitions = 0;
    }
    run.push(topic);
    partitions += topic.partitions.length;
  }
  if (run.length > 0) yield run;
}

/**
 * Explains why a source's topics get no mirror if this cluster has topics with their names.
 * `names` are the source's names of the topics whose names are taken in `image`.
 */
function reportNameClashes({ link, settings }: SyncRound, image: MetadataImage, names: readonly string[]): LinkFinding[] {
  const byMessage = Map.groupBy(names, (name) => {
    const here = imageOfTopic(image, settings.prefix + name);
    return here && explainClash(image, link, here, name);
  });
  return [...byMessage].flatMap(([message, all]) => (message === undefined ? [] : findingAbout(all, 'error', 'name-taken', message)));
}

function explainClash(image: MetadataImage, link: LinkImage, here: TopicImage, sourceName: string): string | undefined {
  if (isPromotedCopyOf(here, link, sourceName)) return explainPromotedCopy(link, ownerOf(image, here));
  if (isMirroring(here)) return `Another link copies topics with these names. ${OTHER_NAMES}`;
  // schemas.ts reports a registry of this cluster's own, with better advice.
  if (sourceName === SCHEMAS_TOPIC) return undefined;
  return `This cluster has other topics with these names, which may hold the only copy of their records, so the source's are not copied. ${OTHER_NAMES} The link also copies a topic as soon as its name is free here.`;
}

function explainPromotedCopy(link: LinkImage, owner: LinkImage | undefined): string {
  const cause = `${owner === undefined ? 'A link that was deleted' : `The link ${owner.name}`} has promoted these topics. They take writes here, so this link cannot copy them.`;
  const real = 'If that was the real move, leave them out by the filter, or delete this link.';
  if (owner !== undefined) return `${cause} If that was a rehearsal, run flotilla link discard ${owner.name}. ${real}`;
  return `${cause} If that was a rehearsal, run flotilla link discard ${link.name} once this link exists, and create it again. ${real}`;
}
