/** Simulated brokers whose settings a test can change between restarts. Their warnings are recorded. */
import type { DescMethod, Message } from '@bufbuild/protobuf';
import type { LogFields, Logger } from '../../../src/base/environment.ts';
import { Client } from '../../../src/client/client.ts';
import { AUTHORIZATION_HEADER, type RpcChannel } from '../../../src/rpc/types.ts';
import { hostOf, SimCluster } from '../../../src/testing/world/cluster.ts';
import { stopAll } from '../../sim/resource-leaks.ts';
import { mockVerifier } from './mock-issuer.ts';

export type Settings = Readonly<Record<string, string | number>>;

export const SECRET = 'the secret of the cluster';
export const ALICE = { username: 'alice', password: 'wonderland', allowPlaintext: true };

/** Alice is known on every SASL listener. */
export const LOGINS: Settings = {
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.jaas.config': `PlainLoginModule required user_alice="${ALICE.password}" user_bob="builder";`,
  'flotilla.cluster.secret': SECRET,
};

/** Requires a login on the only listener of a simulated broker. */
export const CLOSED: Settings = { ...LOGINS, 'listener.security.protocol.map': 'CLIENT:SASL_PLAINTEXT' };

export function basic(username: string, password: string): Readonly<Record<string, string>> {
  return { [AUTHORIZATION_HEADER]: `Basic ${btoa(`${username}:${password}`)}` };
}

export class ClosedCluster implements AsyncDisposable {
  readonly cluster: SimCluster;
  /** Warnings and errors. */
  readonly warnings: (LogFields & { readonly event: string })[] = [];
  readonly #settings = new Map<number, Settings>();
  readonly #clients: Client[] = [];

  constructor(brokers: number, settingsOf: (broker: number) => Settings, clientListener = false) {
    for (let id = 1; id <= brokers; id++) this.#settings.set(id, settingsOf(id));
    this.cluster = new SimCluster({
      seed: 26,
      brokers,
      clientListener,
      log: this.#logger({}),
      settings: { 'flotilla.wal.file.bytes': '1MiB', 'offsets.topic.num.partitions': 1 },
      openTokenVerifier: async () => mockVerifier,
      settingsOf: (id) => this.#settings.get(id) ?? {},
    });
  }

  /** Starts all brokers, and waits until those in `ready` are members. Default: all. */
  async start(ready: readonly number[] = this.cluster.machines.map(({ id }) => id)): Promise<this> {
    await this.cluster.startAll();
    for (const id of ready) await this.ready(id);
    return this;
  }

  settle<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.time.settle(promise, 60_000);
  }

  async ready(id: number): Promise<void> {
    if (!(await this.cluster.time.runUntil(() => this.isReady(id), 60_000))) throw new Error(`broker ${id} does not become ready`);
  }

  isReady(id: number): boolean {
    return this.cluster.machine(id).broker?.readiness.ready === true;
  }

  /** Stops a broker cleanly, and starts it with other settings. */
  async restart(id: number, settings: Settings): Promise<void> {
    const { broker, isUp } = this.cluster.machine(id);
    if (isUp && broker !== undefined) await this.settle(broker.stop(10_000));
    this.cluster.kill(id);
    this.#settings.set(id, settings);
    await this.settle(this.cluster.start(id));
  }

  async client(options: Partial<Parameters<typeof Client.open>[1]> = { sasl: ALICE }): Promise<Client> {
    const client = await this.settle(Client.open(this.cluster.client('client'), { bootstrap: this.cluster.bootstrap, ...options }));
    this.#clients.push(client);
    return client;
  }

  channel(id: number, port = 9000): RpcChannel {
    return this.cluster.client('stranger').connect(`${hostOf(id)}:${port}`);
  }

  /** Sends one empty message to a method. Resolves with the error code of the call, or with `answered`. */
  ask(channel: RpcChannel, method: DescMethod, request: Message, headers: Readonly<Record<string, string>> = {}): Promise<string> {
    const { promise, resolve } = Promise.withResolvers<string>();
    const closed = (error: unknown) => resolve((error as { readonly code?: string } | undefined)?.code ?? 'answered');
    const stream = channel.stream(method, { message: () => resolve('answered'), closed, drained() {} }, { headers });
    stream.send(request);
    stream.end();
    return this.settle(promise).finally(() => stream.cancel());
  }

  /** Also checks that no broker failed, and that none leaves a timer or a connection behind. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.settle(Promise.all(this.#clients.map((client) => client.close({ deadlineMs: 0 }))));
    if (this.cluster.failures.length > 0) throw this.cluster.failures[0];
    await stopAll(this.cluster);
  }

  #logger(bound: LogFields): Logger {
    const note = (event: string, fields?: LogFields) => void this.warnings.push({ ...bound, ...fields, event });
    return { debug() {}, info() {}, warn: note, error: note, child: (fields) => this.#logger({ ...bound, ...fields }) };
  }
}
