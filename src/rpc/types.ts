/**
 * RPC as the broker and the SDK see it: gRPC in production (grpc-server.ts, grpc-channel.ts), memory in simulation.
 * Messages are protobuf-es messages; methods are the generated descriptors (`Data.method.produce`, …).
 */
import type { DescMethod, MessageShape } from '@bufbuild/protobuf';

type Input<M extends DescMethod> = MessageShape<M['input']>;
type Output<M extends DescMethod> = MessageShape<M['output']>;

/** A client's connection to one address. Connects lazily and reconnects by itself. */
export interface RpcChannel {
  readonly address: string;
  /** One call; rejects with a FlotillaError: NETWORK_EXCEPTION, REQUEST_TIMED_OUT (deadline), ABORTED (signal). */
  unary<M extends DescMethod>(method: M, request: Input<M>, options: CallOptions): Promise<Output<M>>;
  /** Opens a stream; `receiver` is called until `closed`, which is called exactly once. */
  stream<M extends DescMethod>(method: M, receiver: StreamReceiver<Output<M>>, options: StreamOptions): RpcStream<Input<M>>;
  close(): void;
}

export interface CallOptions {
  /** Milliseconds until REQUEST_TIMED_OUT. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/** Of a unary Admin call: the position in the metadata log that the caller knows of. A broker answers once it knows as much, so that who changed something sees it. */
export const METADATA_INDEX_HEADER = 'flotilla-metadata-index';

/** Of any call: `Basic BASE64(user:password)` or `Bearer TOKEN`, as in HTTP. */
export const AUTHORIZATION_HEADER = 'authorization';
/** Of a stream: a random name that the client chose for itself. `Logins.Renew` with that name renews the stream's login. */
export const LOGIN_ID_HEADER = 'flotilla-login-id';
/** Of any call: what the client calls itself, percent-encoded. Quotas and the audit log use it. */
export const CLIENT_ID_HEADER = 'flotilla-client-id';

export interface StreamOptions {
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

export interface StreamReceiver<O> {
  message(message: O): void;
  /** The stream ended: undefined when the other side ended it cleanly. Nothing follows. */
  closed(error: Error | undefined): void;
  /** The stream can take more after `send` returned false. */
  drained(): void;
}

export interface RpcStream<I> {
  /**
   * Queues a message; false asks to wait for `drained`. Never throws; after the end it does nothing. `sent` is called at most once, when nothing
   * looks at the message's bytes any more; a stream that breaks, or keeps its messages as they are, need not call it.
   */
  send(message: I, sent?: () => void): boolean;
  /** No more messages from this side. */
  end(): void;
  /** Tears the stream down; `closed` follows. Of a server's stream: the caller gets `reason` as the stream's error. */
  cancel(reason?: Error): void;
  /** Of a server's stream: holds the caller's messages back in the transport until `resume`. A few that were read already may still come. */
  pause?(): void;
  resume?(): void;
}

/** How a client uses TLS. The names are those of Node's `tls.connect`. `{}` trusts the authorities that Node trusts. */
export interface ClientTls {
  /** The authorities to trust, as PEM. They replace Node's. */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined;
  /** The client's certificate chain, as PEM. Needs `key`. */
  readonly cert?: string | Uint8Array | undefined;
  /** The private key of `cert`, as PEM. */
  readonly key?: string | Uint8Array | undefined;
  /** A PKCS12 file's bytes, in place of `cert` and `key`. */
  readonly pfx?: Uint8Array | undefined;
  /** Of an encrypted `key`, or of `pfx`. */
  readonly passphrase?: string | undefined;
  /** The name that every broker's certificate must have. Default: the host of the broker's address. */
  readonly servername?: string | undefined;
  /** False accepts any certificate, so anybody on the way can read and change everything. Default: true. */
  readonly rejectUnauthorized?: boolean | undefined;
  /** Replaces the check of the host name. It gets Node's `PeerCertificate`, and returns an error to refuse it. */
  checkServerIdentity?(host: string, certificate: { readonly raw: Uint8Array; readonly fingerprint256: string }): Error | undefined;
}

/** Opens channels; injected into the SDK and into what brokers ask of each other. */
export type Connect = (address: string) => RpcChannel;

/** The same for a broker, which has TLS settings for each of its listeners. `listener` names the one to use. Absent: no TLS. */
export type Dial = (address: string, listener?: string) => RpcChannel;

/** What a broker serves: handlers by method, the same for every transport. */
export interface RpcService {
  readonly unary: ReadonlyMap<string, UnaryHandler>;
  readonly streams: ReadonlyMap<string, StreamHandler>;
  /** Undefined: the listener lets everybody in. */
  admissionOn?(listener: string): Admission | undefined;
}

/** Rejects if a unary call would be refused whatever its request is. A transport asks first, so that it reads and decodes no stranger's request. */
export type Admission = (method: DescMethod, context: CallContext) => Promise<void>;

/** Keys of {@link RpcService}: `flotilla.v1.Data/Produce`. */
export function methodKey(method: DescMethod): string {
  return `${method.parent.typeName}/${method.name}`;
}

export interface UnaryHandler {
  readonly method: DescMethod;
  readonly handle: (request: never, context: CallContext) => Promise<unknown>;
}

export interface StreamHandler {
  readonly method: DescMethod;
  readonly open: (responder: RpcStream<never>, context: CallContext) => StreamReceiver<never>;
}

/** Who calls, over which listener. */
export interface CallContext {
  /** The listener's name; answers carry the addresses of brokers on this listener. */
  readonly listener: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly peer: string;
  /** The subject (RFC 2253) of the certificate that the caller showed, once TLS has verified it. */
  readonly certificate?: string | undefined;
  /** The broker calls it with `peer` once the caller has logged in. Where one is needed, a connection without any login is closed in time. */
  readonly loggedIn?: ((peer: string) => void) | undefined;
  /** Who the caller proved to be. The broker adds it before a handler sees the call. Absent: nobody asked. */
  readonly login?: { readonly principal: string; readonly byDelegationToken: boolean } | undefined;
  /** Aborts when the caller is gone or its deadline has passed. */
  readonly signal: AbortSignal;
}

export function unaryHandler<M extends DescMethod>(
  method: M,
  handle: (request: Input<M>, context: CallContext) => Promise<Output<M>>,
): [string, UnaryHandler] {
  return [methodKey(method), { method, handle: handle as unknown as UnaryHandler['handle'] }];
}

export function streamHandler<M extends DescMethod>(
  method: M,
  open: (responder: RpcStream<Output<M>>, context: CallContext) => StreamReceiver<Input<M>>,
): [string, StreamHandler] {
  return [methodKey(method), { method, open: open as unknown as StreamHandler['open'] }];
}
