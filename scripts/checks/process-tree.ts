import { type ChildProcess, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { onAbort } from '../../src/base/abort.ts';

/**
 * Waits for a child, and resolves with why it failed, or with undefined.
 * @param signal ends the child and its descendants with `killWith`. A killed vitest would leave its workers and their brokers.
 */
export async function failureOf(child: ChildProcess, signal: AbortSignal, killWith: NodeJS.Signals): Promise<string | undefined> {
  const release = onAbort(signal, () => {
    if (child.pid !== undefined) for (const pid of treeOf(child.pid)) kill(pid, killWith);
  });
  const [code, killedBy] = (await once(child, 'exit').finally(release)) as [number | null, string | null];
  return code === 0 ? undefined : (killedBy ?? `exit ${code}`);
}

/**
 * Lists a process and its descendants, parents first.
 * A process group would be simpler. But Node makes one only with a new session, and Linux then ignores a step's low priority (autogroups).
 */
function treeOf(root: number): Set<number> {
  const children = Map.groupBy(processTable().matchAll(/^ *(\d+) +(\d+)$/gm), ([, , parent]) => Number(parent));
  const tree = new Set([root]);
  for (const parent of tree) for (const [, pid] of children.get(parent) ?? []) tree.add(Number(pid));
  return tree;
}

/** Returns a line with each process's id and its parent's. Small Linux images have no `ps`. Windows has none either, and gets no lines. */
function processTable(): string {
  if (process.platform !== 'linux') return spawnSync('ps', ['-A', '-o', 'pid=', '-o', 'ppid='], { encoding: 'utf8' }).stdout ?? '';
  const lineOf = (pid: string) => {
    try {
      return `${pid} ${/^PPid:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]}`;
    } catch {
      // The process has just ended.
      return '';
    }
  };
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(lineOf)
    .join('\n');
}

function kill(pid: number, killWith: NodeJS.Signals): void {
  try {
    process.kill(pid, killWith);
  } catch (error) {
    // It may have ended meanwhile, or run as another user.
    if (!['ESRCH', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}
