/**
 * Returns Node's flags for a process that runs simulated worlds. There is one such process for each core, so threads for garbage collection
 * would only compete with the others. A world retains about 100 MB, and its disks are off-heap buffers that would trigger frequent full
 * collections. A large heap makes those rare.
 */
export function heapFlags(heapMiB: number): string[] {
  return [
    '--single-threaded-gc',
    '--max-semi-space-size=64',
    `--initial-heap-size=${heapMiB}`,
    '--external-memory-accounted-in-global-limit',
  ];
}
