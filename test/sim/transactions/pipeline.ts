/**
 * The members of one group run `client.process` from the kept topic to the output topic. They join, leave, die, and pause for longer than
 * their session timeout.
 */
import type { Client } from '../../../src/client/client.ts';
import { sleep } from '../../../src/client/wait.ts';
import type { VirtualEnvironment } from '../../../src/testing/world/virtual-environment.ts';
import type { TransactionContext } from './context.ts';
import { ExactlyOnce, outputOf } from './exactly-once.ts';
import { contentOf } from './records.ts';
import { KEPT, OUTPUT } from './shape.ts';

export const PROCESSORS = 'processors';
/** The maximum time between two membership changes. */
const CHANGE_MS = 5_000;
const SESSION_MS = 2_000;
const POLL_INTERVAL_MS = 100;

interface Member {
  readonly environment: VirtualEnvironment;
  readonly stop: AbortController;
  /** Resolves once it was stopped and has closed its client. */
  readonly ended: Promise<void>;
}

export class Pipeline {
  readonly #scene: TransactionContext;
  readonly #once: ExactlyOnce;
  readonly #members: Member[] = [];
  #born = 0;

  constructor(scene: TransactionContext) {
    this.#scene = scene;
    this.#once = new ExactlyOnce(scene.findings);
    for (const log of scene.logs) {
      if (log.place.topic === KEPT) log.onCommitted = (record) => this.#once.input(record);
      if (log.place.topic === OUTPUT) log.onCommitted = (record) => this.#once.output(record);
    }
  }

  async run(): Promise<void> {
    const scene = this.#scene;
    const { cluster, environment, random, signal, shape, findings } = scene;
    for (;;) {
      while (this.#members.length < shape.processors) this.#members.push(this.#start());
      await sleep(environment, random.between(0, CHANGE_MS));
      if (signal.aborted) return;
      const member = random.pick(this.#members);
      const mishap = random.pick(['killed', 'paused', 'paused', 'stopped'] as const);
      findings.count(`processors ${mishap}`);
      if (mishap === 'paused') cluster.time.pause(member.environment, random.between(0, 3 * SESSION_MS));
      else this.#members.splice(this.#members.indexOf(member), 1);
      if (mishap === 'killed') scene.kill(member.environment);
      if (mishap === 'stopped') member.stop.abort();
    }
  }

  /** Waits until every input has its output. Call this after all faults are healed and the input has stopped. */
  async finish(withinMs: number): Promise<void> {
    const { environment, findings } = this.#scene;
    for (let left = withinMs; left > 0 && this.#once.missing.length > 0; left -= POLL_INTERVAL_MS)
      await sleep(environment, POLL_INTERVAL_MS);
    const { missing } = this.#once;
    if (missing.length > 0) findings.fail(`process committed no output for ${missing.length} inputs, such as ${missing[0]}`);
    for (const { stop } of this.#members) stop.abort();
    await Promise.all(this.#members.map(({ ended }) => ended));
  }

  #start(): Member {
    const scene = this.#scene;
    const { environment, client } = scene.sdkClient(`processor-${++this.#born}`);
    const stop = new AbortController();
    const ended = client.then((opened) => this.#process(opened, environment, stop.signal));
    scene.background(ended);
    return { environment, stop, ended };
  }

  async #process(client: Client, environment: VirtualEnvironment, signal: AbortSignal): Promise<void> {
    const { random, shape } = this.#scene;
    await client.process(
      {
        from: KEPT,
        to: OUTPUT,
        group: PROCESSORS,
        sessionTimeoutMs: SESSION_MS,
        transactionTimeoutMs: shape.timeoutMs,
        concurrency: random.pick([1, 8]),
        commitIntervalMs: random.pick([10, 100, 500]),
        signal,
      },
      async (record) => {
        if (random.chance(0.1)) await sleep(environment, random.between(0, 20));
        const { key, id } = contentOf(record);
        return { key, value: outputOf(id) };
      },
    );
    await client.close();
  }
}
