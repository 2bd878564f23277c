/**
 * Matches a pattern by backtracking, as Java does, since RE2 has no lookaround. It never tries a branch again where that branch has failed,
 * so `(a+)+b` takes linear time. Lookaround and backreferences can take longer, and a limit on the steps ends those.
 */
import type { Node, Syntax } from './pattern-syntax.ts';

const MAX_INSTRUCTIONS = 100_000;
const MAX_STEPS = 2_000_000;

export class TooManySteps extends Error {}

/** Tries `first`, and then `second`. */
type Fork = { readonly kind: 'fork'; first: number; second: number };
type Jump = { readonly kind: 'jump'; to: number };
/** Leaves a loop if its round began where it ended. */
type Leave = { readonly kind: 'leave'; readonly slot: number; to: number };
/** Its body follows it, up to an `accept`. */
type Inner = { readonly kind: 'atomic' | 'ahead' | 'behind'; readonly isNegated: boolean; to: number };
type Instruction =
  | Extract<Node, { kind: 'character' | 'place' | 'reference' }>
  | Fork
  | Jump
  | Leave
  | Inner
  | { readonly kind: 'mark'; readonly slot: number }
  /** Ends a group that began at the position in `slot`. */
  | { readonly kind: 'capture'; readonly group: number; readonly slot: number }
  | { readonly kind: 'accept' };

export class Program {
  readonly code: Instruction[] = [];
  /** Each slot holds a position. The first are the start and the end of each group. */
  slots: number;
  hasReferences = false;

  /** @throws SyntaxError if the repeats make it too large */
  constructor({ tree, groups }: Syntax) {
    this.slots = 2 * (groups + 1);
    this.#compile({ kind: 'group', group: 0, body: tree });
    this.#add({ kind: 'accept' });
  }

  /**
   * Matches from the start of a text of code points. Returns the start and the end of each group, or undefined if there is no match.
   * @throws TooManySteps
   */
  match(text: readonly number[], isWhole: boolean): Int32Array | undefined {
    const search = new Search(this, text);
    return search.run(0, 0, isWhole ? text.length : undefined) < 0 ? undefined : search.slots;
  }

  #add<Added extends Instruction>(instruction: Added): Added {
    if (this.code.push(instruction) > MAX_INSTRUCTIONS) throw new SyntaxError('It is too large once its repeats are written out.');
    return instruction;
  }

  #compile(node: Node): void {
    switch (node.kind) {
      case 'character':
      case 'place':
      case 'reference':
        this.hasReferences ||= node.kind === 'reference';
        this.#add(node);
        break;
      case 'sequence':
        for (const part of node.parts) this.#compile(part);
        break;
      case 'choice':
        this.#choice(node.parts);
        break;
      case 'group': {
        const { slot } = this.#add({ kind: 'mark', slot: this.slots++ });
        this.#compile(node.body);
        this.#add({ kind: 'capture', group: node.group, slot });
        break;
      }
      case 'repeat':
        this.#repeat(node);
        break;
      default: {
        const inner = this.#add<Inner>({ kind: node.kind, isNegated: node.isNegated, to: 0 });
        this.#compile(node.body);
        this.#add({ kind: 'accept' });
        inner.to = this.code.length;
      }
    }
  }

  #choice(parts: readonly Node[]): void {
    const exits = parts.map((part, at) => {
      const fork = at === parts.length - 1 ? undefined : this.#add<Fork>({ kind: 'fork', first: this.code.length + 1, second: 0 });
      this.#compile(part);
      const exit = this.#add<Jump>({ kind: 'jump', to: 0 });
      if (fork !== undefined) fork.second = this.code.length;
      return exit;
    });
    for (const exit of exits) exit.to = this.code.length;
  }

  #repeat({ min, max, isLazy, body }: Extract<Node, { kind: 'repeat' }>): void {
    const isEndless = max === Number.POSITIVE_INFINITY;
    const slot = this.slots++;
    const forks: Fork[] = [];
    const leaves: Leave[] = [];
    if (max === 0) this.#add({ kind: 'jump', to: this.code.length + 1 });
    for (let round = 0; round < (isEndless ? min + 1 : max); round++) {
      const start = this.code.length;
      if (round >= min) forks.push(this.#add<Fork>({ kind: 'fork', first: start + 1, second: start + 1 }));
      if (body.kind !== 'character') this.#add({ kind: 'mark', slot });
      this.#compile(body);
      if (body.kind !== 'character') leaves.push(this.#add<Leave>({ kind: 'leave', slot, to: 0 }));
      if (isEndless && round === min) this.#add({ kind: 'jump', to: start });
    }
    for (const fork of forks) fork[isLazy ? 'first' : 'second'] = this.code.length;
    for (const leave of leaves) leave.to = this.code.length;
  }
}

class Search {
  readonly slots: Int32Array;
  readonly #program: Program;
  readonly #text: readonly number[];
  /** Pairs of an earlier value and its slot. */
  readonly #undo: number[] = [];
  #steps = 0;

  constructor(program: Program, text: readonly number[]) {
    this.#program = program;
    this.#text = text;
    this.slots = new Int32Array(program.slots).fill(-1);
  }

  /** Returns where the match ends, or -1. With `end`, it must end there. */
  run(entry: number, start: number, end: number | undefined): number {
    const { code, hasReferences } = this.#program;
    const undone = this.#undo.length;
    /** Triples of a fork, its position, and the length of the undo list. */
    const open: number[] = [];
    /** The forks, with their positions, whose first branch has failed. With a backreference, failure also depends on the groups. */
    let failed: Set<number> | undefined;
    for (let next = entry, at = start; ; ) {
      if (++this.#steps > MAX_STEPS) throw new TooManySteps();
      const instruction = code[next++] as Instruction;
      if (instruction.kind === 'fork') {
        const hasFailed = failed?.has(at * code.length + next - 1);
        if (!hasFailed) open.push(next - 1, at, this.#undo.length);
        next = hasFailed ? instruction.second : instruction.first;
      } else if (instruction.kind === 'accept') {
        if (end === undefined || at === end) return at;
        at = -1;
      } else if (instruction.kind === 'jump' || (instruction.kind === 'leave' && this.slots[instruction.slot] === at)) {
        next = instruction.to;
      } else if ('isNegated' in instruction) {
        at = this.#inner(instruction, next, at);
        next = instruction.to;
      } else at = this.#step(instruction, at);
      if (at >= 0) continue;
      this.#undoTo(open.pop() ?? undone);
      if (open.length === 0) return -1;
      at = open.pop() as number;
      const fork = open.pop() as number;
      if (!hasReferences) failed = (failed ?? new Set<number>()).add(at * code.length + fork);
      next = (code[fork] as Fork).second;
    }
  }

  /** Returns the next position, or -1. */
  #step(instruction: Instruction, at: number): number {
    const text = this.#text;
    switch (instruction.kind) {
      case 'character':
        this.#steps += instruction.cost - 1;
        return at < text.length && instruction.test(text[at] as number) ? at + 1 : -1;
      case 'place':
        return instruction.test(text, at) ? at : -1;
      case 'reference': {
        const [from = -1, to = -1] = this.slots.subarray(2 * instruction.group, 2 * instruction.group + 2);
        this.#steps += to - from;
        return from >= 0 && text.slice(from, to).every((code, offset) => text[at + offset] === code) ? at + to - from : -1;
      }
      case 'mark':
        this.#set(instruction.slot, at);
        return at;
      case 'capture':
        this.#set(2 * instruction.group, this.slots[instruction.slot] as number);
        this.#set(2 * instruction.group + 1, at);
        return at;
      default:
        return at;
    }
  }

  #inner({ kind, isNegated }: Inner, entry: number, at: number): number {
    if (kind === 'atomic') return this.run(entry, at, undefined);
    let isFound = kind === 'ahead' && this.run(entry, at, undefined) >= 0;
    for (let start = at; kind === 'behind' && start >= 0 && !isFound; start--) isFound = this.run(entry, start, at) >= 0;
    return isFound === isNegated ? -1 : at;
  }

  #set(slot: number, at: number): void {
    this.#undo.push(this.slots[slot] as number, slot);
    this.slots[slot] = at;
  }

  #undoTo(length: number): void {
    while (this.#undo.length > length) this.slots[this.#undo.pop() as number] = this.#undo.pop() as number;
  }
}
