/** Captures after-crash states of workloads, seed by seed, and opens each with the real recovery. */
import { messageOf } from '../../../src/base/errors.ts';
import type { StorageSettings } from '../../../src/storage/storage.ts';
import { Fixture } from '../fixture.ts';
import { verify } from './model.ts';
import { type CrashState, CrashWorkload } from './workload.ts';

/** Steps of one seed's workload. */
const STEPS = 150;
const SHARE = 0.2;

export interface OpenStatesOptions {
  readonly states: number;
  readonly seed: number;
  /** Whether small tails are held, as on a broker with many logs. Default: false. */
  readonly holds?: boolean;
  /** The share of the disk's operations before which the power is cut. Default: a fifth. */
  readonly share?: number;
  readonly progress?: (opened: number, seed: number) => void;
}

/**
 * Returns the number of opened states.
 * @throws an error with the seed and step of the first state that lost data.
 */
export async function openStates({ states, seed: first, holds = false, share = SHARE, progress }: OpenStatesOptions): Promise<number> {
  let opened = 0;
  for (let seed = first; opened < states; seed++) {
    const workload = new CrashWorkload(seed, share, holds);
    await workload.start();
    for (let step = 1; step <= STEPS && opened < states; step++) {
      for (const state of await workload.step()) {
        await open(state, workload.settings, `seed ${seed}, step ${step}, before the ${state.before}`);
        opened++;
      }
      progress?.(opened, seed);
    }
  }
  return opened;
}

async function open({ disk, promises }: CrashState, settings: StorageSettings, where: string): Promise<void> {
  try {
    const storage = await new Fixture(1, settings, disk).open();
    await verify(storage, promises);
    await storage.close();
  } catch (error) {
    throw new Error(`${where}: ${messageOf(error)}`, { cause: error });
  }
}
