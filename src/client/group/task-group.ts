/** PROVISIONAL: it runs every task in this process, without a group. The public shape is final. */
export interface TaskGroupOptions {
  readonly group: string;
  readonly clientId?: string | undefined;
  readonly sessionTimeoutMs?: number | undefined;
}

/** Runs for as long as this member holds the task. The signal fires when it must release it. It is released when the promise settles. */
export type TaskRunner = (task: string, signal: AbortSignal) => Promise<void>;

export class TaskGroup {
  readonly #run: TaskRunner;
  readonly #held = new Map<string, { stop: AbortController; done: Promise<void> }>();
  readonly #ended = Promise.withResolvers<void>();
  #wanted = new Set<string>();

  constructor(run: TaskRunner) {
    this.#run = run;
  }

  /** Resolves after `close`. Rejects if the member cannot join or stay in the group. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /** Says which tasks exist. The group goes by the list with the highest `version` that any member has. */
  setTasks(tasks: readonly string[], _version: number): void {
    this.#wanted = new Set(tasks);
    this.#settle();
  }

  /** Whether this member holds the task now, and its session has not run out by its own clock. */
  holds(task: string): boolean {
    return this.#held.get(task)?.stop.signal.aborted === false;
  }

  async close(_options?: { readonly deadlineMs?: number | undefined }): Promise<void> {
    this.setTasks([], 0);
    await Promise.all([...this.#held.values()].map(({ done }) => done));
    this.#ended.resolve();
  }

  #settle(): void {
    for (const [task, { stop }] of this.#held) if (!this.#wanted.has(task)) stop.abort();
    for (const task of this.#wanted) {
      if (this.#held.has(task)) continue;
      const stop = new AbortController();
      const done = this.#run(task, stop.signal).finally(() => {
        this.#held.delete(task);
        this.#settle();
      });
      this.#held.set(task, { stop, done });
    }
  }
}
