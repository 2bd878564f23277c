/** Brings the queues of the mirrors that this broker leads up to date, when the controller asks for that. */

import { abortable } from '../../../../base/abort.ts';
import { assert } from '../../../../base/assert.ts';
import { FlotillaError } from '../../../../base/errors.ts';
import { linkSettingsOf } from '../../../../broker/config/links.ts';
import { proposeChanges } from '../../../../broker/partition/delayed-records.ts';
import { type QueueUpdate, QueueUpdateKind } from '../../../../gen/flotilla/v1/link_queues_pb.ts';
import { changeCodec, type EntryChange } from '../../../../queue/changes.ts';
import type { CopyPosition } from '../../../../queue/copy/changes.ts';
import { splitSnapshot } from '../../../../queue/snapshot.ts';
import { encodeRecords, MalformedRecordError, UnknownRecordError } from '../../../../rsm/codec.ts';
import { portableOwner } from '../../../../security/owner.ts';
import type { MirrorHost } from '../host.ts';
import type { Mirror, SourceLocation } from '../mirror.ts';
import type { Puller } from '../puller.ts';
import { callSource } from '../source-call.ts';
import { fetchUpdates, type LocatedMirror, type QueuePull, sourceFailed, type UpdateBatch } from './fetch.ts';
import { hasQueues, portableChanges, portableState, type QueueView } from './portable.ts';
import type { AwaitCut, FollowedPartition, FollowRequest, StartRequest } from './protocol.ts';
import { changesToStart } from './starts.ts';
import { PART_BYTES } from './updates.ts';

/** A periodic update of the queues reports a problem only once it has lasted this long. An election on either cluster takes less. */
const REPORTED_AFTER_MS = 20_000;
/** One pass of copying queue state stops asking the source for further updates after this time. */
const ROUND_MS = 120_000;
/** The longest wait for a cut. A link whose source answers gets a new cut, or is left without one, within ten minutes. */
const CUT_WAIT_MS = 660_000;

/** Finds a link's mirrors on this broker, and the connection to its source. */
type MirrorLookup = Pick<MirrorHost, 'context' | 'mirrorsOf' | 'pullerOf'>;

/**
 * Fetches updates of queue state from a source that is a Flotilla cluster, and commits them to the mirrors' logs. A periodic request starts
 * the fetches, and returns at once with the problems of earlier ones. The final request, before a promotion, waits for the fetches.
 *
 * A periodic update is committed only once the link has a cut that was taken after its fetch. So a job is finished here only if a failover
 * keeps all that was written before its acknowledgement.
 */
export class QueueFollower {
  readonly #host: MirrorLookup;
  /**
   * The update of queue state that is in progress for each mirror. A mirror has only one at a time, because each update builds on the
   * previous committed one. These promises never reject.
   */
  readonly #busy = new Map<Mirror, Promise<void>>();
  readonly #problems = new WeakMap<Mirror, { readonly text: string; readonly sinceMs: number }>();
  readonly #stopping = new AbortController();
  readonly #awaitCut: AwaitCut;
  /** The mirrors whose periodic update must stop waiting for a cut, because a final one is waiting for them. */
  readonly #superseded = new Set<Mirror>();

  constructor(host: MirrorLookup, awaitCut: AwaitCut) {
    this.#host = host;
    this.#awaitCut = awaitCut;
  }

  async stop(): Promise<void> {
    this.#stopping.abort(new FlotillaError('CLOSED', 'The broker is stopping.'));
    await Promise.all(this.#busy.values());
  }

  async follow({ link, topicIds, isFinal, awaitsCut }: FollowRequest): Promise<FollowedPartition[]> {
    const wanted = new Set(topicIds);
    const mirrors = this.#host.mirrorsOf(link).filter(({ partition }) => wanted.has(partition.topicId));
    // The final request before a promotion must itself fetch the queues of every mirror, so it waits until no earlier fetch is running.
    let busy = mirrors;
    while (isFinal && busy.length > 0) {
      for (const mirror of busy) if (this.#busy.has(mirror)) this.#superseded.add(mirror);
      await Promise.all(busy.map((mirror) => this.#busy.get(mirror)));
      busy = mirrors.filter((mirror) => this.#busy.has(mirror));
    }
    const puller = this.#host.pullerOf(link);
    const free = mirrors.filter((mirror) => !this.#busy.has(mirror));
    const ready = free.filter((mirror) => puller !== undefined && isReady(mirror));
    // Drop the queue problem of a mirror that cannot reach its source. That is already reported as the mirror's own problem.
    for (const mirror of free) if (!isReady(mirror)) this.#problems.delete(mirror);
    const pulls = Array.from(
      Map.groupBy(ready, ({ location }) => location?.leader ?? -1),
      ([broker, led]) => this.#runExclusively(led, () => this.#run(this.#createPull(puller as Puller, broker, isFinal), led, awaitsCut)),
    );
    if (!isFinal) return this.#report(mirrors, REPORTED_AFTER_MS);
    await Promise.all(pulls);
    return this.#report(ready, 0);
  }

  /** Gives the groups of a source that is Apache Kafka their start offsets. */
  async startGroups({ link, partitions }: StartRequest): Promise<FollowedPartition[]> {
    const offsets = new Map(partitions.map((each) => [`${each.topicId} ${each.partition}`, each.offsets]));
    const offsetsOf = ({ partition }: Mirror) => offsets.get(`${partition.topicId} ${partition.partition}`);
    const mirrors = this.#host.mirrorsOf(link).filter((mirror) => offsetsOf(mirror) && isCopying(mirror) && !this.#busy.has(mirror));
    const { topics } = this.#host.context.metadata.image;
    const started = mirrors.map((mirror) =>
      this.#runExclusively([mirror], async () => {
        const partitionCount = topics.get(mirror.partition.topicId)?.partitions.length ?? 0;
        const changes = changesToStart(mirror.partition, offsetsOf(mirror) ?? {}, partitionCount);
        if (changes.length > 0) await this.#commit(mirror, changes);
        this.#problems.delete(mirror);
      }),
    );
    await Promise.all(started);
    return this.#report(mirrors, 0);
  }

  #runExclusively(mirrors: readonly Mirror[], work: () => Promise<void>): Promise<void> {
    // Two concurrent fetches for a mirror would start from the same position, and apply the source's changes twice.
    assert(!mirrors.some((mirror) => this.#busy.has(mirror)), 'a mirror is in one pull of its queues at a time');
    const done = work()
      .catch((error: unknown) => this.#failed(mirrors, error))
      .finally(() => {
        for (const mirror of mirrors) {
          this.#busy.delete(mirror);
          this.#superseded.delete(mirror);
        }
      });
    for (const mirror of mirrors) this.#busy.set(mirror, done);
    return done;
  }

  #failed(mirrors: readonly Mirror[], error: unknown): void {
    const { failureOf, environment } = this.#host.context;
    const isUnreadable = error instanceof UnknownRecordError || error instanceof MalformedRecordError;
    const text = isUnreadable ? "This release cannot read the source's queues. Upgrade this cluster." : failureOf(error).message;
    for (const mirror of mirrors)
      this.#problems.set(mirror, { text, sinceMs: this.#problems.get(mirror)?.sinceMs ?? environment.monotonicMs() });
  }

  #report(mirrors: readonly Mirror[], afterMs: number): FollowedPartition[] {
    const nowMs = this.#host.context.environment.monotonicMs();
    return mirrors.map((mirror) => {
      const { text = '', sinceMs = nowMs } = this.#problems.get(mirror) ?? {};
      return { topicId: mirror.partition.topicId, partition: mirror.partition.partition, problem: nowMs - sinceMs >= afterMs ? text : '' };
    });
  }

  #createPull({ source, link }: Puller, broker: number, isFinal: boolean): QueuePull {
    const ask: QueuePull['ask'] = async (of) => {
      if (source === undefined) throw sourceFailed('has not answered yet');
      return (await callSource(source, broker, of, this.#stopping.signal)).queueUpdates;
    };
    const view: QueueView = { showsGroup: () => true, ownerOf: (owner) => portableOwner(owner) };
    return { ask, groupFilter: linkSettingsOf(link).groupFilter, isFinal, view };
  }

  async #run(pull: QueuePull, mirrors: readonly Mirror[], awaitsCut: boolean): Promise<void> {
    const { environment } = this.#host.context;
    let endMs = environment.monotonicMs() + ROUND_MS;
    const isOver = () => environment.monotonicMs() >= endMs;
    // Capture each mirror's source leader and epoch now, and use them for all requests below. Only that leader is verified to have all of
    // the mirror's records.
    let left: readonly LocatedMirror[] = mirrors.map((mirror) => ({ mirror, location: mirror.location as SourceLocation }));
    while (left.length > 0 && !isOver()) {
      const batch = await fetchUpdates(pull, left, isOver);
      const fetchedMs = environment.monotonicMs();
      if (awaitsCut && !(await this.#untilCut(pull, batch, fetchedMs))) return;
      endMs += environment.monotonicMs() - fetchedMs;
      const failed = new Set<Mirror>();
      const applying = Array.from(batch.updates, async ([mirror, updates]) => {
        if (!(await this.#applyUpdates(pull, mirror, updates))) failed.add(mirror);
      });
      await Promise.all(applying);
      left = batch.left.filter(({ mirror }) => !failed.has(mirror));
    }
    const behind = left.map(({ mirror }) => mirror);
    if (behind.length > 0) this.#failed(behind, sourceFailed('changes its queues faster than the link copies them'));
  }

  /** Waits until the link's cut is newer than the batch. Resolves with false if the batch is not needed any more. */
  async #untilCut({ view }: QueuePull, { updates }: UpdateBatch, fetchedMs: number): Promise<boolean> {
    const changed = [...updates]
      .filter(([mirror, all]) => all.some((update) => changesQueues(update, mirror, view)))
      .map(([mirror]) => mirror);
    const link = changed[0]?.wanted.link;
    if (link === undefined) return true;
    const isFirstCopy = changed.every(({ partition }) => partition.state.queues?.copy === undefined);
    const isSuperseded = () => [...updates.keys()].some((mirror) => this.#superseded.has(mirror));
    while (changed.some(isCopying) && !isSuperseded()) {
      const ageMs = this.#host.context.environment.monotonicMs() - fetchedMs;
      if (ageMs > CUT_WAIT_MS) throw sourceFailed('has made no consistent cut that is newer than its queues');
      if (await this.#awaitCut({ link, ageMs, isFirstCopy }, this.#stopping.signal)) return true;
    }
    return false;
  }

  /** Applies a mirror's updates, and records any failure. Resolves with whether all have succeeded. */
  async #applyUpdates(pull: QueuePull, mirror: Mirror, updates: readonly QueueUpdate[]): Promise<boolean> {
    try {
      for (const update of updates) {
        if (update.problem !== '') throw sourceFailed(`answers: ${update.problem.slice(0, 500).replace(/\.$/, '')}`);
        await this.#commitUpdate(pull, mirror, update);
        if (update.kind !== QueueUpdateKind.CHANGES || !update.hasMore) this.#problems.delete(mirror);
      }
      return true;
    } catch (error) {
      this.#failed([mirror], error);
      return false;
    }
  }

  async #commitUpdate(pull: QueuePull, mirror: Mirror, update: QueueUpdate): Promise<void> {
    const position = parsePosition(update, mirror.nowMs);
    const isChange = changesQueues(update, mirror, pull.view);
    if (update.kind === QueueUpdateKind.NONE) {
      if (isChange) await this.#replace(mirror, new Uint8Array(), position);
      mirror.plainTo = position.offset;
    } else if (update.kind === QueueUpdateKind.CHANGES) {
      if (!isChange) return;
      const changes = portableChanges(update.data, pull.view);
      if (changes === undefined || mirror.partition.state.queues?.copy?.view !== position.view)
        throw sourceFailed('has sent changes that do not fit');
      await this.#commit(mirror, [{ type: 'copyAdvanced', position, changes: encodeRecords(changeCodec, changes) }]);
    } else if (update.kind === QueueUpdateKind.STATE) {
      const copied = splitSnapshot(update.data).queues;
      if (copied === undefined) throw new MalformedRecordError('The state has an unknown version.');
      await this.#replace(mirror, portableState(copied, pull.view), position);
    } else throw new UnknownRecordError(update.kind, 0);
  }

  /**
   * Replaces the mirror's queue state, in several entries if it is large. Only the last entry switches over, so a crash leaves the old
   * state.
   */
  async #replace(mirror: Mirror, state: Uint8Array, position: CopyPosition): Promise<void> {
    const partAt = (at: number) => ({ type: 'copyPart', at, bytes: state.subarray(at, at + PART_BYTES) }) as const;
    let at = 0;
    for (; at + PART_BYTES < state.length; at += PART_BYTES) await this.#commit(mirror, [partAt(at)]);
    mirror.plainTo = undefined;
    await this.#commit(mirror, [partAt(at), { type: 'copyReplaced', position }]);
  }

  /**
   * Proposes the changes, and waits for their commit. There is no deadline: the next update must not be requested while this one may
   * commit.
   */
  async #commit(mirror: Mirror, changes: readonly EntryChange[]): Promise<void> {
    const { replica, state } = mirror.partition;
    const check = () => {
      if (!isCopying(mirror) || this.#stopping.signal.aborted) throw state.notLeader('the mirror has changed its leader or its phase');
    };
    check();
    this.#host.context.checkRoom();
    await abortable(state.untilApplied(proposeChanges(replica, changes), Number.POSITIVE_INFINITY), this.#stopping.signal);
    check();
  }
}

function isCopying(mirror: Mirror): boolean {
  return mirror.phase === 'copying' && mirror.isPulling && mirror.partition.state.isCurrent;
}

function isReady(mirror: Mirror): boolean {
  return isCopying(mirror) && mirror.isVerified && mirror.location !== undefined;
}

/** Returns true if the update must be written to the mirror's log. */
function changesQueues({ kind, position }: QueueUpdate, { partition }: Mirror, view: QueueView): boolean {
  const { queues } = partition.state;
  if (kind === QueueUpdateKind.NONE) return queues?.copy !== undefined || hasQueues(queues, view);
  if (kind === QueueUpdateKind.CHANGES) return position?.index !== queues?.copy?.index || position?.offset !== queues?.copy?.offset;
  return kind === QueueUpdateKind.STATE;
}

function parsePosition({ position }: QueueUpdate, atMs: number): CopyPosition {
  const { index = -1, term = 0, view = 0, offset = -1 } = position ?? {};
  if (![index, offset].every((each) => Number.isSafeInteger(each) && each >= 0)) throw new MalformedRecordError('A position is not valid.');
  return { index, term, view, offset, atMs };
}
