/**
 * Combines abort signals. Code that runs in the simulator uses this instead of `AbortSignal.any`, whose result Node never collects while it
 * has a listener. The unfinished waits of a killed simulated process would then keep its whole cluster in memory.
 */
import { onAbort, type RuntimeSignal } from './abort.ts';

declare const AbortController: new () => { readonly signal: RuntimeSignal; abort(reason?: unknown): void };

/** A signal that fires with the reason of the first of its sources that fires. */
export interface LinkedSignal {
  readonly signal: RuntimeSignal;
  /** Detaches the signal from its sources, which would otherwise keep it in memory. */
  release(): void;
}

/** Returns a signal that fires when any of the given signals does. */
export function linkSignals(...signals: (RuntimeSignal | undefined)[]): LinkedSignal {
  const controller = new AbortController();
  const sources = signals.filter((signal) => signal !== undefined);
  const listeners = sources.map((source) => {
    if (!source.aborted) return onAbort(source, () => controller.abort(source.reason));
    controller.abort(source.reason);
    return () => {};
  });
  return {
    signal: controller.signal,
    release() {
      for (const remove of listeners) remove();
    },
  };
}

/** Runs `work` with a signal that fires when any of `sources` does, and detaches that signal when the work has ended. */
export async function withAnySignal<T>(sources: readonly RuntimeSignal[], work: (signal: RuntimeSignal) => Promise<T>): Promise<T> {
  const { signal, release } = linkSignals(...sources);
  try {
    return await work(signal);
  } finally {
    release();
  }
}
