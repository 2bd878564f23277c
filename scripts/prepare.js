/**
 * npm runs this at the end of `npm ci` and `npm install`, on Node 20 or later. A clone runs from its sources, so it needs no build. This
 * script handles three special cases:
 *
 * - npm 10, which comes with Node 20 and 22, installs Node 26 for this platform, but removes its `node` link together with those of the
 *   other platforms. The script restores the link. Otherwise `npm test` would run on the older Node.
 * - That Node needs glibc. The lock file says so, but an npm that ignores this also installs it on Alpine. The script then removes the
 *   link, and uses the system's Node.
 * - To install flotilla from a git URL, npm or pnpm makes its own clone and then packs it. The script turns that clone into the built
 *   package, because Node does not strip types under `node_modules`.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, linkSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { pinnedNode, whyNodeDoesNotRun } from '../bin/pinned-node.js';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const commands = join(root, 'node_modules/.bin');
const pinned = pinnedNode();
const failure = pinned === undefined ? undefined : whyNodeDoesNotRun(pinned);
/** The pinned Node, if there is one and it runs. */
const node = failure === undefined ? pinned : undefined;

if (node !== undefined) restoreLink(node);
if (failure !== undefined) {
  rmSync(join(commands, basename(pinned)), { force: true });
  console.error(`${failure} Scripts will run on Node ${process.versions.node}.`);
}
if (node === undefined && Number.parseInt(process.versions.node, 10) < 26) {
  console.error(
    `flotilla's sources need Node 26 or newer, and this is Node ${process.versions.node} (${process.execPath}). npm has installed no Node that runs on this system. Install a newer Node, and try again.`,
  );
  if (isInstallersClone()) process.exit(1);
}
// npm runs this script twice, because the development dependency `flotilla` links to this folder.
const isBuilt = existsSync(join(root, 'cli/main.js'));
if (isInstallersClone() && !isBuilt) buildPackage(node ?? process.execPath);

function restoreLink(target) {
  const command = join(commands, basename(target));
  if (!existsSync(commands) || existsSync(command) || existsSync(join(commands, 'node.cmd'))) return;
  try {
    // On Windows, not every user may create symbolic links.
    if (process.platform === 'win32') linkSync(target, command);
    else symlinkSync(relative(commands, target), command);
  } catch (error) {
    console.error(`Cannot link Node 26 into node_modules/.bin, so npm scripts will run on Node ${process.versions.node}: ${error.message}`);
  }
}

function buildPackage(runtime) {
  if (process.env['npm_config_global'] === 'true') {
    // With --global, npm does not install the build's dependencies (https://github.com/npm/cli/issues/8440).
    console.error('npm --global cannot build a package from a git URL. Install flotilla without --global, or run it with npx and the URL.');
    process.exit(1);
  }
  const { status, signal, error } = spawnSync(runtime, [join(root, 'scripts/installable.ts')], { stdio: 'inherit' });
  if (status === null) console.error(`The build of flotilla did not finish on ${runtime}: ${error?.message ?? signal}`);
  process.exitCode = status ?? 1;
}

/**
 * package.json may change only in such a clone, but `prepare` also runs in a developer's own. If a later npm or pnpm renames these
 * variables, `npm run check -- package` fails with it.
 */
function isInstallersClone() {
  const { _PACOTE_NO_PREPARE_, PNPM_SCRIPT_SRC_DIR = '', npm_command, npm_execpath = '' } = process.env;
  // npm sets this only there (pacote's lib/git.js, since npm 7).
  if (_PACOTE_NO_PREPARE_ !== undefined) return true;
  // pnpm sees package-lock.json, and so runs `npm install` as a script of this folder. None of our own scripts does that.
  const isScriptOfPnpm = existsSync(PNPM_SCRIPT_SRC_DIR) && realpathSync(PNPM_SCRIPT_SRC_DIR) === root;
  return isScriptOfPnpm && npm_command === 'install' && basename(npm_execpath) === 'npm-cli.js';
}
