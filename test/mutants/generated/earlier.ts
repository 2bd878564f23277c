/**
 * Caches the verdicts of earlier runs, so that the next run checks only what changed. A mutation stays noticed while its file and the test
 * that noticed it are unchanged. It stays unnoticed while its file and all tests are unchanged. The cache is in node_modules, so it is
 * never committed.
 */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from '../../../scripts/repository.ts';
import type { Verdict } from './hunt.ts';
import { hashOf, type Mutation } from './mutations.ts';
import { fileOf } from './round.ts';

const FILE = join(root, 'node_modules/.cache/flotilla/mutations.json');

interface Entry {
  readonly verdict: Verdict;
  /** Hashes of the mutation's file, and of the tests that the verdict depends on. */
  readonly source: string;
  readonly tests: string;
}

export class EarlierVerdicts {
  readonly #entries: Map<string, Entry>;
  readonly #hashes = new Map<string, string>();
  readonly #testFiles: readonly string[];

  constructor(testFiles: readonly string[]) {
    this.#testFiles = testFiles;
    // Hash the tests now, because they may be edited during the run.
    for (const file of testFiles) this.#hashOfFile(file);
    let text = '{}';
    try {
      text = readFileSync(FILE, 'utf8');
    } catch {
      // There is no cache yet.
    }
    this.#entries = new Map(Object.entries(JSON.parse(text) as Record<string, Entry>));
  }

  of(mutation: Mutation): Verdict | undefined {
    const entry = this.#entries.get(mutation.name);
    if (entry === undefined || entry.source !== this.#hashOfFile(mutation.file)) return undefined;
    return entry.tests === this.#testsOf(entry.verdict) ? entry.verdict : undefined;
  }

  keep(mutation: Mutation, verdict: Verdict): void {
    if (verdict.kind === 'open') return;
    this.#entries.set(mutation.name, { verdict, source: this.#hashOfFile(mutation.file), tests: this.#testsOf(verdict) });
  }

  save(): void {
    mkdirSync(dirname(FILE), { recursive: true });
    const unfinished = `${FILE}.${process.pid}`;
    writeFileSync(unfinished, JSON.stringify(Object.fromEntries(this.#entries)));
    renameSync(unfinished, FILE);
  }

  #testsOf(verdict: Verdict): string {
    if (verdict.kind === 'noticed' && verdict.test !== '') return this.#hashOfFile(fileOf(verdict.test));
    return hashOf(this.#testFiles.map((file) => this.#hashOfFile(file)).join());
  }

  #hashOfFile(file: string): string {
    let hash = this.#hashes.get(file);
    if (hash === undefined) {
      try {
        hash = hashOf(readFileSync(join(root, file), 'utf8'));
      } catch {
        hash = 'gone';
      }
      this.#hashes.set(file, hash);
    }
    return hash;
  }
}
