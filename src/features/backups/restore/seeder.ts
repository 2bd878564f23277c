/**
 * Writes the first content (the seed) of empty logs: from a backup for restored partitions, and without records for partitions that restart
 * after losing all replicas. ../../partition/seeding.ts decides when.
 */

import { InvariantError, must } from '../../../base/assert.ts';
import { exponentialMs } from '../../../base/backoff.ts';
import type { Environment, Logger } from '../../../base/environment.ts';
import { FlotillaError, messageOf, sentenceOf } from '../../../base/errors.ts';
import type { GroupKey } from '../../../base/ids.ts';
import { RemoteStorageError } from '../../../base/object-store.ts';
import { pause } from '../../../base/pause.ts';
import { Semaphore } from '../../../base/semaphore.ts';
import { protectedTopic } from '../../../broker/config/protected-topics.ts';
import { logSettingsOf } from '../../../broker/config/topic-config.ts';
import type { ReplicaToOpen } from '../../../broker/partition/open-partition.ts';
import { awaitsBackup, type ReplicaSeeder, type Seeding, type SeedingObserver } from '../../../broker/partition/seeding.ts';
import type { HardState } from '../../../entry/types.ts';
import type { MetadataView, PartitionRecovery } from '../../../metadata/image.ts';
import { type LogSeed, stageSeed } from '../../../storage/snapshot/seed.ts';
import type { BrokerStorage } from '../../../storage/storage.ts';
import { backupPartitionKey, packRangesOf } from '../backup/format.ts';
import type { BackupCache } from './backup-cache.ts';
import type { RecordCodecs } from './connectors.ts';
import { emptyLogSeed } from './empty-log.ts';
import { readSeed } from './log-seed.ts';
import { readLostPartitionSeed } from './lost-partition/seed.ts';

/**
 * How many small and how many large partitions are filled from a backup at once. Each holds one block and its state in memory. The limits
 * are separate, so that small partitions never wait for large ones.
 */
const CONCURRENT_SMALL = 12;
const CONCURRENT_LARGE = 4;
/**
 * How many partitions of the internal topics for groups, transactions and schemas are filled at once. They have their own limit, because
 * the clients of every topic wait for them.
 */
const CONCURRENT_INTERNAL = 4;
const LARGE_BYTES = 16 << 20;
const MIN_RETRY_MS = 500;
const MAX_RETRY_MS = 30_000;

export interface SeederOptions extends RecordCodecs {
  readonly sources: BackupCache;
  readonly storage: BrokerStorage;
  readonly metadata: Pick<MetadataView, 'image'>;
  readonly environment: Environment;
  readonly log: Logger;
  /** @throws STORAGE_ERROR while the disk has no room for records. */
  readonly checkRoom: () => void;
  readonly fatal: (error: Error) => void;
}

/** Why a replica's log could not be filled from its backup. */
export interface SeedProblem {
  readonly topic: string;
  readonly partition: number;
  readonly message: string;
  /** Whether the problem persists until an operator acts. */
  readonly isLasting: boolean;
}

/**
 * Writes the initial content (the seed) of this broker's replicas before they join their Raft groups. A seed is first written to a staging
 * directory, with retries and a backoff, and then installed like a snapshot. It is only ever installed over an empty log.
 */
export class Seeder implements ReplicaSeeder {
  /** The replicas whose last attempt to fill their log from a backup has failed, by Raft group. */
  readonly problems = new Map<GroupKey, SeedProblem>();
  readonly #options: SeederOptions;
  readonly #small = new Semaphore(CONCURRENT_SMALL);
  readonly #internal = new Semaphore(CONCURRENT_INTERNAL);
  readonly #large = new Semaphore(CONCURRENT_LARGE);

  constructor(options: SeederOptions) {
    this.#options = options;
  }

  async begin(replica: ReplicaToOpen, observer: SeedingObserver): Promise<Seeding | undefined> {
    const { storage, fatal } = this.#options;
    const { group, replicaId, config, latest } = replica;
    if (!this.#isAwaited(replica)) return undefined;
    const { log, tail, hardState, whole } = await storage.openLog(group, logSettingsOf(config), replicaId, latest);
    await storage.closeLog(group);
    if (!whole || log.lastIndex + tail.length > 0 || !this.#isAwaited(replica)) return undefined;
    const stop = new AbortController();
    // An error during the installation is fatal, as it is when a leader's snapshot is installed. After a restart, the broker finds either
    // the empty log or the complete restored one.
    const running = this.#run(replica, hardState, observer, stop.signal).catch(fatal);
    return {
      stop() {
        stop.abort();
        return running;
      },
    };
  }

  async beginEmptyLog(replica: ReplicaToOpen, recovery: PartitionRecovery): Promise<void> {
    const { storage, log: logger, fatal } = this.#options;
    const { group, replicaId, config, latest, topic } = replica;
    const { log, tail, hardState, whole } = await storage.openLog(group, logSettingsOf(config), replicaId, latest);
    await storage.closeLog(group);
    if (!whole || log.lastIndex + tail.length > 0) return;
    const restart = must(recovery.restart, 'the recovery is a restart');
    const { lastTerm } = await stageSeed(storage.stagingOf(group), logSettingsOf(config), emptyLogSeed(topic, recovery, restart)).catch(
      (error: unknown) => {
        // Report this as retriable. A failed write to the staging directory leaves nothing behind that would make the next attempt fail.
        throw new FlotillaError('LEADER_NOT_AVAILABLE', `Its empty log could not be written. ${sentenceOf(error)}`, { cause: error });
      },
    );
    try {
      await this.#install(replica, lastTerm > hardState.term ? { term: lastTerm, vote: 0, commit: 0 } : hardState);
    } catch (error) {
      fatal(error as Error);
      throw error;
    }
    logger.warn('partition.restarted', { topic: topic.name, partition: replica.partition.partition, startOffset: restart.startOffset });
  }

  #isAwaited({ topic, partition }: ReplicaToOpen): boolean {
    return awaitsBackup(topic, this.#options.metadata.image.topics.get(topic.topicId)?.partitions[partition.partition] ?? partition);
  }

  async #run(replica: ReplicaToOpen, hardState: HardState, observer: SeedingObserver, signal: AbortSignal): Promise<void> {
    for (let failures = 0; !signal.aborted && this.#isAwaited(replica); failures++) {
      const failure = await this.#attempt(replica, hardState, signal);
      if (failure === undefined || signal.aborted) break;
      observer.failed(this.#reportFailure(replica, failure));
      await pause(this.#options.environment, exponentialMs(failures, MIN_RETRY_MS, MAX_RETRY_MS), signal);
    }
    this.problems.delete(replica.group);
    if (!signal.aborted) observer.ended();
  }

  /**
   * Tries once to download the replica's log from its backup and install it. Resolves with undefined on success, and with the error if
   * another attempt may be made.
   */
  async #attempt(replica: ReplicaToOpen, hardState: HardState, signal: AbortSignal): Promise<unknown> {
    const { sources, storage, compression, crc32c } = this.#options;
    const { topic } = replica;
    const source = must(replica.partition.recoveries.at(-1)?.restart?.backup ?? topic.source, 'a seeded partition has a backup');
    const { partition } = replica.partition;
    let isInstalling = false;
    try {
      const opened = await sources.open(source, signal);
      const entry = opened.backup.entries.get(backupPartitionKey({ topicId: source.topicId, partition }));
      const bytes = entry === undefined ? 0 : packRangesOf(entry).reduce((sum, { length }) => sum + length, 0);
      const bySize = bytes < LARGE_BYTES ? this.#small : this.#large;
      const semaphore = protectedTopic(topic.name) === undefined ? bySize : this.#internal;
      return await semaphore.run(signal, async () => {
        const context = { ...opened, compression, crc32c, signal };
        const seed = await ('name' in source
          ? readSeed(context, source, partition)
          : readLostPartitionSeed(context, topic, replica.partition));
        const batches = this.#whileRoom(seed.batches);
        const restored = { ...seed, batches, appendedAtMs: Math.ceil(this.#options.environment.wallMs()) };
        const { lastTerm } = await stageSeed(storage.stagingOf(replica.group), logSettingsOf(replica.config), restored);
        isInstalling = true;
        await this.#install(replica, lastTerm > hardState.term ? { term: lastTerm, vote: 0, commit: 0 } : hardState);
      });
    } catch (error) {
      if (isInstalling || error instanceof InvariantError) throw error;
      // Discarding only frees disk space, so its failure is ignored. The next attempt or snapshot removes what is left.
      await storage.discardStaged(replica.group).catch(() => {});
      return error;
    }
  }

  async *#whileRoom(runs: LogSeed['batches']): AsyncGenerator<Uint8Array> {
    for await (const run of runs) {
      this.#options.checkRoom();
      yield run;
    }
  }

  /**
   * Installs the log from the staging directory. The hard state is written first, because Raft allows no entry with a later term than the
   * replica's.
   */
  async #install({ group, replicaId, config, topic, partition }: ReplicaToOpen, hardState: HardState): Promise<void> {
    const { storage } = this.#options;
    await storage.wal.append([{ group, hardState, truncateTo: undefined, entries: [] }]);
    const { log } = await storage.installSnapshot(group, logSettingsOf(config), replicaId);
    await storage.closeLog(group);
    this.#options.log.debug('restore.seeded', { topic: topic.name, partition: partition.partition, nextOffset: log.nextOffset });
  }

  #reportFailure({ group, topic: { name: topic }, partition: { partition } }: ReplicaToOpen, error: unknown): Error {
    const message = sentenceOf(error);
    const isLasting = !(error instanceof RemoteStorageError && error.reason === 'unavailable');
    if (!this.problems.has(group)) this.#options.log.warn('restore.seeding-failed', { topic, partition, error: messageOf(error) });
    this.problems.set(group, { topic, partition, message, isLasting });
    return new FlotillaError('LEADER_NOT_AVAILABLE', `It waits for its backup. ${message}`, { cause: error });
  }
}
