/** Compares which topics and partitions the two sides have, their settings, and where their schemas are. */
import type { LinkFinding } from '../../../../contracts/links.ts';
import { isMirroring } from '../../../../metadata/links.ts';
import { topicsOf } from '../context.ts';
import { findingAbout } from '../findings.ts';
import { schemasSync } from '../schemas.ts';
import { findMirrorPairs, originalOf, type SyncRound } from '../sync.ts';
import { readSettings, settingsSync } from '../topic-settings.ts';
import { planTopics, topicsSync } from '../topics.ts';
import { type Mismatch, mismatchTexts, readLasting, type VerifyRound } from './lasting.ts';
import { NOT_COMPARED } from './report.ts';
import type { ComparedItems } from './state.ts';

/** Finds the topics and partitions that only one side has. @throws The errors of LinkSource. */
export async function compareTopics(verify: VerifyRound): Promise<LinkFinding[]> {
  const reading = await readLasting(verify, topicsSync, readTopics);
  const advice = `One side lacks these topics, or some of their partitions. Run flotilla link check ${verify.round.link.name} to see why.`;
  return [...findingAbout(mismatchTexts(reading), 'error', 'topics-differ', advice), ...reading.findings];
}

async function readTopics(round: SyncRound) {
  const { context, link, metadata, only } = round;
  const { missing, findings } = await planTopics(round);
  const mismatches = missing.map(({ name, partitions }): Mismatch => {
    return { subject: name, source: partitionsText(partitions.length), mirror: partitionsText(0) };
  });
  for (const topic of topicsOf(context.broker.metadata.image, link).filter(({ name }) => only?.has(name) ?? true)) {
    const atSource = originalOf(metadata, topic)?.partitions.length ?? 0;
    const here = topic.mirror.promotion?.partitions ?? topic.partitions.length;
    // After a promotion, the source may get partitions that were never meant to be copied.
    const differs = isMirroring(topic) ? atSource !== here : atSource < here;
    const isReplaced = atSource === 0 && metadata.topics.has(topic.mirror.sourceName);
    const source = isReplaced ? 'a topic that was created again' : partitionsText(atSource);
    if (differs) mismatches.push({ subject: topic.name, source, mirror: partitionsText(here) });
  }
  return { mismatches, findings };
}

function partitionsText(count: number): string {
  if (count === 0) return 'no such topic';
  return count === 1 ? '1 partition' : `${count} partitions`;
}

/** Compares the settings that the link copies, for the topics that are still mirrors. @throws The errors of LinkSource. */
export async function compareSettings(verify: VerifyRound): Promise<ComparedItems> {
  const reading = await readLasting(verify, settingsSync, readTopicSettings);
  const advice = `These settings differ. Run flotilla link describe ${verify.round.link.name} to see why they do not follow.`;
  const findings = [
    ...findingAbout(mismatchTexts(reading), 'error', 'settings-differ', advice),
    ...reading.findings.flatMap((each) => (each.severity === 'error' ? { ...each, kind: NOT_COMPARED } : each)),
  ];
  return { count: reading.count, findings: findings.filter(({ severity }) => severity !== 'info') };
}

async function readTopicSettings(round: SyncRound) {
  const pairs = findMirrorPairs(round);
  const sourceNames = pairs.map(({ original }) => original.name);
  const { byTopic, findings } = await readSettings(round, sourceNames);
  const mismatches = pairs.flatMap(({ topic, original }): Mismatch[] => {
    const wanted = byTopic.get(original.name);
    if (wanted === undefined) return [];
    const keys = [...new Set([...wanted.keys(), ...topic.configs.keys()])].filter(round.settings.copiesKey);
    const differing = keys.filter((key) => wanted.get(key) !== topic.configs.get(key));
    return differing.map((key) => {
      return { subject: `${topic.name} ${key}`, source: wanted.get(key) ?? 'the default', mirror: topic.configs.get(key) ?? 'the default' };
    });
  });
  return { mismatches, findings, count: byTopic.size };
}

/**
 * Reports a source whose schemas are not mirrored. A mirrored `_schemas` needs nothing here, because its records are compared like those of
 * any topic.
 * @throws The errors of LinkSource.
 */
export async function compareSchemas({ running, round }: VerifyRound): Promise<readonly LinkFinding[]> {
  return round.only === undefined ? running.run(schemasSync, { purpose: 'check', signal: round.signal }) : [];
}
