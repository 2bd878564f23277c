/** One broker process as its supervisor sees it: what it last said, and its restarts. */
import { join } from 'node:path';
import type { Logger } from '../../base/environment.ts';
import { messageOf } from '../../base/errors.ts';
import type { ConfigSources } from '../../broker/config/sources.ts';
import { type BrokerEvent, BrokerProcess } from '../dev/broker-process.ts';
import type { ChildMessage } from '../dev/parent.ts';
import { Failure } from '../failures.ts';
import type { PlannedProcess } from './plan.ts';
import { type Ending, Restarts } from './restarts.ts';

/** Seconds without a word, after which a process counts as not ready. */
export const SILENT_SECONDS = 5;
/** Seconds without a word, after which it is killed: a probe of the machine's first process would not notice that this one hangs. */
export const HUNG_SECONDS = 60;

export type Child = Pick<BrokerProcess, 'start' | 'stop' | 'kill' | 'send'>;
export type MakeChild = (
  planned: PlannedProcess,
  onEvent: (event: BrokerEvent) => void,
  onMessage: (message: ChildMessage) => void,
) => Child;

export const makeProcess: MakeChild = ({ id, address, directory }, onEvent, onMessage) =>
  new BrokerProcess(id, address, { groups: join(directory, 'groups') }, onEvent, { onMessage });

export interface WatchOptions {
  readonly planned: PlannedProcess;
  readonly sources: ConfigSources;
  readonly log: Logger;
  readonly makeChild: MakeChild;
  /** Called after anything that the process said or did. */
  readonly changed: () => void;
  readonly removed: () => void;
  /** It is not started again. */
  readonly failed: (why: string) => void;
}

/** What is known of a process from its start to its end. */
interface Life {
  readyAtMs?: number;
  code?: string | undefined;
  reasons: readonly string[];
  takenIds?: readonly number[];
  /** Counted, not timed: a machine that was suspended has no hung processes. Undefined: it has said nothing yet. */
  silentSeconds?: number;
}

export class Watched {
  readonly id: number;
  readonly #options: WatchOptions;
  readonly #child: Child;
  readonly #restarts = new Restarts();
  #life: Life | undefined;
  #restart: NodeJS.Timeout | undefined;
  #others: readonly string[] = [];
  #isStopping = false;
  #isRemoved = false;

  constructor(options: WatchOptions) {
    this.id = options.planned.id;
    this.#options = options;
    this.#child = options.makeChild(
      options.planned,
      (event) => this.#happened(event),
      (message) => this.#heard(message),
    );
  }

  /** Why it is not ready. Empty: it is. */
  get reasons(): readonly string[] {
    if (this.#life === undefined) return ['its process does not run'];
    return (this.#life.silentSeconds ?? 0) >= SILENT_SECONDS ? ['its process does not answer'] : this.#life.reasons;
  }

  /** Undefined: it has not joined, so what it knows may be old. */
  get takenIds(): readonly number[] | undefined {
    return this.#life?.takenIds;
  }

  start(): void {
    this.#child.start().catch((error: unknown) => {
      // A Failure is that of a process which ran, and its end comes as an event.
      if (!(error instanceof Failure)) this.#ended(false, messageOf(error));
    });
  }

  /** Has its probes say why other processes are not ready. */
  tellOthers(others: readonly string[]): void {
    if (others.join() === this.#others.join()) return;
    this.#others = others;
    this.#child.send({ type: 'others', others });
  }

  /** Call it every second. */
  tick(): void {
    if (this.#life?.silentSeconds === undefined || ++this.#life.silentSeconds !== HUNG_SECONDS) return;
    this.#options.log.error('process.hung', { brokerId: this.id, reason: `it has said nothing for ${HUNG_SECONDS} s, and is killed` });
    void this.#child.kill();
  }

  stop(timeoutMs: number): Promise<void> {
    this.#isStopping = true;
    clearTimeout(this.#restart);
    return this.#child.stop(timeoutMs);
  }

  #heard(message: ChildMessage): void {
    const life = this.#life;
    if (life === undefined) return;
    life.silentSeconds = 0;
    if (message.type === 'ready') life.readyAtMs = performance.now();
    else if (message.type === 'failed') life.code = message.code;
    else if (message.type === 'removed') this.#isRemoved = true;
    else if (message.type === 'status' && life.readyAtMs !== undefined) life.takenIds = message.takenIds;
    if (message.type === 'status') life.reasons = message.reasons;
    this.#options.changed();
  }

  #happened({ what, detail }: BrokerEvent): void {
    if (what === 'started') {
      this.#life = { reasons: ['its process is starting'] };
      this.#child.send({ type: 'settings', sources: this.#options.sources, others: this.#others });
    } else if (what !== 'serving') this.#ended(what === 'stopped', detail ?? 'it was stopped');
  }

  #ended(isClean: boolean, reason: string): void {
    const { readyAtMs, code } = this.#life ?? {};
    this.#life = undefined;
    if (this.#isRemoved) this.#options.removed();
    else if (!this.#isStopping) this.#restartAfter({ isClean, code, servedMs: readyAtMs && performance.now() - readyAtMs }, reason);
    else if (!isClean) this.#options.failed(`Broker ${this.id} did not stop cleanly: ${reason}`);
    this.#options.changed();
  }

  #restartAfter(ending: Ending, reason: string): void {
    const restartInMs = this.#restarts.after(ending);
    if (restartInMs === undefined) {
      const { failures } = this.#restarts;
      const what = failures === 1 ? "can't start" : `failed ${failures} times in a row`;
      this.#options.failed(`Broker ${this.id} ${what}, so all brokers of this machine were stopped: ${reason}`);
      return;
    }
    this.#options.log.warn('process.ended', { brokerId: this.id, reason, restartInMs });
    this.#restart = setTimeout(() => this.start(), restartInMs);
  }
}
