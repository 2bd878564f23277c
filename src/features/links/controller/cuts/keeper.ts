/** Keeps a link's newest consistent cut in the metadata, so that a failover can return to it without the source (ADR 55). */

import { abortError } from '../../../../base/abort.ts';
import { FlotillaError } from '../../../../base/errors.ts';
import type { TopicId } from '../../../../base/ids.ts';
import { pause } from '../../../../base/pause.ts';
import { type LinkSettings, linkSettingsOf } from '../../../../broker/config/links.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import type { MetadataImage } from '../../../../metadata/image.ts';
import type { TopicCut } from '../../../../metadata/link-cuts.ts';
import { isMirroring, type LinkImage } from '../../../../metadata/links.ts';
import type { MetadataRecord } from '../../../../metadata/records.ts';
import type { AwaitCutRequest } from '../../mirrors/queues/protocol.ts';
import { controllerOf, type LinkContext, type MirrorTopicImage, topicsOf } from '../context.ts';
import { fetchLeaderStatuses } from '../describe.ts';
import { finding, findingAbout } from '../findings.ts';
import { copiesGroup, copiesTopic, type SelectingLink } from '../selection.ts';
import type { LinkSync, SyncRound } from '../sync.ts';
import { type Coverage, findCoverage, type MirrorSurvey, offsetsAtCut, type PendingCut, partitionsAtCut } from './coverage.ts';
import { buildCutRecords, type NextCut } from './cut-records.ts';
import { fetchNearCut } from './near-cut.ts';
import { fetchExactCut } from './source-cut.ts';

/** The time between two cuts of a Flotilla. */
const INTERVAL_MS = 1_000;
/** If cuts are slow, as in a very large cluster, the time between two is at least this many times as long as a cut takes. */
const PAUSE_FACTOR = 10;
/** The pauses after which a round looks again whether the mirrors have reached its cut. */
const CATCH_UP_WAITS_MS = [100, 300];
/** How long {@link CutKeeper.awaitCut} waits, and how often it looks. */
const AWAIT_MS = 1_000;
const AWAIT_STEP_MS = 50;
/** The most cuts that wait for their mirrors. */
const MAX_PENDING = 16;
/** A link that gets no cut for this long says so. */
const WARNING_MS = 30_000;
/**
 * How long a cut may stay the newest while the source answers. It limits compaction and uploads, and a failover rolls back all that came
 * after it. After this time, the next cut leaves out the mirrors that are behind. If there is no next cut, the link is left without one.
 */
const MAX_STALL_MS = 600_000;

/**
 * The job that asks a link's source for cuts, and records each one once the mirrors have reached it.
 *
 * A cut is first pending, which only this controller knows, and then recorded. The recorded cut only moves forward, and its covered mirrors
 * have committed all of its records. A new controller loses only the pending cuts.
 */
export class CutKeeper implements LinkSync {
  readonly name = 'consistent cuts';
  readonly #context: LinkContext;
  readonly #link: LinkImage;
  /** Oldest first. */
  #pending: PendingCut[] = [];
  /** The cut that this controller has recorded last, or has found to equal the recorded one. */
  #recorded: PendingCut | undefined;
  /** The monotonic time since which the source has answered without a cut being recorded. */
  #stalledSinceMs: number | undefined;
  #awaited: readonly string[] = [];
  #isSourceFlotilla = true;
  #cutMs = 0;
  /** A cut that was requested before this monotonic time is not recorded, because the mirrors' queues are newer. */
  #queuesCopiedMs = Number.NEGATIVE_INFINITY;

  constructor(context: LinkContext, link: LinkImage) {
    this.#context = context;
    this.#link = link;
  }

  /** When the recorded cut was last known to be the source's state. The metadata has an earlier time if the source has been quiet. */
  get confirmedAtMs(): number {
    return this.#recorded?.takenAtMs ?? 0;
  }

  intervalMs({ groupsIntervalMs }: LinkSettings, { isSwitched }: LinkImage): number | undefined {
    if (isSwitched) return undefined;
    return Math.max(this.#isSourceFlotilla ? INTERVAL_MS : groupsIntervalMs, PAUSE_FACTOR * this.#cutMs);
  }

  async run(round: SyncRound): Promise<readonly LinkFinding[]> {
    const { environment } = this.#context.broker;
    this.#isSourceFlotilla = round.metadata.isFlotilla;
    if (!(await this.#needsCuts(round))) return [];
    this.#stalledSinceMs ??= environment.monotonicMs();
    const failure = await this.#take(round);
    await this.recordNewest(round.signal);
    // Mirrors that keep up reach the new cut in a moment. It would otherwise stay pending until the next round.
    for (const waitMs of CATCH_UP_WAITS_MS) {
      if (failure !== undefined || this.#pending.length !== 1) break;
      await pause(environment, waitMs, round.signal);
      await this.recordNewest(round.signal);
    }

    const stalledMs = environment.monotonicMs() - (this.#stalledSinceMs ?? environment.monotonicMs());
    if (stalledMs >= MAX_STALL_MS && this.#pending.length === 0) await this.#drop(round.signal);
    if (stalledMs < WARNING_MS) return [];
    const effect = 'A failover would go back to an older cut, or would have none.';
    if (failure !== undefined) return [finding('warning', 'no-new-cut', `The source makes no consistent cut. ${effect} ${failure}`)];
    return findingAbout(this.#awaited, 'info', 'cut-behind', `The next consistent cut waits for these topics. ${effect}`);
  }

  /** Records the newest pending cut that the mirrors have reached, if there is one. It does not need the source. @throws NOT_CONTROLLER. */
  async recordNewest(signal: AbortSignal): Promise<void> {
    this.#pending = this.#pending.filter(({ requestedMs }) => requestedMs >= this.#queuesCopiedMs);
    if (this.#pending.length === 0) return;
    const survey = await this.#survey(signal);
    const isOverdue = survey.nowMs - (this.#stalledSinceMs ?? survey.nowMs) >= MAX_STALL_MS;
    for (const cut of this.#pending.toReversed()) {
      const coverage = findCoverage(cut, survey);
      this.#awaited = coverage.awaited;
      // The first cut covers nothing, and is recorded at once. It sets the limits under which the later ones stay whole.
      if (coverage.awaited.length === 0 || !survey.hasCut || isOverdue) return this.#record(cut, coverage, survey, signal);
    }
    await this.#addNewMirrors(survey, signal);
  }

  /**
   * Resolves with true once mirrors may take a state of the source's queues that was fetched `ageMs` ago, because a failover would roll
   * back nothing from before it. Resolves with false if that is not so within a second.
   * @throws ABORTED.
   */
  async awaitCut({ ageMs, isFirstCopy }: Omit<AwaitCutRequest, 'link'>, signal: AbortSignal): Promise<boolean> {
    const { environment } = this.#context.broker;
    // The request's way here makes this later than the fetch, which is the safe side.
    const fetchedMs = environment.monotonicMs() - ageMs;
    for (let waitedMs = 0; waitedMs < AWAIT_MS; waitedMs += AWAIT_STEP_MS) {
      if (this.#recorded !== undefined && this.#recorded.requestedMs >= fetchedMs) return true;
      if (this.#needsNoCut(isFirstCopy)) {
        this.#queuesCopiedMs = Math.max(this.#queuesCopiedMs, fetchedMs);
        return true;
      }
      await pause(environment, AWAIT_STEP_MS, signal, abortError);
    }
    return false;
  }

  /**
   * A link without a cut rolls nothing back. Neither does one whose cut covers no mirror yet, but only first copies skip the wait there:
   * each makes the pending cuts useless, so a link that lags would never get one.
   */
  #needsNoCut(isFirstCopy: boolean): boolean {
    const { linkCuts } = this.#context.broker.metadata.image;
    if (!linkCuts?.links.has(this.#link.name)) return true;
    return isFirstCopy && !this.#mirrors().some(({ topicId }) => linkCuts.topics.get(topicId)?.isCovered);
  }

  /** Without transactions, a source that makes no cuts has nothing that a failover could roll back. */
  async #needsCuts({ metadata, signal }: SyncRound): Promise<boolean> {
    const hasCut = this.#context.broker.metadata.image.linkCuts?.links.has(this.#link.name);
    if (hasCut || this.#mirrors().length === 0) return hasCut === true;
    if (metadata.isFlotilla) return true;
    const statuses = await fetchLeaderStatuses(this.#context, this.#link.name, signal);
    return statuses.all.some(({ hasTransactions }) => hasTransactions);
  }

  /** Asks the source for a cut, and adds it to the pending ones. Resolves with the reason if there is none. */
  async #take(round: SyncRound): Promise<string | undefined> {
    const { environment } = this.#context.broker;
    const requestedMs = environment.monotonicMs();
    const takenAtMs = Math.max(0, Math.floor(environment.wallMs()));
    const mirrorIds = new Set(this.#mirrors().map(({ topicId }) => topicId));
    try {
      const source = await (round.metadata.isFlotilla ? fetchExactCut(round) : fetchNearCut(round));
      // The estimate rises slowly and falls at once, so that one slow cut does not delay the next.
      this.#cutMs = Math.min(environment.monotonicMs() - requestedMs, 2 * this.#cutMs + 20);
      // Keep the oldest cut, which the mirrors reach first, and thin out the others.
      if (this.#pending.length === MAX_PENDING) this.#pending = this.#pending.filter((_, at) => at % 2 === 0);
      this.#pending.push({ source, takenAtMs, requestedMs, mirrorIds });
      return undefined;
    } catch (error) {
      if (round.signal.aborted || !(error instanceof FlotillaError)) throw error;
      return error.message;
    }
  }

  async #record(cut: PendingCut, { topics, uncopied }: Coverage, { mirrors }: MirrorSurvey, signal: AbortSignal): Promise<void> {
    const selecting = this.#selecting();
    const covered = mirrors.filter(({ topicId }) => topics.get(topicId)?.isCovered);
    const isCopied = (groupId: string) => selecting.settings.copiesGroups && copiesGroup(selecting, groupId);
    const groups = offsetsAtCut(cut.source, covered, isCopied);
    await this.#commit({ takenAtMs: cut.takenAtMs, isExact: cut.source.isExact, uncopied, topics, groups }, mirrors, signal);
    this.#pending = this.#pending.filter(({ requestedMs }) => requestedMs > cut.requestedMs);
    this.#recorded = cut;
    this.#stalledSinceMs = undefined;
  }

  /**
   * Adds the mirrors that were created since the recorded cut. If the source created the topic after the cut too, the cut covers it as an
   * empty one. Any other mirror gets its limits from the oldest cut that has it, so that it can upload while it catches up.
   */
  async #addNewMirrors({ mirrors, recorded }: MirrorSurvey, signal: AbortSignal): Promise<void> {
    const current = this.#context.broker.metadata.image.linkCuts?.links.get(this.#link.name);
    const topics = new Map<TopicId, TopicCut>();
    const cuts = this.#recorded === undefined ? this.#pending : [this.#recorded, ...this.#pending];
    for (const topic of mirrors.filter(({ topicId }) => !recorded.has(topicId))) {
      const partitions = cuts.map((cut) => partitionsAtCut(cut, topic)).find((found) => typeof found !== 'string');
      if (partitions !== undefined) topics.set(topic.topicId, { isCovered: partitions.length === 0, partitions });
    }
    if (current?.isComplete && topics.size > 0) await this.#commit({ ...current, topics }, mirrors, signal);
  }

  async #commit(next: NextCut, mirrors: readonly MirrorTopicImage[], signal: AbortSignal): Promise<void> {
    const { name } = this.#link;
    const isCurrent = (image: MetadataImage) =>
      image.links?.get(name) === this.#link && mirrors.every(({ topicId, mirror }) => image.topics.get(topicId)?.mirror === mirror);
    // Commit an empty change first. A record from a round that was aborted may still be on its way, and the changes must build on it.
    await controllerOf(this.#context).commit(() => [], signal);
    for (const record of buildCutRecords(this.#context.broker.metadata.image.linkCuts, name, next)) {
      const recordsOf = (image: MetadataImage): MetadataRecord[] => {
        if (isCurrent(image)) return [record];
        throw new FlotillaError('NOT_CONTROLLER', `The mirrors of ${name} have just changed. Try again.`);
      };
      await controllerOf(this.#context).commit(recordsOf, signal);
    }
  }

  async #drop(signal: AbortSignal): Promise<void> {
    const link = this.#link.name;
    await controllerOf(this.#context).commit((image) => {
      const topicIds = topicsOf(image, this.#link).flatMap((topic) => (isMirroring(topic) ? topic.topicId : []));
      return image.linkCuts?.links.has(link) ? [{ type: 'dropCut', link, topicIds }] : [];
    }, signal);
    this.#recorded = undefined;
  }

  async #survey(signal: AbortSignal): Promise<MirrorSurvey> {
    const { environment, metadata } = this.#context.broker;
    const mirrors = this.#mirrors();
    const { statusOf } = await fetchLeaderStatuses(this.#context, this.#link.name, signal);
    const { linkCuts } = metadata.image;
    const selecting = this.#selecting();
    const promoted = topicsOf(metadata.image, this.#link).filter((topic) => !isMirroring(topic));
    const promotedNames = new Set(promoted.map(({ mirror }: MirrorTopicImage) => mirror.sourceName));
    return {
      mirrors,
      statusOf,
      hasCut: linkCuts?.links.has(this.#link.name) ?? false,
      recorded: linkCuts?.topics ?? new Map(),
      uncopied: new Set(linkCuts?.links.get(this.#link.name)?.uncopied),
      isWanted: (name) => selecting.settings.createsTopics && copiesTopic(selecting, name) && !promotedNames.has(name),
      nowMs: environment.monotonicMs(),
    };
  }

  #selecting(): SelectingLink {
    return { context: this.#context, link: this.#link, settings: linkSettingsOf(this.#link) };
  }

  #mirrors(): MirrorTopicImage[] {
    return topicsOf(this.#context.broker.metadata.image, this.#link).filter(isMirroring);
  }
}
