import { constants, getPriority, setPriority } from 'node:os';

/** Lowers the priority of the calling thread, by default to the lowest. Only Linux has priorities of threads: elsewhere it would be the whole process's. */
export function yieldToOthers(priority: number = constants.priority.PRIORITY_LOW): void {
  if (process.platform !== 'linux') return;
  try {
    setPriority(Math.max(priority, getPriority()));
  } catch {
    // A sandbox refuses it: the work is done all the same.
  }
}
