import { constants, getPriority, setPriority } from 'node:os';

/**
 * Lowers the priority of the calling thread, by default to the lowest. It does nothing except on Linux, because other systems would lower
 * the priority of the whole process.
 */
export function lowerThreadPriority(priority: number = constants.priority.PRIORITY_LOW): void {
  if (process.platform !== 'linux') return;
  try {
    setPriority(Math.max(priority, getPriority()));
  } catch {
    // A sandbox may refuse the call. The thread then runs at its normal priority.
  }
}
