/**
 * The topic that coordinators have their logs in: made when the first of them is needed, and given more replicas as there are more machines. Which partition coordinates a key is
 * Kafka's choice, so that its number of partitions never changes.
 */

import type { Environment, Logger } from '../../base/environment.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { byMachine } from '../../base/failure-domains.ts';
import type { BrokerId } from '../../base/ids.ts';
import type { Controller } from '../../controller/types.ts';
import { type MetadataImage, type MetadataView, type TopicImage, takesReplicas } from '../../metadata/image.ts';
import { within } from '../time/deadline.ts';
import { until } from '../time/image-wait.ts';
import { Rounds } from '../time/rounds.ts';

/** How often it is looked whether there could be more replicas. */
const WIDEN_INTERVAL_MS = 10_000;

/** What is in a coordinator's log goes when a checkpoint stands for it, and not by age. */
const TOPIC_CONFIGS = new Map([
  ['cleanup.policy', 'delete'],
  ['retention.ms', '-1'],
  ['segment.bytes', '33554432'],
]);

/** What one such topic has of its own. */
export interface CoordinatorTopicSettings {
  readonly name: string;
  /** What is coordinated, as messages call it: `groups`. */
  readonly coordinated: string;
  /** As configured, read at use: there are fewer replicas as long as there are fewer machines. */
  readonly size: () => { readonly partitions: number; readonly replicas: number };
  /** @throws UNSUPPORTED_VERSION some broker would not know what the topic's log is */
  readonly checkLevel: (featureLevel: number) => void;
  /** Default: those of a state machine's log. */
  readonly configs?: ReadonlyMap<string, string>;
}

/** What all of them need of a broker. */
export interface CoordinatorTopicRooms {
  readonly controller: Controller;
  readonly metadata: MetadataView;
  readonly environment: Environment;
  readonly log: Logger;
  /** Of the metadata quorum, as configured: those that have not registered yet are expected. */
  readonly voters: readonly BrokerId[];
  /** Read at use. */
  readonly requestTimeoutMs: () => number;
  /** This broker leads the topic's first partition. */
  readonly isKeeper: () => boolean;
}

export class CoordinatorTopic {
  readonly #settings: CoordinatorTopicSettings;
  readonly #rooms: CoordinatorTopicRooms;
  readonly #widening: Rounds;
  #creating: Promise<void> | undefined;

  constructor(settings: CoordinatorTopicSettings, rooms: CoordinatorTopicRooms) {
    this.#settings = settings;
    this.#rooms = rooms;
    this.#widening = new Rounds(
      rooms.environment,
      () => WIDEN_INTERVAL_MS,
      () => this.#widen(),
    );
  }

  start(): void {
    this.#widening.start();
  }

  stop(): Promise<void> {
    return this.#widening.stop();
  }

  /** The topic, which is made if there is none. Errors: COORDINATOR_NOT_AVAILABLE, UNSUPPORTED_VERSION. */
  async ready(): Promise<TopicImage> {
    const known = this.#topic;
    if (known !== undefined) return known;
    this.#creating ??= this.#create().finally(() => {
      this.#creating = undefined;
    });
    await this.#creating;
    const created = this.#topic;
    if (created === undefined) throw this.#notYet(`${this.#settings.name} was deleted as it was made`);
    return created;
  }

  /** Asks the controller, since this broker's metadata may be behind. Errors: those of a call to it. */
  async isMissing(signal: AbortSignal): Promise<boolean> {
    const request = { name: this.#settings.name, partitions: 1, replicas: 1, configs: new Map(), validateOnly: true };
    try {
      await this.#rooms.controller.createTopic(request, signal);
      return true;
    } catch (error) {
      isThere(error);
      return false;
    }
  }

  get #topic(): TopicImage | undefined {
    return imageOfTopic(this.#rooms.metadata.image, this.#settings.name);
  }

  async #create(): Promise<void> {
    const { controller, metadata, environment, requestTimeoutMs, log } = this.#rooms;
    const { name, coordinated, size, checkLevel, configs = TOPIC_CONFIGS } = this.#settings;
    const { image } = metadata;
    checkLevel(image.featureLevel);
    const live = liveMachines(image);
    const expected = this.#rooms.voters.filter((brokerId) => !image.brokers.has(brokerId));
    const registered = [...image.brokers.values()].filter(({ roles }) => roles.broker);
    const known = byMachine(registered).length + expected.length;
    const what = registered.some(({ machine }) => machine !== undefined) ? 'machines' : 'brokers';
    if (live <= known / 2) throw this.#notYet(`${live} of ${known} ${what} are live`);
    const { partitions, replicas: wanted } = size();
    const replicas = Math.min(wanted, live);
    log.info(`the topic of the ${coordinated} is made`, { topic: name, partitions, replicas });
    try {
      await within(environment, requestTimeoutMs(), this.#widening.signal, `creating ${name}`, async (signal) => {
        await controller.createTopic({ name, partitions, replicas, configs, validateOnly: false }, signal).catch(isThere);
        await until(
          metadata,
          (newest) => imageOfTopic(newest, name)?.partitions.every(({ leader }) => leader !== undefined) === true,
          signal,
        );
      });
    } catch (error) {
      throw this.#notYet(messageOf(error));
    }
  }

  /** Level-triggered: a cluster that began with one machine has three replicas of it once it has three machines. */
  async #widen(): Promise<void> {
    const { controller, metadata, environment, requestTimeoutMs, log, isKeeper } = this.#rooms;
    const { name, coordinated, size } = this.#settings;
    const topic = this.#topic;
    if (topic === undefined || !isKeeper()) return;
    const replicas = Math.min(size().replicas, liveMachines(metadata.image));
    const isNarrow = topic.partitions.some(({ replicas: present, target }) => (target?.replicas ?? present).length < replicas);
    if (!isNarrow || topic.partitions.some(({ target }) => target !== undefined)) return;
    log.info(`the topic of the ${coordinated} gets more replicas`, { topic: name, replicas });
    try {
      await within(environment, requestTimeoutMs(), this.#widening.signal, `widening ${name}`, (signal) =>
        controller.operate({ type: 'setReplicationFactor', topic: name, replicas }, { validateOnly: false }, signal),
      );
    } catch (error) {
      log.info(`the topic of the ${coordinated} stays as it is`, { reason: messageOf(error) });
    }
  }

  #notYet(why: string): FlotillaError {
    return new FlotillaError(
      'COORDINATOR_NOT_AVAILABLE',
      `There is no coordinator of ${this.#settings.coordinated} yet: ${why}. Try again.`,
    );
  }
}

export function imageOfTopic({ topicIds, topics }: MetadataImage, name: string): TopicImage | undefined {
  const topicId = topicIds.get(name);
  return topicId === undefined ? undefined : topics.get(topicId);
}

function liveMachines({ brokers }: MetadataImage): number {
  return byMachine([...brokers.values()].filter(takesReplicas)).length;
}

function isThere(error: unknown): void {
  if (!(error instanceof FlotillaError) || error.code !== 'TOPIC_ALREADY_EXISTS') throw error;
}
