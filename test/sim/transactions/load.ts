/** The transactional load, on its own topics: producers, `client.process`, readers, and the checks of each phase. */
import { withAnySignal } from '../../../src/base/linked-signals.ts';
import type { Client } from '../../../src/client/client.ts';
import { sleep } from '../../../src/client/wait.ts';
import type { ClusterClient } from '../../kafka/cluster-client.ts';
import { demandProgress } from '../progress.ts';
import type { Span } from './committed-log.ts';
import { expectCode, TransactionContext, type TransactionContextOptions } from './context.ts';
import { TransactionObserver } from './observer.ts';
import { Owners } from './owners.ts';
import { Pipeline } from './pipeline.ts';
import { fetchFrom, fetchGroupOffset, fetchStableOffset, readWithSdk } from './readers.ts';
import { Reading } from './reading.ts';
import { drawRecord } from './records.ts';
import { compareReplicas } from './replica-states.ts';
import { SdkProducer } from './sdk-producer.ts';
import { COMPACTED, configsOf, partitionsOf, type TopicPartition, WRITTEN } from './shape.ts';

/** How long a transaction may stay open beyond its timeout without a fault. Calls between brokers may be waiting on dead connections. */
const SLACK_MS = 10_000;
/** The time limit for `client.process` to catch up after all faults are healed. */
const CATCH_UP_MS = 50_000;
const POLL_INTERVAL_MS = 100;
/** A fetch that does not wait gets nothing while its records are being downloaded. */
const DOWNLOAD_MS = 500;
/** The maximum time between two transactions of the producer that lives through all faults. */
const SURVIVOR_MS = 3_000;

export class TransactionLoad {
  readonly scene: TransactionContext;
  readonly watch: TransactionObserver;
  readonly #stop = new AbortController();
  readonly #pipeline: Pipeline | undefined;
  /** The producers' transactional ids, which also name their groups. */
  readonly ids: readonly string[];
  #work: Promise<unknown>[] = [];
  #checkedMs = 0;
  /** The producer that lives through all faults. `transact` runs one transaction, and says whether it committed. */
  #survivor: { readonly client: Client; transact(places: readonly TopicPartition[]): Promise<boolean> } | undefined;

  constructor(options: Omit<TransactionContextOptions, 'signal'>) {
    this.scene = new TransactionContext({ ...options, signal: this.#stop.signal });
    const { cluster, logs, findings, shape } = this.scene;
    this.watch = new TransactionObserver(cluster, logs, findings);
    this.#pipeline = shape.processors > 0 ? new Pipeline(this.scene) : undefined;
    this.ids = shape.styles.map((style, at) => `${style}-${at}`);
  }

  /** Creates the topics, including the system topics, and starts the load. */
  async start(replicas: number): Promise<void> {
    const { scene } = this;
    const { shape, logs } = scene;
    const operator = await scene.sdkClient('txn-operator').client;
    for (const name of this.#topics) {
      const topic = { name, partitions: shape.partitions, replicas, configs: configsOf(name, shape) };
      await operator.admin.createTopic(topic).catch((error: unknown) => expectCode(error, 'TOPIC_ALREADY_EXISTS'));
    }
    await this.probe();
    await this.#askGroupOffsets();
    const owners = shape.styles.map((style, at) => new Owners(scene, { style, transactionalId: this.ids[at] as string, operator }));
    this.#work = [
      ...owners.map((each) => each.run()),
      ...(this.#pipeline === undefined ? [] : [this.#pipeline.run()]),
      this.#sendPlain(operator),
      this.#survive(),
      scene.sdkClient('txn-reader').client.then((client) => this.#readWithSdk(client)),
      this.#repeat('txn-fetcher', this.#fetcher()),
      this.#repeat('txn-ends', (client) => fetchStableOffset(scene, client, scene.random.pick(logs))),
      this.#repeat('txn-offsets', (client) => fetchGroupOffset(scene, client, scene.random.pick(this.ids))),
    ];
    for (const work of this.#work) scene.background(work);
  }

  /** The parts of committed transactions that have no marker yet. */
  get committing(): Span[] {
    return this.scene.logs.flatMap(({ open }) => [...open.values()].filter(({ attempt }) => attempt?.outcome === 'commit'));
  }

  /** Called continually. `isCalm` means that no fault is active. */
  check(isCalm: boolean): void {
    const { cluster, logs, shape } = this.scene;
    const { nowMs } = cluster.time;
    const ms = isCalm && this.watch.allLed ? nowMs - this.#checkedMs : undefined;
    this.#checkedMs = nowMs;
    for (const log of logs) log.passTime(ms, shape.timeoutMs + SLACK_MS);
  }

  /** Commits one transaction over all partitions, and waits for its markers. */
  async probe(): Promise<void> {
    const { attempts, environment, random, shape, logs } = this.scene;
    const client = await this.scene.sdkClient('txn-probe').client;
    const owner = { transactionalId: 'probe', isFenced: false };
    const attempt = attempts.begin(owner);
    await client.producer({ transactionalId: owner.transactionalId }).transaction(async (tx) => {
      const records = partitionsOf(WRITTEN, shape).map((place) => drawRecord(random, place, attempt.nextRecord()));
      await Promise.all(records.map(({ topic, ...record }) => tx.send(topic, record)));
      attempt.commits();
    });
    attempt.ended('commit', 'the answer to its producer');
    await client.close();
    while (logs.some(({ open }) => [...open.values()].some((span) => span.attempt === attempt))) await sleep(environment, POLL_INTERVAL_MS);
  }

  /** Producers begin no further transaction, and readers end. */
  stop(): void {
    this.#stop.abort();
  }

  /** Resolves when no producer is left. */
  async stopped(): Promise<void> {
    await Promise.all(this.#work);
  }

  /** After all faults are healed, waits for open transactions to end by themselves and for `client.process` to catch up. */
  async finish(): Promise<void> {
    const { environment, shape } = this.scene;
    // A producer runs one transaction at a time, so these take turns.
    const commits = async (place: TopicPartition) => (await this.#survivor?.transact([place])) === true;
    await demandProgress(environment, 'the transactional producer', partitionsOf(WRITTEN, shape), commits);
    await this.#survivor?.client.close();
    await this.#untilNoneIsOpen();
    await this.#pipeline?.finish(CATCH_UP_MS);
    await this.#untilNoneIsOpen();
  }

  /** Reads everything with the SDK, and the offsets of all groups. */
  async readBack(): Promise<void> {
    await readWithSdk(this.scene, await this.scene.sdkClient('txn-last-reader').client);
    await this.#askGroupOffsets();
  }

  /** After convergence, checks that all replicas have the same state and serve everything that has committed. */
  async compare(): Promise<void> {
    const { scene } = this;
    const client = scene.kafkaClient('txn-comparer');
    await client.refresh(this.#topics);
    for (const log of scene.logs) {
      const states = this.watch.statesOf(log);
      compareReplicas(log, states, log.place.topic === COMPACTED, scene.findings);
      for (const { id, host } of scene.cluster.machines) {
        if (!states.some((state) => state.host === host)) continue;
        const reading = new Reading(log, `of ${host}`, scene.findings);
        while (reading.position < log.endOffset)
          if (!(await fetchFrom(scene, client, id, reading, DOWNLOAD_MS))) await client.refresh(this.#topics);
      }
    }
    client.kill();
  }

  get #topics(): string[] {
    return [...new Set(this.scene.logs.map(({ place }) => place.topic))];
  }

  async #untilNoneIsOpen(): Promise<void> {
    const { environment, logs } = this.scene;
    while (logs.some(({ open }) => open.size > 0)) await sleep(environment, POLL_INTERVAL_MS);
  }

  async #askGroupOffsets(): Promise<void> {
    const client = this.scene.kafkaClient('txn-last-offsets');
    for (const id of this.ids) while (!(await fetchGroupOffset(this.scene, client, id))) await client.pause();
    client.kill();
  }

  /** The other producers are killed or fenced before long. This one keeps its client, its streams and its id to the end. */
  async #survive(): Promise<void> {
    const { attempts, environment, random, signal, shape } = this.scene;
    const owner = { transactionalId: 'survivor', isFenced: false };
    const options = { transactionalId: owner.transactionalId, transactionTimeoutMs: shape.timeoutMs, deliveryTimeoutMs: 5_000 };
    const client = await this.scene.sdkClient('txn-survivor').client;
    let producer = new SdkProducer(client, options);
    const transact = async (places: readonly TopicPartition[]) => {
      const attempt = attempts.begin(owner);
      const used = producer;
      const told = await used.transact(async (writes) => {
        await writes.send(places.map((place) => drawRecord(random, place, attempt.nextRecord())));
        attempt.commits();
        return 'commit';
      });
      if (told === 'commit' || told === 'abort') attempt.ended(told, 'the answer to its producer');
      // A delayed duplicate of its own first request can fence it.
      if (told === 'fenced' && used === producer) producer = new SdkProducer(client, options);
      return told === 'commit';
    };
    this.#survivor = { client, transact };
    while (!signal.aborted) {
      await transact(partitionsOf(WRITTEN, shape));
      await sleep(environment, random.between(0, SURVIVOR_MS), signal).catch(() => {});
    }
  }

  /** Non-transactional records are interleaved with the others, and make segments roll. */
  async #sendPlain(client: Client): Promise<void> {
    const { environment, random, signal, shape } = this.scene;
    const producer = client.producer({ deliveryTimeoutMs: 5_000 });
    for (let sent = 0; !signal.aborted; sent++) {
      const { topic, ...record } = drawRecord(random, random.pick(partitionsOf(WRITTEN, shape)), `plain-${sent}`);
      await producer.send(topic, record).catch((error: unknown) => expectCode(error, 'REQUEST_TIMED_OUT', 'OUT_OF_ORDER_SEQUENCE_NUMBER'));
      await sleep(environment, random.between(0, 200));
    }
    await producer.close();
  }

  /** The reader starts over occasionally, so that it also reads compacted data. */
  async #readWithSdk(client: Client): Promise<void> {
    const { environment, random, signal } = this.scene;
    while (!signal.aborted) {
      const turn = new AbortController();
      const timer = environment.after(random.between(0, 20_000), () => turn.abort());
      await withAnySignal([signal, turn.signal], (stop) => readWithSdk(this.scene, client, stop));
      timer.cancel();
    }
  }

  /** Continues to read each partition from any broker, and sometimes starts over. */
  #fetcher(): (client: ClusterClient) => Promise<void> {
    const { scene } = this;
    const { cluster, random, logs, findings } = scene;
    const readings = logs.map((log) => new Reading(log, "of Kafka's protocol", findings));
    return async (client) => {
      const at = random.below(logs.length);
      const before = readings[at] as Reading;
      const reading = random.chance(0.03) ? new Reading(before.log, "of Kafka's protocol", findings) : before;
      readings[at] = reading;
      while (await fetchFrom(scene, client, random.pick(cluster.machines).id, reading));
    };
  }

  async #repeat(name: string, ask: (client: ClusterClient) => Promise<unknown>): Promise<void> {
    const { random, signal } = this.scene;
    const client = this.scene.kafkaClient(name);
    while (!signal.aborted) {
      await client.refresh(this.#topics);
      for (let left = 3; left > 0; left--) {
        await ask(client);
        await client.pause(random.between(0, 50));
      }
    }
    client.kill();
  }
}
