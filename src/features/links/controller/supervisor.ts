/** Runs the links while this broker is the active controller. It does nothing until the cluster has a link. */

import { PeriodicTask } from '../../../base/periodic-task.ts';
import type { LinkFinding } from '../../../contracts/links.ts';
import { aclsSync } from './acls.ts';
import { findLink, type LinkContext, notController } from './context.ts';
import { offsetsSync } from './group-offsets.ts';
import { earlierPromotionsSync, leftoversSync } from './leftovers.ts';
import { queriesSync } from './queries/sync.ts';
import { queuesSync } from './queues/sync.ts';
import { RunningLink } from './running-link.ts';
import { schemasSync } from './schemas.ts';
import type { LinkSync } from './sync.ts';
import { settingsSync } from './topic-settings.ts';
import { topicsSync } from './topics.ts';

/** How often a broker checks whether it is the active controller. */
const CHECK_MS = 500;

/** The syncs (copy jobs) for topics and their settings. A promotion runs them before it compares the mirrors' logs with the source's. */
export const SYNCS_OF_TOPICS: readonly LinkSync[] = [topicsSync, settingsSync, queriesSync, earlierPromotionsSync];
/** The syncs (copy jobs) for the state that clients depend on. A promotion runs them once the mirrors have all records. */
export const SYNCS_OF_CLIENTS: readonly LinkSync[] = [schemasSync, aclsSync, offsetsSync, queuesSync];
export const SYNCS: readonly LinkSync[] = [...SYNCS_OF_TOPICS, ...SYNCS_OF_CLIENTS, leftoversSync];

/**
 * Keeps one {@link RunningLink} for each link in the metadata while this broker is the active controller, and none otherwise. A link whose
 * definition changes is stopped and started again.
 */
export class LinkSupervisor {
  readonly context: LinkContext;
  readonly #running = new Map<string, RunningLink>();
  readonly #stopping = new Set<Promise<void>>();
  readonly #task: PeriodicTask;
  #unsubscribe: (() => void) | undefined;

  constructor(context: LinkContext) {
    const { environment, metadata } = context.broker;
    this.context = context;
    const intervalMs = () => (metadata.image.links === undefined && this.#running.size === 0 ? 0 : CHECK_MS);
    this.#task = new PeriodicTask(environment, intervalMs, async () => this.#follow());
  }

  start(): void {
    let known: unknown;
    this.#unsubscribe = this.context.broker.metadata.subscribe(({ image: { links } }) => {
      if (links !== known) this.#task.start(0);
      known = links;
    });
  }

  async stop(): Promise<void> {
    this.#unsubscribe?.();
    await this.#task.stop();
    this.#follow();
    await Promise.all(this.#stopping);
  }

  /** @throws NOT_CONTROLLER, RESOURCE_NOT_FOUND. */
  running(name: string): RunningLink {
    this.#follow();
    findLink(this.context.broker.metadata.image, name);
    const running = this.#running.get(name);
    if (running === undefined) throw notController();
    return running;
  }

  /**
   * Returns each link's errors that have lasted longer than an election would. The result is empty unless this broker is the active
   * controller.
   */
  errors(): ReadonlyMap<string, readonly LinkFinding[]> {
    return new Map(Array.from(this.#running, ([name, { lastingErrors }]) => [name, lastingErrors]));
  }

  #follow(): void {
    const { broker, activeController } = this.context;
    const links = activeController() === undefined || this.#task.signal.aborted ? undefined : broker.metadata.image.links;
    for (const [name, running] of this.#running) {
      if (links?.get(name) === running.link) continue;
      this.#running.delete(name);
      const stopped = running.stop().then(() => void this.#stopping.delete(stopped));
      this.#stopping.add(stopped);
    }
    for (const link of links?.values() ?? []) {
      if (this.#running.has(link.name)) continue;
      const running = new RunningLink(this.context, link);
      this.#running.set(link.name, running);
      running.start(SYNCS);
    }
  }
}
