/** Offsets, both ends in it. */
export interface OffsetRange {
  readonly first: number;
  readonly last: number;
}

/** As many ranges as one commit may state. Those beyond are forgotten: their records come again after a restart. */
export const MAX_RANGES = 1_000;

/**
 * Which records of one partition are done, in whatever order they were. Kept is only what was handed out and is not done, so it takes as much memory as there is
 * work in hand; everything else below the position is done, or was never there (markers, compacted records).
 */
export class Acknowledgements {
  /** First to last offset of what is in hand, in the order it was handed out, which is ascending. */
  readonly #open = new Map<number, number>();
  /** Of those in hand, how many nobody works on: they wait for their turn, or to be tried again. */
  waiting = 0;
  /** Done out of order in an earlier life, above the offset it was committed with: not to be handed out again. Ascending. */
  #earlier: readonly OffsetRange[];

  constructor(earlier: readonly OffsetRange[] = []) {
    this.#earlier = earlier;
  }

  /** Records, or batches, in hand. */
  get count(): number {
    return this.#open.size;
  }

  /** Whether all of this was done in an earlier life. Asked in ascending order. */
  isDone(first: number, last = first): boolean {
    while (this.#earlier[0] && this.#earlier[0].last < first) this.#earlier = this.#earlier.slice(1);
    const range = this.#earlier[0];
    return range !== undefined && range.first <= first && last <= range.last;
  }

  handOut(first: number, last = first): void {
    this.#open.set(first, last);
  }

  /** False: it was done before, or never handed out. */
  acknowledge(first: number): boolean {
    return this.#open.delete(first);
  }

  /** A copy in which these are done too. */
  after(firsts: ReadonlySet<number>): Acknowledgements {
    const copy = new Acknowledgements(this.#earlier);
    for (const [first, last] of this.#open) if (!firsts.has(first)) copy.handOut(first, last);
    return copy;
  }

  /** The offset to commit: all below it are done. @param position the next offset to hand out */
  committable(position: number): number {
    for (const first of this.#open.keys()) return first;
    const earlier = this.#earlier.find(({ last }) => last >= position);
    return earlier !== undefined && earlier.first <= position ? earlier.last + 1 : position;
  }

  /** What is done above {@link committable}: ascending, apart from each other, at most {@link MAX_RANGES}. */
  ranges(position: number): OffsetRange[] {
    const ranges: OffsetRange[] = [];
    let next = -1;
    const add = (first: number, last: number) => {
      const before = ranges.at(-1);
      if (before && before.last + 1 === first) ranges[ranges.length - 1] = { first: before.first, last };
      else if (last >= first) ranges.push({ first, last });
    };
    for (const [first, last] of this.#open) {
      if (next >= 0) add(next, first - 1);
      next = last + 1;
      if (ranges.length >= MAX_RANGES) return ranges;
    }
    if (next >= 0) add(next, position - 1);
    const above = next >= 0 ? position : this.committable(position);
    for (const { first, last } of this.#earlier) {
      if (last >= above && ranges.length < MAX_RANGES) add(Math.max(first, above), last);
    }
    return ranges;
  }
}
