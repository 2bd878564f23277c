/** Settings for the write-ahead log, and for when entries are written to segments. */

import { MANY_LOGS, MAX_HELD_MEMORY, MAX_SHARED_BYTES } from '../../storage/log/held-tails.ts';
import type { ConfigKey } from './value.ts';
import { INT32_MAX } from './value.ts';

const MIB = 1024 * 1024;

export const storageKeys = [
  {
    key: 'flotilla.wal.file.bytes',
    field: 'walFileBytes',
    type: 'bytes',
    default: '64MiB',
    min: MIB,
    max: INT32_MAX,
    dynamic: false,
    doc: 'Size in bytes of each write-ahead log file.',
  },
  {
    key: 'metadata.log.segment.bytes',
    field: 'metadataSegmentBytes',
    type: 'bytes',
    default: '64MiB',
    min: 1024,
    max: INT32_MAX,
    dynamic: false,
    doc: 'Size in bytes at which the metadata log starts a new segment. The last two segments are kept, and a checkpoint holds the earlier state.',
  },
  {
    key: 'flotilla.wal.file.count',
    field: 'walFileCount',
    type: 'int',
    default: '4',
    min: 2,
    max: 64,
    dynamic: false,
    doc: 'Number of write-ahead log files. They are reused in rotation.',
  },
  {
    key: 'flotilla.log.tails.min.replicas',
    field: 'tailsMinReplicas',
    type: 'int',
    default: String(MANY_LOGS),
    min: 0,
    max: INT32_MAX,
    dynamic: false,
    doc: 'A broker with more replicas than this holds their newest records in memory and in the write-ahead log, until they are worth a write to a segment. Its new replicas get no directory until then. With fewer, it writes them within 200 ms.',
  },
  {
    key: 'flotilla.log.tails.memory.bytes',
    field: 'tailsMemoryBytes',
    type: 'bytes',
    default: `${MAX_HELD_MEMORY / MIB}MiB`,
    followsMemory: true,
    min: 0,
    max: INT32_MAX,
    dynamic: false,
    doc: 'Memory in bytes for those records. With thousands of busy replicas, more memory means fewer and larger writes.',
  },
  {
    key: 'flotilla.log.tails.disk.bytes',
    field: 'tailsDiskBytes',
    type: 'bytes',
    default: `${MAX_SHARED_BYTES / MIB}MiB`,
    min: 0,
    dynamic: false,
    doc: 'Disk space in bytes for those records once that memory is full. They then wait in files that all replicas share. Under load, the files can take twice this space. 0 turns them off.',
  },
] as const satisfies readonly ConfigKey[];
