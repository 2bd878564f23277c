/**
 * Garbage collection settings for a broker. Its heap is small, but many buffers pass through it. V8 counts those bytes against the heap's
 * next limit, so by default it marks the whole heap for every 8 MB that the broker has not freed itself (base/counted-buffers.ts).
 */
import { cachedDataVersionTag, setFlagsFromString } from 'node:v8';

/** Lets garbage and buffers grow to the heap's own size before V8 marks the whole heap. */
const LATE_MARKING = '--heap-growing-percent=100';
/** Limits the heap's growth to half its size, for a broker with many replicas. Its heap is most of its memory, and must not double. */
export const EARLY_MARKING = '--heap-growing-percent=50';
const EARLY_MARKING_REPLICAS = 5_000;
/**
 * The V8 flag that sets the young generation's semi-space to 8 MiB. A log entry stays in memory for up to 200 ms, until it is in a segment.
 * With this size, most small entries are freed before their second collection, which would move them to the old generation. Each MiB takes
 * two MiB of resident memory.
 */
export const SMALL_YOUNG_GENERATION = '--max-semi-space-size=8';

/**
 * The young generation for a broker with many replicas. Opening 10,000 replicas takes 15 to 17 CPU seconds with this size, and 24 with 2
 * MiB. Objects created at startup survive, so a small young generation is collected very often, on several threads, only to promote them.
 */
const LARGE_YOUNG_GENERATION = '--max-semi-space-size=32';
/**
 * From this many replicas on, a broker gets the large young generation. At this point the replicas themselves use more memory than that
 * generation.
 */
const MANY_REPLICAS = 1_000;

/**
 * The V8 flags that let the young generation start small and grow later. V8 fixes its minimum and maximum sizes at startup, but reads the
 * growth factor at each resize. So a broker starts with a small minimum and a large maximum, and sets the factor to 1 until it wants the
 * growth.
 */
const RESIZABLE_YOUNG_GENERATION = ['--min-semi-space-size=8', LARGE_YOUNG_GENERATION];
export const NO_GROWTH = '--semi-space-growth-factor=1';
export const DEFAULT_GROWTH = '--semi-space-growth-factor=2';

/**
 * Makes V8 wait three minutes instead of eight seconds before it shrinks an idle heap. That collection forgets the shapes of all
 * short-lived objects, and with them the optimized code of every request. The next load costs up to twice as much until all of it is
 * compiled again.
 */
const COLLECT_LATE_WHEN_IDLE = '--memory-reducer-delay-ms=180000';

/** Returns the command-line flags for a process that runs only a broker. `replicas` is the number of replicas in its data directory. */
export function brokerHeapFlags(replicas: number): readonly string[] {
  return replicas >= MANY_REPLICAS ? [LARGE_YOUNG_GENERATION] : RESIZABLE_YOUNG_GENERATION;
}

const isResizable = RESIZABLE_YOUNG_GENERATION.every((flag) => process.execArgv.includes(flag));
let isTuned = false;
let mostReplicas = 0;

/**
 * Changes the settings once the broker has many replicas. The young generation can grow only if the process was started with
 * {@link brokerHeapFlags}.
 */
export function fitHeapTo(replicas: number): void {
  const reaches = (count: number) => mostReplicas < count && count <= replicas;
  if (isResizable && reaches(MANY_REPLICAS)) setFlagsFromString(DEFAULT_GROWTH);
  if (reaches(EARLY_MARKING_REPLICAS)) setFlagsFromString(EARLY_MARKING);
  mostReplicas = Math.max(mostReplicas, replicas);
}

const PRETENURING = '--allocation-site-pretenuring';
const NO_PRETENURING = '--no-allocation-site-pretenuring';

/**
 * Turns off V8's pretenuring in all threads. Call it before a sink connector's task starts. While a sink waits for its server, all its
 * records survive garbage collection. V8 would learn from that to allocate all later records in the old generation, and would then mark the
 * whole heap for every 30,000 records.
 */
export function keepRecordsYoung(): void {
  setFlagsFromString(NO_PRETENURING);
}

/**
 * Runs `work` with the heap flags set to the values that all brokers have in common, and restores them afterwards. V8 accepts its cache of
 * compiled code only under the flags that the cache was saved with. A cache that is loaded and saved inside `work` therefore suits brokers
 * of all sizes.
 */
export function withDefaultGrowth<T>(work: () => T): T {
  const tenured = () => withFlag(PRETENURING, NO_PRETENURING, work);
  const marked = () => (isTuned ? withFlag(LATE_MARKING, EARLY_MARKING, tenured) : tenured());
  return isResizable ? withFlag(DEFAULT_GROWTH, NO_GROWTH, marked) : marked();
}

/**
 * Runs `work` with the V8 flag `flag` set, and afterwards sets `other` again if that was in effect before. It detects the earlier flag from
 * V8's cache tag and not from a variable, because a bundle has its own copy of this module's variables.
 */
function withFlag<T>(flag: string, other: string, work: () => T): T {
  const tag = cachedDataVersionTag();
  setFlagsFromString(flag);
  const wasOther = cachedDataVersionTag() !== tag;
  try {
    return work();
  } finally {
    if (wasOther) setFlagsFromString(other);
  }
}

/**
 * Environment variables for a broker process that uses glibc. Freed message buffers are reused, because fresh memory costs a page fault per
 * 4 KiB. Buffers of 4 MiB or more, and free memory beyond 16 MiB, go back to the system. All threads share one arena.
 */
export const brokerMallocSettings: Readonly<Record<string, string>> = {
  MALLOC_MMAP_THRESHOLD_: '4194304',
  MALLOC_TRIM_THRESHOLD_: '16777216',
  MALLOC_ARENA_MAX: '1',
};

/**
 * The glibc malloc settings for a worker process. They are a broker's, except that buffers from 128 KiB on are allocated with mmap. Such
 * buffers have many different sizes, and would leave holes in glibc's heap.
 */
export const workerMallocSettings: Readonly<Record<string, string>> = { ...brokerMallocSettings, MALLOC_MMAP_THRESHOLD_: '131072' };

/**
 * Sets the V8 heap flags that a running process can change. They are not given on the command line, because there a flag that changes
 * `v8.cachedDataVersionTag()` makes Node recompile its own modules.
 */
export function tuneHeap(): void {
  isTuned = true;
  // This thread's heap has its size by now. The flag would also override the smaller limit of each thread that starts later.
  setFlagsFromString('--max-old-space-size=0');
  setFlagsFromString(LATE_MARKING);
  setFlagsFromString(COLLECT_LATE_WHEN_IDLE);
  if (isResizable) setFlagsFromString(NO_GROWTH);
}
