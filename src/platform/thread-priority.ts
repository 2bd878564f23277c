import { constants, setPriority } from 'node:os';

/** Gives the calling thread the lowest priority. Only Linux has priorities of threads: elsewhere it would be the whole process's. */
export function yieldToOthers(): void {
  if (process.platform !== 'linux') return;
  try {
    setPriority(constants.priority.PRIORITY_LOW);
  } catch {
    // A sandbox refuses it: the work is done all the same.
  }
}
