import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { onAbort } from '../../src/base/abort.ts';

/**
 * Runs a Node program in its own process group, and resolves with whether it succeeded.
 * @param signal ends the program with `killWith`, and then the rest of its group. A killed vitest leaves its workers and their brokers.
 */
export async function runNode(cwd: string, args: readonly string[], signal: AbortSignal, killWith: NodeJS.Signals): Promise<boolean> {
  if (signal.aborted) return false;
  const child = spawn(process.execPath, args, { cwd, stdio: 'inherit', detached: true });
  const release = onAbort(signal, () => child.kill(killWith));
  const [code] = await once(child, 'exit').finally(release);
  if (signal.aborted && child.pid !== undefined) killGroup(child.pid, killWith);
  return code === 0;
}

function killGroup(id: number, killWith: NodeJS.Signals): void {
  try {
    process.kill(-id, killWith);
  } catch (error) {
    // The group is empty if the program left nothing behind.
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
