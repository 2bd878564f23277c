/** The published releases, and their sources from git. */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

export interface Release {
  /** The full hash, because a shallow clone cannot fetch a short one. */
  readonly commit: string;
  /** The feature level at which it forms a cluster. */
  readonly level: number;
}

/** The release from which a rolling upgrade starts. */
export const PREVIOUS_RELEASE: Release = { commit: 'a01e9643c4e159619361289d72900b0bb44426c7', level: 17 };

export const RELEASES: readonly Release[] = [
  { commit: 'd0a357768f9d967fd1f10f7f7f4d837d14227b9f', level: 3 },
  { commit: 'c576a3ee4129d2a20b0ae98a9ada368060d87a01', level: 8 },
  { commit: '90637509a02c2ad2eef41aefdafd4d8fc9aa0a11', level: 12 },
  { commit: 'de0384055168501c7aed0303cdfe9e0881440eee', level: 16 },
  PREVIOUS_RELEASE,
];

/** The sources of the release under test. */
export const CURRENT_SOURCES = fileURLToPath(new URL('../../', import.meta.url));

export function releaseAt(level: number): Release {
  const release = RELEASES.find((each) => each.level === level);
  if (release === undefined) throw new Error(`No release has level ${level}. The levels are ${RELEASES.map((each) => each.level)}.`);
  return release;
}

/** Imports a module of a release. */
export function importFrom(sources: string, path: string) {
  return import(pathToFileURL(join(sources, path)).href);
}

/** Writes a commit's files into `directory`. A clone that lacks the commit fetches it. @throws Error if that fails */
export function checkOut(commit: string, directory: string): string {
  fetchIfMissing(commit);
  mkdirSync(directory, { recursive: true });
  // Use a separate index, so that the developer's index is not changed.
  const env = { ...process.env, GIT_INDEX_FILE: join(directory, 'index') };
  git(['read-tree', commit], env);
  git(['checkout-index', '--all', `--prefix=${directory}/`], env);
  return directory;
}

function fetchIfMissing(commit: string): void {
  if (hasCommit(commit)) return;
  try {
    git(['fetch', '--quiet', '--depth=1', 'origin', commit]);
  } catch (error) {
    throw new Error(`The commit ${commit} is not in this clone and cannot be fetched. Run git fetch --unshallow.`, { cause: error });
  }
}

function hasCommit(commit: string): boolean {
  try {
    git(['cat-file', '-e', `${commit}^{commit}`]);
    return true;
  } catch {
    return false;
  }
}

function git(args: readonly string[], env = process.env): void {
  execFileSync('git', args, { cwd: CURRENT_SOURCES, env, stdio: ['ignore', 'pipe', 'pipe'] });
}
