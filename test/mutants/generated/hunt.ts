/** Finds out which mutations the tests notice. Quick tests run first, and each mutation runs only until a test fails. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Tree } from '../tree.ts';
import type { Mutated, Mutation } from './mutations.ts';
import { fileOf, type Line, type Reach, run, type Try } from './round.ts';

export type Verdict =
  | { readonly kind: 'noticed'; readonly test: string; readonly how: string }
  | { readonly kind: 'survived' }
  /** No test runs this piece of code. */
  | { readonly kind: 'unreached' }
  /** Time ran out before the mutation was judged. */
  | { readonly kind: 'open' };

/** Tests run in classes of increasing duration, so that few mutations are left for the slow ones. */
const CLASSES_MS = [50, 500, 5000, Number.POSITIVE_INFINITY];
/** A mutation that runs in its own process gets only the tests up to this duration. */
const ALONE_MS = 2000;

export interface HuntOptions {
  /** Test files, relative to the repository root. */
  readonly files: readonly string[];
  readonly stop: AbortSignal;
  readonly progress: (line: string) => void;
}

export class MutationHunt {
  readonly #verdicts = new Map<string, Verdict>();
  readonly #tried = new Set<string>();
  /** Mutations that were reached while files were loading, or between tests. */
  readonly #loaded = new Set<string>();
  /** Mutations with an uncertain verdict, because a failure may have come from them or from an earlier mutation. */
  readonly #doubted = new Set<string>();
  readonly #options: HuntOptions;
  readonly #tree = new Tree();
  #tests: Record<string, Reach> = {};

  constructor(options: HuntOptions) {
    this.#options = options;
  }

  /** @returns a verdict for each of `chosen`, by its id. */
  async run(mutated: Mutated, chosen: readonly Mutation[]): Promise<ReadonlyMap<string, Verdict>> {
    const ids = new Set(chosen.map(({ id }) => id));
    for (const file of new Set(chosen.map(({ file }) => file))) writeFileSync(join(this.#tree.path, file), mutated.text(file, ids));
    try {
      await this.#reach(chosen);
      for (const [at, maxMs] of CLASSES_MS.entries()) await this.#hunt(CLASSES_MS[at - 1] ?? -1, maxMs);
      // A mutation that has not run against all its tests could still be noticed.
      if (this.#options.stop.aborted)
        for (const [id, { kind }] of this.#verdicts) if (kind === 'survived') this.#verdicts.set(id, { kind: 'open' });
      for (const mutation of chosen) if (this.#needsProcess(mutation.id)) await this.#runAlone(mutation);
    } finally {
      this.#tree.remove();
    }
    return this.#verdicts;
  }

  async #reach(chosen: readonly Mutation[]): Promise<void> {
    const { files, stop, progress } = this.#options;
    for (const { id } of chosen) this.#verdicts.set(id, { kind: 'unreached' });
    if (files.length === 0) return;
    const { lines, passed, output } = await run(this.#tree.path, { kind: 'reach', tests: {}, files }, stop);
    if (!passed && !stop.aborted) throw new Error(`The tests fail without any mutation:\n${output.slice(-4000)}`);
    for (const line of lines) {
      if ('hits' in line) this.#tests[line.test] = line;
      if ('loaded' in line) for (const id of line.loaded) this.#loaded.add(id);
    }
    const reached = new Set([...Object.values(this.#tests).flatMap(({ hits }) => Object.keys(hits)), ...this.#loaded]);
    for (const { id } of chosen) this.#verdicts.set(id, { kind: stop.aborted ? 'open' : reached.has(id) ? 'survived' : 'unreached' });
    progress(`${Object.keys(this.#tests).length} tests reach ${reached.size} of ${chosen.length} mutations`);
  }

  /** Runs the tests that take more than `aboveMs` and at most `maxMs`. If a mutation ends the process, continues in a new one. */
  async #hunt(aboveMs: number, maxMs: number): Promise<void> {
    const { stop, progress } = this.#options;
    for (;;) {
      const tests = this.#left(aboveMs, maxMs);
      const files = [...new Set(Object.keys(tests).map(fileOf))];
      if (files.length === 0 || stop.aborted) break;
      const { lines, output } = await run(this.#tree.path, { kind: 'hunt', tests, files }, stop);
      const last = this.#take(lines);
      if (stop.aborted) break;
      if (last !== undefined) this.#verdicts.set(last.tries, { kind: 'noticed', test: last.test, how: 'the process hangs or ends' });
      else if (!lines.some((line) => 'tries' in line))
        throw new Error(`These tests did not run a second time: ${files.join(', ')}\n${output.slice(-2000)}`);
    }
    const alive = [...this.#verdicts.values()].filter(({ kind }) => kind === 'survived').length;
    progress(`after tests of ${maxMs === Number.POSITIVE_INFINITY ? 'any length' : `up to ${maxMs} ms`}: ${alive} left`);
  }

  /** The remaining work: each test with the surviving mutations that it reaches and has not tried yet. */
  #left(aboveMs: number, maxMs: number): Record<string, Reach> {
    const tests: Record<string, Reach> = {};
    for (const [name, { ms, hits }] of Object.entries(this.#tests)) {
      if (ms <= aboveMs || ms > maxMs) continue;
      const left = Object.entries(hits).filter(([id]) => this.#verdicts.get(id)?.kind === 'survived' && !this.#tried.has(`${id} ${name}`));
      if (left.length > 0) tests[name] = { ms, hits: Object.fromEntries(left) };
    }
    return tests;
  }

  /** Records the results. @returns the last attempt if it has no result, which means that it ended the process. */
  #take(lines: readonly Line[]): Try | undefined {
    let open: Try | undefined;
    for (const line of lines) {
      if ('tries' in line) {
        // Vitest could not print the failure of the previous attempt.
        if (open !== undefined) this.#verdicts.set(open.tries, { kind: 'noticed', test: open.test, how: 'the test fails' });
        this.#tried.add(`${line.tries} ${line.test}`);
        open = line;
      }
      if ('noticed' in line) this.#verdicts.set(line.noticed, { kind: 'noticed', test: line.test, how: line.how });
      if ('doubtful' in line) this.#doubted.add(line.doubtful);
      if ('done' in line) open = undefined;
    }
    return open;
  }

  #needsProcess(id: string): boolean {
    return this.#doubted.has(id) || (this.#loaded.has(id) && this.#verdicts.get(id)?.kind === 'survived');
  }

  /** Runs a mutation in its own process, which gives a reliable verdict. */
  async #runAlone(mutation: Mutation): Promise<void> {
    const { files, stop } = this.#options;
    if (stop.aborted) return void this.#verdicts.set(mutation.id, { kind: 'open' });
    const tests = Object.fromEntries(Object.entries(this.#tests).filter(([, { ms }]) => ms <= ALONE_MS));
    const { passed } = await run(this.#tree.path, { kind: 'alone', tests, files, mutation }, stop);
    if (stop.aborted) this.#verdicts.set(mutation.id, { kind: 'open' });
    else this.#verdicts.set(mutation.id, passed ? { kind: 'survived' } : { kind: 'noticed', test: '', how: 'in a process of its own' });
  }
}
