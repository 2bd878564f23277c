/**
 * The stored state of a source's stale tables and resyncs. Each stale table has an offset of its own, so that a change stores only that
 * table, however many are stale. src/contracts/connect-stale.ts has the format.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  ConnectorError,
  parseResyncsOffset,
  parseStaleOffset,
  type ResyncCommand,
  type ResyncsOffset,
  type RunningResync,
  type SourceBatch,
  type SourceContext,
  type StaleOffset,
  type Struct,
} from 'flotilla/connect';

export type OffsetChange = NonNullable<SourceBatch['otherOffsets']>[number];

/** The reason of a table that is stale only because a command has named it. If its resync fails, it is no worse off than before. */
const REQUESTED = 'A resync was requested.';
const MAX_TEXT = 500;
const MAX_COMMANDS = 20;

const resyncsPartition = (server: string) => ({ server, resyncs: 'state' });

/** Whether a source partition stores a stale table or the resyncs. */
export function isResyncPartition(partition: Struct, server: string): boolean {
  const { stale } = partition;
  return isDeepStrictEqual({ ...partition }, typeof stale === 'string' ? { server, stale } : resyncsPartition(server));
}

/** Whether an offset of such a partition has a known form. */
export function isResyncOffset(offset: Struct): boolean {
  return (parseStaleOffset(offset) ?? parseResyncsOffset(offset)) !== undefined;
}

/** The stale tables, the running resync and the latest commands, with the changes that are not yet in a batch. */
export class StaleTables {
  readonly #server: string;
  readonly #tables = new Map<string, StaleOffset>();
  readonly #changed = new Set<string>();
  #resyncs: ResyncsOffset = { version: 1, commands: [] };
  #takenResyncs: ResyncsOffset;

  /** @throws ConnectorError if a stored offset has an unknown form */
  constructor(context: Pick<SourceContext<unknown>, 'offsets'>, server: string) {
    this.#server = server;
    for (const { partition, offset } of context.offsets()) {
      if (!isResyncPartition(partition, server)) continue;
      const table = partition['stale'];
      if (typeof table === 'string') this.#tables.set(table, parseStaleOffset(offset) ?? refuseOffset(partition));
      else this.#resyncs = parseResyncsOffset(offset) ?? refuseOffset(partition);
    }
    this.#takenResyncs = this.#resyncs;
  }

  get all(): ReadonlyMap<string, StaleOffset> {
    return this.#tables;
  }

  get running(): RunningResync | undefined {
    return this.#resyncs.running;
  }

  set running(running: RunningResync | undefined) {
    if (running !== this.#resyncs.running) this.#resyncs = { ...this.#resyncs, running };
  }

  /** Marks a table as stale, or as stale again. A failed resync may then be tried again, and commands keep waiting. */
  mark(table: string, reason: string, sinceMs: number, isDropped: boolean): void {
    const { requestedBy } = this.#tables.get(table) ?? {};
    this.#set(table, { version: 1, reason: reason.slice(0, MAX_TEXT), sinceMs, isDropped: isDropped || undefined, requestedBy });
  }

  /** Notes a command that waits for the resyncs of these tables. */
  request(id: string, tables: readonly string[], nowMs: number): void {
    this.addCommand({ id, tables: tables.length });
    for (const table of tables) {
      const stale = this.#tables.get(table) ?? { version: 1, reason: REQUESTED, sinceMs: nowMs };
      this.#set(table, { ...stale, failure: undefined, requestedBy: [...(stale.requestedBy ?? []), id].slice(-MAX_COMMANDS) });
    }
  }

  addCommand({ reason, ...given }: Pick<ResyncCommand, 'id'> & Partial<ResyncCommand>): void {
    const command = { tables: 0, completed: 0, failed: 0, rows: 0, deleted: 0, ...given, reason: reason?.slice(0, MAX_TEXT) };
    this.#resyncs = { ...this.#resyncs, commands: [...this.#resyncs.commands, command].slice(-MAX_COMMANDS) };
  }

  /** Ends the staleness of the tables of one resync, which has read and deleted this much. */
  complete(tables: readonly string[], rows: number, deleted: number): void {
    this.#updateCommands(tables, (command, count) => ({
      ...command,
      completed: command.completed + count,
      rows: command.rows + rows,
      deleted: command.deleted + deleted,
    }));
    for (const table of tables) this.#set(table, undefined);
  }

  /** Notes why the resync of these tables has failed. They stay stale. */
  fail(tables: readonly string[], failure: string): void {
    this.#failCommands(tables, failure);
    for (const table of tables) {
      const stale = this.#tables.get(table);
      if (stale === undefined || stale.reason === REQUESTED) this.#set(table, undefined);
      else this.#set(table, { ...stale, requestedBy: undefined, failure: failure.slice(0, MAX_TEXT) });
    }
  }

  /** Forgets why resyncs have failed, so that they are tried again. */
  retryFailed(): void {
    for (const [table, stale] of this.#tables) if (stale.failure !== undefined) this.#set(table, { ...stale, failure: undefined });
  }

  /** Ends the staleness of these tables without a repair. */
  accept(id: string, tables: readonly string[]): void {
    this.#failCommands(tables, 'Its table was accepted as it is.');
    for (const table of tables) this.#set(table, undefined);
    this.addCommand({ id, tables: tables.length, completed: tables.length });
  }

  /** Returns the offsets that store the changes since the last call. */
  takeChanges(): OffsetChange[] {
    const changes: OffsetChange[] = Array.from(this.#changed, (table) => ({
      partition: { server: this.#server, stale: table },
      offset: (this.#tables.get(table) as Struct | undefined) ?? null,
    }));
    if (this.#resyncs !== this.#takenResyncs) changes.push({ partition: resyncsPartition(this.#server), offset: this.#resyncs as Struct });
    this.#changed.clear();
    this.#takenResyncs = this.#resyncs;
    return changes;
  }

  #set(table: string, stale: StaleOffset | undefined): void {
    if (stale !== undefined) this.#tables.set(table, stale);
    if (stale !== undefined || this.#tables.delete(table)) this.#changed.add(table);
  }

  #failCommands(tables: readonly string[], failure: string): void {
    const reason = failure.slice(0, MAX_TEXT);
    this.#updateCommands(tables, (command, count) => ({ ...command, failed: command.failed + count, reason: command.reason ?? reason }));
  }

  /** Changes each command that waits for some of these tables. `change` gets their number. */
  #updateCommands(tables: readonly string[], change: (command: ResyncCommand, count: number) => ResyncCommand): void {
    const commands = this.#resyncs.commands.map((command) => {
      const count = tables.filter((table) => this.#tables.get(table)?.requestedBy?.includes(command.id)).length;
      return count === 0 ? command : change(command, count);
    });
    this.#resyncs = { ...this.#resyncs, commands };
  }
}

export function refuseOffset(partition: Struct): never {
  throw new ConnectorError(`The offset of ${JSON.stringify(partition)} has an unknown form. Upgrade this worker, or remove that offset.`);
}
