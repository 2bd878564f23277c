/**
 * Calls `expired` once a process has used `ms` of CPU time, or none at all for that long. Time that it spends waiting for a core does not
 * count, so a busy machine does not fail a slow run.
 * @param cpuMs returns the process's CPU time so far, or 0 if that is unknown. Then the timeout counts elapsed time.
 * @returns a function that cancels the timeout.
 */
export function setCpuTimeout(expired: () => void, ms: number, cpuMs: () => number): () => void {
  const first = cpuMs();
  let last = first;
  const timer = setInterval(() => {
    const now = cpuMs();
    if (now === last || now - first >= ms) {
      clearInterval(timer);
      expired();
    }
    last = now;
  }, ms);
  return () => clearInterval(timer);
}
