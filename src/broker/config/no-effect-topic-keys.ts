/**
 * Kafka topic settings that have no effect in Flotilla. Clients and connectors create topics with them, so they are validated as in Kafka,
 * stored, and reported with the other settings. Based on Kafka 4.4 (LogConfig).
 */

import type { ConfigKey } from './value.ts';
import { INT32_MAX } from './value.ts';

const NO_BOUND = String(Number.MAX_SAFE_INTEGER);

/** A topic setting that has no effect. */
export interface NoEffectTopicKey extends ConfigKey {
  readonly default: string;
  /** A sentence that says what replaces the setting, or why it is not needed. */
  readonly noEffect: string;
}

const SYNCED = 'A batch is always synced to disk before it is acknowledged.';
const AS_PRODUCED = 'Batches are stored as the producer compressed them, so that no write waits for the broker to compress it again.';
const THROTTLED =
  'The broker setting leader.replication.throttled.rate applies to all replicas that catch up or move, and never slows the others, so it needs no list.';
const INDEXED = 'Flotilla uses a different kind of segment index, which needs no setting.';

const dynamic = true;
const flag = { type: 'enum', values: ['true', 'false'], default: 'false', dynamic } as const;
const throttledReplicas = {
  type: 'list',
  default: '',
  // A list of partition:broker pairs.
  pattern: /^(?:\*|(?:\d+:\d+\s*)?(?:,\s*(?:\d+:\d+\s*)?)*)$/,
  dynamic,
  noEffect: THROTTLED,
} as const;

export const noEffectTopicKeys: readonly NoEffectTopicKey[] = [
  {
    key: 'compression.type',
    type: 'enum',
    default: 'producer',
    values: ['uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer'],
    dynamic,
    doc: "The codec that brokers recompress batches with. producer keeps the producer's codec.",
    noEffect: AS_PRODUCED,
  },
  {
    key: 'compression.gzip.level',
    type: 'enum',
    default: '-1',
    values: ['-1', '1', '2', '3', '4', '5', '6', '7', '8', '9'],
    dynamic,
    doc: "Compression level for compression.type=gzip. -1 means the codec's default.",
    noEffect: AS_PRODUCED,
  },
  {
    key: 'compression.lz4.level',
    type: 'int',
    default: '9',
    min: 1,
    max: 17,
    dynamic,
    doc: 'Compression level for compression.type=lz4.',
    noEffect: AS_PRODUCED,
  },
  {
    key: 'compression.zstd.level',
    type: 'int',
    default: '3',
    min: -131_072,
    max: 22,
    dynamic,
    doc: 'Compression level for compression.type=zstd.',
    noEffect: AS_PRODUCED,
  },
  {
    key: 'file.delete.delay.ms',
    type: 'duration',
    default: '60000',
    min: 0,
    dynamic,
    doc: 'How long files are kept after their records are deleted.',
    noEffect:
      'Retention frees disk space without a delay. The data of a deleted topic waits for the broker setting log.segment.delete.delay.ms.',
  },
  {
    key: 'flush.messages',
    type: 'int',
    default: NO_BOUND,
    min: 1,
    isBound: true,
    dynamic,
    doc: 'Number of records after which the log is synced to disk.',
    noEffect: SYNCED,
  },
  { key: 'flush.ms', type: 'duration', default: NO_BOUND, min: 0, dynamic, doc: 'How often the log is synced to disk.', noEffect: SYNCED },
  {
    key: 'index.interval.bytes',
    type: 'bytes',
    default: '4096',
    min: 0,
    max: INT32_MAX,
    dynamic,
    doc: 'Bytes of records between two entries of the offset index.',
    noEffect: INDEXED,
  },
  {
    key: 'segment.index.bytes',
    type: 'bytes',
    default: '10485760',
    min: 4,
    max: INT32_MAX,
    dynamic,
    doc: "Size in bytes of a segment's offset index.",
    noEffect: INDEXED,
  },
  {
    key: 'segment.jitter.ms',
    type: 'duration',
    default: '0',
    min: 0,
    dynamic,
    doc: 'Maximum random time that is subtracted from segment.ms, so that segments do not all roll at once.',
    noEffect: 'Producers are answered from the write-ahead log, so they do not wait while segments roll.',
  },
  {
    ...flag,
    key: 'preallocate',
    doc: 'Whether a segment file is allocated at its full size when it is created.',
    noEffect: 'Write-ahead log files, where sync speed matters, are always preallocated. Segment files grow as needed.',
  },
  {
    ...flag,
    key: 'unclean.leader.election.enable',
    doc: 'Whether a replica that lacks acknowledged records may become leader if no other replica can.',
    noEffect:
      'Acknowledged records are never discarded automatically. A partition that has lost its majority resumes when an operator runs flotilla partition recover.',
  },
  { ...throttledReplicas, key: 'leader.replication.throttled.replicas', doc: 'Replicas whose replication is throttled on the leader.' },
  { ...throttledReplicas, key: 'follower.replication.throttled.replicas', doc: 'Replicas whose replication is throttled on the follower.' },
];

const byKey = new Map(noEffectTopicKeys.map((row) => [row.key, row]));

/** Returns the row of a setting without effect, or undefined if the setting has an effect or does not exist. */
export function noEffectTopicKey(key: string): NoEffectTopicKey | undefined {
  return byKey.get(key);
}
