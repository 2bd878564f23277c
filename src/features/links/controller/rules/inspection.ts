/** Gathers the facts about a link that several rules need, so that each is read only once. */
import { FlotillaError } from '../../../../base/errors.ts';
import { lazy } from '../../../../base/lazy.ts';
import { pause } from '../../../../base/pause.ts';
import type { MirrorTopic } from '../../../../contracts/links.ts';
import { isMirroring } from '../../../../metadata/links.ts';
import type { SourceTopic } from '../../mirrors/source.ts';
import { type MirrorTopicImage, topicsOf } from '../context.ts';
import { causeOfIncompleteness } from '../describe.ts';
import type { RunningLink } from '../running-link.ts';
import { fetchSourceEnds, type SourceEnds } from '../source-ends.ts';
import { awaitTopics } from '../switch.ts';
import { findMirrorPairs, type NamedMirror, type SyncRound } from '../sync.ts';
import { planTopics } from '../topics.ts';
import { findRefusedReads } from './samples.ts';

/** The longest that the source is watched for writes before the link exists, so that creating a link stays quick. */
const TRIAL_QUIET_MS = 1_000;

/** A topic of the source that the link copies, or would copy. */
export interface CopiedTopic extends NamedMirror {
  readonly original: SourceTopic;
}

/** One look at a link and its source. The methods that read the source throw the errors of LinkSource. */
export class Inspection {
  readonly running: RunningLink;
  readonly round: SyncRound;
  /** The producers whose open transactions the promotion may abort. */
  readonly abortedProducers: ReadonlySet<number>;
  /** The chosen topics that are still mirrors. */
  readonly mirrors: readonly MirrorTopicImage[];
  /** True if the settings are only being tried out, as by `check --source` and `create`. */
  readonly isTrial: boolean;
  /** When the inspection began, in monotonic milliseconds. */
  readonly startMs: number;
  /** The states of the mirrors by their names, as {@link describeMirrors} has found them. */
  states: ReadonlyMap<string, MirrorTopic> = new Map();

  constructor(running: RunningLink, round: SyncRound, abortedProducers: readonly number[] = []) {
    const { context, link, only } = round;
    const { image } = context.broker.metadata;
    this.running = running;
    this.round = round;
    this.abortedProducers = new Set(abortedProducers);
    this.mirrors = topicsOf(image, link).filter((topic) => isMirroring(topic) && (only?.has(topic.name) ?? true));
    this.isTrial = image.links?.get(link.name) !== link;
    this.startMs = context.broker.environment.monotonicMs();
  }

  /** The source's topics that have no mirror yet, and those that cannot get one. */
  readonly plan = lazy(() => planTopics(this.round));

  /** The source's topics that have a mirror, or would get one. */
  readonly topics = lazy(async (): Promise<readonly CopiedTopic[]> => {
    const { settings } = this.round;
    const existing = findMirrorPairs(this.round).map(({ topic: { name, mirror }, original }) => ({ name, mirror, original }));
    const planned = (await this.plan()).missing.map((original) => ({
      name: settings.prefix + original.name,
      mirror: { sourceName: original.name, sourceTopicId: original.topicId },
      original,
    }));
    return [...existing, ...planned];
  });

  /** The source's end offsets at the start of the quiet period. */
  async ends(): Promise<SourceEnds> {
    return (await this.#firstEnds()).ends;
  }

  /** The source's end offsets after the quiet period. If they equal {@link ends}, its producers have stopped. */
  readonly endsAfterQuiet = lazy(async () => {
    const { context, settings, signal } = this.round;
    const { environment } = context.broker;
    const topics = await this.topics();
    const { atMs } = await this.#firstEnds();
    const quietMs = this.isTrial ? Math.min(settings.quietMs, TRIAL_QUIET_MS) : settings.quietMs;
    if (topics.length > 0) await pause(environment, Math.max(0, atMs + quietMs - environment.monotonicMs()), signal);
    return fetchSourceEnds(this.round, topics);
  });

  /** The names of the topics that the link's user may not read. A mirror that is copying proves the right, and needs no request. */
  readonly unreadable = lazy(async () => {
    const isProven = ({ name }: CopiedTopic) =>
      this.states.get(name)?.partitions.every(({ problem, sourceEndOffset }) => problem === undefined && sourceEndOffset !== undefined);
    const unproven = (await this.topics()).filter((topic) => !isProven(topic));
    return findRefusedReads(this.round, unproven, await this.ends());
  });

  readonly #firstEnds = lazy(async () => {
    const ends = await fetchSourceEnds(this.round, await this.topics());
    return { ends, atMs: this.round.context.broker.environment.monotonicMs() };
  });

  /**
   * Asks the mirrors for their states. With `waits`, it gives them a few seconds to reach the source's ends, unless one is broken or the
   * source has grown.
   */
  async describeMirrors(waits: boolean): Promise<{ readonly topics: readonly MirrorTopic[]; readonly hasAllRecords: boolean }> {
    const { context, signal } = this.round;
    // If the source does not tell its ends, the rules that need them report it.
    const ends = await this.ends().catch((error: unknown) => {
      if (error instanceof FlotillaError && error.code === 'LINK_SOURCE_FAILED') return undefined;
      throw error;
    });
    const hasReached = ({ name, state, partitions }: MirrorTopic) =>
      state === 'copying' &&
      !partitions.some(({ isCheckingDoubt }) => isCheckingDoubt) &&
      ends?.get(name)?.every((end, at) => partitions[at]?.endOffset === end) === true;
    const hasGrown = ({ name, partitions }: MirrorTopic) =>
      partitions.some(({ partition, sourceEndOffset = 0 }) => sourceEndOffset > (ends?.get(name)?.[partition] ?? -1));
    const isSettled = (all: readonly MirrorTopic[]) =>
      !waits ||
      all.every(hasReached) ||
      all.some(hasGrown) ||
      all.some(({ partitions }) => partitions.some((each) => causeOfIncompleteness(each) !== undefined));
    const { topics } = await awaitTopics(context, this.mirrors, isSettled, signal);
    this.states = new Map(topics.map((topic) => [topic.name, topic]));
    return { topics, hasAllRecords: topics.every(hasReached) };
  }
}
