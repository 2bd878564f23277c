/** Assembles the background work on logs: retention, compaction, scrubbing and the expiry of producers. */

import type { PeriodicTask } from '../../base/periodic-task.ts';
import { Cleaner } from '../maintenance/cleaner.ts';
import { createProducerExpiry } from '../maintenance/producer-expiry.ts';
import { Retention } from '../maintenance/retention.ts';
import { Scrubber } from '../maintenance/scrubber.ts';
import { TombstoneFloors } from '../maintenance/tombstone-floors.ts';
import { fetchTopicSegments, fetchTopicStarts } from '../operations/topics/describe-topic.ts';
import { PeerClocks } from '../time/peer-clocks.ts';
import type { AssemblyContext } from './context.ts';
import type { HostedPartitions } from './partitions.ts';

/** The background tasks that work on this broker's logs. */
export interface Maintenance {
  readonly retention: Retention;
  readonly tombstoneFloors: TombstoneFloors;
  readonly cleaner: Cleaner;
  readonly scrubber: Scrubber;
  readonly producerExpiry: PeriodicTask;
}

export function assembleMaintenance(assemblyContext: AssemblyContext, hosted: HostedPartitions): Maintenance {
  const { dynamic, host, storage, options } = assemblyContext;
  const { environment, log, compute } = options;
  const { broker, others, clock } = hosted;
  const { partitions } = broker;
  const peers = () => [...broker.metadata.image.brokers.keys()].filter((id) => id !== broker.config.nodeId && host.isAlive(id));
  const retention = new Retention({
    partitions,
    keptFrom: (partition) => broker.late.features.value.keptFrom(partition),
    backfills: assemblyContext.backfills,
    isKeptByLink: (partition) => broker.late.features.value.isKept(partition),
    partialRetention: broker.partialRetention,
    isDiskFull: () => hosted.diskMonitor.level === 'none',
    startsOf: (topic, signal) => fetchTopicStarts(hosted, topic, signal),
    segmentsOf: (topic, signal) => fetchTopicSegments(hosted, topic, signal),
    environment,
    clock,
    peerClocks: new PeerClocks({ peers, clockOf: others.clockOf, environment, log }),
    log,
    get overtaken() {
      return broker.late.lossDetector.valueIfBound;
    },
    get intervalMs() {
      return dynamic.now.retentionCheckIntervalMs;
    },
    get requestTimeoutMs() {
      return dynamic.now.requestTimeoutMs;
    },
  });
  const tombstoneFloors = new TombstoneFloors({
    partitions,
    settledTo: others.settledTo,
    isAlive: (id) => host.isAlive(id),
    environment,
    log,
    get intervalMs() {
      return dynamic.now.cleaner.backoffMs;
    },
    get requestTimeoutMs() {
      return dynamic.now.requestTimeoutMs;
    },
  });
  const cleaner = new Cleaner({
    partitions,
    compute,
    environment,
    clock,
    log,
    get config() {
      return dynamic.now.cleaner;
    },
    keptByLinkFrom: (partition) => broker.late.features.value.uncompactedFrom(partition),
    writtenBytes: () => storage.wal.statistics.bytes,
    wipeWal: () => storage.wal.wipeSoon(),
  });
  const expiry = createProducerExpiry({ partitions, environment, clock, config: () => dynamic.now.transactions });
  return { retention, tombstoneFloors, cleaner, scrubber: createScrubber(assemblyContext, hosted), producerExpiry: expiry };
}

function createScrubber({ dynamic, raft, host, storage, options }: AssemblyContext, { diskMonitor }: HostedPartitions): Scrubber {
  const { environment, log } = options;
  return new Scrubber({
    host,
    storage,
    environment,
    log,
    get bytesPerSecond() {
      return dynamic.now.scrubBytesPerSecond;
    },
    get intervalMs() {
      return dynamic.now.scrubIntervalMs;
    },
    mayRead: () => diskMonitor.level === 'ample' && storage.wal.stalledMs() < raft.diskFreshMs,
  });
}
