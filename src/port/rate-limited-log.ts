/** Rate-limits warnings that any client of a port can cause to one line per minute for each kind. */
import type { LogFields, Logger } from '../base/environment.ts';

/** The minimum time between two lines of the same kind, regardless of the number of connections. A port scan can cause many. */
const LOG_INTERVAL_MS = 60_000;

export class RateLimitedLog {
  readonly #log: Logger;
  /** For each kind, when it may be logged again and how many lines were dropped. It needs no bound, because there are few kinds. */
  readonly #logged = new Map<string, { untilMs: number; suppressed: number }>();

  constructor(log: Logger) {
    this.#log = log;
  }

  /**
   * Logs a warning, unless its kind was logged within the last minute. The field `suppressed` counts the lines of this kind that were
   * dropped since the previous one.
   */
  warn(event: string, kind: string, fields: LogFields): void {
    const nowMs = performance.now();
    const logged = this.#logged.get(kind);
    if (logged !== undefined && nowMs < logged.untilMs) {
      logged.suppressed++;
      return;
    }
    this.#logged.set(kind, { untilMs: nowMs + LOG_INTERVAL_MS, suppressed: 0 });
    const suppressed = logged?.suppressed ?? 0;
    this.#log.warn(event, { ...fields, ...(suppressed > 0 && { suppressed }) });
  }
}
