/**
 * npm runs this at the end of `npm ci` and `npm install`. A clone runs from its sources, so it needs only a Node that is new enough.
 *
 * To install flotilla from a git URL, npm or pnpm makes its own clone and then packs it. This script turns that clone into the built
 * package, because Node does not strip types under `node_modules`.
 */
import '../bin/check-node.js';
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = dirname(dirname(fileURLToPath(import.meta.url)));

if (isInstallersClone()) {
  if (process.env['npm_config_global'] === 'true') {
    // With --global, npm does not install the build's dependencies (https://github.com/npm/cli/issues/8440).
    console.error('npm --global cannot build a package from a git URL. Install flotilla without --global, or run it with npx and the URL.');
    process.exit(1);
  }
  import('./installable.ts');
}

/**
 * Only such a clone may be rebuilt, but `prepare` also runs in a developer's own. If a later npm or pnpm renames these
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
