/**
 * A source's stale tables: those that have changed without change events, so that their copies may be wrong. Each is stored as the offset
 * of a source partition with the member `stale`, such as `{"server":"shop","stale":"public.orders"}`. The partition with the member
 * `resyncs` has the running resync and the latest commands.
 *
 * The worker keeps a {@link StaleSummary} of these offsets in the status topic, under the key `["stale", CONNECTOR]`. It stays there while
 * the connector is stopped or has failed, so the status and the health report need not read the offsets.
 */
import { commandLine } from '../base/command-line.ts';
import { many } from '../base/format-value.ts';

/** The offset that marks a table as stale. */
export type StaleOffset = {
  readonly version: 1;
  /** What last made the table stale, in fixed sentences. */
  readonly reason: string;
  /** When that was, in milliseconds since 1970. */
  readonly sinceMs: number;
  /** Set if the table no longer exists. */
  readonly isDropped?: true | undefined;
  /** The ids of the commands that wait for the table's resync. */
  readonly requestedBy?: readonly string[] | undefined;
  /** Why the last resync has failed. It is tried again when the task starts, a command asks for it, or the table changes again. */
  readonly failure?: string | undefined;
};

/** What has become of one `flotilla connect resync`. It has ended when each of its tables is completed or failed. */
export type ResyncCommand = {
  readonly id: string;
  readonly tables: number;
  readonly completed: number;
  readonly failed: number;
  /** The rows that were read and the keys that were deleted, in the completed tables. */
  readonly rows: number;
  readonly deleted: number;
  /** Why the command was refused, or why its first failed table has failed. */
  readonly reason?: string | undefined;
};

/** A resync between its mark and its end. */
export type RunningResync = {
  readonly id: string;
  /** The tables that share the topic. */
  readonly tables: readonly string[];
  /** The topic after the transforms, and its end offsets when the resync began. The id is empty if the topic did not exist. */
  readonly topic: string;
  readonly mark: { readonly topicId: string; readonly offsets: readonly number[] };
  /** The number of rows in the snapshot. Set once all are stored, which is when the sweep begins. */
  readonly rows?: number | undefined;
};

/** The offset of the partition with the member `resyncs`. */
export type ResyncsOffset = {
  readonly version: 1;
  readonly running?: RunningResync | undefined;
  /** The latest commands, oldest first. */
  readonly commands: readonly ResyncCommand[];
};

/** The progress of the resync that a task is running. */
export interface ResyncProgress {
  readonly id: string;
  /** The first table. A resync has several if they share a topic. */
  readonly table: string;
  readonly tables: number;
  readonly phase: 'snapshot' | 'sweep';
  readonly rows: number;
  /** The keys that the sweep has deleted since the task started. */
  readonly deleted: number;
}

/** A stale table, as the status shows it. `queued` includes the table that is being resynced for a command. */
export interface StaleTable {
  readonly table: string;
  readonly state: 'stale' | 'queued' | 'failed';
  readonly reason: string;
  readonly since_ms: number;
  readonly dropped: boolean;
  readonly failure?: string | undefined;
}

/** A source's stale tables and latest commands, as the status shows them. */
export interface StaleSummary {
  readonly count: number;
  /** At most 40 of the tables. Failed ones come first, and then the oldest. */
  readonly tables: readonly StaleTable[];
  readonly commands: readonly ResyncCommand[];
}

/** A summary as the status topic stores it. `created` tells the connector from a deleted one with the same name. */
export type StoredStaleSummary = StaleSummary & { readonly version: 1; readonly created: number };

type Fields = Readonly<Record<string, unknown>>;

const SHOWN_TABLES = 40;
const TABLES_IN_COMMAND = 10;

const isText = (value: unknown) => typeof value === 'string';
const isCount = (value: unknown) => Number.isSafeInteger(value) && Number(value) >= 0;
const isList = (isItem: (item: unknown) => boolean) => (value: unknown) => Array.isArray(value) && value.every(isItem);
const orAbsent = (isRight: (value: unknown) => boolean) => (value: unknown) => value === undefined || isRight(value);
const has = (fields: Readonly<Record<string, (value: unknown) => boolean>>) => (value: unknown) =>
  typeof value === 'object' && value !== null && Object.entries(fields).every(([name, isRight]) => isRight((value as Fields)[name]));

const isStale = has({
  version: (value) => value === 1,
  reason: isText,
  sinceMs: isCount,
  isDropped: orAbsent((value) => value === true),
  requestedBy: orAbsent(isList(isText)),
  failure: orAbsent(isText),
});
const isRunning = has({
  id: isText,
  tables: isList(isText),
  topic: isText,
  mark: has({ topicId: isText, offsets: isList(isCount) }),
  rows: orAbsent(isCount),
});
const isCommand = has({
  id: isText,
  tables: isCount,
  completed: isCount,
  failed: isCount,
  rows: isCount,
  deleted: isCount,
  reason: orAbsent(isText),
});
const isResyncs = has({ version: (value) => value === 1, running: orAbsent(isRunning), commands: isList(isCommand) });

/** Validates a stored offset. Returns undefined if it is malformed or of an unknown version. */
export function parseStaleOffset(offset: Fields): StaleOffset | undefined {
  return isStale(offset) ? (offset as StaleOffset) : undefined;
}

/** Validates a stored offset. Returns undefined if it is malformed or of an unknown version. */
export function parseResyncsOffset(offset: Fields): ResyncsOffset | undefined {
  return isResyncs(offset) ? (offset as ResyncsOffset) : undefined;
}

/** Collects a source's offsets about stale tables, and passes over its other offsets. */
export class StaleOffsets {
  readonly #tables = new Map<string, StaleOffset>();
  #resyncs: ResyncsOffset | undefined;

  constructor(offsets: Iterable<{ readonly partition: Fields; readonly offset: Fields }>) {
    for (const { partition, offset } of offsets) this.apply(partition, offset);
  }

  /** Sets an offset, or removes it with null. */
  apply({ stale: table, resyncs }: Fields, offset: Fields | null): void {
    if (resyncs !== undefined) this.#resyncs = parseResyncsOffset(offset ?? {});
    if (typeof table !== 'string') return;
    const stale = parseStaleOffset(offset ?? {});
    if (stale === undefined) this.#tables.delete(table);
    else this.#tables.set(table, stale);
  }

  /** Returns undefined if no table is stale and there has been no resync. */
  summary(): StaleSummary | undefined {
    if (this.#tables.size === 0 && this.#resyncs === undefined) return undefined;
    const tables = Array.from(this.#tables, ([table, { reason, sinceMs, isDropped, requestedBy, failure }]): StaleTable => {
      const state = requestedBy !== undefined ? 'queued' : failure !== undefined ? 'failed' : 'stale';
      return { table, state, reason, since_ms: sinceMs, dropped: isDropped === true, failure };
    });
    const rankOf = ({ state }: StaleTable) => Number(state !== 'failed');
    tables.sort((a, b) => rankOf(a) - rankOf(b) || a.since_ms - b.since_ms || (a.table < b.table ? -1 : 1));
    return { count: tables.length, tables: tables.slice(0, SHOWN_TABLES), commands: this.#resyncs?.commands ?? [] };
  }
}

/** The id of a task's warning about its stale tables. Health has a finding of its own for those, and leaves the warning out. */
export const STALE_WARNING = 'stale tables';

/** The command that resyncs these tables, ready to be pasted into a shell. `flags` are such as `--all`. */
export function resyncCommand(connector: string, tables: readonly string[], ...flags: readonly string[]): string {
  return commandLine([`flotilla connect resync ${flags.join(' ')} `, ''], [connector, ...tables]);
}

/** Says how the stale tables get repaired, and how to accept them as they are. */
export function staleRemedy(connector: string, { count, tables }: StaleSummary): string {
  const waiting = tables.filter(({ state, dropped }) => state === 'failed' || (dropped && state === 'stale'));
  const named = (waiting.length > 0 ? waiting : tables).map(({ table }) => table);
  const command = (...flags: string[]) =>
    count > TABLES_IN_COMMAND ? resyncCommand(connector, [], ...flags, '--stale') : resyncCommand(connector, named, ...flags);
  const accept = `To keep the copies as they are, run \`${command('--accept')}\`.`;
  if (waiting.length === 0)
    return `The connector repairs the copies by itself, unless it or its snapshots are paused or stopped. ${accept}`;
  const start = waiting.some(({ state }) => state === 'failed') ? 'Fix what made the resync fail, and run' : 'To repair the copies, run';
  const warning = waiting.some(({ dropped }) => dropped) ? ' That empties the copies of a dropped table.' : '';
  return `${start} \`${command()}\`.${warning} ${accept}`;
}

export function resyncLine({ table, tables, phase, rows, deleted }: ResyncProgress): string {
  const which = tables > 1 ? `${table} and ${tables - 1} more` : table;
  const sweep = phase === 'sweep' ? `, sweeping the topic, ${many(deleted, 'key')} deleted` : '';
  return `Resync of ${which}: ${many(rows, 'row')} read${sweep}.`;
}
