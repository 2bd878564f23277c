/** Runs the mirrors that this broker leads. It is idle until the cluster has a mirror. */

import { PeriodicTask } from '../../../base/periodic-task.ts';
import { linkSettingsOf } from '../../../broker/config/links.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import type { Partitions } from '../../../broker/partition/partitions.ts';
import type { MirrorPartition } from '../../../contracts/links.ts';
import type { MetadataDelta } from '../../../metadata/image.ts';
import type { MirrorContext } from './context.ts';
import { Mirror } from './mirror.ts';
import { Puller } from './puller.ts';
import { describeMirrorPartition } from './status.ts';

/** How often a mirror repeats a step that has failed, or that waits for a transaction. */
const ADVANCE_MS = 500;

/** A mirror partition that this broker leads, with its status. */
export interface LedMirror {
  readonly partition: Partition;
  readonly link: string;
  readonly status: MirrorPartition;
  /** For how long this broker has led the partition as a mirror. 0 once it is promoted. */
  readonly ledMs: number;
  /** How long ago {@link Mirror.gapAtMs} was. */
  readonly gapAgeMs: number | undefined;
}

/**
 * Keeps one {@link Mirror} for each mirror partition that this broker leads, and one {@link Puller} for each link that has a mirror to
 * copy. It lets each mirror take its next step, such as a promotion, after every change of metadata or leadership. It also does so
 * periodically, so that a failed step is repeated.
 */
export class MirrorHost {
  readonly context: MirrorContext;
  readonly #partitions: Pick<Partitions, 'all' | 'ofTopic'>;
  readonly #promoted: (partition: Partition) => void;
  /** The running mirrors. One is removed when its promotion has committed, or when this broker no longer leads it. */
  readonly #mirrors = new Map<Partition, Mirror>();
  readonly #pullers = new Map<string, Puller>();
  readonly #stopping = new Set<Promise<void>>();
  readonly #task: PeriodicTask;
  #links: MetadataDelta['image']['links'];
  #unsubscribe: (() => void) | undefined;
  #isScheduled = false;

  /** `promoted` is called when a partition has begun to take writes. */
  constructor(context: MirrorContext, partitions: Pick<Partitions, 'all' | 'ofTopic'>, promoted: (partition: Partition) => void) {
    this.context = context;
    this.#partitions = partitions;
    this.#promoted = promoted;
    const intervalMs = () => (this.#mirrors.size + this.#pullers.size === 0 ? 0 : ADVANCE_MS);
    this.#task = new PeriodicTask(context.environment, intervalMs, async () => this.#advance());
  }

  /** Starts to run mirrors. Call it once the broker has caught up with the metadata. */
  serve(): void {
    if (!this.#task.signal.aborted) this.#unsubscribe = this.context.metadata.subscribe((delta) => this.#follow(delta));
  }

  async stop(): Promise<void> {
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
    await this.#task.stop();
    for (const puller of this.#pullers.values()) this.#retire(puller);
    await Promise.all(this.#stopping);
  }

  leadershipChanged(partition: Partition): void {
    if (this.#unsubscribe !== undefined) this.#watch(partition);
  }

  /** The partitions that this broker leads, and that are or were mirrors. */
  *led(): Iterable<LedMirror> {
    const { environment, metadata } = this.context;
    for (const partition of this.#partitions.all()) {
      const { mirror, isLeader, state } = partition;
      if (mirror === undefined || !isLeader || !state.isCurrent) continue;
      const running = this.#mirrors.get(partition);
      const ledMs = running === undefined ? 0 : environment.monotonicMs() - running.sinceMs;
      const gapAgeMs = running?.gapAtMs === undefined ? undefined : environment.monotonicMs() - running.gapAtMs;
      const status = describeMirrorPartition(partition, mirror, running, metadata.image.links?.get(mirror.link), environment);
      yield { partition, link: mirror.link, status, ledMs, gapAgeMs };
    }
  }

  /** The link's mirrors that this broker leads. */
  mirrorsOf(link: string): Mirror[] {
    return [...this.#mirrors.values()].filter(({ wanted }) => wanted.link === link);
  }

  /**
   * Returns the object that fetches from the link's source on this broker. Undefined if the link is paused, or if none of its mirrors on
   * this broker needs the source.
   */
  pullerOf(link: string): Puller | undefined {
    return this.#pullers.get(link);
  }

  /**
   * Whether retention must skip this partition because it is a mirror. That is the case if the mirror deletes records only when its source
   * does, or if it is not copying at the moment and must keep what it has.
   */
  isKept({ isMirror, mirror, state }: Partition): boolean {
    if (!isMirror) return false;
    const link = mirror && this.context.metadata.image.links?.get(mirror.link);
    return link === undefined || linkSettingsOf(link).followsStart || state.mirror?.phase !== 'copying';
  }

  #follow({ image, createdTopics, changedConfigs }: MetadataDelta): void {
    for (const { topicId, mirror } of [...createdTopics, ...changedConfigs])
      if (mirror !== undefined) for (const partition of this.#partitions.ofTopic(topicId)) this.#watch(partition);
    if (image.links !== this.#links) this.#advanceSoon();
    this.#links = image.links;
  }

  #watch(partition: Partition): void {
    const { mirror: wanted, isLeader, isMirror } = partition;
    if (wanted === undefined || !isLeader || !isMirror) return;
    if (!this.#mirrors.get(partition)?.leads) this.#mirrors.set(partition, new Mirror(this.context, partition, wanted));
    this.#advanceSoon();
  }

  /**
   * Lets the mirrors take their next steps in the next turn of the event loop. It cannot do so now, because the callers run inside Raft's
   * ready loop, where nothing may be proposed.
   */
  #advanceSoon(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.context.environment.nextTurn(() => {
      this.#isScheduled = false;
      this.#task.runNow();
    });
  }

  #advance(): void {
    const pulling = new Set<string>();
    for (const [partition, mirror] of this.#mirrors) {
      try {
        mirror.advance();
      } catch (error) {
        mirror.problem = this.context.failureOf(error).message;
      }
      const isPromoted = mirror.phase === 'promoted' && partition.state.queues?.mirror?.phase === 'promoted';
      if (isPromoted || !mirror.leads) this.#mirrors.delete(partition);
      if (isPromoted) this.#promoted(partition);
      if (!mirror.isPulling) continue;
      pulling.add(mirror.wanted.link);
      if (mirror.location === undefined && mirror.problem === undefined) this.#pullers.get(mirror.wanted.link)?.refresh();
    }
    this.#updatePullers(pulling);
  }

  #updatePullers(names: ReadonlySet<string>): void {
    const { links } = this.context.metadata.image;
    for (const puller of this.#pullers.values())
      if (!names.has(puller.link.name) || links?.get(puller.link.name)?.configs !== puller.link.configs) this.#retire(puller);
    for (const name of names) {
      const link = links?.get(name);
      if (link === undefined || linkSettingsOf(link).isPaused || this.#pullers.has(name)) continue;
      const mirrors = () => this.mirrorsOf(name);
      for (const mirror of mirrors()) mirror.distrustSource();
      this.#pullers.set(name, new Puller(this.context, link, mirrors));
    }
  }

  #retire(puller: Puller): void {
    this.#pullers.delete(puller.link.name);
    const stopped = puller.stop().then(() => void this.#stopping.delete(stopped));
    this.#stopping.add(stopped);
  }
}
