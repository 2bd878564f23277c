/**
 * The release that is upgraded from, as a directory of its own. It comes out of the repository by its commit, so a clone that has no such history fetches that one
 * commit; where that can't be done, the test fails, for an upgrade that nobody tried is no upgrade.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/**
 * The last commit at feature level 7: the newest from which there is a way to here, and back until level 8 is finalized. To be moved on with the feature level, to
 * the last commit before it; the node_modules of today must do for it.
 */
export const BASE = '36dbfcc393aa58f25df2f1df4a1d82c359aa9825';
/** Its feature level. */
export const BASE_LEVEL = 7;

const root = fileURLToPath(new URL('../../', import.meta.url));

/** What a broker, a client and the command line are made of. */
const PARTS = ['bin', 'src', 'package.json'];

/** The sources of a commit, below `directory`, with this tree's node_modules. */
export function checkOut(revision: string, directory: string): string {
  const commit = find(revision);
  mkdirSync(directory, { recursive: true });
  // An index of its own: that of the repository is a person's.
  const env = { ...process.env, GIT_INDEX_FILE: join(directory, 'index') };
  git(['read-tree', commit], env);
  git(['checkout-index', '--all', `--prefix=${directory}/`], env);
  const missing = PARTS.filter((part) => !existsSync(join(directory, part)));
  if (missing.length > 0) throw new Error(`${revision} has no ${missing.join(', ')}`);
  symlinkSync(join(root, 'node_modules'), join(directory, 'node_modules'), 'dir');
  return directory;
}

function find(revision: string): string {
  const known = resolved(revision);
  if (known !== undefined) return known;
  try {
    git(['fetch', '--quiet', '--depth=1', 'origin', revision]);
    return git(['rev-parse', 'FETCH_HEAD']);
  } catch (error) {
    throw new Error(
      `the revision to upgrade from, ${revision}, is not in this clone and can't be fetched: git fetch --unshallow, or name one with --base`,
      { cause: error },
    );
  }
}

function resolved(revision: string): string | undefined {
  try {
    return git(['rev-parse', '--verify', '--quiet', `${revision}^{commit}`]);
  } catch {
    return undefined;
  }
}

function git(args: readonly string[], env = process.env): string {
  return execFileSync('git', args, { cwd: root, env, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] }).trim();
}
