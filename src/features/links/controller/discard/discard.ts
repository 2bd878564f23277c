/**
 * Deletes a link with its topics and its ACLs, so that the same link can be created again after a rehearsal. The link goes last, so a run
 * that was interrupted is continued by the next one. The SDK deletes the groups and queues before it calls this.
 */
import { commandLine } from '../../../../base/command-line.ts';
import { FlotillaError } from '../../../../base/errors.ts';
import type { TopicId } from '../../../../base/ids.ts';
import { tombstoneRecords } from '../../../../bucket/tombstones.ts';
import { type DiscardPlan, discardRefusal } from '../../../../contracts/link-discard.ts';
import type { MetadataImage } from '../../../../metadata/image.ts';
import type { LinkImage } from '../../../../metadata/links.ts';
import type { MetadataRecord } from '../../../../metadata/records.ts';
import { controllerOf, findLink, type LinkContext, topicsOf } from '../context.ts';
import { findingAbout } from '../findings.ts';
import { wasPromotedBy } from '../ownership.ts';
import type { LinkSupervisor } from '../supervisor.ts';
import { type PlanRequest, planDiscard } from './plan.ts';
import { copiedAcls } from './scope.ts';

/** The most ACLs that one metadata entry removes, which keeps it below 1 MiB even with the longest names. */
const ACLS_PER_ENTRY = 500;

export interface DiscardRequest extends PlanRequest {
  readonly name: string;
  readonly validateOnly: boolean;
}

/**
 * Resolves with what was deleted, or with `validateOnly` would be. It deletes only topics that `expected` lists, because the broker that
 * took the call has checked the caller's rights on those.
 * @throws INVALID_REQUEST (a guard refuses), LINK_SOURCE_FAILED, LEADER_NOT_AVAILABLE, NOT_CONTROLLER.
 */
export async function discardLink(supervisor: LinkSupervisor, request: DiscardRequest, signal: AbortSignal): Promise<DiscardPlan> {
  const { context } = supervisor;
  const { name, validateOnly } = request;
  const { image } = context.broker.metadata;
  const link = image.links?.get(name);
  const expected = validateOnly ? request.expected : (request.expected ?? []);
  const plan = link === undefined ? planWithoutLink(image, name) : await planDiscard(supervisor, link, { ...request, expected }, signal);
  if (validateOnly) return plan;
  const refusal = discardRefusal(plan.findings);
  if (refusal !== undefined) throw new FlotillaError('INVALID_REQUEST', refusal);
  if (link === undefined) return plan;
  const controller = controllerOf(context);
  await controller.commit((newest, atMs) => deletionRecords(context, newest, link, plan, atMs), signal);
  for (let isDone = false; !isDone;) {
    const records = await controller.commit((newest) => nextRemovals(newest, link), signal);
    isDone = records.some(({ type }) => type === 'removeLink');
    const caller = { principal: `Link:${name}`, host: '', clientId: '', listener: '' };
    for (const record of records)
      if (record.type === 'removeAcl') context.broker.audit.changed(caller, 'acl-deleted', { acl: record.acl, link: name });
  }
  return plan;
}

function planWithoutLink({ topics }: MetadataImage, name: string): DiscardPlan {
  const left = [...topics.values()].filter((topic) => wasPromotedBy(topic, name)).map((topic) => topic.name);
  const advice = `If that was a rehearsal, create the link again, so that its source can be checked, and then run ${commandLine`flotilla link discard ${name}`}.`;
  const findings = findingAbout(left, 'error', 'link-deleted', `The link ${name} has promoted these topics, and was deleted. ${advice}`);
  return { hasLink: false, topics: [], acls: 0, findings };
}

/**
 * Returns the records that delete the topics. They also pause the link and undo its switch. If the run ends here, the link therefore
 * neither copies the topics again nor passes for a finished move.
 */
function deletionRecords(
  { broker }: LinkContext,
  image: MetadataImage,
  link: LinkImage,
  plan: DiscardPlan,
  atMs: number,
): MetadataRecord[] {
  const kinds = new Map(plan.topics.map(({ topicId, kind }) => [topicId as TopicId, kind]));
  const isAsPlanned = topicsOf(image, link).every(
    ({ topicId, mirror }) => kinds.get(topicId) === (mirror.promotion ? 'promoted' : 'mirror'),
  );
  if (image.links?.get(link.name) !== link || !isAsPlanned)
    throw new FlotillaError('INVALID_REQUEST', `Nothing was discarded. The link ${link.name} has just changed. Run the command again.`);
  const deletions = [...kinds.keys()].flatMap((topicId): MetadataRecord[] => {
    const topic = image.topics.get(topicId);
    if (topic === undefined) return [];
    return [{ type: 'deleteTopic', topicId }, ...(broker.remote === undefined ? [] : tombstoneRecords(image, topic, atMs))];
  });
  const configs = new Map([...link.configs, ['cluster.link.paused', 'true']]);
  return [...deletions, { type: 'setLink', link: { ...link, configs, isSwitched: false } }];
}

/** Returns the records that remove some of the link's ACLs, or the link once it has none. DENY rules go last, so no step allows more. */
function nextRemovals(image: MetadataImage, { name }: LinkImage): MetadataRecord[] {
  if (topicsOf(image, findLink(image, name)).length > 0)
    throw new FlotillaError('INVALID_REQUEST', `The link ${name} was resumed while it was being discarded. Run the command again.`);
  const acls = copiedAcls(image, name).sort((a, b) => Number(a.permission === 'deny') - Number(b.permission === 'deny'));
  if (acls.length === 0) return [{ type: 'removeLink', name }];
  return acls.slice(0, ACLS_PER_ENTRY).map(({ link: _link, isConfirmed: _isConfirmed, ...acl }) => ({ type: 'removeAcl', acl }));
}
