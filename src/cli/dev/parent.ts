/** What a broker process and the one that started it tell each other, over Node's IPC channel. That one is `flotilla dev`, or the supervisor of a machine. */
import type { ConfigSources } from '../../broker/config/sources.ts';

export type ChildMessage =
  | { readonly type: 'ready' }
  | { readonly type: 'memory'; readonly residentBytes: number }
  /** It is about to end with exit 1. `code`: that of its FlotillaError. */
  | { readonly type: 'failed'; readonly message: string; readonly code?: string | undefined }
  /** To a supervisor, again and again. `reasons`: why it is not ready. `takenIds`: brokers of other machines with an id that a process of this one could get. */
  | { readonly type: 'status'; readonly reasons: readonly string[]; readonly takenIds: readonly number[] }
  /** To a supervisor: the cluster has removed this broker, and it is about to end. */
  | { readonly type: 'removed' };

/** From a supervisor. */
export type ParentMessage =
  /** The first one. It goes this way since settings may be secrets, which a command line would show. */
  | { readonly type: 'settings'; readonly sources: ConfigSources; readonly others: readonly string[] }
  /** To the machine's first process: why the others are not ready. */
  | { readonly type: 'others'; readonly others: readonly string[] };

const MEMORY_INTERVAL_MS = 1000;

/** The process that started this one to watch over it, if it was started so. */
export class Parent {
  static find(): Parent | undefined {
    return process.send === undefined ? undefined : new Parent();
  }

  ready(): void {
    this.tell({ type: 'ready' });
    setInterval(() => this.tell({ type: 'memory', residentBytes: process.memoryUsage.rss() }), MEMORY_INTERVAL_MS).unref();
  }

  failed(message: string, code?: string): void {
    this.tell({ type: 'failed', message, code });
  }

  tell(message: ChildMessage): void {
    if (process.connected) process.send?.(message, undefined, undefined, () => {}); // A parent that has just died needs no news.
  }

  /** Node keeps what came before this call. */
  listen(listener: (message: ParentMessage) => void): void {
    process.on('message', listener);
  }
}
