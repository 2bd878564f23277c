/** The caller's side: a connection for each stream. If the other side is an ordinary gRPC server or a proxy, the stream goes over grpc-js. */
import { connect } from 'node:net';
import type { DescMethod, Message } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import { grpcConnect } from '../grpc-channel.ts';
import { codecFor, type MessageCodec } from '../grpc-codec.ts';
import { fromTrailers } from '../grpc-errors.ts';
import { type Connect, methodKey, type RpcChannel, type RpcStream, type StreamOptions, type StreamReceiver } from '../types.ts';
import { Connection, PREFACE } from './connection.ts';
import { malformed } from './frames.ts';

/** Opens channels for Raft's streams. Addresses are `host:port`. */
export const singleStreamConnect: Connect = (address) => {
  const grpc = grpcConnect(address);
  const streams = new Set<CallerStream>();
  let isClosed = false;
  return {
    address,
    unary: (method, request, options) => grpc.unary(method, request, options),
    stream(method, receiver, options) {
      const target = targetOf(address);
      // grpc-js says what is wrong in both cases.
      if (isClosed || target === undefined) return grpc.stream(method, receiver, options);
      const released = (): void => void streams.delete(stream);
      const stream = new CallerStream({ target, grpc, method, receiver: receiver as StreamReceiver<Message>, options, released });
      streams.add(stream);
      return stream;
    },
    close() {
      isClosed = true;
      for (const stream of streams) stream.cancel();
      grpc.close();
    },
  };
};

interface Target {
  readonly host: string;
  readonly port: number;
}

function targetOf(address: string): Target | undefined {
  const [, host, port] = /^\[?([\w.:%-]+?)\]?:(\d+)$/.exec(address) ?? [];
  return host !== undefined && Number(port) < 2 ** 16 ? { host, port: Number(port) } : undefined;
}

interface Call {
  readonly target: Target;
  readonly grpc: RpcChannel;
  readonly method: DescMethod;
  readonly receiver: StreamReceiver<Message>;
  readonly options: StreamOptions;
  /** Called once, when its connection is closed. */
  readonly released: () => void;
}

class CallerStream implements RpcStream<Message> {
  readonly #call: Call;
  readonly #input: MessageCodec;
  readonly #connection: Connection;
  /** What the caller asked for before the other side sent its settings. */
  #early: (() => void)[] | undefined = [];
  #overGrpc: RpcStream<Message> | undefined;
  #isEnded = false;
  #isClosed = false;

  constructor(call: Call) {
    const { target, grpc, method, receiver } = call;
    const output = codecFor(method.output);
    const socket = connect({ ...target, noDelay: true }, () => this.#connection.start(PREFACE));
    this.#call = call;
    this.#input = codecFor(method.input);
    this.#connection = new Connection(socket, grpc.address, {
      settings: (isSingleStream) => this.#begin(isSingleStream),
      headers: (headers, isLast) => isLast && this.#close(fromTrailers(headers, grpc.address)),
      message: (bytes) => receiver.message(output.deserialize(bytes)),
      ended: () => this.#close(malformed('no status at the end of its stream')),
      drained: () => receiver.drained(),
      failed: (error) => this.#close(error),
    });
  }

  send(message: Message, sent?: () => void): boolean {
    if (this.#overGrpc !== undefined) return this.#overGrpc.send(message, sent);
    if (this.#isEnded || this.#isClosed) return true;
    if (this.#early === undefined) return this.#connection.sendMessage(this.#input, message, sent);
    this.#early.push(() => this.send(message, sent));
    return false;
  }

  end(): void {
    if (this.#early !== undefined) this.#early.push(() => this.end());
    else if (this.#overGrpc !== undefined) this.#overGrpc.end();
    else if (!this.#isEnded) {
      this.#isEnded = true;
      this.#connection.sendEnd();
    }
  }

  cancel(): void {
    if (this.#overGrpc !== undefined) this.#overGrpc.cancel();
    else this.#close(new FlotillaError('NETWORK_EXCEPTION', `The stream to ${this.#call.grpc.address} was cancelled.`));
  }

  #begin(isSingleStream: boolean): void {
    const early = this.#early;
    if (early === undefined) return;
    this.#early = undefined;
    const { grpc, method, receiver, options, released } = this.#call;
    if (isSingleStream) {
      const request = { ':method': 'POST', ':scheme': 'http', ':path': `/${methodKey(method)}`, ':authority': grpc.address };
      this.#connection.sendHeaders({ ...request, 'content-type': 'application/grpc', te: 'trailers', ...options.headers }, false);
    } else {
      this.#connection.destroy();
      released();
      this.#overGrpc = grpc.stream(method, receiver, options);
    }
    for (const task of early) task();
    if (early.length > 0) receiver.drained();
  }

  #close(error: Error | undefined): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#connection.destroy();
    this.#call.released();
    // Not from within the receiver's own call of `cancel`.
    queueMicrotask(() => this.#call.receiver.closed(error));
  }
}
