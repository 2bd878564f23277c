/** Carries out the promotion of one mirror partition, once the metadata has decided it. */

import { linkSettingsOf } from '../../../broker/config/links.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import type { PartitionCut } from '../../../metadata/link-cuts.ts';
import type { MirrorImage } from '../../../metadata/links.ts';
import type { MirrorState } from '../../../queue/mirror.ts';
import { failoverCutOf } from '../cuts/limits.ts';
import { findRollbacks } from '../cuts/rollback.ts';
import type { MirrorContext } from './context.ts';
import type { MirrorLog } from './mirror-log.ts';

/** The longest wait for the copied records to commit, before a failover reads them. */
const COMMIT_MS = 30_000;

/** What a promotion needs of its mirror. mirror.ts describes the fields. */
interface PromotedMirror {
  readonly partition: Partition;
  readonly log: MirrorLog;
  readonly wanted: MirrorImage;
  readonly phase: MirrorState['phase'] | undefined;
  readonly progress: Partial<MirrorState>;
  readonly sourceStart: number;
  readonly nowMs: number;
  problem: string | undefined;
}

/**
 * A failover to a cut must first read the log beyond the cut, to find the transactions that it rolls back. The mirror has stopped copying
 * by then, so every leader finds the same ones. Any other promotion needs no waiting.
 */
export class MirrorPromotion {
  readonly #context: MirrorContext;
  readonly #mirror: PromotedMirror;
  #isReading = false;

  constructor(context: MirrorContext, mirror: PromotedMirror) {
    this.#context = context;
    this.#mirror = mirror;
  }

  /** Promotes the partition, or begins to. Call it again until the partition is promoted. @throws The errors of Replica.propose. */
  advance(): void {
    const mirror = this.#mirror;
    const cut = failoverCutOf(this.#context.metadata.image, mirror.partition);
    if (cut === undefined) {
      this.#followStart();
      mirror.log.promote(mirror.progress, mirror.nowMs);
    } else if (!this.#isReading) {
      void this.#rollBack(cut);
    }
  }

  /** Deletes the records that the source has deleted, and that were kept only for a failover to the cut. */
  #followStart(): void {
    const { wanted, phase, log, sourceStart } = this.#mirror;
    const link = this.#context.metadata.image.links?.get(wanted.link);
    if (phase === 'copying' && link !== undefined && linkSettingsOf(link).followsStart) log.startAt(sourceStart);
  }

  async #rollBack(cut: PartitionCut): Promise<void> {
    const { environment, failureOf } = this.#context;
    const mirror = this.#mirror;
    const { partition, log } = mirror;
    this.#isReading = true;
    try {
      const copiedTo = log.state.phase === 'promoting' ? log.state.offset : log.endOffset;
      await partition.state.untilApplied(partition.replica.lastIndex, environment.monotonicMs() + COMMIT_MS);
      const rollbacks = await findRollbacks(partition, cut, copiedTo);
      if (mirror.phase !== undefined && mirror.phase !== 'promoted') log.promote(mirror.progress, mirror.nowMs, rollbacks);
    } catch (error) {
      mirror.problem = failureOf(error).message;
    } finally {
      this.#isReading = false;
    }
  }
}
