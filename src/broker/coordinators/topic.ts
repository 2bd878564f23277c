/**
 * The topic that holds the coordinators' logs. It is created when the first coordinator is needed, and gets more replicas as machines are
 * added. Keys map to partitions as in Kafka, so the partition count never changes.
 */

import type { Environment, Logger } from '../../base/environment.ts';
import { FlotillaError, messageOf, sentenceOf } from '../../base/errors.ts';
import { byMachine } from '../../base/failure-domains.ts';
import type { BrokerId } from '../../base/ids.ts';
import { PeriodicTask } from '../../base/periodic-task.ts';
import { withTimeout } from '../../base/timeout.ts';
import type { Controller } from '../../controller/types.ts';
import { acceptsReplicas, type MetadataImage, type MetadataView, type TopicImage } from '../../metadata/image.ts';
import { until } from '../time/image-wait.ts';

/** How often to check whether the topic can have more replicas. */
const ADD_REPLICAS_INTERVAL_MS = 10_000;

/** The topic's settings. Retention by age is off, because a coordinator's entries are deleted once a checkpoint covers them. */
const TOPIC_CONFIGS = new Map([
  ['cleanup.policy', 'delete'],
  ['retention.ms', '-1'],
  ['segment.bytes', '33554432'],
]);

/** The settings that differ between coordinator topics. */
export interface CoordinatorTopicSettings {
  readonly name: string;
  /** The kind of resource that is coordinated, for messages: `groups`. */
  readonly coordinated: string;
  /** The configured size, read on each use. The topic has fewer replicas while there are too few machines. */
  readonly size: () => { readonly partitions: number; readonly replicas: number };
  /** The topic's settings. Default: those for a state machine's log. */
  readonly configs?: ReadonlyMap<string, string>;
}

/** The broker services that every coordinator topic needs. */
export interface CoordinatorTopicContext {
  readonly controller: Controller;
  readonly metadata: MetadataView;
  readonly environment: Environment;
  readonly log: Logger;
  /** The configured voters of the metadata quorum. Voters that have not registered yet count as expected brokers. */
  readonly voters: readonly BrokerId[];
  /** Returns request.timeout.ms, which can change at run time. */
  readonly requestTimeoutMs: () => number;
  /** Reports whether this broker leads the topic's first partition. */
  readonly leadsFirstPartition: () => boolean;
}

/** Creates an internal topic on first use, with concurrent callers sharing one creation, and adds replicas to it as the cluster grows. */
export class CoordinatorTopic {
  readonly #settings: CoordinatorTopicSettings;
  readonly #context: CoordinatorTopicContext;
  readonly #addingReplicas: PeriodicTask;
  #creating: Promise<void> | undefined;

  constructor(settings: CoordinatorTopicSettings, context: CoordinatorTopicContext) {
    this.#settings = settings;
    this.#context = context;
    this.#addingReplicas = new PeriodicTask(
      context.environment,
      () => ADD_REPLICAS_INTERVAL_MS,
      () => this.#addReplicas(),
    );
  }

  start(): void {
    this.#addingReplicas.start();
  }

  stop(): Promise<void> {
    return this.#addingReplicas.stop();
  }

  /** Returns the topic, creating it if necessary. @throws COORDINATOR_NOT_AVAILABLE. */
  async ready(): Promise<TopicImage> {
    const known = this.#topic;
    if (known !== undefined) return known;
    this.#creating ??= this.#create().finally(() => {
      this.#creating = undefined;
    });
    await this.#creating;
    const created = this.#topic;
    if (created === undefined) throw this.#notYet(`${this.#settings.name} was deleted while it was being created.`);
    return created;
  }

  /**
   * Whether the topic does not exist. Asks the controller, because local metadata may be stale. @throws The errors of a controller call.
   */
  async isMissing(signal: AbortSignal): Promise<boolean> {
    const request = { name: this.#settings.name, partitions: 1, replicas: 1, configs: new Map(), validateOnly: true };
    try {
      await this.#context.controller.createTopic(request, signal);
      return true;
    } catch (error) {
      ignoreAlreadyExists(error);
      return false;
    }
  }

  get #topic(): TopicImage | undefined {
    return imageOfTopic(this.#context.metadata.image, this.#settings.name);
  }

  async #create(): Promise<void> {
    const { controller, metadata, environment, requestTimeoutMs, log } = this.#context;
    const { name, size, configs = TOPIC_CONFIGS } = this.#settings;
    const { image } = metadata;
    const live = liveMachines(image);
    const expected = this.#context.voters.filter((brokerId) => !image.brokers.has(brokerId));
    const registered = [...image.brokers.values()].filter(({ roles }) => roles.broker);
    const known = byMachine(registered).length + expected.length;
    const what = registered.some(({ machine }) => machine !== undefined) ? 'machines' : 'brokers';
    if (live <= known / 2) throw this.#notYet(`Only ${live} of ${known} ${what} are live.`);
    const { partitions, replicas: wanted } = size();
    const replicas = Math.min(wanted, live);
    log.info('coordinator-topic.creating', { topic: name, partitions, replicas });
    try {
      await withTimeout(environment, requestTimeoutMs(), this.#addingReplicas.signal, `creating ${name}`, async (signal) => {
        await controller.createTopic({ name, partitions, replicas, configs, validateOnly: false }, signal).catch(ignoreAlreadyExists);
        await until(
          metadata,
          (newest) => imageOfTopic(newest, name)?.partitions.every(({ leader }) => leader !== undefined) === true,
          signal,
        );
      });
    } catch (error) {
      throw this.#notYet(sentenceOf(error));
    }
  }

  /** Raises the topic's replication factor towards the configured one, as far as there are live machines. It runs periodically. */
  async #addReplicas(): Promise<void> {
    const { controller, metadata, environment, requestTimeoutMs, log, leadsFirstPartition } = this.#context;
    const { name, size } = this.#settings;
    const topic = this.#topic;
    if (topic === undefined || !leadsFirstPartition()) return;
    const replicas = Math.min(size().replicas, liveMachines(metadata.image));
    const isNarrow = topic.partitions.some(({ replicas: present, target }) => (target?.replicas ?? present).length < replicas);
    if (!isNarrow || topic.partitions.some(({ target }) => target !== undefined)) return;
    log.info('coordinator-topic.widening', { topic: name, replicas });
    try {
      await withTimeout(environment, requestTimeoutMs(), this.#addingReplicas.signal, `adding replicas to ${name}`, (signal) =>
        controller.operate({ type: 'setReplicationFactor', topic: name, replicas }, { validateOnly: false }, signal),
      );
    } catch (error) {
      log.info('coordinator-topic.widening-failed', { topic: name, reason: messageOf(error) });
    }
  }

  #notYet(why: string): FlotillaError {
    return new FlotillaError(
      'COORDINATOR_NOT_AVAILABLE',
      `There is no coordinator of ${this.#settings.coordinated} yet. ${why.replace(/ Try again\.$/, '')} Try again.`,
    );
  }
}

export function imageOfTopic({ topicIds, topics }: MetadataImage, name: string): TopicImage | undefined {
  const topicId = topicIds.get(name);
  return topicId === undefined ? undefined : topics.get(topicId);
}

function liveMachines({ brokers }: MetadataImage): number {
  return byMachine([...brokers.values()].filter(acceptsReplicas)).length;
}

function ignoreAlreadyExists(error: unknown): void {
  if (!(error instanceof FlotillaError) || error.code !== 'TOPIC_ALREADY_EXISTS') throw error;
}
