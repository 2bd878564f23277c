import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = dirname(dirname(fileURLToPath(import.meta.url)));

/** Returns the path of a file in `.results`, and creates that folder. Git ignores it. */
export function resultsFile(name: string): string {
  const folder = join(root, '.results');
  mkdirSync(folder, { recursive: true });
  return join(folder, name);
}

/** Returns the command line that runs a package's command on this Node. It needs no shell or PATH, so it works on every platform. */
export function tool(packageName: string, command: string): string[] {
  const require = createRequire(import.meta.url);
  const manifestPath = join(root, 'node_modules', packageName, 'package.json');
  const manifest = require(manifestPath) as { bin: string | Record<string, string> };
  const bin = typeof manifest.bin === 'string' ? manifest.bin : manifest.bin[command];
  if (bin === undefined) throw new Error(`${packageName} has no command ${command}.`);
  return [process.execPath, join(dirname(manifestPath), bin)];
}

/** Runs a command with this process's output. If the command fails, this process exits with 1. */
export function runOrExit([file = '', ...args]: readonly string[], cwd = root): void {
  // On Windows, npm is a batch file that only a shell can run.
  const { status, error } = spawnSync(file, args, { cwd, stdio: 'inherit', shell: file === 'npm' && process.platform === 'win32' });
  if (status === 0) return;
  console.error(error?.message ?? `This command failed: ${file} ${args.join(' ')}`);
  process.exit(1);
}
