/** What a worker with many small pipelines costs. */
import { readFileSync } from 'node:fs';
import { type Figures, median } from './figures.ts';
import { cpuSecondsOf, largestResident } from './processes.ts';

const GOAL = { atMost: 300 };

/** Notes the worker's memory and CPU time during `load`, and its peak memory since its start. */
export async function noteResident(figures: Figures, name: string, pid: number, load: () => Promise<void>): Promise<void> {
  const [startMs, cpuSeconds] = [performance.now(), cpuSecondsOf([pid])];
  const samples = [largestResident([pid])];
  using _sampling = setInterval(() => samples.push(largestResident([pid])), 500);
  await load();
  const peakKib = Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
  figures.note(`${name}, median memory, MB`, Math.round(median(samples)), GOAL);
  figures.note(`${name}, peak memory, MB`, Math.round(peakKib / 1024), GOAL);
  figures.note(`${name}, cores`, (1000 * (cpuSecondsOf([pid]) - cpuSeconds)) / (performance.now() - startMs));
}
