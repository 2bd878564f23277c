/** Decides when a partition's leader audits its objects, and acts on what an audit finds. */
import { randomBelow } from '../../base/environment.ts';
import { clipRanges, type LostRange, mergeRanges, overlaps } from '../../bucket/lost-ranges.ts';
import { type AuditResult, auditObjects, deleteAbandoned, type LostRow } from './audit.ts';
import type { ManifestWriter } from './manifest-writer.ts';
import type { StoreProbe } from './probe.ts';
import { replaceWithGaps, rewindToLost } from './repair.ts';

/** The least time between the end of one pass and a pass that only a suspicion starts. */
const SUSPICION_PAUSE_MS = 10_000;
/** For this long after a restore, each new leader audits the partition, because its objects have not been written by this cluster. */
const AFTER_RESTORE_MS = 3_600_000;
const END = Number.POSITIVE_INFINITY;

export interface AuditorContext {
  readonly probe: Pick<StoreProbe, 'isSharedBy'>;
  /** Called when an audit has found a new loss, or has taken lost objects out of the manifest. */
  readonly lossChanged: () => void;
}

/** The records that a pass found in neither tier. */
export interface AuditReport {
  readonly lost: readonly LostRange[];
  /** The lost records that readers skip from now on, as the caller has asked. */
  readonly accepted: readonly LostRange[];
}

/** One walk through the whole manifest. All callers that wait for the same pass share it. */
interface AuditPass {
  /** The losses that an operator has agreed to. */
  readonly acceptable: Omit<LostRange, 'reason'>[];
  readonly accepted: LostRange[];
  readonly ended: PromiseWithResolvers<AuditReport>;
  /** Where the next step begins. */
  offset: number;
}

/**
 * Audits one partition during one term of leadership. A pass walks through the manifest in steps of bounded size. It starts when the audit
 * interval has passed, on request, or on a suspicion: when a reader has met a lost object, or when a lost one seems to be back.
 *
 * Lost objects whose records are on the disks are uploaded again. The ranges of the others are committed to the manifest, and stay there
 * until a later pass can read the objects, or an operator accepts the loss.
 */
export class Auditor {
  readonly #context: AuditorContext;
  readonly #writer: ManifestWriter;
  readonly #onRewind: () => void;
  #running: AuditPass | undefined;
  #requested: AuditPass | undefined;
  /** When the last pass ended, in monotonic milliseconds. A new auditor pretends a random time, which spreads the partitions' audits. */
  #endedMs: number;
  #suspectsFromMs = Number.NEGATIVE_INFINITY;
  #hasReadNewest = false;
  /** True if a repair was put off because it was not yet known that all brokers lack a key. */
  #awaitsProbes = false;

  /** `onRewind` is called after records were taken out of the manifest, so that they need another upload. */
  constructor(context: AuditorContext, writer: ManifestWriter, onRewind: () => void) {
    const { environment, config } = writer.context;
    const source = writer.context.metadata.image.topics.get(writer.partition.topicId)?.source;
    const isJustRestored = source !== undefined && environment.wallMs() < source.atMs + AFTER_RESTORE_MS;
    this.#context = context;
    this.#writer = writer;
    this.#onRewind = onRewind;
    this.#endedMs = isJustRestored ? -END : environment.monotonicMs() - randomBelow(environment, config().auditIntervalMs);
  }

  get isDue(): boolean {
    return !this.#hasReadNewest || this.#running !== undefined || this.#isPassDue;
  }

  get hasLoss(): boolean {
    const { tiered } = this.#writer.partition;
    return tiered.lostRanges.length > 0 || tiered.hasDamage;
  }

  /**
   * Resolves with the result of a pass that begins after this call. Lost records within `acceptable` are given up. The promise stays
   * pending if this broker stops leading.
   * @throws The errors of ManifestWriter.commit.
   */
  request(acceptable: Omit<LostRange, 'reason'>[] = []): Promise<AuditReport> {
    this.#requested ??= createPass();
    this.#requested.acceptable.push(...acceptable);
    return this.#requested.ended.promise;
  }

  /** Tells the callers who wait for the next pass that the store fails. The pass stays due, but accepts no loss on their behalf. */
  rejectRequests(error: unknown): void {
    this.#requested?.ended.reject(error);
    this.#requested &&= createPass();
  }

  /** Does one step of the work that is due. @throws The errors of ManifestWriter.commit. */
  async step(): Promise<void> {
    if (this.#running === undefined && this.#isPassDue) {
      this.#running = this.#requested ?? createPass();
      this.#requested = undefined;
      this.#awaitsProbes = false;
    }
    try {
      if (!this.#hasReadNewest) await this.#readNewest();
      if (this.#running !== undefined) await this.#continuePass(this.#running);
    } catch (error) {
      // The callers learn of the failure at once. The pass itself continues when the store works again, but accepts nothing more.
      this.#running?.ended.reject(error);
      this.#running?.acceptable.splice(0);
      throw error;
    }
  }

  /** Audits the objects from `from` up to the first that reaches `until`, and repairs what it can. @throws The errors of {@link step}. */
  async auditRange(from: number, until: number): Promise<AuditResult> {
    const found = await auditObjects(this.#writer, from, until);
    await this.#recordLoss(from, found.nextOffset, await this.#uploadAgain(found.lost));
    return found;
  }

  get #isPassDue(): boolean {
    const { environment, config } = this.#writer.context;
    const { auditIntervalMs } = config();
    const nowMs = environment.monotonicMs();
    if (this.#requested !== undefined) return true;
    if (this.#writer.partition.log.remote === undefined) return false;
    if (auditIntervalMs > 0 && nowMs - this.#endedMs >= auditIntervalMs) return true;
    return nowMs >= this.#suspectsFromMs && (this.#isSuspicious || (this.#awaitsProbes && this.#sharesKeys));
  }

  /** Whether the lost objects that this broker has met disagree with the known ranges. That is also so at the start of a term. */
  get #isSuspicious(): boolean {
    const { tiered, logStartOffset } = this.#writer.partition;
    const known = this.#knownLoss;
    if (!tiered.hasDamage) return known.length > 0;
    return tiered.damage.from(logStartOffset).some((object) => !known.some((range) => overlaps(range, object)));
  }

  get #knownLoss(): readonly LostRange[] {
    return this.#writer.partition.tiered.lostRanges;
  }

  /** Reads the newest object once per term, to notice that the broker has another store or other keys. */
  async #readNewest(): Promise<void> {
    const row = this.#writer.context.config().auditIntervalMs > 0 ? this.#writer.manifest.rows.at(-1) : undefined;
    if (row !== undefined) await this.#writer.readLastBlock(row);
    this.#hasReadNewest = true;
  }

  async #continuePass(pass: AuditPass): Promise<void> {
    const { log } = this.#writer.partition;
    const from = Math.max(pass.offset, log.logStartOffset);
    const found = await auditObjects(this.#writer, from, END);
    await deleteAbandoned(this.#writer, found);
    const unrepaired = await this.#uploadAgain(found.lost);
    await this.#recordLoss(from, found.nextOffset, await this.#acceptLoss(pass, unrepaired));
    pass.offset = found.nextOffset;
    if (found.nextOffset !== END) return;
    this.#running = undefined;
    this.#endedMs = this.#writer.context.environment.monotonicMs();
    this.#suspectsFromMs = this.#endedMs + SUSPICION_PAUSE_MS;
    pass.ended.resolve({ lost: this.#notOnDisks(this.#knownLoss), accepted: mergeRanges(pass.accepted, END) });
  }

  /** Has the lost objects uploaded again that the disks can replace. Resolves with the others. */
  async #uploadAgain(lost: readonly LostRow[]): Promise<readonly LostRow[]> {
    const repairable = lost.filter((row) => this.#isLostForAll(row));
    if (repairable.length < lost.length) this.#awaitsProbes = true;
    const endOffset = await rewindToLost(this.#writer, repairable);
    if (endOffset === undefined) return lost;
    this.#onRewind();
    this.#context.lossChanged();
    return lost.filter(({ baseOffset }) => baseOffset < endOffset);
  }

  /** Gives up the lost objects that the pass may accept. Resolves with the others. */
  async #acceptLoss(pass: AuditPass, lost: readonly LostRow[]): Promise<readonly LostRow[]> {
    const isAcceptable = (row: LostRow) => {
      const [gone] = this.#notOnDisks([row]);
      const isAgreed = gone && pass.acceptable.some((range) => range.baseOffset <= gone.baseOffset && range.nextOffset >= gone.nextOffset);
      return isAgreed && this.#isLostForAll(row);
    };
    const accepted = lost.filter(isAcceptable);
    if (accepted.length === 0) return lost;
    await replaceWithGaps(this.#writer, accepted);
    pass.accepted.push(...this.#notOnDisks(accepted));
    this.#onRewind();
    this.#context.lossChanged();
    const endOffset = this.#writer.partition.log.remote?.endOffset ?? 0;
    return lost.filter((row) => !accepted.includes(row) && row.baseOffset < endOffset);
  }

  /** A key counts as lost only if this broker can read what the others write. Otherwise its own configuration lacks their key. */
  #isLostForAll({ reason }: LostRow): boolean {
    return reason !== 'undecryptable' || this.#sharesKeys;
  }

  get #sharesKeys(): boolean {
    return this.#context.probe.isSharedBy([...this.#writer.context.metadata.image.brokers.values()]);
  }

  /** Replaces what is known about the offsets from `from` to `until` with what an audit has found there. */
  async #recordLoss(from: number, until: number, lost: readonly LostRow[]): Promise<void> {
    const { logStartOffset, remote } = this.#writer.partition.log;
    const before = this.#knownLoss;
    const all = [...clipRanges(before, 0, from), ...clipRanges(lost, from, until), ...clipRanges(before, until, END)];
    const after = mergeRanges(clipRanges(all, logStartOffset, remote?.endOffset ?? 0));
    if (JSON.stringify(after) === JSON.stringify(before)) return;
    await this.#writer.commit({ lost: after });
    this.#context.lossChanged();
  }

  #notOnDisks(ranges: readonly LostRange[]): LostRange[] {
    const { logStartOffset, localStartOffset } = this.#writer.partition.log;
    return clipRanges(ranges, logStartOffset, localStartOffset);
  }
}

function createPass(): AuditPass {
  const ended = Promise.withResolvers<AuditReport>();
  // Avoid an unhandled rejection if nobody waits for the pass.
  ended.promise.catch(() => undefined);
  return { acceptable: [], accepted: [], ended, offset: 0 };
}
