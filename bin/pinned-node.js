import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

/**
 * Returns the path of the Node 26 that npm installs as a dependency of a clone or of an install from the git URL. Returns undefined if
 * there is none for this platform.
 */
export function pinnedNode() {
  const platform = process.platform === 'win32' ? 'win' : process.platform;
  try {
    const manifest = createRequire(import.meta.url).resolve(`node-${platform}-${process.arch}/package.json`);
    return join(dirname(manifest), 'bin', process.platform === 'win32' ? 'node.exe' : 'node');
  } catch {
    return undefined;
  }
}

/**
 * Returns a sentence that says why the Node at `path` does not run, or undefined if it runs. Its package does not declare that it needs
 * glibc, so npm may also install it on a system with musl. There it fails to start, or, with a compatibility layer, to link.
 */
export function whyNodeDoesNotRun(path) {
  const { status, signal, error, stderr } = spawnSync(path, ['--version'], { encoding: 'utf8' });
  if (status === 0) return undefined;
  const cause = error?.code ?? (stderr.trim().split('\n')[0] || (signal ?? `exit code ${status}`));
  const hint =
    process.platform === 'linux'
      ? ' It needs the library libatomic1, and glibc, which systems with musl, such as Alpine, do not have.'
      : '';
  return `The Node 26 that npm installs with flotilla does not run here (${cause}).${hint}`;
}
