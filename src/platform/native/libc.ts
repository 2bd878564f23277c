/**
 * The calls of the C library that Node lacks, through `node:ffi`. Each only saves memory or CPU time, so it does nothing where the library
 * lacks it, or where Node has no `node:ffi` or forbids it.
 */
import { pageAligned } from '../../base/bytes.ts';
import { withoutWarnings } from '../process/warnings.ts';

const SIGNATURES = {
  malloc_trim: { arguments: ['uint64'], return: 'int32' },
  madvise: { arguments: ['pointer', 'uint64', 'int32'], return: 'int32' },
} as const;

const HUGE_PAGE_BYTES = 2 << 20;
const MADV_HUGEPAGE = 14;

let library: ReturnType<typeof load> | 'missing' | undefined;

function load() {
  const ffi = process.getBuiltinModule('node:ffi');
  return { ...ffi.dlopen(null, SIGNATURES).functions, addressOf: ffi.getRawPointer };
}

function libc(): ReturnType<typeof load> | undefined {
  try {
    library ??= withoutWarnings(load);
  } catch {
    library = 'missing';
  }
  return library === 'missing' ? undefined : library;
}

/**
 * Returns the free pages of glibc's heap to the system. By itself, glibc returns only those at the heap's end, so one small allocation
 * there keeps tens of megabytes of freed buffers resident.
 */
export function trimNativeHeap(): void {
  libc()?.malloc_trim(0n);
}

/**
 * Returns a buffer that starts on a page, and asks the kernel to back it with pages of 2 MiB. A direct write pins each page of its buffer,
 * so it costs less with few large ones.
 */
export function hugePageBuffer(length: number): Uint8Array {
  const calls = libc();
  if (calls === undefined) return pageAligned(length);
  const whole = pageAligned(length + HUGE_PAGE_BYTES);
  const address = calls.addressOf(whole);
  const skipped = -address & BigInt(HUGE_PAGE_BYTES - 1);
  calls.madvise(address + skipped, BigInt(length), MADV_HUGEPAGE);
  return whole.subarray(Number(skipped), Number(skipped) + length);
}
