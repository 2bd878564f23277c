import type { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import type { DetailedPeerCertificate } from 'node:tls';
import type { DescMethod, Message } from '@bufbuild/protobuf';
import { type handleBidiStreamingCall, Server, type ServerReadableStream, type ServerUnaryCall, type sendUnaryData } from '@grpc/grpc-js';
import { BudgetPool } from '../base/budget-pool.ts';
import type { Logger } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import { type ConnectionSlot, slotOf } from '../port/connection-slot.ts';
import type { Http2Requests } from '../port/http2-requests.ts';
import { beginsWith, type Protocol } from '../port/protocol.ts';
import { certificateSubjectOf, isEncrypted } from '../port/tls.ts';
import { codecFor, MAX_MESSAGE_BYTES } from './grpc-codec.ts';
import { crashOnInvariant, logFailedCall, toServiceError } from './grpc-errors.ts';
import { FALLBACK_KEEPALIVE } from './grpc-keepalive.ts';
import { LoginDeadlines } from './grpc-login-deadlines.ts';
import { refuseCalls } from './grpc-refusal.ts';
import { ServerStream } from './grpc-server-stream.ts';
import { GrpcSessions, MAX_CONCURRENT_STREAMS } from './grpc-sessions.ts';
import { decodeRequest, decodeStreamed } from './request-cost.ts';
import type { Admission, CallContext, RpcService, StreamHandler, UnaryHandler } from './types.ts';

/**
 * The abort reason that all unary calls share. gRPC emits `cancelled` at the end of every call, even a successful one, and creating a
 * reason each time would capture a stack trace.
 */
const CALL_ENDED: unknown = AbortSignal.abort().reason;

export interface GrpcOptions {
  /** The value of {@link CallContext.listener} for calls on these connections. */
  readonly listener: string;
  readonly service: RpcService;
  readonly log: Logger;
  /** Returns the pool from which a method's requests get their budgets. Default: one pool with full budgets. */
  readonly budgetsOf?: ((method: DescMethod) => BudgetPool) | undefined;
  /** Serves the requests that are not gRPC calls. Default: they get status 415. */
  readonly requests?: Http2Requests | undefined;
}

/** Serves `service` over gRPC on the connections that it is given. */
export class GrpcProtocol implements Protocol {
  readonly name = 'gRPC';
  readonly admitsRequests = true;
  private readonly listener: string;
  private readonly log: Logger;
  private readonly budgetsOf: (method: DescMethod) => BudgetPool;
  private readonly grpc: Server;
  private readonly sessions: GrpcSessions;
  private readonly streams = new Set<ServerStream>();
  private readonly certificates = new CallCertificates();
  /** Closes connections that do not log in. Undefined if the listener requires no login. */
  private readonly deadlines: LoginDeadlines | undefined;
  /**
   * Each open connection's slot, which counts it against the listener's connection limits. The key is `CallContext.peer` (address and
   * port), because gRPC reveals nothing else about a call's connection.
   */
  private readonly slots = new Map<string, ConnectionSlot>();
  private calls = 0;
  private onIdle: (() => void) | undefined;

  constructor({ listener, service, log, budgetsOf, requests }: GrpcOptions) {
    const budgets = new BudgetPool();
    this.budgetsOf = budgetsOf ?? (() => budgets);
    this.listener = listener;
    this.log = log;
    this.grpc = new Server({
      'grpc.max_receive_message_length': MAX_MESSAGE_BYTES,
      'grpc.max_send_message_length': MAX_MESSAGE_BYTES,
      'grpc.max_concurrent_streams': MAX_CONCURRENT_STREAMS,
      ...FALLBACK_KEEPALIVE,
      'grpc.enable_channelz': 0,
    });
    const admit = service.admissionOn?.(listener);
    this.deadlines = admit && new LoginDeadlines();
    for (const [key, handler] of service.unary) this.registerUnary(key, handler, admit);
    for (const [key, handler] of service.streams) this.registerStream(key, handler);
    const failed = (error: string) => log.debug('grpc.session-failed', { listener, error });
    this.sessions = new GrpcSessions(this.grpc, { deadlines: this.deadlines, requests, failed });
  }

  recognizes(first: Buffer): boolean | undefined {
    return beginsWith(first, ['PRI ']);
  }

  take(socket: Socket): void {
    this.rememberSlot(socket);
    this.certificates.add(socket);
    this.deadlines?.add(socket);
    this.sessions.add(socket);
  }

  refuse(socket: Socket, error: FlotillaError): void {
    refuseCalls(socket, error);
  }

  /** Ends all streams, and lets calls finish. */
  close(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    for (const stream of this.streams) stream.end();
    // Each connection closes after its last call. gRPC's own callback fires earlier than that, so it is not used.
    this.grpc.tryShutdown(() => {});
    this.onIdle = resolve;
    this.notifyIfIdle();
    return promise;
  }

  private rememberSlot(socket: Socket): void {
    const slot = slotOf(socket);
    if (slot === undefined) return;
    const peer = `${socket.remoteAddress}:${socket.remotePort}`;
    this.slots.set(peer, slot);
    socket.once('close', () => {
      if (this.slots.get(peer) === slot) this.slots.delete(peer);
    });
  }

  private notifyIfIdle(): void {
    if (this.calls > 0 || this.streams.size > 0) return;
    this.onIdle?.();
    this.onIdle = undefined;
  }

  private registerUnary(key: string, { method, handle }: UnaryHandler, admit: Admission | undefined): void {
    const output = codecFor(method.output);
    const call = (incoming: ServerUnaryCall<Buffer, Message> | UnreadCall, respond: sendUnaryData<Message>) => {
      const abort = new AbortController();
      // TypeScript cannot call `on` for the union of the two kinds of call, so this uses their common base type.
      const events: EventEmitter = incoming;
      events.on('cancelled', () => abort.abort(CALL_ENDED));
      const headers = incoming.metadata.getMap() as Record<string, string>;
      const certificate = this.certificates.subjectOf(incoming);
      const peer = incoming.getPeer();
      const budget = this.budgetsOf(method).open();
      const context: CallContext = {
        budget,
        listener: this.listener,
        headers,
        peer,
        connection: this.slots.get(peer),
        certificate,
        loggedIn: this.deadlines?.lift,
        signal: abort.signal,
      };
      this.calls++;
      const reply = async (bytes: Buffer) => (handle as UnaryCall)(decodeRequest(method.input, bytes, budget), context);
      const answered =
        admit === undefined
          ? reply((incoming as ServerUnaryCall<Buffer, Message>).request)
          : admit(method, context)
              .then(() => readRequest(incoming as UnreadCall, abort.signal))
              .then(reply);
      answered
        .then(
          (response) => respond(null, response),
          (error) => {
            if (!crashOnInvariant(error)) respond(this.failed(key, error));
          },
        )
        .finally(() => {
          budget.close();
          this.calls--;
          this.notifyIfIdle();
        });
    };
    // If a login is required, register the unary call as a client stream. Both are the same on the wire, but gRPC reads a client stream
    // only on demand. So the caller's login can be checked before the request is read.
    this.grpc.register(`/${key}`, call, output.serialize, undecoded, admit === undefined ? 'unary' : 'clientStream');
  }

  /** Registers a stream handler as bidirectional, because all kinds of streams are the same on the wire. */
  private registerStream(key: string, handler: StreamHandler): void {
    const { method } = handler;
    const call: handleBidiStreamingCall<Buffer, Message> = (duplex) => {
      const stream = new ServerStream(duplex, {
        listener: this.listener,
        certificate: this.certificates.subjectOf(duplex),
        connection: this.slots.get(duplex.getPeer()),
        loggedIn: this.deadlines?.lift,
        decode: (bytes) => decodeStreamed(method.input, bytes, this.budgetsOf(method).budgetBytes),
        reportsHalfClose: method.methodKind !== 'server_streaming',
        failed: (error) => this.failed(key, error),
        released: () => {
          this.streams.delete(stream);
          this.notifyIfIdle();
        },
      });
      this.streams.add(stream);
      stream.open(handler);
    };
    this.grpc.register(`/${key}`, call, codecFor(method.output).serialize, undecoded, 'bidi');
  }

  private failed(key: string, error: unknown): ReturnType<typeof toServiceError> {
    logFailedCall(this.log, key, error);
    return toServiceError(error);
  }
}

/** Takes the place of gRPC's deserializer, whose errors would reach the caller without their code. */
function undecoded(bytes: Buffer): Buffer {
  return bytes;
}

/** A unary method's handler, which takes the decoded request and returns the response. */
type UnaryCall = (request: Message, context: CallContext) => Promise<Message>;

/** A unary call that is registered as a client stream, so that the caller's login can be checked before the request is read. */
type UnreadCall = ServerReadableStream<Buffer, Message>;

function readRequest(call: UnreadCall, signal: AbortSignal): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const gone = () => reject(new FlotillaError('ABORTED', 'The caller is gone.'));
    if (signal.aborted) return gone();
    call.once('cancelled', gone);
    call.once('end', () => reject(new FlotillaError('INVALID_REQUEST', 'The call has no request.')));
    call.once('data', resolve);
  });
}

/** Gives each gRPC call the verified certificate of its connection. */
class CallCertificates {
  /**
   * Maps each verified certificate to its subject. Undefined until a client presents a certificate, so that other calls skip the lookup.
   */
  #subjects: WeakMap<object, string> | undefined;

  /** Remembers the connection's certificate. Call this for each connection before passing it to gRPC. */
  add(socket: Socket): void {
    const subject = certificateSubjectOf(socket);
    if (subject === undefined || !isEncrypted(socket)) return;
    // Cache the certificate. gRPC requests it for each call, and Node would parse and hash it each time.
    const certificate = socket.getPeerCertificate() as DetailedPeerCertificate;
    socket.getPeerCertificate = () => certificate;
    this.#subjects ??= new WeakMap();
    this.#subjects.set(certificate, subject);
  }

  subjectOf(call: Pick<ServerUnaryCall<unknown, unknown>, 'getAuthContext'>): string | undefined {
    const certificate = this.#subjects && call.getAuthContext().sslPeerCertificate;
    return certificate && this.#subjects?.get(certificate);
  }
}
