/** What the brokers' processes have spent so far, from Linux's /proc and from counter.ts. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { sum } from '../figures.ts';
import { cpuSecondsOf } from '../peers/system.ts';

export const COSTS = ['CPU µs', 'reads and writes', 'wake-ups', 'promises', 'heap bytes'] as const;
export type Costs = Readonly<Record<(typeof COSTS)[number], number>>;

/** `counts` is the directory of counter.ts. Without it, its two figures are NaN. */
export function costsOf(pids: readonly number[], counts: string | undefined): Costs {
  const total = (of: (pid: number) => number) => sum(pids.map(of));
  const counted = (pid: number, at: number) => Number(textOf(join(counts ?? '', String(pid)))?.split(' ')[at]);
  return {
    'CPU µs': cpuSecondsOf(pids) * 1e6,
    'reads and writes': total((pid) => fieldOf(`/proc/${pid}/io`, 'syscr') + fieldOf(`/proc/${pid}/io`, 'syscw')),
    'wake-ups': total((pid) =>
      sum(readdirSync(`/proc/${pid}/task`).map((task) => fieldOf(`/proc/${pid}/task/${task}/status`, 'voluntary_ctxt_switches'))),
    ),
    promises: total((pid) => counted(pid, 0)),
    'heap bytes': total((pid) => counted(pid, 1)),
  };
}

function textOf(path: string): string | undefined {
  return existsSync(path) ? readFileSync(path, 'utf8') : undefined;
}

function fieldOf(path: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(textOf(path) ?? '')?.[1] ?? 0);
}
