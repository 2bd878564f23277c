/** The storage of a broker with many logs, and what those logs have acknowledged. */
import { setImmediate as turn } from 'node:timers/promises';
import { expect } from 'vitest';
import { must } from '../../../src/base/assert.ts';
import type { Entry } from '../../../src/entry/entry.ts';
import type { BrokerStorage, StorageSettings } from '../../../src/storage/storage.ts';
import type { PartitionLog } from '../../../src/storage/types.ts';
import { bytesOf, entriesFrom, Fixture, groupKey, nextEntry, REPLICA } from '../fixture.ts';

export const SETTINGS = { segmentBytes: 1 << 30 };

export class ManyLogs {
  readonly fixture: Fixture;
  /** The acknowledged entries of each log. */
  readonly entries: Entry[][];
  /** The operations on segment files, and on their directories. */
  operations: string[] = [];
  storage!: BrokerStorage;
  logs: PartitionLog[] = [];

  constructor(count: number, settings: StorageSettings, seed = 1) {
    this.fixture = new Fixture(seed, settings);
    this.entries = Array.from({ length: count }, () => []);
  }

  /** Also checks that every log has what it acknowledged. */
  async start(): Promise<this> {
    this.storage = await this.fixture.open();
    const opened = await Promise.all(this.entries.map((_, at) => this.storage.openLog(groupKey(at), SETTINGS, REPLICA)));
    this.logs = opened.map(({ log }) => log);
    for (const [at, { log, tail, whole }] of opened.entries()) {
      const wanted = bytesOf(this.entries[at] ?? []);
      const found = bytesOf([...(await entriesFrom(log)), ...tail]);
      expect([whole, found.slice(0, wanted.length)], `log ${at}`).toEqual([true, wanted]);
    }
    this.operations = [];
    this.fixture.disk.impose(({ kind, path }) => void (path.includes('/groups/') && this.operations.push(kind)));
    return this;
  }

  log(at: number): PartitionLog {
    return must(this.logs[at], 'the log is open');
  }

  /** Commits one entry in each of the logs, and lets the segment writer's timer fire. */
  async produce(logs: readonly number[], options: Parameters<typeof nextEntry>[1] = {}): Promise<void> {
    const added = logs.map((at) => ({ at, entry: nextEntry(this.entries[at]?.at(-1), options) }));
    const hardState = ({ index }: Entry) => ({ term: 1, vote: 0, commit: index }) as const;
    await this.storage.wal.append(
      added.map(({ at, entry }) => ({ group: groupKey(at), hardState: hardState(entry), truncateTo: undefined, entries: [entry] })),
    );
    for (const { at, entry } of added) {
      this.entries[at]?.push(entry);
      this.log(at).append([entry]);
    }
    this.fixture.environment.advance(200);
  }

  /** Fills files of the write-ahead log with frames that have no entries. */
  async turnFiles(count: number): Promise<void> {
    const { wal } = this.storage;
    for (const until = wal.statistics.fileTurns + count; wal.statistics.fileTurns < until;) await wal.append([]);
  }

  async settle(): Promise<void> {
    for (let before = -1; before !== this.fixture.disk.operations; await turn()) {
      before = this.fixture.disk.operations;
      await turn();
    }
  }

  async cutPower(): Promise<void> {
    this.fixture.disk.crash();
    this.fixture.restart();
    await this.start();
  }

  get all(): number[] {
    return this.entries.map((_, at) => at);
  }

  get walFiles(): number {
    return this.fixture.disk.files().filter((name) => name.endsWith('.wal')).length;
  }
}
