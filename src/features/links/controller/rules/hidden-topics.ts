/** Finds out whether the source hides topics from the link's user. Its metadata leaves those out without a word. */
import { FlotillaError } from '../../../../base/errors.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import type { Acl } from '../../../../security/acl.ts';
import { finding, findingAbout } from '../findings.ts';
import { copiesTopic } from '../selection.ts';
import { fetchSourceRights } from '../source-rights.ts';
import type { SyncRound } from '../sync.ts';
import type { Inspection } from './inspection.ts';

/** A name that no topic has. A user who may not even learn that has no right on all topics. */
const ANY_OTHER = 'flotilla-link-check';
const MAX_ASKED = 1_000;

const ADVICE = "Give it describe, read and describe-configs there, or list the wanted topics in the link's filter.";

/**
 * Asks the source about the topics that its ACLs name and its metadata lacks, and about one that nothing names. The source checks the right
 * before it looks for a topic, so a refusal does not tell whether the topic exists.
 * @throws The errors of LinkSource.
 */
export async function findHiddenTopics({ round }: Inspection): Promise<LinkFinding[]> {
  const { link, only, source, metadata, signal } = round;
  if (only !== undefined || link.isSwitched) return [];
  const shownAs = new Map([[ANY_OTHER, '*'], ...(await fetchAcls(round)).flatMap(topicToAsk)]);
  const asked = [...shownAs.keys()].filter((name) => !metadata.topics.has(name) && copiesTopic(round, name)).slice(0, MAX_ASKED);
  const answers = asked.length === 0 ? [] : await source.topicConfigs(asked, signal);
  const refused = asked.filter((_, at) => answers[at] instanceof FlotillaError && answers[at].code === 'TOPIC_AUTHORIZATION_FAILED');
  const named = refused.filter((name) => name !== ANY_OTHER).flatMap((name) => shownAs.get(name) ?? []);
  const problem = "The link's user may not see all topics of the source, and those that it cannot see are not copied.";
  if (named.length > 0) return findingAbout(named, 'warning', 'topics-hidden', `${problem} The source's ACLs name these. ${ADVICE}`);
  return refused.length === 0 ? [] : [finding('warning', 'topics-hidden', `${problem} ${ADVICE}`)];
}

/** Returns a topic's name that the rule covers, with the rule's own name for it. */
function topicToAsk({ resourceType, resourceName, patternType }: Acl): [string, string][] {
  if (resourceType !== 'topic' || resourceName === '*') return [];
  return [patternType === 'prefixed' ? [resourceName + ANY_OTHER, `${resourceName}*`] : [resourceName, resourceName]];
}

/** A user who may not list the ACLs learns less here. The sync of ACLs reports that right. */
async function fetchAcls(round: SyncRound): Promise<readonly Acl[]> {
  try {
    return (await fetchSourceRights(round))?.acls ?? [];
  } catch (error) {
    if (error instanceof FlotillaError && error.code === 'LINK_SOURCE_FAILED') return [];
    throw error;
  }
}
