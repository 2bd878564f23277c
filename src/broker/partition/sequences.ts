/** Arithmetic on the sequences of idempotent producers, which wrap from 2^31 - 1 to 0. */
const SEQUENCE_MASK = 0x7fff_ffff;

/** The sequence `count` steps after `sequence`. */
export function sequenceAfter(sequence: number, count: number): number {
  return (sequence + count) & SEQUENCE_MASK;
}

/** Whether sequence `a` comes before `b`, on a circle of 2^31. */
export function isBefore(a: number, b: number): boolean {
  const distance = (b - a) & SEQUENCE_MASK;
  return distance !== 0 && distance < 2 ** 30;
}
