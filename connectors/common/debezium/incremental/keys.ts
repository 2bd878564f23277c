/**
 * Defines and validates the configuration keys for incremental snapshots and for signals (a user's requests, such as "take a snapshot").
 */
import { isDeepStrictEqual } from 'node:util';
import type { ConfigOf, Signal, Struct } from 'flotilla/connect';
import type { RecordConfig } from '../keys.ts';
import { isRevisionPartition, parseRevision } from '../resync/corrections.ts';
import { isResyncOffset, isResyncPartition } from '../resync/stale-tables.ts';
import { isTopicsOffset, isTopicsPartition } from '../resync/trimmed-topics.ts';
import { grouped, ignored, retired, text } from '../settings.ts';
import { parseStoredSnapshots, partitionOf } from './queue.ts';
import type { TableRequest } from './reader.ts';
import { parseAction } from './signals.ts';

/** The validated settings for signals (users' requests, such as for a snapshot) and for incremental snapshots. */
export type SignalConfig = ConfigOf<typeof SIGNAL_KEYS> &
  Pick<RecordConfig, 'topic.prefix' | 'skipped.operations' | 'tombstones.on.delete' | 'extended.headers.enabled'>;

const DEFAULT_CHUNK_SIZE = 1_024;
/** Each chunk costs several round trips to the database, which would make a resync much slower than the first snapshot. */
const RESYNC_CHUNK_SIZE = 4_096;

export const SIGNAL_KEYS = grouped('Incremental snapshots', {
  'signal.data.collection': text('The table whose new rows are signals, named as in table.include.list. The command needs none.'),
  'signal.enabled.channels': {
    type: 'list',
    default: ['source'],
    check: (list: readonly string[]) =>
      list.every((each) => each === 'source' || each === 'kafka')
        ? undefined
        : 'Use source or kafka. `flotilla connect snapshot` needs no channel.',
    doc: 'Where signals come from, besides the command: source (signal.data.collection) and kafka (signal.kafka.topic).',
  },
  'signal.kafka.topic': {
    ...text("The topic with signals, in the worker's cluster. If it is empty, it is topic.prefix followed by -signal."),
    check: (name: string) => (/^[\w.-]{0,249}$/.test(name) ? undefined : 'Use at most 249 letters, digits, dots, hyphens and underscores.'),
  },
  'incremental.snapshot.chunk.size': {
    type: 'int',
    default: DEFAULT_CHUNK_SIZE,
    min: 1,
    doc: 'The most rows that are read at once. A chunk also ends after 8 MiB. With the default, a resync reads 4,096.',
  },
  'resync.automatic': retired(),
  'resync.dropped.delay.ms': retired(),
  ...ignored(
    "The watermarks are positions in the database's log, so nothing is written.",
    'incremental.snapshot.watermarking.strategy read.only',
  ),
  ...ignored('An incremental snapshot always follows the changes of its table.', 'incremental.snapshot.'),
  ...ignored("Signals are read from the worker's cluster with the owner's rights, and their position is in the offsets.", 'signal.'),
});

/** Returns the most rows in one chunk of a table. */
export function chunkSizeOf({ 'incremental.snapshot.chunk.size': size }: SignalConfig, { isResync }: TableRequest): number {
  return isResync && size === DEFAULT_CHUNK_SIZE ? RESYNC_CHUNK_SIZE : size;
}

/** Returns the name of the signal table, or undefined if there is none. */
export function signalTableOf(config: SignalConfig): string | undefined {
  return (config['signal.enabled.channels'].includes('source') && config['signal.data.collection'].replaceAll(/["`]/g, '')) || undefined;
}

/** Returns why a signal is refused, or undefined if it is accepted. Implements a connector's `checkSignal`. */
export function signalProblem({ type, data, isFromOwner }: Signal, config: { readonly 'snapshot.mode': string }): string | undefined {
  if (config['snapshot.mode'] === 'initial_only') return 'With snapshot.mode=initial_only, the connector takes no signals.';
  const action = parseAction(type, data);
  if (action.type === 'refuse') return `The signal is refused. ${action.reason}`;
  if (isFromOwner || action.type !== 'execute' || action.conditions.length === 0) return undefined;
  return "A condition runs with the owner's login to the database, so only the connector's owner may send one.";
}

/** Whether a source partition stores the incremental snapshots, or a part of the state of resyncs. */
export function isSnapshotPartition(partition: Struct, server: string): boolean {
  if ([isResyncPartition, isRevisionPartition, isTopicsPartition].some((matches) => matches(partition, server))) return true;
  return isDeepStrictEqual({ ...partition }, partitionOf(server));
}

/**
 * Implements `checkOffset` for the source partitions of {@link isSnapshotPartition}. It refuses an offset with conditions
 * (SQL filters). They would run with the database login of the connector's owner, and other users may be allowed to set offsets.
 */
export function snapshotOffsetProblem(offset: Struct): string | undefined {
  if (isResyncOffset(offset) || isTopicsOffset(offset) || parseRevision(offset) !== undefined) return undefined;
  const stored = parseStoredSnapshots(offset);
  if (stored?.requests.every(({ conditions }) => conditions.length === 0)) return undefined;
  const reason = stored === undefined ? 'is malformed' : 'has a condition, which only a signal can set';
  return `The offset of the incremental snapshots ${reason}. Leave it out, or remove it with null.`;
}
