const PARENT_POLL_MS = 200;

/** Returns a signal that fires when the user or the system asks this process to end. The process then has time to clean up. */
export function interruption(): AbortSignal {
  const controller = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(name, () => controller.abort());
  // npm passes a signal only to the shell that runs its script. Debian's shell then ends, and leaves this process behind.
  if (process.env['npm_lifecycle_event'] !== undefined) {
    const parent = process.ppid;
    setInterval(() => process.ppid === parent || controller.abort(), PARENT_POLL_MS).unref();
  }
  return controller.signal;
}

/** The exit code of a shell command after Ctrl-C. */
export const INTERRUPTED = 130;
