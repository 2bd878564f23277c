/** The log inside a thread. Its lines go to the main thread, without their secrets. */
import type { LogFields, Logger, LogLevel } from '../../base/environment.ts';
import { type Redact, redacting } from '../../connect/config/secrets.ts';
import { LOG_LEVELS, type WorkerCalls } from './protocol.ts';

/** Messages between threads have no back-pressure, so a plugin that logs in a loop would fill the worker's memory. */
const MAX_LINES_A_BEAT = 1_000;
const MAX_PRINTED = 8_000;

export class ThreadLog {
  readonly logger: Logger;
  readonly #level: Uint8Array;
  readonly #redact: Redact;
  readonly #send: WorkerCalls['log'];
  #lines = 0;

  constructor(level: Uint8Array, redact: Redact, send: WorkerCalls['log']) {
    this.#level = level;
    this.#redact = redact;
    this.#send = send;
    this.logger = this.#with({});
  }

  /** Call it with each beat. */
  refill(): void {
    const dropped = this.#lines - MAX_LINES_A_BEAT;
    this.#lines = 0;
    if (dropped > 0) this.logger.warn('plugin.lines-dropped', { dropped });
  }

  /** Turns what a plugin prints, as with `console.log`, into events. It would otherwise break the log's format and could show a secret. */
  capture(stream: NodeJS.WriteStream, level: LogLevel): void {
    stream.write = (chunk: string | Uint8Array, ...rest: unknown[]) => {
      const text = this.#redact(typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString());
      this.logger[level]('plugin.printed', { text: text.trimEnd().slice(0, MAX_PRINTED) });
      const done = rest.at(-1);
      if (typeof done === 'function') queueMicrotask(() => done());
      return true;
    };
  }

  #with(common: LogFields): Logger {
    const at = (level: LogLevel) => (event: string, fields?: LogFields) => {
      if (LOG_LEVELS.indexOf(level) < (this.#level[0] ?? 0) || ++this.#lines > MAX_LINES_A_BEAT) return;
      // The main thread adds the connector's name to every line.
      const { connector: _, ...own } = { ...common, ...fields };
      const send = (shown: string, clean: LogFields = {}) => this.#send({ level, event: shown, fields: sendable(clean) });
      redacting({ ...this.logger, info: send }, this.#redact).info(event, own);
    };
    return {
      debug: at('debug'),
      info: at('info'),
      warn: at('warn'),
      error: at('error'),
      child: (more) => this.#with({ ...common, ...more }),
    };
  }
}

/** A function or a symbol cannot cross to another thread. */
function sendable(fields: LogFields): LogFields {
  return JSON.parse(JSON.stringify(fields, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value)));
}
