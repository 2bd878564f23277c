/**
 * Runs the balancer on the active controller. Each review is one pass over the cluster that plans the next replica moves, which are then
 * committed.
 */

import { runInSlices } from '../../base/effort.ts';
import type { Environment, Logger } from '../../base/environment.ts';
import type { BrokerId } from '../../base/ids.ts';
import { type BalancerMode, type BalancerReport, type BlockedMoves, DEFAULT_BALANCER_MODE } from '../../contracts/balancer-status.ts';
import { acceptsReplicas, isRetiring, type MetadataImage } from '../../metadata/image.ts';
import type { MetadataRecord } from '../../metadata/records.ts';
import type { BrokerSessions } from '../sessions.ts';
import { decisionRecords, removalRecords } from './move-records.ts';
import { type Review, reviewCluster } from './review.ts';
import { goneBrokers } from './survey.ts';
import type { UsageReports } from './usage-reports.ts';

/** How long reviews wait for the first usage report of a broker that has just become live. After that they plan without the broker. */
export const REPORT_WAIT_MS = 10_000;
/**
 * How long the balancer pauses after a review (one planning pass), for each time slice of CPU that the review used. This keeps the reviews
 * of a large cluster to a small share of the CPU.
 */
const PAUSE_PER_SLICE_MS = 10;
/**
 * If only the brokers' reported usage has changed, the next review waits for this interval plus `USAGE_PAUSE_FACTOR` times the normal
 * pause.
 */
const USAGE_REVIEW_INTERVAL_MS = 2_000;
const USAGE_PAUSE_FACTOR = 10;

/** These settings can change at run time, so they are read on each use. */
export interface BalancerSettings {
  /** flotilla.balancer.mode, or undefined if it is not set. */
  readonly balancerMode: BalancerMode | undefined;
  /** flotilla.balancer.settle.ms */
  readonly balancerSettleMs: number;
  /** broker.replace.after.ms. A value of 0 or less means never. */
  readonly replaceAfterMs: number;
}

export interface BalancerOptions {
  readonly environment: Environment;
  readonly logger: Logger;
  readonly settings: BalancerSettings;
  readonly sessions: Pick<BrokerSessions, 'awayForMs' | 'liveForMs'>;
  readonly reports: UsageReports;
  /** Commits the records that `decide` returns for the newest image. Resolves with false, and never rejects, if that fails. */
  readonly commit: (decide: (newest: MetadataImage) => readonly MetadataRecord[]) => Promise<boolean>;
  /** Aborted when this controller stops leading. */
  readonly signal: AbortSignal;
}

/**
 * The balancer of one term of the controller. It is either idle or has one review in progress. A review starts on a tick if anything that
 * it depends on has changed since the previous one, so an idle cluster writes nothing and sends no request.
 *
 * All its state is soft. After a change of controller, the new balancer waits for the brokers to settle, and continues from the metadata.
 */
export class Balancer {
  readonly #options: BalancerOptions;
  #isReviewing = false;
  /** The inputs of the last review, to detect changes. Undefined if that review's commit failed, so that the review is repeated. */
  #reviewed: { readonly image: MetadataImage; readonly conditions: string; readonly usageVersion: number } | undefined;
  #lastReview: { readonly endedMs: number; readonly slices: number } | undefined;
  #report: Review['report'] | undefined;
  #isEvening = false;
  /** The brokers at the last tick, and when one of them last started or stopped. */
  #brokers: MetadataImage['brokers'] | undefined;
  #brokersChangedMs: number;
  /** The last time at which an operator requested a move, or such a move was seen in progress. */
  #requestedMs = Number.NEGATIVE_INFINITY;
  /**
   * Counts the operators' requests to move replicas. If the count changes while the balancer is planning, the plan is dropped, because it
   * may rely on disk space that the request has just taken.
   */
  #requests = 0;
  /** The last logged numbers of blocked partitions, so that only changes are logged. */
  #loggedBlocked = { withoutMajority: 0, others: 0 };

  constructor(options: BalancerOptions) {
    this.#options = options;
    this.#brokersChangedMs = options.environment.monotonicMs();
  }

  /** Returns the outcome of the last review. */
  report(image: MetadataImage): BalancerReport {
    const { balancerMode } = this.#options.settings;
    const mode = balancerMode ?? DEFAULT_BALANCER_MODE;
    const isDefaultMode = balancerMode === undefined;
    const last = this.#report ?? { blocked: [], pinnedPartitions: 0, brokers: [] };
    // Reports "waiting" instead of "balanced" if a broker or the mode has changed since the review, because its result may be outdated.
    const isCurrent = this.#report?.mode === mode && this.#reviewed?.image.brokers === image.brokers;
    if (this.#report !== undefined && (isCurrent || this.#report.state !== 'balanced')) return { ...this.#report, mode, isDefaultMode };
    return { ...last, mode, isDefaultMode, state: 'waiting', waitingFor: 'its next review of the cluster' };
  }

  /** Call when an operator's request has given partitions new replicas. */
  noteRequestedMoves(): void {
    this.#requests++;
    this.#requestedMs = this.#options.environment.monotonicMs();
  }

  /** Starts a review of the newest image, if one is due. Call it about once a second. */
  tick(image: MetadataImage): void {
    const { environment, settings, sessions, reports } = this.#options;
    const nowMs = environment.monotonicMs();
    if (this.#brokers !== undefined && haveStartedOrStopped(this.#brokers, image.brokers)) this.#brokersChangedMs = nowMs;
    this.#brokers = image.brokers;
    if (this.#isReviewing || this.#awaitsReports(image, nowMs)) return;

    const { replaceAfterMs, balancerSettleMs } = settings;
    const gone = goneBrokers(image, (brokerId) => replaceAfterMs > 0 && sessions.awayForMs(brokerId) >= replaceAfterMs);
    const mode = settings.balancerMode ?? DEFAULT_BALANCER_MODE;
    const areBrokersSettled = nowMs - this.#brokersChangedMs >= balancerSettleMs;
    const areRequestsSettled = nowMs - this.#requestedMs >= balancerSettleMs;
    const conditions = JSON.stringify([mode, areBrokersSettled, areRequestsSettled, [...gone]]);
    if (!this.#isDue(image, conditions, nowMs)) return;

    reports.prune(image);
    this.#reviewed = { image, conditions, usageVersion: reports.version };
    const review = reviewCluster({ image, reports, mode, gone, areBrokersSettled, areRequestsSettled, isEvening: this.#isEvening });
    void this.#run(review, gone);
  }

  /**
   * Whether a broker that has just become live has not sent its first usage report yet. The balancer waits for the report, because without
   * it a replica might be placed on a worse broker.
   */
  #awaitsReports(image: MetadataImage, nowMs: number): boolean {
    const { sessions, reports } = this.#options;
    for (const broker of image.brokers.values()) {
      const isNew = acceptsReplicas(broker) && sessions.liveForMs(broker.brokerId, nowMs) < REPORT_WAIT_MS;
      if (isNew && !reports.hasReported(broker.brokerId)) return true;
    }
    return false;
  }

  #isDue(image: MetadataImage, conditions: string, nowMs: number): boolean {
    if (this.#lastReview === undefined) return true;
    const idleMs = nowMs - this.#lastReview.endedMs;
    const pauseMs = this.#lastReview.slices * PAUSE_PER_SLICE_MS;
    const before = this.#reviewed;
    const hasChanged = before?.image.topics !== image.topics || before.image.brokers !== image.brokers;
    if (hasChanged || before.conditions !== conditions) return idleMs >= pauseMs;
    const hasNewUsage = before.usageVersion !== this.#options.reports.version;
    return hasNewUsage && idleMs >= USAGE_REVIEW_INTERVAL_MS + USAGE_PAUSE_FACTOR * pauseMs;
  }

  async #run(computation: ReturnType<typeof reviewCluster>, gone: ReadonlySet<BrokerId>): Promise<void> {
    const { environment, signal } = this.#options;
    const requests = this.#requests;
    this.#isReviewing = true;
    const finished = await runInSlices(computation, environment, signal);
    if (finished === undefined) return;
    const { result: review, slices } = finished;
    this.#report = review.report;
    this.#isEvening = review.isEvening;
    if (review.hasRequestedMoves) this.#requestedMs = environment.monotonicMs();
    this.#logBlocked(review, gone);
    if (review.moves.length + review.cancelled.length + review.escalated.length > 0 || removalRecords(review.image).length > 0) {
      const isCommitted = await this.#options.commit((newest) =>
        requests === this.#requests ? this.#recordsOf(newest, review, gone) : [],
      );
      if (!isCommitted) this.#reviewed = undefined;
    }
    this.#lastReview = { endedMs: environment.monotonicMs(), slices };
    this.#isReviewing = false;
  }

  #recordsOf(newest: MetadataImage, review: Review, gone: ReadonlySet<BrokerId>): MetadataRecord[] {
    const { logger } = this.#options;
    const decisions = decisionRecords(newest, review);
    if (decisions.length > 0) this.#logMoves(review, gone);
    const removals = removalRecords(newest);
    for (const record of removals) if (record.type === 'removeBroker') logger.info('broker.decommissioned', { broker: record.brokerId });
    return [...decisions, ...removals];
  }

  #logMoves({ image, moves, cancelled }: Review, gone: ReadonlySet<BrokerId>): void {
    const { logger } = this.#options;
    const leaving = leavingBrokers(image, gone);
    const evacuated = moves.filter((move) => move.replicas.some((id) => leaving.includes(id) && !move.target.includes(id)));
    const rebuilt = moves.filter((move) => move.rebuilt !== undefined);
    const others = moves.filter((move) => move.rebuilt === undefined && !evacuated.includes(move));
    if (rebuilt.length > 0) logger.warn('replicas.replacing', { partitions: rebuilt.length });
    if (evacuated.length > 0) logger.info('replicas.evacuating', { brokers: leaving.join(), partitions: evacuated.length });
    for (const { topic, partition, replicas, target, reason } of others) {
      logger.info('replicas.balancing', { topic, partition, from: replicas.join(), to: target.join(), reason });
    }
    for (const { topic, partition } of cancelled) {
      const advice = 'The disk of the new replica has filled up since the move began.';
      logger.warn('replicas.move-cancelled', { topic: topic.name, partition: partition.partition, advice });
    }
  }

  /** Logs blocked repairs once, and again whenever their number changes. */
  #logBlocked({ image, report }: Review, gone: ReadonlySet<BrokerId>): void {
    const { logger } = this.#options;
    const countOf = (matches: (blocked: BlockedMoves) => boolean) =>
      report.blocked.filter(matches).reduce((sum, { count }) => sum + count, 0);
    const leaving = leavingBrokers(image, gone);
    const withoutMajority = countOf(({ reason, cause }) => reason === 'lost-replica' && cause === 'no-majority');
    const others = leaving.length === 0 ? 0 : countOf(({ reason }) => reason === 'lost-replica' || reason === 'decommission');
    if (withoutMajority > 0 && withoutMajority !== this.#loggedBlocked.withoutMajority) {
      const advice = 'Lost replicas cannot be replaced because no majority of their voters is intact and live.';
      logger.error('replicas.replace-blocked', { partitions: withoutMajority, advice });
    }
    if (others > 0 && others !== this.#loggedBlocked.others) {
      const advice = 'Replicas stay on leaving or offline brokers. Run flotilla balancer status to see what they need.';
      logger.warn('replicas.evacuation-blocked', { brokers: leaving.join(), partitions: others, advice });
    }
    this.#loggedBlocked = { withoutMajority, others };
  }
}

/** Returns the brokers whose replicas must go to other brokers. */
function leavingBrokers(image: MetadataImage, gone: ReadonlySet<BrokerId>): BrokerId[] {
  const leaving = [...image.brokers.values()].filter((broker) => isRetiring(broker) || gone.has(broker.brokerId));
  return leaving.map((broker) => broker.brokerId);
}

function haveStartedOrStopped(before: MetadataImage['brokers'], after: MetadataImage['brokers']): boolean {
  if (before === after) return false;
  for (const { brokerId, fenced, incarnation, directoryId } of after.values()) {
    const earlier = before.get(brokerId);
    if (earlier?.fenced !== fenced || earlier.incarnation !== incarnation || earlier.directoryId !== directoryId) return true;
  }
  return false;
}
