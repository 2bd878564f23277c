/** What the parts of the transactional load share: the checkers, and clients on machines of their own. */

import { FlotillaError, messageOf } from '../../../src/base/errors.ts';
import { Client } from '../../../src/client/client.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import type { SimCluster } from '../../../src/testing/world/cluster.ts';
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import type { VirtualEnvironment } from '../../../src/testing/world/virtual-environment.ts';
import { ClusterClient } from '../../kafka/cluster-client.ts';
import { saslOf } from '../security.ts';
import type { Host } from '../workload.ts';
import { Attempts } from './attempts.ts';
import { CommittedLog } from './committed-log.ts';
import type { Findings } from './findings.ts';
import { OUTPUT, partitionsOf, type TransactionShape, WRITTEN } from './shape.ts';

/** Longer than any storm. */
const CONNECT_MS = 600_000;

export interface TransactionContextOptions {
  readonly cluster: SimCluster;
  readonly shape: TransactionShape;
  readonly random: SeededRandom;
  /** Fires when the load should stop. */
  readonly signal: AbortSignal;
  readonly failed: (error: Error) => void;
}

export class TransactionContext {
  readonly cluster: SimCluster;
  readonly shape: TransactionShape;
  readonly random: SeededRandom;
  readonly signal: AbortSignal;
  /** For timers that no fault stops. */
  readonly environment: VirtualEnvironment;
  readonly findings: Findings;
  readonly attempts: Attempts;
  readonly logs: readonly CommittedLog[];
  /** How often each thing happened. */
  readonly counts = new Map<string, number>();
  readonly #failed: (error: Error) => void;
  readonly #environments: VirtualEnvironment[] = [];
  readonly #opened: Host[] = [];

  constructor({ cluster, shape, random, signal, failed }: TransactionContextOptions) {
    this.cluster = cluster;
    this.shape = shape;
    this.random = random;
    this.signal = signal;
    this.#failed = failed;
    this.environment = cluster.client('transactions').environment;
    this.findings = {
      fail: (message) => failed(new Error(message)),
      count: (event) => void this.counts.set(event, (this.counts.get(event) ?? 0) + 1),
    };
    this.attempts = new Attempts(this.findings);
    const topics = shape.processors > 0 ? [...WRITTEN, OUTPUT] : WRITTEN;
    this.logs = partitionsOf(topics, shape).map((place) => new CommittedLog(place, this.attempts, this.findings));
  }

  /** The names of the machines that clients run on. */
  get hosts(): string[] {
    return this.#environments.filter(({ killed }) => !killed).map(({ name }) => name);
  }

  /** The SDK's clients that were not killed. */
  get opened(): Host[] {
    return this.#opened.filter(({ environment }) => !environment.killed);
  }

  sdkClient(name: string): { readonly environment: VirtualEnvironment; readonly client: Promise<Client> } {
    const { cluster } = this;
    const { environment, connect } = cluster.client(name);
    const options = { bootstrap: cluster.bootstrap, connectTimeoutMs: CONNECT_MS, sasl: saslOf(cluster, 'app') };
    this.#environments.push(environment);
    const client = Client.open({ crc32c, environment, connect }, options).then((opened) => {
      this.#opened.push({ environment, client: opened });
      return opened;
    });
    return { environment, client };
  }

  kafkaClient(name: string): ClusterClient {
    const client = new ClusterClient(this.cluster, { name, failed: (error) => this.#fail(error) });
    this.#environments.push(client.environment);
    return client;
  }

  /** Data that the process has sent may still arrive, because its connections are reset only half of the time. */
  kill(environment: VirtualEnvironment): void {
    const { network } = this.cluster;
    environment.kill();
    if (this.random.chance(0.5)) network.kill(environment);
    else this.environment.after(this.random.between(0, 1_000), () => network.kill(environment));
  }

  /** The run fails if the work rejects. */
  background(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.#fail(error));
  }

  #fail(error: unknown): void {
    this.#failed(error instanceof Error ? error : new Error(messageOf(error)));
  }
}

/** Rethrows any error that does not have one of these codes. */
export function expectCode(error: unknown, ...codes: FlotillaError['code'][]): FlotillaError {
  if (error instanceof FlotillaError && codes.includes(error.code)) return error;
  throw error;
}
