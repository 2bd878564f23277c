/** Resolves the doubts of the mirrors that copy from one broker of a source. It audits one at a time, beside the copying. */

import { awaitRate } from '../../../base/await-rate.ts';
import { pause } from '../../../base/pause.ts';
import type { ByteRateLimiter } from '../../../base/rate-limiter.ts';
import type { MirrorContext } from './context.ts';
import type { FetchTarget } from './history.ts';
import type { Mirror } from './mirror.ts';
import type { FetchedPartition, LinkSource, SourceFetcher } from './source.ts';
import { TombstoneAudit } from './tombstone-audit.ts';
import { confirmedDoubt, isDoubtUnresolved } from './tombstone-doubt.ts';
import { UncopyableError } from './uncopyable.ts';

const FETCH_BYTES = 1 << 20;
const MAX_WAIT_MS = 100;
/** The pause after a failed audit. The next one starts from the beginning, because another replica may answer. */
const RETRY_MS = 5_000;

/** The broker of the source that the audits read from, and the link's limits, which they share with the copying. */
export interface AuditorOptions {
  readonly source: LinkSource;
  readonly broker: number;
  readonly rate: ByteRateLimiter;
  readonly maxBytes: () => number;
  readonly signal: AbortSignal;
}

/** Starts audits, and writes their results to the mirrors' logs. An unresolved doubt is stored, so the next leader audits it again. */
export class TombstoneAuditor {
  /** The audit in progress. It never rejects, and ends soon after the signal aborts. */
  running: Promise<void> | undefined;
  readonly #context: MirrorContext;
  readonly #options: AuditorOptions;
  /** When each mirror's last audit began, so that one that always fails does not keep the others waiting. */
  readonly #beganMs = new WeakMap<Mirror, number>();

  constructor(context: MirrorContext, options: AuditorOptions) {
    this.#context = context;
    this.#options = options;
  }

  /** Begins to audit one of these verified mirrors, if one has an unresolved doubt and has copied past the gaps that caused it. */
  offer(targets: readonly FetchTarget[]): void {
    if (this.running !== undefined) return;
    const isDue = ({ mirror: { log, lag, riskyGaps } }: FetchTarget) =>
      isDoubtUnresolved(log.state.doubt) && lag.hasSighting && log.endOffset >= riskyGaps.sourceEnd;
    const beganMs = ({ mirror }: FetchTarget) => this.#beganMs.get(mirror) ?? -1;
    const [target] = targets.filter(isDue).sort((a, b) => beganMs(a) - beganMs(b));
    if (target === undefined) return;
    this.#beganMs.set(target.mirror, this.#context.environment.monotonicMs());
    this.running = this.#audit(target).finally(() => {
      this.running = undefined;
    });
  }

  async #audit(target: FetchTarget): Promise<void> {
    const { environment, failureOf } = this.#context;
    const { source, broker, signal } = this.#options;
    const { mirror } = target;
    const gaps = mirror.riskyGaps.count;
    const fetcher = source.openFetcher(broker);
    try {
      const audit = new TombstoneAudit(this.#context, mirror, { fetch: (offset) => this.#fetch(fetcher, target, offset), signal });
      const deletedAt = await audit.findDeletedRecord();
      mirror.auditProblem = undefined;
      // The result is void if the source may have been replaced meanwhile. The mirror is then offered again.
      if (signal.aborted || !mirror.isPulling || !mirror.isVerified || fetcher.connections > 1) return;
      if (deletedAt !== undefined) mirror.log.update({ doubt: confirmedDoubt(deletedAt) });
      else if (mirror.riskyGaps.count === gaps) mirror.log.update({ doubt: '' });
    } catch (error) {
      if (signal.aborted) return;
      mirror.auditProblem = (error instanceof UncopyableError ? error : failureOf(error)).message;
      await pause(environment, RETRY_MS, signal);
    } finally {
      fetcher.close();
    }
  }

  async #fetch(fetcher: SourceFetcher, target: FetchTarget, offset: number): Promise<FetchedPartition> {
    const { environment } = this.#context;
    const { rate, maxBytes, signal } = this.#options;
    await awaitRate(rate, environment, signal);
    const limits = { maxBytes: Math.min(FETCH_BYTES, maxBytes()), maxWaitMs: MAX_WAIT_MS };
    const [fetched] = (await fetcher.fetch([{ ...target, offset }], limits, signal)) as [FetchedPartition<FetchTarget>];
    rate.take(fetched.records.length, environment.monotonicMs());
    return fetched;
  }
}
