/**
 * Checks out the release to upgrade from into its own directory. A clone that lacks the commit fetches only that commit. If the fetch
 * fails, the test fails instead of being skipped, so that an untested upgrade cannot pass.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { FEATURE_LEVEL } from '../../src/metadata/feature-levels.ts';

/** For each earlier feature level, the last commit before the level rose. It must work with the current node_modules. */
export const BASES: ReadonlyMap<number, string> = new Map([
  // Its brokers do not number their Raft frames, so the upgrade also mixes both kinds of lanes.
  [9, 'ba718760d102b0c6dbdee37f0be1b46036daa154'],
  [10, '0ee13786dfb4cb10152fe68bb5dc61697cbb1a5a'],
  [11, 'f7e1cba66d29f87a010b2ec13707abf57b8589ca'],
  [12, '892765b6d0d6ce55640eaf6e21dce01477a18250'],
  [13, '114c29bb6cd8956a78c063ef0a109e35b74330d0'],
  [14, '94ad58a017f7802a2de413aa63410752801f7658'],
  [15, '5ffbcf05642d3e2159dbbbba1b697caf27741a29'],
  [16, 'de0384055168501c7aed0303cdfe9e0881440eee'],
  [17, 'a01e9643c4e159619361289d72900b0bb44426c7'],
]);
/** CI upgrades from this level. */
export const PREVIOUS_LEVEL = FEATURE_LEVEL - 1;
/** The long tier upgrades from these. */
export const OLDER_LEVELS: readonly number[] = [...BASES.keys()].filter((level) => level < PREVIOUS_LEVEL);

const root = fileURLToPath(new URL('../../', import.meta.url));

/** The files that a broker, a client and the CLI need. */
const PARTS = ['bin', 'src', 'package.json'];

/** Checks out a commit into `directory`, and links this tree's node_modules. */
export function checkOut(revision: string, directory: string): string {
  const commit = find(revision);
  mkdirSync(directory, { recursive: true });
  // Use a separate index, so that the developer's index is not changed.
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
      `The revision to upgrade from, ${revision}, is not in this clone and cannot be fetched. Run git fetch --unshallow, or give another with --base.`,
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
