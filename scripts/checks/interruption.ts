/** Returns a signal that fires when the user or the system asks this process to end. The process then has time to clean up. */
export function interruption(): AbortSignal {
  const controller = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(name, () => controller.abort());
  return controller.signal;
}

/** The exit code of a shell command after Ctrl-C. */
export const INTERRUPTED = 130;
