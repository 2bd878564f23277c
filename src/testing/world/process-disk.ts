/** A machine's disk as one of its processes sees it. */
import type { Disk } from '../../base/environment.ts';

/**
 * A simulated process that is killed still runs its pending promise callbacks. A real one would not, so its operations from then on have no
 * effect and never complete.
 */
export function diskOfProcess(disk: Disk, process: { readonly killed: boolean }): Disk {
  return new Proxy(disk, {
    get(_, name: keyof Disk) {
      const operation: unknown = disk[name];
      if (typeof operation !== 'function') return operation;
      return (...given: unknown[]) => (process.killed ? new Promise(() => {}) : operation.apply(disk, given));
    },
  });
}
