/** A Kafka connection over the simulated network. Requests and responses arrive late but in order, or are lost with the connection. */
import type { ServedOperations } from '../../src/features/operations.ts';
import { apiVersions } from '../../src/kafka/api/api-versions.ts';
import { saslAuthenticate } from '../../src/kafka/api/sasl-authenticate.ts';
import { saslHandshake } from '../../src/kafka/api/sasl-handshake.ts';
import { type Api, type ApiDefinition, UnansweredRequestError } from '../../src/kafka/api.ts';
import { KafkaSession } from '../../src/kafka/session.ts';
import { NoLoginError } from '../../src/kafka/session-login.ts';
import type { Read, Type, Written } from '../../src/kafka/wire/codec.ts';
import { WireReader } from '../../src/kafka/wire/reader.ts';
import type { SimCluster } from '../../src/testing/world/cluster.ts';
import type { Pipe } from '../../src/testing/world/network-pipe.ts';
import type { VirtualEnvironment } from '../../src/testing/world/virtual-environment.ts';
import { counted, frameOf } from './caller.ts';

export type AnyType = Type<unknown, never>;

/** As in Kafka's Java client. */
const RENEW_SHARE = 0.85;

/** Describes the process at the client's end. Its environment has the name of its machine. */
export interface ConnectionOptions {
  readonly cluster: SimCluster;
  readonly environment: VirtualEnvironment;
  /** The connection ends if a response takes longer, as with Kafka's clients. */
  readonly requestTimeoutMs: number;
  /** The credentials for SASL PLAIN. Omit them if the listener needs no login. */
  readonly sasl?: { readonly username: string; readonly password: string } | undefined;
  /** Called with the error if a broker could not answer a request, which should never happen. */
  readonly failed: (error: unknown) => void;
}

export class NetworkConnection {
  readonly #options: ConnectionOptions;
  readonly #pipe: Pipe | undefined;
  readonly #server: ServerEnd | undefined;
  readonly #waiting = new Map<number, (frame: Buffer | undefined) => void>();
  #isOpen = true;
  #sent = 0;
  /** Requests wait for the latest login, in order. */
  #login: Promise<void> | undefined;
  #renewAtMs = 0;

  constructor(address: string, options: ConnectionOptions) {
    const { cluster, environment } = options;
    const { network } = cluster;
    this.#options = options;
    const pipe = network.open(environment.name, environment, address, 'Kafka');
    this.#pipe = pipe;
    if (pipe === undefined) {
      environment.after(network.delayMs(environment.name, address), () => this.#end());
      return;
    }
    const server = new ServerEnd(cluster, pipe, options.failed, (frame) => this.#hear(frame));
    this.#server = server;
    pipe.onBreak = () => {
      pipe.notifyBroken('down', () => this.#end());
      pipe.notifyBroken(
        'up',
        network.deferBreak(pipe.serverEnvironment, () => server.close()),
      );
    };
  }

  /** False once the connection has ended and accepts no requests. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Resolves with the response, or with undefined if the connection ended first. The outcome of the request is then unknown. */
  ask<Q extends AnyType, R extends AnyType>(
    api: ApiDefinition<Q, R> & Api,
    version: number,
    request: Written<Q>,
    timeoutMs = this.#options.requestTimeoutMs,
  ): Promise<Read<R> | undefined> {
    const { sasl, environment } = this.#options;
    if (sasl !== undefined && environment.monotonicMs() >= this.#renewAtMs) this.#login = this.#logIn(sasl, timeoutMs);
    const exchange = () => this.#exchange(api, version, request, timeoutMs);
    return this.#login?.then(exchange) ?? exchange();
  }

  async #logIn({ username, password }: NonNullable<ConnectionOptions['sasl']>, timeoutMs: number): Promise<void> {
    const { environment, failed } = this.#options;
    this.#renewAtMs = Number.POSITIVE_INFINITY;
    await this.#exchange(saslHandshake, 1, { mechanism: 'PLAIN' }, timeoutMs);
    const requestedMs = environment.monotonicMs();
    const answer = await this.#exchange(saslAuthenticate, 2, { authBytes: Buffer.from(`\0${username}\0${password}`) }, timeoutMs);
    if (answer === undefined) return;
    if (answer.errorCode !== 0) failed(new Error(`the login was refused: ${answer.errorMessage}`));
    if (answer.sessionLifetimeMs > 0) this.#renewAtMs = requestedMs + answer.sessionLifetimeMs * RENEW_SHARE;
  }

  async #exchange<Q extends AnyType, R extends AnyType>(
    api: ApiDefinition<Q, R> & Api,
    version: number,
    request: Written<Q>,
    timeoutMs: number,
  ): Promise<Read<R> | undefined> {
    if (!this.#isOpen) return undefined;
    const { cluster, environment } = this.#options;
    const { network } = cluster;
    const { name } = environment;
    const server = this.#pipe?.serverHost ?? '';
    const correlationId = ++this.#sent;
    const { promise, resolve } = Promise.withResolvers<Buffer | undefined>();
    this.#waiting.set(correlationId, resolve);
    const frame = frameOf(api, version, { correlationId, clientId: name }, request);
    this.#pipe?.push('up', frame.length, () => {
      network.onMessage?.(name, server, api.name, request as object);
      this.#server?.receive(frame);
    });
    const timer = environment.after(timeoutMs, () => this.close());
    const answer = await promise;
    timer.cancel();
    if (answer === undefined) return undefined;
    const { flexible, response } = api.codecs(version);
    // The header has the length, the correlation id, and no tagged fields.
    const header = flexible && api.key !== apiVersions.key ? 9 : 8;
    const told = response.read(new WireReader(answer.subarray(header))) as Read<R>;
    network.onMessage?.(server, name, api.name, told as object);
    return told;
  }

  close(): void {
    this.#pipe?.break('the client closed');
    this.#end();
  }

  #hear(frame: Buffer): void {
    const correlationId = frame.readInt32BE(4);
    const [first] = this.#waiting.keys();
    if (first !== correlationId) this.#options.failed(new Error(`the answer to request ${correlationId} came before that to ${first}`));
    this.#waiting.get(correlationId)?.(frame);
    this.#waiting.delete(correlationId);
  }

  #end(): void {
    this.#isOpen = false;
    for (const resolve of this.#waiting.values()) resolve(undefined);
    this.#waiting.clear();
  }
}

/** The broker's end of the connection. It does what src/kafka/connection.ts does with a socket. */
export class ServerEnd {
  /** Ends the connection after a failure. By default, the responses on their way are lost. */
  hangUp = () => this.#pipe.break('the broker could not answer');
  readonly #pipe: Pipe;
  readonly #host: string;
  readonly #failed: (error: unknown) => void;
  readonly #heard: (frame: Buffer) => void;
  #session: KafkaSession | undefined;
  /** The frames that arrived before the broker was ready. */
  #early: Buffer[] = [];
  #isClosed = false;

  constructor(cluster: SimCluster, pipe: Pipe, failed: (error: unknown) => void, heard: (frame: Buffer) => void) {
    this.#pipe = pipe;
    this.#host = cluster.network.ipOf(pipe.clientHost);
    this.#failed = failed;
    this.#heard = heard;
    const machine = [...cluster.machines, ...cluster.copies].find(({ environment }) => environment === pipe.serverEnvironment);
    void machine?.operations?.then((operations) => this.#serve(operations));
  }

  receive(frame: Buffer): void {
    if (this.#session === undefined) this.#early.push(frame);
    else this.#session.receive(counted(frame));
  }

  close(): void {
    this.#isClosed = true;
    this.#session?.close();
  }

  #serve(operations: ServedOperations): void {
    if (this.#isClosed) return;
    const pipe = this.#pipe;
    const session = new KafkaSession({
      operations,
      listener: pipe.served.listener,
      host: this.#host,
      sendResponse: (parts, sent) => {
        const frame = Buffer.concat(parts);
        sent();
        pipe.push('down', frame.length, () => this.#heard(frame));
      },
      failed: (error) => {
        if (!isOfLateLogin(error)) this.#failed(error);
        this.hangUp();
      },
    });
    this.#session = session;
    for (const frame of this.#early.splice(0)) session.receive(frame);
  }
}

/** Whether a request or a login was delayed for too long, or reached a broker that is stopping. The client then reconnects. */
function isOfLateLogin(error: unknown): boolean {
  if (error instanceof NoLoginError) return /has expired|did not log in within/.test(error.message);
  return error instanceof UnansweredRequestError && /cannot check logins/.test(error.message);
}
