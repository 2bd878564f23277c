/**
 * Brokers with scripted responses. They test the SDK's requests and its handling of responses when the cluster's behavior does not matter.
 */

import { create, type DescMethod, fromBinary, type JsonValue, type MessageShape, toBinary, toJson } from '@bufbuild/protobuf';
import { FlotillaError } from '../../src/base/errors.ts';
import { withTimeout } from '../../src/base/timeout.ts';
import { Client } from '../../src/client/client.ts';
import type { ClientOptions } from '../../src/client/connect-options.ts';
import { abortable } from '../../src/client/wait.ts';
import { Admin, type MetadataResponse } from '../../src/gen/flotilla/v1/admin_pb.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import type { CallOptions, RpcChannel, RpcStream, StreamReceiver } from '../../src/rpc/types.ts';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { VirtualEnvironment, VirtualTime } from '../../src/testing/world/virtual-environment.ts';

/** A message as a test writes it. Omitted fields have their defaults. */
export type ScriptedMessage<T> = T extends Uint8Array | bigint
  ? T
  : T extends readonly (infer Item)[]
    ? readonly ScriptedMessage<Item>[]
    : T extends object
      ? { readonly [Key in Exclude<keyof T, '$typeName' | '$unknown'>]?: ScriptedMessage<T[Key]> | undefined }
      : T;

/** A call as it was sent. Bytes are in base64, and fields with default values are omitted. */
export interface RecordedCall {
  readonly broker: number;
  readonly method: string;
  readonly request: JsonValue;
  readonly headers: CallOptions['headers'];
  readonly timeoutMs: number;
}

/** A stream that the SDK opened. The test is its other end. */
export interface OpenStream<M extends DescMethod = DescMethod> {
  readonly broker: number;
  readonly method: M;
  /** The messages that have arrived and that the test has not taken yet. */
  readonly sent: MessageShape<M['input']>[];
  /** Whether the SDK has cancelled or ended the stream. */
  isOver: boolean;
  /** If false, the stream accepts no more messages until `drained`. */
  takes: boolean;
  say(message: Output<M>): void;
  drained(): void;
  breakOff(error?: Error): void;
}

type Output<M extends DescMethod> = ScriptedMessage<MessageShape<M['output']>>;
type Answer<M extends DescMethod> = Output<M> | ((request: MessageShape<M['input']>, broker: number) => Output<M> | Promise<Output<M>>);

const addressOf = (broker: number) => `b${broker}:9400`;

export class ScriptedBrokers {
  readonly time = new VirtualTime();
  readonly environment = new VirtualEnvironment(this.time, new SeededRandom(1));
  readonly asked: RecordedCall[] = [];
  readonly streams: OpenStream[] = [];
  readonly #answers = new Map<string, Answer<DescMethod>>();

  /** @param metadata The cluster metadata that all brokers return, apart from the list of brokers. */
  constructor(brokers = 3, metadata: ScriptedMessage<MetadataResponse> = {}) {
    const nodes = Array.from({ length: brokers }, (_, at) => ({ brokerId: at + 1, address: addressOf(at + 1), alive: true }));
    const known = { clusterId: 'c'.repeat(32), apiVersion: 1, controllerId: 1, brokers: nodes, ...metadata };
    this.answer(Admin.method.metadata, ({ topics }) => {
      const isAsked = ({ name = '' }) => topics.length === 0 || topics.includes(name);
      return { ...known, topics: (known.topics ?? []).filter(isAsked) };
    });
  }

  /** Sets the response to later calls of the method. If `answer` throws, the call throws the same error. */
  answer<M extends DescMethod>(method: M, answer: Answer<M>): void {
    this.#answers.set(method.name, answer as Answer<DescMethod>);
  }

  /** Returns the calls of this method. */
  calls(method: string): RecordedCall[] {
    return this.asked.filter((asked) => asked.method === method);
  }

  /** Returns the newest open stream of this method to the broker. */
  stream<M extends DescMethod>(method: M, broker?: number): OpenStream<M> {
    const isIt = (each: OpenStream) => each.method.name === method.name && !each.isOver && (broker ?? each.broker) === each.broker;
    const found = this.streams.findLast(isIt);
    if (found === undefined) throw new Error(`there is no ${method.name} stream to broker ${broker}`);
    return found as unknown as OpenStream<M>;
  }

  client(options: Partial<ClientOptions> = {}): Promise<Client> {
    const { environment, connect } = this;
    return this.settle(Client.open({ crc32c, environment, connect }, { bootstrap: addressOf(1), ...options }));
  }

  settle<T>(promise: Promise<T>): Promise<T> {
    return this.time.settle(promise, 600_000);
  }

  /** Waits in virtual time. Use it to delay a response. */
  pass(ms: number): Promise<void> {
    return new Promise((resolve) => void this.time.schedule(ms, resolve));
  }

  readonly connect = (address: string): RpcChannel => {
    const broker = Number(/\d+/.exec(address)?.[0]);
    return {
      address,
      unary: async <M extends DescMethod>(method: M, request: MessageShape<M['input']>, options: CallOptions) => {
        const { timeoutMs, headers, signal } = options;
        const sent = fromBinary(method.input, toBinary(method.input, request));
        this.asked.push({ broker, method: method.name, request: toJson(method.input, sent), headers, timeoutMs });
        const answer = this.#answers.get(method.name);
        if (answer === undefined) throw new Error(`the test has no answer for ${method.name}`);
        const answered = Promise.resolve(typeof answer === 'function' ? answer(sent, broker) : answer);
        const late = () => new FlotillaError('REQUEST_TIMED_OUT', `${address} did not answer in time`);
        const told = await withTimeout(this.environment, timeoutMs, undefined, late, abortable(answered, signal));
        return create(method.output, told as never) as MessageShape<M['output']>;
      },
      stream: <M extends DescMethod>(
        method: M,
        receiver: StreamReceiver<MessageShape<M['output']>>,
      ): RpcStream<MessageShape<M['input']>> => {
        const stream: OpenStream<M> = {
          broker,
          method,
          sent: [],
          isOver: false,
          takes: true,
          say: (message) => receiver.message(create(method.output, message as never) as MessageShape<M['output']>),
          drained: () => receiver.drained(),
          breakOff(error) {
            stream.isOver = true;
            receiver.closed(error);
          },
        };
        this.streams.push(stream as unknown as OpenStream);
        const end = () => {
          stream.isOver = true;
        };
        const send = (message: MessageShape<M['input']>) => {
          stream.sent.push(fromBinary(method.input, toBinary(method.input, message)) as MessageShape<M['input']>);
          return stream.takes;
        };
        return { send, end, cancel: end };
      },
      close: () => {},
    };
  };
}
