import { execFileSync } from 'node:child_process';
import { cpSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './repository.ts';

/** Copies the tracked files from the working tree. Without git, copies everything except node_modules and .git. */
export function copyTracked(to: string): void {
  for (const name of trackedFiles()) cpSync(join(root, name), join(to, name), { recursive: true });
}

export function trackedFiles(): readonly string[] {
  try {
    return execFileSync('git', ['ls-files', '-z'], { cwd: root, encoding: 'utf8' }).split('\0').filter(Boolean);
  } catch {
    return readdirSync(root).filter((name) => name !== 'node_modules' && name !== '.git');
  }
}
