/**
 * Makes a mirror that has a retention of its own (mirror.log.start.sync.enable=false) keep at least what its source keeps. The link only
 * ever raises a limit, and leaves one alone that the operator has set lower on the mirror.
 */
import { topicConfigs } from '../../../broker/operations/configs/describe-configs.ts';
import type { SourceSetting } from '../mirrors/source.ts';
import type { LinkContext } from './context.ts';
import type { SyncRound } from './sync.ts';

const KEYS = ['retention.ms', 'retention.bytes', 'retention.topic.bytes'];

/** The limits that a mirror has as its own settings, by their keys. */
type Limits = ReadonlyMap<string, string>;

/**
 * The mirrors' own limits that were high enough in the last round, by link and by the source's topic name. If such a limit is too low now,
 * the source has raised its own, and the operator has not lowered this one. A new controller starts without this knowledge. It then
 * reports a limit that is too low, and does not change it.
 */
const sufficientLimits = new WeakMap<LinkContext, Map<string, Map<string, Limits>>>();

/** How a mirror's retention compares with its source's. */
export interface RetentionPlan {
  /** The settings that the mirror needs to keep as much as its source. */
  readonly raised: Limits;
  /** The source's settings, as `KEY=VALUE`, for which the operator has chosen less. */
  readonly shorter: readonly string[];
}

/** Compares the retention of one topic. `own` holds the mirror's settings, and is empty for a mirror that is about to be created. */
export function planRetention(round: SyncRound, sourceName: string, source: readonly SourceSetting[], own: Limits): RetentionPlan {
  const { context, settings, purpose } = round;
  const raised = new Map<string, string>();
  const shorter: string[] = [];
  if (settings.followsStart) return { raised, shorter };
  const effective = topicConfigs(own, context.dynamic, context.broker.metadata.image.brokerConfigs);
  const remembered = limitsOfLink(round);
  const sufficient = new Map<string, string>();
  for (const { key, value } of source.filter(({ key }) => KEYS.includes(key) && !settings.excludedKeys.includes(key))) {
    const ownValue = own.get(key);
    const isEnough = amountOf(effective.find((each) => each.key === key)?.plainValue) >= amountOf(value);
    const isChosen = ownValue !== undefined && ownValue !== remembered.get(sourceName)?.get(key);
    if (!isEnough && isChosen) shorter.push(`${key}=${value}`);
    else if (!isEnough) raised.set(key, value);
    // Keep remembering the old value until the new one is in the metadata, in case the change fails.
    if (isEnough || !isChosen) sufficient.set(key, ownValue ?? value);
  }
  if (purpose !== 'check') remembered.set(sourceName, sufficient);
  return { raised, shorter };
}

/** Notes that the link itself has given a mirror these limits, so that they follow the source's next raise too. */
export function rememberRaised(round: SyncRound, sourceName: string, raised: Limits): void {
  const remembered = limitsOfLink(round);
  if (raised.size > 0) remembered.set(sourceName, new Map([...(remembered.get(sourceName) ?? []), ...raised]));
}

/** Forgets the links and the topics that no longer exist. */
export function forgetDeleted(round: SyncRound): void {
  const links = sufficientLimits.get(round.context);
  for (const name of links?.keys() ?? []) if (!round.context.broker.metadata.image.links?.has(name)) links?.delete(name);
  const topics = links?.get(round.link.name);
  for (const name of topics?.keys() ?? []) if (!round.metadata.topics.has(name)) topics?.delete(name);
}

function limitsOfLink({ context, link }: SyncRound): Map<string, Limits> {
  const links = sufficientLimits.get(context) ?? new Map<string, Map<string, Limits>>();
  const topics = links.get(link.name) ?? new Map<string, Limits>();
  sufficientLimits.set(context, links.set(link.name, topics));
  return topics;
}

/** Ranks a value by how much it keeps. A negative limit keeps everything. */
function amountOf(value: string | undefined): number {
  return Number(value) < 0 ? Number.POSITIVE_INFINITY : Number(value);
}
