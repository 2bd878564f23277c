/** A thread for questions about plugins. It starts with the first one, and gives its memory back when it is idle. */
import { abortable } from '../../base/abort.ts';
import type { Inspector } from '../../connect/task/inspector.ts';
import { PluginThread, type ThreadOptions } from './plugin-thread.ts';

/** Long enough for the pauses of someone who fills in a form. */
const IDLE_MS = 5_000;

export class ThreadInspector implements Inspector {
  readonly #options: ThreadOptions;
  readonly #idleMs: number;
  #thread: PluginThread | undefined;
  #calls = 0;
  #idle: NodeJS.Timeout | undefined;

  constructor(options: ThreadOptions, idleMs = IDLE_MS) {
    this.#options = options;
    this.#idleMs = idleMs;
  }

  readonly validate: Inspector['validate'] = (config, { mayConnect }, signal) =>
    this.#ask(signal, (channel) => channel.call('validate', { config, mayConnect }, signal));

  readonly plugins: Inspector['plugins'] = (signal) => this.#ask(signal, (channel) => channel.call('plugins', undefined, signal));

  readonly describe: Inspector['describe'] = (name, signal) => this.#ask(signal, (channel) => channel.call('describe', name, signal));

  readonly checkOffsets: Inspector['checkOffsets'] = (config, offsets, signal) =>
    this.#ask(signal, (channel) => channel.call('checkOffsets', { config, offsets }, signal));

  readonly preview: Inspector['preview'] = (request, signal) => this.#ask(signal, (channel) => channel.call('preview', request, signal));

  close(): void {
    clearTimeout(this.#idle);
    this.#thread?.end();
  }

  async #ask<Result>(signal: AbortSignal, call: (channel: PluginThread['channel']) => Promise<Result>): Promise<Result> {
    if (this.#thread?.hasEnded !== false) this.#thread = new PluginThread('inspector', this.#options);
    clearTimeout(this.#idle);
    this.#calls++;
    try {
      return await abortable(call(this.#thread.channel), signal);
    } finally {
      if (--this.#calls === 0) this.#idle = setTimeout(() => this.close(), this.#idleMs).unref();
    }
  }
}
