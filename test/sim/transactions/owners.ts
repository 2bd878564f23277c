/** The instances of one transactional id, which run sequentially and sometimes overlap. At any step, one may stall, die or get a rival. */
import type { Client } from '../../../src/client/client.ts';
import { sleep } from '../../../src/client/wait.ts';
import type { TransactionOutcome } from '../../../src/record/marker.ts';
import type { VirtualEnvironment } from '../../../src/testing/world/virtual-environment.ts';
import type { Attempt, Owner } from './attempts.ts';
import { expectCode, type TransactionContext } from './context.ts';
import { KafkaProducer } from './kafka-producer.ts';
import type { Producer, Writes } from './producer.ts';
import { drawRecord } from './records.ts';
import { SdkProducer } from './sdk-producer.ts';
import { partitionsOf, type Style, WRITTEN } from './shape.ts';

/** A mishap comes up to this long after its step, so it also hits requests in flight. */
const MISHAP_MS = 10;
const MAX_INSTANCES = 3;
const POLL_INTERVAL_MS = 50;

interface Instance extends Owner {
  readonly environment: VirtualEnvironment;
  /** Whether it has initialized. */
  holds: boolean;
  /** The instances that had initialized before it started. */
  readonly earlier: readonly Instance[];
}

export interface OwnersOptions {
  readonly style: Style;
  readonly transactionalId: string;
  /** Aborts transactions as an operator does. */
  readonly operator: Client;
}

export class Owners {
  readonly transactionalId: string;
  readonly #scene: TransactionContext;
  readonly #style: Style;
  readonly #operator: Client;
  readonly #living = new Set<Instance>();
  #born = 0;

  constructor(scene: TransactionContext, { style, transactionalId, operator }: OwnersOptions) {
    this.#operator = operator;
    this.#scene = scene;
    this.#style = style;
    this.transactionalId = transactionalId;
  }

  /** Resolves when the load has stopped and every instance has ended. */
  async run(): Promise<void> {
    const { environment, random, signal, shape } = this.#scene;
    while (!signal.aborted) {
      this.#start();
      while (this.#living.size > 0) await sleep(environment, POLL_INTERVAL_MS);
      // Without a successor, only the timeout ends what the last one left open.
      if (!signal.aborted && random.chance(0.3)) await sleep(environment, random.between(0, 1.5 * shape.timeoutMs));
    }
  }

  #start(): void {
    const scene = this.#scene;
    const { random, findings, shape } = scene;
    const { transactionalId } = this;
    const name = `${transactionalId}-${++this.#born}`;
    if (this.#style === 'sdk') {
      const { environment, client } = scene.sdkClient(name);
      const instance = this.#add(environment);
      const timeouts = { deliveryTimeoutMs: random.pick([1_000, 5_000, 30_000]), requestTimeoutMs: random.pick([500, 3_000]) };
      const options = { transactionalId, transactionTimeoutMs: shape.timeoutMs, ...timeouts };
      scene.background(client.then((opened) => this.#live(instance, new SdkProducer(opened, options))));
      return;
    }
    const client = scene.kafkaClient(name);
    const instance = this.#add(client.environment);
    const terms = { transactionalId, timeoutMs: shape.timeoutMs, isNew: this.#style === 'kafka-new' };
    scene.background(this.#live(instance, new KafkaProducer({ ...terms, client, random, findings, step: () => this.#step(instance) })));
  }

  #add(environment: VirtualEnvironment): Instance {
    const earlier = [...this.#living].filter(({ holds }) => holds);
    const instance = { transactionalId: this.transactionalId, environment, isFenced: false, holds: false, earlier };
    this.#living.add(instance);
    return instance;
  }

  async #live(instance: Instance, producer: Producer): Promise<void> {
    const { attempts, findings, random, signal, shape } = this.#scene;
    const works: Promise<TransactionOutcome>[] = [];
    while (!signal.aborted) {
      let attempt: Attempt | undefined;
      const told = await producer.transact((writes) => {
        attempt = attempts.begin(instance);
        const work = this.#work(instance, attempt, writes);
        works.push(work);
        return work;
      });
      if (told === 'commit' || told === 'abort') attempt?.ended(told, 'the answer to its producer');
      findings.count(`${this.#style} told ${told}`);
      if (told === 'fenced') break;
      await sleep(instance.environment, random.between(0, 2 * shape.pauseMs));
    }
    // The SDK ends a transaction that times out without waiting for its callback, which may still stall.
    await Promise.allSettled(works);
    await producer.close();
    this.#living.delete(instance);
  }

  async #work(instance: Instance, attempt: Attempt, writes: Writes): Promise<TransactionOutcome> {
    const { random, shape } = this.#scene;
    const places = partitionsOf(WRITTEN, shape);
    instance.holds = true;
    for (const earlier of instance.earlier) earlier.isFenced = true;
    const sends = random.pick([0, 1, 1, 1, 2, 3]);
    const offsetAt = sends === 0 || random.chance(0.4) ? random.below(sends + 1) : -1;
    for (let at = 0; at <= sends; at++) {
      if (at === offsetAt) {
        attempt.hasOffset = true;
        await writes.commitOffset(attempt.number);
      }
      await this.#step(instance);
      const length = at === sends ? 0 : 1 + random.below(4);
      await writes.send(Array.from({ length }, () => drawRecord(random, random.pick(places), attempt.nextRecord())));
    }
    if (random.chance(0.25)) return 'abort';
    attempt.commits();
    return 'commit';
  }

  async #step(instance: Instance): Promise<void> {
    const scene = this.#scene;
    const { cluster, random, shape, signal, findings } = scene;
    // When the load stops, some instances abandon their open transaction.
    if (signal.aborted && random.chance(0.3)) this.#kill(instance);
    if (signal.aborted || !random.chance(shape.mishaps)) return;
    const mishap = random.pick(['stall', 'kill', 'kill', 'rival', 'rival', 'pause', 'operator'] as const);
    const ms = random.between(0.5, 1.5) * shape.timeoutMs;
    findings.count(`mishap ${mishap}`);
    if (mishap === 'stall') return await sleep(instance.environment, ms);
    scene.environment.after(random.between(0, MISHAP_MS), () => {
      if (signal.aborted) return;
      if (mishap === 'kill') this.#kill(instance);
      else if (mishap === 'operator') scene.background(this.#abort());
      else if (this.#living.size < MAX_INSTANCES) this.#start();
      if (mishap === 'pause') cluster.time.pause(instance.environment, ms);
    });
  }

  async #abort(): Promise<void> {
    await this.#operator.admin
      .abortTransaction(this.transactionalId)
      .catch((error: unknown) => expectCode(error, 'INVALID_TXN_STATE', 'REQUEST_TIMED_OUT'));
  }

  #kill(instance: Instance): void {
    if (this.#living.delete(instance)) this.#scene.kill(instance.environment);
  }
}
