/** A client for Salesforce's Pub/Sub API, the gRPC service `eventbus.v1.PubSub`. The numbers in this file are Protobuf field numbers. */
import { isIPv6 } from 'node:net';
import type { Client, Metadata, ServiceError } from '@grpc/grpc-js';
import { ConnectorError, type Context, OutageError } from 'flotilla/connect';
import type { Login } from './org.ts';

export interface FetchResponse {
  readonly events: readonly { readonly schemaId: string; readonly payload: Uint8Array; readonly replayId: Uint8Array }[];
  /** The position at which to resume if there is no event. */
  readonly latestReplayId: Uint8Array;
}

/** Salesforce no longer has the event after which the subscription is to begin. */
export class ReplayExpired extends ConnectorError {}

type Wire = typeof import('@bufbuild/protobuf/wire');
type Grpc = typeof import('@grpc/grpc-js');
/** The fields of a Protobuf message, by field number. */
type Fields = Readonly<Record<number, string | number | Uint8Array>>;

const SERVICE = '/eventbus.v1.PubSub/';
/** The most events that one request may ask for. */
const BATCH_EVENTS = 100;
const PRESETS = { latest: 0, all: 1, custom: 2 };
const CALL_MS = 30_000;
/** How long a subscription may be silent. A quiet one gets an empty answer within 270 s. */
const SILENCE_MS = 300_000;
const EMPTY = new Uint8Array();
const same = (bytes: Buffer) => bytes;

/** A gRPC client for one login. It never renews the login: an expired session is an outage, so the task starts again. */
export class PubSub {
  readonly place: string;
  readonly #context: Context<unknown>;
  readonly #grpc: Grpc;
  readonly #wire: Wire;
  readonly #client: Client;
  readonly #metadata: Metadata;
  /** True once a call has succeeded with this login. An authentication error after that means that the session has expired. */
  #isAccepted = false;

  private constructor(context: Context<unknown>, url: URL, address: string, login: Login, [grpc, wire]: readonly [Grpc, Wire]) {
    this.place = `Salesforce at ${url.host}`;
    this.#context = context;
    this.#grpc = grpc;
    this.#wire = wire;
    const credentials = url.protocol === 'https:' ? grpc.credentials.createSsl() : grpc.credentials.createInsecure();
    this.#client = new grpc.Client(address, credentials, {
      // The socket goes to an address, but the certificate must be for the name.
      'grpc.ssl_target_name_override': url.hostname,
      'grpc.default_authority': url.host,
      'grpc.enable_http_proxy': 0,
      'grpc.use_local_subchannel_pool': 1,
      'grpc.max_receive_message_length': 128 << 20,
    });
    this.#metadata = new grpc.Metadata();
    const headers = { accesstoken: login.token, instanceurl: login.instanceUrl, tenantid: login.orgId };
    for (const [name, value] of Object.entries(headers)) this.#metadata.set(name, value);
  }

  static async open(context: Context<unknown>, endpoint: string, login: Login): Promise<PubSub> {
    const url = new URL(endpoint);
    const port = Number(url.port || (url.protocol === 'https:' ? 443 : 80));
    const address = await context.address(url.hostname.replace(/^\[|\]$/g, ''), port);
    const libraries = await Promise.all([import('@grpc/grpc-js'), import('@bufbuild/protobuf/wire')]);
    return new PubSub(context, url, isIPv6(address) ? `ipv6:[${address}]:${port}` : `ipv4:${address}:${port}`, login, libraries);
  }

  async canSubscribe(topic: string): Promise<boolean> {
    return (await this.#call('GetTopic', { 1: topic })).get(4)?.[0] === 1;
  }

  /** Returns the JSON of an Avro schema. */
  async schema(id: string): Promise<string> {
    return textOf((await this.#call('GetSchema', { 1: id })).get(1)?.[0]);
  }

  /**
   * Yields a channel's events, and asks for more only when those requested were consumed.
   * @throws ReplayExpired; OutageError also when the stream ends
   */
  async *subscribe(topic: string, start: 'latest' | 'all' | Uint8Array): AsyncGenerator<FetchResponse> {
    const stream = this.#client.makeBidiStreamRequest(`${SERVICE}Subscribe`, same, same, this.#metadata);
    const from = typeof start === 'string' ? { 2: PRESETS[start] } : { 2: PRESETS.custom, 3: start };
    const answers: AsyncIterator<Buffer> = stream.on('error', () => {})[Symbol.asyncIterator]();
    try {
      stream.write(this.#encoded({ 1: topic, ...from, 4: BATCH_EVENTS }));
      for (let pending = BATCH_EVENTS; ;) {
        const { done, value } = await this.#answer(SILENCE_MS, answers.next());
        if (done) throw new OutageError(`${this.place} has ended the subscription.`);
        const fields = this.#decoded(value);
        const events = (fields.get(1) ?? []).map((each) => {
          const consumed = this.#decoded(each);
          const produced = this.#decoded(consumed.get(1)?.[0]);
          return {
            schemaId: textOf(produced.get(2)?.[0]),
            payload: bytesOf(produced.get(3)?.[0]),
            replayId: bytesOf(consumed.get(2)?.[0]),
          };
        });
        yield { events, latestReplayId: bytesOf(fields.get(2)?.[0]) };
        pending -= events.length;
        if (pending > 0) continue;
        pending = BATCH_EVENTS;
        stream.write(this.#encoded({ 4: BATCH_EVENTS }));
      }
    } finally {
      stream.cancel();
    }
  }

  readonly close = (): void => this.#client.close();

  async #call(method: string, request: Fields) {
    const answer = Promise.withResolvers<Buffer | undefined>();
    const call = this.#client.makeUnaryRequest(SERVICE + method, same, same, this.#encoded(request), this.#metadata, (error, bytes) =>
      error ? answer.reject(error) : answer.resolve(bytes),
    );
    return this.#decoded(await this.#answer(CALL_MS, answer.promise).finally(() => call.cancel()));
  }

  async #answer<Result>(ms: number, pending: Promise<Result>): Promise<Result> {
    try {
      const result = await this.#context.within(ms, this.place, pending);
      this.#isAccepted = true;
      return result;
    } catch (error) {
      const { code, details, metadata } = error as ServiceError;
      if (typeof code !== 'number') throw error;
      const { status } = this.#grpc;
      const text = `${this.place} answered ${status[code]}: ${details.replace(/\.?\s*$/, '')}.`;
      if (/replayid\.(?:corrupted|validation)/.test(String(metadata.get('error-code')))) throw new ReplayExpired(text);
      const isExpired = code === status.UNAUTHENTICATED && this.#isAccepted;
      const isFinal = [status.UNAUTHENTICATED, status.PERMISSION_DENIED, status.NOT_FOUND, status.INVALID_ARGUMENT].includes(code);
      if (!isFinal || isExpired) throw new OutageError(text);
      throw new ConnectorError(`${text} Check the channel's name, and the user's permissions.`, { key: 'salesforce.cdc.channel' });
    }
  }

  #encoded(fields: Fields): Buffer {
    const { BinaryWriter, WireType } = this.#wire;
    const writer = new BinaryWriter();
    for (const [number, value] of Object.entries(fields)) {
      if (typeof value === 'number') writer.tag(Number(number), WireType.Varint).int32(value);
      else writer.tag(Number(number), WireType.LengthDelimited).bytes(Buffer.from(value));
    }
    return Buffer.from(writer.finish());
  }

  /** Returns the values of each field, by its number. */
  #decoded(message: Uint8Array | number | undefined): Map<number, (Uint8Array | number)[]> {
    const { BinaryReader, WireType } = this.#wire;
    const reader = new BinaryReader(bytesOf(message));
    const fields = new Map<number, (Uint8Array | number)[]>();
    while (reader.pos < reader.len) {
      const [number, type] = reader.tag();
      const value =
        type === WireType.LengthDelimited ? reader.bytes() : type === WireType.Varint ? Number(reader.int64()) : reader.skip(type);
      fields.getOrInsert(number, []).push(value);
    }
    return fields;
  }
}

function bytesOf(field: Uint8Array | number | undefined): Uint8Array {
  return field instanceof Uint8Array ? field : EMPTY;
}

function textOf(field: Uint8Array | number | undefined): string {
  return Buffer.from(bytesOf(field)).toString();
}
