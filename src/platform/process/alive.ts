/** Checks whether a process on this machine is running. */
import { readFileSync } from 'node:fs';

/**
 * Whether the process with this id is running. A process that has exited keeps its id as a zombie until its parent reaps it, and the init
 * process of many containers never does. A zombie counts as running only if one of its threads is still in the kernel, for example in a
 * hung write.
 */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
  } catch (error) {
    // A process of another user is running even though we may not signal it.
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
  const [state, threads] = stateOf(pid);
  return state !== 'Z' || threads > 1;
}

/** Reads fields 3 and 20 of /proc/PID/stat (proc(5)). The command name before them may contain spaces and parentheses. */
function stateOf(pid: number): [state: string | undefined, threads: number] {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return [fields[0], Number(fields[17])];
  } catch {
    return [undefined, 0]; // Only Linux has /proc.
  }
}
