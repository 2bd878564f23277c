/**
 * Returns a broker's spare memory to the system once a load has ended. V8 collects only when something is allocated, and a broker keeps its
 * optimized code through short pauses (heap.ts). Without this module, an idle broker would stay as large as its last load made it.
 */
import { getHeapStatistics } from 'node:v8';
import { trimNativeHeap } from '../native/libc.ts';
import { collect, shrinkHeap } from './query-heap.ts';

export const SAMPLE_INTERVAL_MS = 10_000;
/** A broker is idle while it uses less than this share of one core. */
export const IDLE_CPU_SHARE = 0.1;
/** The heap shrinks only after this long, because that discards optimized code, and the next load is slower until it is compiled again. */
export const SHRINK_AFTER_MS = 180_000;
/** The heap shrinks again only once the process has grown by this factor, so that a broker with a trickle of requests is rarely paused. */
export const MIN_GROWTH = 1.1;
/** A larger heap is not shrunk. Collecting it could pause the broker for so long that its peers start elections. */
export const MAX_HEAP_BYTES = 128 << 20;
/** After a start, the heap is collected if its buffers take more than this. */
const MAX_STARTUP_BUFFER_BYTES = 64 << 20;

/** What {@link IdleHeap} reads from the process and does to it. */
export interface ProcessMemory {
  /** The CPU time of all threads since the start. */
  cpuMs(): number;
  residentBytes(): number;
  usedHeapBytes(): number;
  /** Collects all garbage, compacts the heap, and returns the young generation to its minimum size. */
  shrink(): void;
  /** Returns the memory of freed buffers to the system. */
  trim(): void;
}

const thisProcess: ProcessMemory = {
  cpuMs() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
  residentBytes: () => process.memoryUsage.rss(),
  usedHeapBytes: () => getHeapStatistics().used_heap_size,
  shrink: shrinkHeap,
  trim: trimNativeHeap,
};

/**
 * Shrinks the heap when the process has been idle for {@link SHRINK_AFTER_MS}, unless it has hardly grown since the last time. The next
 * sample trims the native heap, because V8 frees the collected buffers on another thread, after the collection.
 */
export class IdleHeap {
  readonly #memory: ProcessMemory;
  #lastCpuMs: number;
  #idleMs = 0;
  /** The smallest resident size since the last shrink. Before the first it is 0, because a load may have begun before any sample. */
  #smallestBytes = 0;
  #isTrimDue = false;

  constructor(memory = thisProcess) {
    this.#memory = memory;
    this.#lastCpuMs = memory.cpuMs();
  }

  /** Call it every {@link SAMPLE_INTERVAL_MS}. */
  sample(): void {
    if (this.#isTrimDue) this.#memory.trim();
    this.#isTrimDue = false;
    const cpuMs = this.#memory.cpuMs();
    const isIdle = cpuMs - this.#lastCpuMs < IDLE_CPU_SHARE * SAMPLE_INTERVAL_MS;
    this.#lastCpuMs = cpuMs;
    this.#idleMs = isIdle ? this.#idleMs + SAMPLE_INTERVAL_MS : 0;
    // The system gets freed memory a little after a collection, so the size after a shrink is the smallest that was seen since.
    const residentBytes = this.#memory.residentBytes();
    this.#smallestBytes = Math.min(this.#smallestBytes, residentBytes);
    if (this.#idleMs < SHRINK_AFTER_MS || residentBytes < MIN_GROWTH * this.#smallestBytes) return;
    if (this.#memory.usedHeapBytes() <= MAX_HEAP_BYTES) this.#memory.shrink();
    this.#isTrimDue = true;
    this.#smallestBytes = residentBytes;
    this.#idleMs = 0;
  }
}

/**
 * Frees the buffers into which the start has read the write-ahead log, and from then on shrinks the heap when the broker is idle. Call it
 * once, shortly after the broker is ready. It does not keep the process alive.
 */
export function releaseSpareMemory(): void {
  const statistics = getHeapStatistics();
  if (statistics.external_memory > MAX_STARTUP_BUFFER_BYTES && statistics.used_heap_size <= MAX_HEAP_BYTES) collect({ type: 'major' });
  const heap = new IdleHeap();
  setInterval(() => heap.sample(), SAMPLE_INTERVAL_MS).unref();
}
