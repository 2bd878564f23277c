/** Copies the groups of the mirrors' queues: registers their topics with the coordinators, and stores their settings in the metadata. */
import type { LinkFinding } from '../../../../contracts/links.ts';
import { groupConfigsRecords } from '../../../../controller/group-configs.ts';
import type { GroupList } from '../../mirrors/queues/protocol.ts';
import type { SourceQueueSettings } from '../../mirrors/queues/survey.ts';
import { controllerOf } from '../context.ts';
import { findingAbout } from '../findings.ts';
import { findMirrorPairs, type SyncRound } from '../sync.ts';
import { askBrokers, reportQueuesBehind } from './brokers.ts';
import { findingsOfSettings, isCopied, planSettingsChange } from './settings.ts';

/** The most groups whose settings go into one metadata entry. */
const COMMITTED_TOGETHER = 200;

/** A mirrored topic, with the groups that have a queue on it at the link's source. */
export interface QueueTopic {
  /** The mirror's name in this cluster. */
  readonly name: string;
  readonly groupIds: ReadonlySet<string>;
  /** Whether `groupIds` is known to be complete, so that other groups' registrations on the topic may be removed. */
  readonly isComplete: boolean;
}

/**
 * Registers the groups on their topics, and copies their settings. `settings` is undefined if the source is Apache Kafka.
 * @throws NOT_CONTROLLER, COORDINATOR_NOT_AVAILABLE.
 */
export async function followGroups(
  round: SyncRound,
  topics: readonly QueueTopic[],
  settings: SourceQueueSettings | undefined,
): Promise<LinkFinding[]> {
  const { context, link, purpose, only } = round;
  const topicsByGroup = new Map<string, string[]>();
  for (const { name, groupIds } of topics) for (const groupId of groupIds) topicsByGroup.getOrInsert(groupId, []).push(name);
  // Include the groups that only have settings so far, because a group may be configured before its first worker starts.
  const configured = only === undefined && settings !== undefined ? [...settings.groups.keys(), ...settings.hidden] : [];
  const groupIds = [...new Set([...topicsByGroup.keys(), ...configured])];
  const ofSettings = settings === undefined ? [] : findingsOfSettings(round, settings, groupIds);
  if (purpose === 'check') return ofSettings;
  const differs = (groupId: string) => settings !== undefined && !isCopied(round, context.broker.metadata.image, settings, groupId);
  const asked = groupIds.filter((groupId) => topicsByGroup.has(groupId) || differs(groupId));
  if (asked.length > 0) await context.offsetsTopic.ready();
  const groups = asked.map((groupId) => ({ groupId, topics: topicsByGroup.get(groupId) ?? [] }));
  const completeTopics = topics.filter(({ isComplete }) => isComplete).map(({ name }) => name);
  const request = { link: link.name, groups, completeTopics, copiesSettings: settings !== undefined };
  const answers = await askBrokers(round, (peer) => peer.register(request));
  const all = (list: GroupList) => answers.flatMap((answer) => answer[list]);
  if (settings !== undefined) await copySettings(round, settings, [...all('followed'), ...all('idle'), ...all('removed')].filter(differs));
  const answered = new Set([...all('followed'), ...all('idle'), ...all('own'), ...all('taken')]);
  const unanswered = purpose === 'final' ? asked.filter((groupId) => !answered.has(groupId)) : [];
  const taken = 'Consumer groups here have the names of these queues. Delete them, or leave them out with consumer.offset.group.filters.';
  const kept = 'These groups also work on topics that are no mirrors of this link. They keep their settings, which differ at the source.';
  return [
    ...ofSettings,
    ...reportQueuesBehind(unanswered, 'The coordinators of their groups do not answer.'),
    ...findingAbout(
      all('taken').filter((groupId) => topicsByGroup.has(groupId)),
      'error',
      'queue-name-taken',
      taken,
    ),
    ...findingAbout(all('own').filter(differs), 'warning', 'queue-settings-kept', kept),
  ];
}

async function copySettings(round: SyncRound, settings: SourceQueueSettings, groupIds: readonly string[]): Promise<void> {
  const distinct = [...new Set(groupIds)];
  // Stop as soon as the link has no mirrors left. After a failover, the settings belong to this cluster.
  for (let at = 0; at < distinct.length && findMirrorPairs(round).length > 0; at += COMMITTED_TOGETHER) {
    const some = distinct.slice(at, at + COMMITTED_TOGETHER);
    await controllerOf(round.context).commit(
      (image) => some.flatMap((groupId) => groupConfigsRecords(image, planSettingsChange(round, image, settings, groupId))),
      round.signal,
    );
  }
}
