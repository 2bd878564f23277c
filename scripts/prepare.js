/**
 * npm runs this at the end of `npm ci` and `npm install`, on Node 20 or later. A clone runs from its sources, so it needs no build. This
 * script handles two special cases:
 *
 * - npm 10, which comes with Node 20 and 22, installs Node 24 for this platform, but removes its `node` link together with those of the
 *   other platforms. The script restores the link. Otherwise `npm test` would run on the older Node.
 * - To install flotilla from a git URL, npm or pnpm makes its own clone and then packs it. The script turns that clone into the built
 *   package, because Node does not strip types under `node_modules`.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, linkSync, realpathSync, symlinkSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { pinnedNode } from '../bin/pinned-node.js';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const commands = join(root, 'node_modules/.bin');
const node = pinnedNode();

if (node !== undefined && existsSync(commands)) {
  const command = join(commands, basename(node));
  const isThere = existsSync(command) || existsSync(join(commands, 'node.cmd'));
  try {
    // On Windows, not every user may create symbolic links.
    if (!isThere) process.platform === 'win32' ? linkSync(node, command) : symlinkSync(relative(commands, node), command);
  } catch (error) {
    console.error(`Cannot link Node 24 into node_modules/.bin, so npm scripts will run on Node ${process.versions.node}: ${error.message}`);
  }
}
if (isInstallersClone()) {
  if (process.env['npm_config_global'] === 'true') {
    // With --global, npm does not install the build's dependencies (https://github.com/npm/cli/issues/8440).
    console.error('npm --global cannot build a package from a git URL. Install flotilla without --global, or run it with npx and the URL.');
    process.exit(1);
  }
  const { status } = spawnSync(node ?? process.execPath, [join(root, 'scripts/installable.ts')], { stdio: 'inherit' });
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
