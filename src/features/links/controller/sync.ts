/** Defines a sync: a periodic job in which the controller copies one kind of thing, such as topics or ACLs. Leaders copy the records. */

import type { LinkSettings } from '../../../broker/config/links.ts';
import type { LinkFinding } from '../../../contracts/links.ts';
import type { LinkImage } from '../../../metadata/links.ts';
import { isMirroring } from '../../../metadata/links.ts';
import type { AwaitCutRequest } from '../mirrors/queues/protocol.ts';
import type { LinkSource, SourceMetadata, SourceTopic } from '../mirrors/source.ts';
import { type LinkContext, type MirrorTopicImage, topicsOf } from './context.ts';

/** A periodic job in which the controller copies one kind of thing, such as topics or ACLs, from a link's source cluster. */
export interface LinkSync {
  readonly name: string;
  /** Returns the time between two runs of this job, or undefined if the link's settings turn the job off. */
  intervalMs(settings: LinkSettings, link: LinkImage): number | undefined;
  /**
   * Runs one round, and resolves with findings about what could not be copied. If it rejects, the error becomes a finding. Rounds for one
   * link never overlap. The controller may change after any round, so a sync must keep no state that the next controller would need.
   */
  run(round: SyncRound): Promise<readonly LinkFinding[]>;
}

/** Everything that one run (a round) of a link's periodic copy job works with. */
export interface SyncRound {
  readonly context: LinkContext;
  /** The link. During a check of new settings, it may not be in the metadata. */
  readonly link: LinkImage;
  readonly settings: LinkSettings;
  readonly source: LinkSource;
  readonly metadata: SourceMetadata;
  /** The keeper of the link's cut (./cuts/keeper.ts). */
  readonly cuts: { awaitCut(request: Omit<AwaitCutRequest, 'link'>, signal: AbortSignal): Promise<boolean> };
  /**
   * - `regular`: it copies what it can.
   * - `check`: it changes nothing, and reports what a regular round would.
   * - `final`: a promotion follows, and the mirrors have all records. It rejects, or reports an error, unless it has copied everything.
   */
  readonly purpose: 'regular' | 'check' | 'final';
  /** In a promotion of only some topics, their names. */
  readonly only?: ReadonlySet<string> | undefined;
  readonly signal: AbortSignal;
}

/** A mirror, and the source's topic that it copies. */
export interface MirrorPair {
  readonly topic: MirrorTopicImage;
  readonly original: SourceTopic;
}

/**
 * Returns the link's topics that are still mirrors, each with the source topic that it copies. It leaves out a mirror whose source topic
 * was deleted, or deleted and created again.
 */
export function findMirrorPairs({ context, link, metadata, only }: SyncRound): MirrorPair[] {
  return topicsOf(context.broker.metadata.image, link).flatMap((topic) => {
    const original = originalOf(metadata, topic);
    return original !== undefined && isMirroring(topic) && (only?.has(topic.name) ?? true) ? [{ topic, original }] : [];
  });
}

/** A mirror, or one that is only planned, with what identifies its topic at the source. */
export interface NamedMirror {
  readonly name: string;
  readonly mirror: Pick<MirrorTopicImage['mirror'], 'sourceName' | 'sourceTopicId'>;
}

export function originalOf({ topics }: SourceMetadata, { mirror }: NamedMirror): SourceTopic | undefined {
  const original = topics.get(mirror.sourceName);
  return mirror.sourceTopicId === '' || original?.topicId === mirror.sourceTopicId ? original : undefined;
}
