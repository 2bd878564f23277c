/** A machine with a simulated disk, on which tests start write-ahead logs one after another. */
import { setImmediate as turn } from 'node:timers/promises';
import { silentLogger } from '../../../src/base/environment.ts';
import type { GroupKey, ReplicaId } from '../../../src/base/ids.ts';
import type { Entry } from '../../../src/entry/entry.ts';
import { recoverWal } from '../../../src/storage/wal/recovery.ts';
import { Wal } from '../../../src/storage/wal/wal.ts';
import type { WalSettings } from '../../../src/storage/wal/writer.ts';
import { SimDisk } from '../../../src/testing/world/disk.ts';
import { A, checksums, groupKey, seeded, TestEnvironment } from '../fixture.ts';

export const B = groupKey(1);
export const C = groupKey(2);
export const SMALL: WalSettings = { fileBytes: 32 * 1024, files: 2, maxFrameBytes: 8 * 1024 };

export class WalMachine {
  environment = new TestEnvironment();
  disk = new SimDisk(this.environment, seeded(1));
  readonly failures: Error[] = [];
  /** The groups that were asked to sync their segments. */
  readonly flushed: GroupKey[] = [];
  flushSegments = async (group: GroupKey): Promise<void> => void this.flushed.push(group);

  mayGrow = true;
  mayWipe = true;

  /** Returns a machine with an empty disk. */
  static async create(): Promise<WalMachine> {
    const machine = new WalMachine();
    await machine.disk.makeDirectory('wal');
    await machine.disk.syncDirectory('');
    return machine;
  }

  async start(settings: WalSettings = { ...SMALL, fileBytes: 1 << 20 }) {
    const { disk, environment } = this;
    const recovery = await recoverWal({ disk, path: 'wal', fileBytes: settings.fileBytes, checksums, log: silentLogger });
    const flushSegments = (group: GroupKey) => this.flushSegments(group);
    const failed = (error: Error) => void this.failures.push(error);
    const options = {
      environment,
      crc32: checksums.crc32,
      log: silentLogger,
      settings,
      flushSegments,
      failed,
      mayGrow: () => this.mayGrow,
      mayWipe: () => this.mayWipe,
    };
    const wal = new Wal(options, recovery.files, recovery.groups, recovery.position);
    await wal.start(recovery.position.unproven, recovery.unprovenFiles);
    return { wal, recovered: recovery.recovered, unproven: recovery.position.unproven.size };
  }

  /** Cuts the power, and returns what the next process recovers for a group. */
  async afterPowerCut(group = A) {
    this.disk.crash();
    this.disk.restart();
    this.environment = new TestEnvironment(5);
    const { recovered } = await this.start();
    const known = recovered.get(group);
    return known && { ...known.hardState, entries: known.entries.map(({ index }) => index), whole: known.whole };
  }
}

export const write = (group: GroupKey, entries: readonly Entry[], more: object = {}) => {
  return [{ group, hardState: undefined, truncateTo: undefined, entries, ...more }];
};
export const state = (term: number, vote: number, commit: number) => ({ hardState: { term, vote: vote as ReplicaId, commit } });
export async function idle(): Promise<void> {
  for (let turns = 0; turns < 20; turns++) await turn();
}
