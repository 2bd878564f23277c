/**
 * How V8 collects in a broker, whose heap is small while many buffers pass through it. V8 counts those bytes against the heap's next limit, so by default
 * it marks the whole heap for every 8 MB that the broker has not freed itself (base/counted-buffers.ts).
 */
import { setFlagsFromString } from 'node:v8';

/** Lets buffers of twice the heap's size come before the whole heap is marked. */
const LATE_MARKING = '--heap-growing-percent=200';
/** MiB of the young generation: a small one is collected often, which frees most buffers within some MB, and takes 1 ms. The default is 16, for 30 MB more resident. */
const SMALL_YOUNG_GENERATION = '--max-semi-space-size=2';

/** Opening 10,000 replicas takes 15 to 17 CPU seconds with this one, 24 with a small one: what a start makes stays, and a small one is collected 1,500 times, on several threads, to move it on. */
const LARGE_YOUNG_GENERATION = '--max-semi-space-size=32';
/** Replicas that take more memory than the large young generation. */
const MANY_REPLICAS = 1_000;

/** For the command line of a process that is a broker and nothing else. `replicas`: those that its directory holds. The young generation can't be changed later. */
export function brokerHeapFlags(replicas: number): readonly string[] {
  return [replicas < MANY_REPLICAS ? SMALL_YOUNG_GENERATION : LARGE_YOUNG_GENERATION];
}

/**
 * For the environment of a broker's process, where its C library is glibc. The buffer of a message is used again once it is freed, since fresh memory
 * costs a page fault for each 4 KiB. Buffers from 4 MiB on, and free memory beyond 16 MiB, go back to the system. All threads share one arena.
 */
export const brokerMallocSettings: Readonly<Record<string, string>> = {
  MALLOC_MMAP_THRESHOLD_: '4194304',
  MALLOC_TRIM_THRESHOLD_: '16777216',
  MALLOC_ARENA_MAX: '1',
};

/** What can be set in a running process. On the command line, a flag that changes `v8.cachedDataVersionTag()` makes Node compile its own modules anew. */
export function tuneHeap(): void {
  setFlagsFromString(LATE_MARKING);
}
