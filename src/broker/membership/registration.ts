/**
 * Registers this broker with the controller and sends heartbeats. Heartbeats report the partitions that this broker has come to lead. A
 * change of leadership triggers a heartbeat immediately, unless many replicas are being opened. A report is repeated until it is
 * acknowledged. The controller never replaces a partition's leader with one from an older term.
 */

import type { Environment, Logger } from '../../base/environment.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { withTimeout } from '../../base/timeout.ts';
import type { BrokerHeartbeat, Controller, RegisterBroker, UsageReport } from '../../controller/types.ts';
import { FEATURE_LEVEL } from '../../metadata/feature-levels.ts';
import type { MetadataView } from '../../metadata/image.ts';
import type { Partition } from '../partition/partition.ts';
import type { Partitions } from '../partition/partitions.ts';
import { leaderLoad } from './leader-load.ts';

/** The maximum number of leaderships per heartbeat. The rest follow immediately in the next one. */
export const MAX_REPORTED_LEADERS = 10_000;

/** How often a heartbeat includes this broker's leadership load. */
export const LOAD_INTERVAL_MS = 10_000;

/**
 * While this many replicas wait to be opened, new leaderships are collected for {@link GATHER_MS} and then reported together. Reports are
 * costly: each is an entry of the metadata log, for which every broker copies the list of the topic's partitions.
 */
export const MANY_OPENING = 100;
export const GATHER_MS = 200;

const FIRST_RETRY_MS = 50;
const MAX_RETRY_MS = 2000;

/** Log events for refusals that need an operator, by error code. Each is logged once as an error, and the request is retried. */
const REFUSALS: ReadonlyMap<string, string> = new Map([
  ['DUPLICATE_BROKER_REGISTRATION', 'broker.duplicate'],
  ['INVALID_CONFIG', 'broker.address-taken'],
]);

export interface RegistrationOptions {
  readonly registration: RegisterBroker;
  readonly controller: Controller;
  readonly partitions: Partitions;
  /** Returns the number of replicas that wait to be opened or removed. See AssignedReplicas.backlog. */
  readonly backlog: () => number;
  readonly metadata: MetadataView;
  readonly environment: Environment;
  readonly log: Logger;
  /** These three values are read at each use. */
  readonly maxReplicas: number;
  readonly heartbeatIntervalMs: number;
  readonly requestTimeoutMs: number;
  /** Called when this process can never register. There are no further attempts. */
  readonly refused: (error: FlotillaError) => void;
}

/**
 * Runs one loop that registers this process and then sends heartbeats, with at most one request in flight.
 *
 * It registers again if the controller no longer knows the broker. Other failures are retried with a backoff, except a final refusal, which
 * ends the loop. A leadership is reported until a heartbeat with its current epoch has been acknowledged.
 */
export class Registration {
  readonly #options: RegistrationOptions;
  readonly #stop = new AbortController();
  /**
   * Partitions with an unacknowledged leadership change. Tracking them avoids a scan of all partitions for each change when thousands
   * start.
   */
  readonly #unreported = new Set<Partition>();
  #registered = false;
  /** The event from {@link REFUSALS} that was logged last. */
  #lastLoggedRefusal: string | undefined;
  #stopping = false;
  /** True if something has changed since the last heartbeat was built. */
  #changed = false;
  #loadDueMs = 0;
  /** The newest usage report, until the controller has acknowledged it. */
  #usage: UsageReport | undefined;
  #wake: AbortController | undefined;
  #loop: Promise<void> | undefined;

  constructor(options: RegistrationOptions) {
    this.#options = options;
  }

  get registered(): boolean {
    return this.#registered;
  }

  start(): void {
    this.#loop ??= this.#run();
  }

  /** Reports a leadership change soon, together with all other changes in this event loop turn. */
  leadershipChanged(partition: Partition): void {
    this.#unreported.add(partition);
    this.#reportSoon();
  }

  /** Sends the report with the next heartbeat. It replaces an earlier one that has not been sent. */
  reportUsage(usage: UsageReport): void {
    this.#usage = usage;
  }

  #reportSoon(): void {
    if (this.#changed) return;
    this.#changed = true;
    this.#options.environment.nextTurn(() => this.#wake?.abort());
  }

  /** Sends a heartbeat soon, which restarts the interval. Call this when the heartbeat interval may have changed. */
  reschedule(): void {
    this.#reportSoon();
  }

  /** Tells the controller that this broker is about to stop. */
  announceStop(): void {
    this.#stopping = true;
    this.#reportSoon();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    this.#wake?.abort();
    await this.#loop;
  }

  async #run(): Promise<void> {
    const { environment, log } = this.#options;
    let retryMs = FIRST_RETRY_MS;
    while (!this.#stop.signal.aborted) {
      const { heartbeatIntervalMs } = this.#options;
      let pauseMs = heartbeatIntervalMs;
      try {
        await this.#report();
        retryMs = FIRST_RETRY_MS;
        this.#lastLoggedRefusal = undefined;
        const gatherMs = this.#options.backlog() < MANY_OPENING ? 0 : Math.min(GATHER_MS, pauseMs);
        if (gatherMs > 0) await pause(environment, gatherMs, this.#stop.signal);
        pauseMs -= gatherMs;
      } catch (error) {
        if (error instanceof FlotillaError && error.code === 'BROKER_ID_NOT_REGISTERED') this.#registered = false;
        if (error instanceof FlotillaError && this.#isFinal(error)) {
          this.#options.refused(error);
          return;
        }
        this.#logRefusal(error);
        if (!this.#stop.signal.aborted) log.debug('heartbeat.failed', { error: messageOf(error), retryMs });
        pauseMs = retryMs;
        retryMs = Math.min(MAX_RETRY_MS, heartbeatIntervalMs, retryMs * 2);
        this.#changed = false;
      }
      if (this.#changed || this.#stop.signal.aborted) continue;
      this.#wake = new AbortController();
      await pause(environment, pauseMs, this.#wake.signal);
      this.#wake = undefined;
    }
  }

  /**
   * Whether the controller's refusal ends all attempts to register. A conflict with a process on a copy of this directory is final, because
   * the two processes must never alternate. A conflict with another directory is retried, because that process may be about to exit. If the
   * metadata does not list this broker yet, the other process counts as a copy if, at startup, a broker knew this directory.
   */
  #isFinal({ code }: FlotillaError): boolean {
    const { registration, metadata } = this.#options;
    const known = metadata.image.brokers.get(registration.brokerId);
    const isCopy = known === undefined ? registration.earlier !== undefined : known.directoryId === registration.directoryId;
    return code === 'DATA_DIRECTORY' || (code === 'DUPLICATE_BROKER_REGISTRATION' && isCopy);
  }

  #logRefusal(error: unknown): void {
    const event = error instanceof FlotillaError ? REFUSALS.get(error.code) : undefined;
    if (event !== undefined && event !== this.#lastLoggedRefusal) this.#options.log.error(event, { reason: messageOf(error) });
    this.#lastLoggedRefusal = event;
  }

  async #report(): Promise<void> {
    const { registration, controller, environment, requestTimeoutMs } = this.#options;
    const stopped = this.#stop.signal;
    if (!this.#registered) {
      await withTimeout(environment, requestTimeoutMs, stopped, 'registering with the controller', (signal) =>
        controller.registerBroker(registration, signal),
      );
      this.#registered = true;
      for (const partition of this.#options.partitions.all()) this.#unreported.add(partition);
      this.#options.log.info('broker.registered', { brokerId: registration.brokerId });
    }
    this.#changed = false;
    const { heartbeat, reported } = this.#compose();
    await withTimeout(environment, requestTimeoutMs, stopped, 'heartbeat to the controller', (signal) =>
      controller.heartbeat(heartbeat, signal),
    );
    if (heartbeat.load !== undefined) this.#loadDueMs = environment.monotonicMs() + LOAD_INTERVAL_MS;
    if (heartbeat.usage === this.#usage) this.#usage = undefined;
    for (const [partition, epoch] of reported) if (partition.leaderEpoch === epoch) this.#unreported.delete(partition);
    if (reported.length === MAX_REPORTED_LEADERS) this.#changed = true;
  }

  #compose(): { heartbeat: BrokerHeartbeat; reported: readonly (readonly [Partition, number])[] } {
    const { registration, partitions, metadata, environment } = this.#options;
    const { brokerId, incarnation } = registration;
    const leaders: BrokerHeartbeat['leaders'][number][] = [];
    const reported: [Partition, number][] = [];
    for (const changed of this.#unreported) {
      const { topicId, partition, replica } = changed;
      const { ready, term } = replica.leadership;
      // Skip a partition that is closed or not led here. It is queued again if this replica becomes a ready leader.
      if (!ready || partitions.get(topicId, partition) !== changed) {
        this.#unreported.delete(changed);
        continue;
      }
      leaders.push({ topicId, partition, leader: brokerId, leaderEpoch: term });
      reported.push([changed, term]);
      if (leaders.length === MAX_REPORTED_LEADERS) break;
    }
    const heartbeat = {
      brokerId,
      incarnation,
      leaders,
      stopping: this.#stopping,
      metadataIndex: metadata.image.index,
      maxFeatureLevel: FEATURE_LEVEL,
      load: environment.monotonicMs() >= this.#loadDueMs ? leaderLoad(partitions.all()) : undefined,
      maxReplicas: this.#options.maxReplicas,
      usage: this.#usage,
    };
    return { heartbeat, reported };
  }
}
