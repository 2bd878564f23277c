/** Has the worker sweep a resync's topic, and reports the keys that had to stay. */
import type { ResyncNotice, ResyncSupport, RunningResync, SourceContext } from 'flotilla/connect';
import type { SignalConfig } from '../incremental/keys.ts';
import { findDeleteStyle, requireDistinctWriters, SweepDeletes } from './deletes.ts';

export interface SweepJob {
  readonly context: SourceContext<SignalConfig>;
  readonly support: ResyncSupport;
  readonly resync: RunningResync;
  /** The topics of the resync's tables, before the transforms. */
  readonly sourceTopics: readonly string[];
  onProgress(deleted: number): void;
  readonly signal: AbortSignal;
}

/** `notice` is undefined if there is nothing for sinks to do. `outdated` means that the topic was created again since the mark. */
export type SweepOutcome = { readonly deleted: number; readonly notice: ResyncNotice | undefined } | 'outdated';

export async function sweepTopic({ context, support, resync, sourceTopics, onProgress, signal }: SweepJob): Promise<SweepOutcome> {
  const { config, clock, reportLoss } = context;
  const { id, tables, topic, mark } = resync;
  const style = await findDeleteStyle(support, config, sourceTopics[0] ?? topic);
  // The user keeps deleted rows on purpose, so the new snapshot is the whole resync.
  if (style === undefined) return { deleted: 0, notice: undefined };
  const others = await support.otherSources(topic);
  requireDistinctWriters(style, config['topic.prefix'], others);
  const deletes = new SweepDeletes(style, config['topic.prefix'], () => clock.wallMs());
  const result = await support.sweep({ id, sourceTopics, topic, mark, deletesOf: (last) => deletes.of(last), onProgress, signal });
  if (result === 'outdated') return result;
  if (result === 'missing') return { deleted: 0, notice: undefined };
  if (deletes.unattributedKeys > 0)
    reportLoss({
      kind: 'ignored',
      place: `the topic ${topic}`,
      id: `${id} unattributed`,
      count: deletes.unattributedKeys,
      cause: 'A resync has left keys alone whose records do not name this connector.',
      remedy: 'If no other program writes the topic, delete it and resync its table again.',
    });
  const isShared = others.length > 0 || deletes.foreignKeys + deletes.unattributedKeys > 0;
  return { deleted: result.deleted, notice: { id, tables, topic, topicId: result.topicId, from: mark.offsets, to: result.to, isShared } };
}
