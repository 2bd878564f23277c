/** Lets every replica on this broker forget the producers that have expired. Each replica decides by its own clock. */
import type { Environment } from '../../base/environment.ts';
import { PeriodicTask } from '../../base/periodic-task.ts';
import type { TransactionConfig } from '../config/transactions.ts';
import type { Partition } from '../partition/partition.ts';
import type { TrustedClock } from '../time/trusted-clock.ts';

export interface ProducerExpiryOptions {
  readonly partitions: { all(): Iterable<Partition> };
  readonly environment: Environment;
  readonly clock: TrustedClock;
  /** Returns the settings for the expiry of producers. They are read on each use, because they can change at run time. */
  readonly config: () => TransactionConfig;
}

export function createProducerExpiry({ partitions, environment, clock, config }: ProducerExpiryOptions): PeriodicTask {
  const expire = async () => {
    const nowMs = clock.nowMs();
    if (nowMs === undefined) return;
    for (const { state } of partitions.all()) state.producers?.expire(nowMs, config().producerExpirationMs);
  };
  return new PeriodicTask(environment, () => config().producerExpirationIntervalMs, expire);
}
