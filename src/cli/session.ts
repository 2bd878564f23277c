/** What every command gets: where results go, whom to connect to, and when to stop. */
import type { CallOptions, Client } from '../client/index.ts';
import type { Access } from './access/access.ts';
import { adviceFor } from './access/advice.ts';
import type { Flags } from './access/settings.ts';
import { Exit, explain, explainJson, StoppedAtLine, UsageError } from './failures.ts';
import { Output, type Streams, wantsColour } from './io.ts';

export type Connect = (bootstrap: string, signal: AbortSignal, access: Access) => Promise<Client>;

/** What each call to a cluster is told. */
export interface Call extends CallOptions {
  readonly signal: AbortSignal;
}

/** A person waits no longer for an answer. */
const CALL_TIMEOUT_MS = 15_000;

export function callUntil(signal: AbortSignal): Call {
  return { signal, timeoutMs: CALL_TIMEOUT_MS };
}

export interface GlobalOptions {
  readonly flags: Flags;
  readonly json: boolean;
}

export class Session {
  readonly streams: Streams;
  readonly out: Output;
  /** The flags that say how to reach a cluster, as they were typed. */
  readonly flags: Flags;
  readonly json: boolean;
  readonly colour: boolean;
  readonly #connect: Connect;
  /** Of a command that came to its end: what it is to say of its result. */
  exitCode: number = Exit.done;
  readonly #stop = new AbortController();
  #interrupted = false;
  #way: { readonly bootstrap: string; readonly access: Access } | undefined;

  constructor(streams: Streams, connect: Connect, options: GlobalOptions) {
    this.streams = streams;
    this.flags = options.flags;
    this.json = options.json;
    this.colour = wantsColour(streams.stdout, streams.env);
    this.#connect = connect;
    this.out = new Output(streams.stdout, () => this.#stop.abort());
  }

  /** Fires when the command should come to its end: Ctrl-C, SIGTERM, or nobody reads its results any more. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  get call(): Call {
    return callUntil(this.signal);
  }

  /** A person or the system asked to stop (a closed pipe does not count). */
  get interrupted(): boolean {
    return this.#interrupted;
  }

  interrupt(): void {
    this.#interrupted = true;
    this.#stop.abort();
  }

  /** Only the first call reads profiles and asks for a password. */
  async connect(): Promise<Client> {
    const way = this.#way ?? (await this.#findWay());
    this.#way = way;
    return this.#connect(way.bootstrap, this.signal, way.access);
  }

  async #findWay() {
    const [{ chooseSettings }, { accessOf }] = await Promise.all([import('./access/sources.ts'), import('./access/access.ts')]);
    const chosen = await chooseSettings(this.flags, this.streams.env);
    for (const note of chosen.notes) this.note(this.json ? JSON.stringify({ note }) : `flotilla: ${note}`);
    return { bootstrap: chosen.bootstrap, access: await accessOf(chosen, this.streams, this.signal) };
  }

  /** Tells a person something that is not a result. */
  note(text: string): void {
    this.streams.stderr.write(`${text}\n`);
  }

  /** Runs a command to its exit code. */
  async run(command: (session: Session) => Promise<void>): Promise<number> {
    const code = await this.#run(command);
    await this.out.flush();
    if (this.out.error === undefined) return code;
    this.#explain(this.out.error);
    return Exit.failed;
  }

  async #run(command: (session: Session) => Promise<void>): Promise<number> {
    try {
      await command(this);
      return this.exitCode;
    } catch (error) {
      if (this.signal.aborted && !this.#interrupted) return Exit.done;
      this.#explain(error);
      return error instanceof UsageError ? Exit.usage : Exit.failed;
    }
  }

  #explain(error: unknown): void {
    const advice = this.#way && adviceFor(error instanceof StoppedAtLine ? error.reason : error, this.#way.access);
    this.note(this.json ? explainJson(error) : `flotilla: ${explain(error)}${advice === undefined ? '' : `\n  ${advice}`}`);
  }
}
