/** The server's side: takes the HTTP/2 connections that promise a single stream, and serves Raft's streams on them. */
import type { Socket } from 'node:net';
import type { Message } from '@bufbuild/protobuf';
import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import { Raft } from '../../gen/flotilla/v1/raft_pb.ts';
import { beginsWith, type Protocol } from '../../port/protocol.ts';
import { certificateSubjectOf } from '../../port/tls.ts';
import { codecFor, type MessageCodec } from '../grpc-codec.ts';
import { crashOnInvariant, logFailedCall, toTrailers } from '../grpc-errors.ts';
import { LoginDeadlines } from '../grpc-login-deadlines.ts';
import type { GrpcOptions } from '../grpc-server.ts';
import type { CallContext, RpcStream, StreamReceiver } from '../types.ts';
import { Connection, PREFACE, SERVER_GREETING, SETTINGS } from './connection.ts';
import { malformed } from './frames.ts';
import type { Headers } from './headers.ts';

const GREETING = Buffer.concat([PREFACE, SETTINGS]).toString('latin1');

/** Must stand before GrpcProtocol, which takes every other HTTP/2 connection, and one whose greeting comes in pieces. */
export class SingleStreamProtocol implements Protocol {
  readonly name = 'gRPC between brokers';
  readonly #options: GrpcOptions;
  readonly #streams = new Set<ServedStream>();
  /** Undefined: the listener lets everybody in. */
  readonly #deadlines: LoginDeadlines | undefined;

  constructor(options: GrpcOptions) {
    this.#options = options;
    this.#deadlines = options.service.admissionOn?.(options.listener) && new LoginDeadlines();
  }

  recognizes(first: Buffer): boolean | undefined {
    return beginsWith(first, [GREETING]);
  }

  take(socket: Socket): void {
    socket.read(PREFACE.length);
    socket.write(SERVER_GREETING);
    this.#deadlines?.add(socket);
    const stream = new ServedStream(socket, { ...this.#options, loggedIn: this.#deadlines?.lift });
    this.#streams.add(stream);
    socket.once('close', () => this.#streams.delete(stream));
  }

  async close(): Promise<void> {
    for (const stream of this.#streams) stream.end();
  }
}

type StreamOptions = GrpcOptions & Pick<CallContext, 'loggedIn'>;

class ServedStream implements RpcStream<Message> {
  readonly #options: StreamOptions;
  readonly #peer: string;
  readonly #certificate: string | undefined;
  readonly #connection: Connection;
  readonly #abort = new AbortController();
  /** Known once the caller has sent its headers. */
  #method: string | undefined;
  #codecs: { readonly input: MessageCodec; readonly output: MessageCodec } | undefined;
  /** Undefined before the stream is open, and after it was told of the end. */
  #receiver: StreamReceiver<Message> | undefined;

  constructor(socket: Socket, options: StreamOptions) {
    this.#options = options;
    this.#peer = `${socket.remoteAddress}:${socket.remotePort}`;
    this.#certificate = certificateSubjectOf(socket);
    this.#connection = new Connection(socket, this.#peer, {
      headers: (headers) => this.#guard(() => this.#open(headers)),
      message: (bytes) => this.#guard(() => this.#receive(bytes)),
      ended: () => this.#tellClosed(undefined),
      drained: () => this.#guard(() => this.#receiver?.drained()),
      failed: (error) => {
        options.log.debug('session-error', { listener: options.listener, error: error.message });
        this.#finish(error);
      },
    });
    this.#connection.start();
  }

  send(message: Message, sent?: () => void): boolean {
    return this.#connection.sendMessage(must(this.#codecs, 'only an open stream sends').output, message, sent);
  }

  end(): void {
    this.#finish(undefined);
  }

  cancel(reason: Error = new FlotillaError('ABORTED', 'The broker cancelled the stream.')): void {
    this.#finish(reason);
  }

  #open(headers: Headers): void {
    if (this.#method !== undefined) throw malformed('its headers twice');
    this.#method = headers[':path']?.slice(1) ?? '';
    this.#connection.sendHeaders({ ':status': '200', 'content-type': 'application/grpc' }, false);
    const { service, listener, loggedIn } = this.#options;
    const handler = service.streams.get(this.#method);
    if (handler?.method.parent !== Raft) throw new FlotillaError('UNSUPPORTED_VERSION', "This connection serves only Raft's streams.");
    this.#codecs = { input: codecFor(handler.method.input), output: codecFor(handler.method.output) };
    const context = { listener, headers, peer: this.#peer, certificate: this.#certificate, loggedIn, signal: this.#abort.signal };
    this.#receiver = handler.open(this as RpcStream<never>, context) as StreamReceiver<Message>;
  }

  #receive(bytes: Uint8Array): void {
    if (this.#receiver === undefined || this.#codecs === undefined) throw malformed('a message outside its stream');
    this.#receiver.message(this.#codecs.input.deserialize(bytes));
  }

  /** What a handler throws becomes the status of its stream. */
  #guard(task: () => void): void {
    try {
      task();
    } catch (error) {
      if (crashOnInvariant(error)) return;
      logFailedCall(this.#options.log, this.#method ?? '', error);
      this.#finish(error instanceof Error ? error : new Error(String(error)));
    }
  }

  #finish(error: Error | undefined): void {
    if (this.#abort.signal.aborted) return;
    if (this.#method !== undefined) this.#connection.sendHeaders(toTrailers(error), true);
    this.#connection.close();
    this.#abort.abort();
    // Not from within the handler's own call of `end`.
    queueMicrotask(() => this.#tellClosed(error));
  }

  #tellClosed(error: Error | undefined): void {
    const receiver = this.#receiver;
    this.#receiver = undefined;
    this.#guard(() => receiver?.closed(error));
  }
}
