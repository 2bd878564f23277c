/**
 * The RPC interface of the broker and the SDK. It uses gRPC in production (grpc-server.ts, grpc-channel.ts) and memory in simulation.
 * Messages are protobuf-es messages, and methods are the generated descriptors, such as `Data.method.produce`.
 */
import type { DescMethod, MessageShape } from '@bufbuild/protobuf';

type Input<M extends DescMethod> = MessageShape<M['input']>;
/** The response message of a gRPC method. */
type Output<M extends DescMethod> = MessageShape<M['output']>;

/** A client's connection to one address. It connects lazily and reconnects automatically. */
export interface RpcChannel {
  readonly address: string;
  /** Makes one call. Rejects with a FlotillaError: NETWORK_EXCEPTION, REQUEST_TIMED_OUT (deadline) or ABORTED (signal). */
  unary<M extends DescMethod>(method: M, request: Input<M>, options: CallOptions): Promise<Output<M>>;
  /** Opens a stream. `receiver` gets callbacks until `closed`, which is called exactly once. */
  stream<M extends DescMethod>(method: M, receiver: StreamReceiver<Output<M>>, options: StreamOptions): RpcStream<Input<M>>;
  close(): void;
}

export interface CallOptions {
  /** Milliseconds until REQUEST_TIMED_OUT. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/**
 * The header of a unary call that holds the latest index of the metadata log that the caller has seen. The broker responds only once
 * it has reached that index, so that a client sees its own changes.
 */
export const METADATA_INDEX_HEADER = 'flotilla-metadata-index';

/** On any call, the credentials as in HTTP: `Basic BASE64(user:password)` or `Bearer TOKEN`. */
export const AUTHORIZATION_HEADER = 'authorization';
/** On a stream, a random id that the client chose. `Logins.Renew` with the same id renews the stream's login. */
export const LOGIN_ID_HEADER = 'flotilla-login-id';
/** On any call, the client id, percent-encoded. Quotas and the audit log use it. */
export const CLIENT_ID_HEADER = 'flotilla-client-id';

/**
 * The header in which a caller claims to be an `administrator` or a `broker`. A listener at its connection limit still has connections
 * reserved for those roles. The header grants no rights, and the broker ignores it unless the caller's login or listener supports the
 * claim.
 */
export const ROLE_HEADER = 'flotilla-role';

/** Returns a channel that adds the headers to every call and stream. */
export function withHeaders(channel: RpcChannel, headers: Readonly<Record<string, string>>): RpcChannel {
  return {
    address: channel.address,
    unary: (method, request, options) => channel.unary(method, request, { ...options, headers: { ...options.headers, ...headers } }),
    stream: (method, receiver, options) => channel.stream(method, receiver, { ...options, headers: { ...options.headers, ...headers } }),
    close: () => channel.close(),
  };
}

export interface StreamOptions {
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/** The callbacks through which one side of a stream receives the other side's messages, of type `O`. */
export interface StreamReceiver<O> {
  message(message: O): void;
  /** The stream has ended. `error` is undefined if the other side ended it cleanly. No callbacks follow. */
  closed(error: Error | undefined): void;
  /** The stream can take more after `send` returned false. */
  drained(): void;
  /**
   * On a server's stream, a message of this size has begun to arrive and is not complete yet. A pause leaves the rest of it unread. Only
   * single-stream connections call this.
   */
  arriving?(bytes: number): void;
}

/** One side's handle on an open stream, through which it sends messages of type `I`. */
export interface RpcStream<I> {
  /**
   * Queues a message. If it returns false, wait for `drained`. It never throws, and does nothing after the stream has ended. `sent` is
   * called at most once, when the message's bytes are no longer in use, which may be before this returns. A stream that breaks, or that
   * passes messages on unserialized, need not call it.
   */
  send(message: I, sent?: () => void): boolean;
  /** Signals that this side will send no more messages. */
  end(): void;
  /** Tears the stream down, and `closed` follows. On a server's stream, the caller gets `reason` as the stream's error. */
  cancel(reason?: Error): void;
  /** On a server's stream, holds the caller's messages in the transport until `resume`. A few that were already read may still arrive. */
  pause?(): void;
  resume?(): void;
}

/** A client's TLS options, named as in Node's `tls.connect`. `{}` trusts Node's certificate authorities. */
export interface ClientTls {
  /** The certificate authorities to trust, as PEM. They replace Node's. */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined;
  /** The client's certificate chain, as PEM. Needs `key`. */
  readonly cert?: string | Uint8Array | undefined;
  /** The private key of `cert`, as PEM. */
  readonly key?: string | Uint8Array | undefined;
  /** The bytes of a PKCS12 file, instead of `cert` and `key`. */
  readonly pfx?: Uint8Array | undefined;
  /** The passphrase of an encrypted `key` or of `pfx`. */
  readonly passphrase?: string | undefined;
  /** The name that every broker's certificate must have. Default: the host of the broker's address. */
  readonly servername?: string | undefined;
  /** If false, any certificate is accepted, so an attacker on the network can read and change all traffic. Default: true. */
  readonly rejectUnauthorized?: boolean | undefined;
  /** Replaces the host name check. It receives Node's `PeerCertificate`, and returns an error to reject it. */
  checkServerIdentity?(host: string, certificate: { readonly raw: Uint8Array; readonly fingerprint256: string }): Error | undefined;
}

/**
 * Opens a channel to an address. The SDK and the broker receive this function as an argument, so that a simulation can replace the network.
 */
export type Connect = (address: string) => RpcChannel;

/** Like {@link Connect}, for a broker. `listener` names the listener whose TLS settings to use. If it is not set, TLS is off. */
export type Dial = (address: string, listener?: string) => RpcChannel;

/** A broker's handlers by method. They are the same for every transport. */
export interface RpcService {
  readonly unary: ReadonlyMap<string, UnaryHandler>;
  readonly streams: ReadonlyMap<string, StreamHandler>;
  /** Returns the check that runs before each unary call on the listener, or undefined if the listener requires no login. */
  admissionOn?(listener: string): Admission | undefined;
}

/**
 * Checks a unary call's credentials, and rejects if the call would be refused whatever its request holds. A transport calls this first, so
 * that it never reads or decodes an unauthenticated request.
 */
export type Admission = (method: DescMethod, context: CallContext) => Promise<void>;

/** Returns a method's key in {@link RpcService}, such as `flotilla.v1.Data/Produce`. */
export function methodKey(method: DescMethod): string {
  return `${method.parent.typeName}/${method.name}`;
}

/** A server's implementation of a method that has one request and one response. */
export interface UnaryHandler {
  readonly method: DescMethod;
  readonly handle: (request: never, context: CallContext) => Promise<unknown>;
}

/**
 * A server's implementation of a streaming method. `open` is called for each new stream, and returns the receiver of the caller's messages.
 */
export interface StreamHandler {
  readonly method: DescMethod;
  readonly open: (responder: RpcStream<never>, context: CallContext) => StreamReceiver<never>;
}

/** The caller of a call, and the listener that it used. */
export interface CallContext {
  /** The listener's name. Responses carry the brokers' addresses on this listener. */
  readonly listener: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly peer: string;
  /** The subject (RFC 2253) of the caller's certificate, if TLS has verified one. */
  readonly certificate?: string | undefined;
  /**
   * Tells the transport that the caller at `peer` has logged in. If a login is required, the transport closes connections that do not log
   * in in time.
   */
  readonly loggedIn?: ((peer: string) => void) | undefined;
  /** The authenticated identity of the caller. The broker adds it before a handler sees the call. Undefined without authentication. */
  readonly login?: CallLogin | undefined;
  /** The call's connection, as the listener's limits see it. Undefined if the transport has no such limits, as in a simulation. */
  readonly connection?: CallConnection | undefined;
  /** What a unary call's request may still expand to, after decoding it. Undefined in a simulation, and within one process. */
  readonly budget?: CallBudget | undefined;
  /** Aborts when the caller is gone or its deadline has passed. */
  readonly signal: AbortSignal;
}

/** The budget of a call. `Budget` in src/base describes the members. */
export interface CallBudget {
  charge(bytes: number): void;
  overdraw(bytes: number): void;
}

/**
 * Counts a call's connection against the listener's limits, as a client, broker or administrator. `ConnectionSlot` in src/port describes
 * the members.
 */
export interface CallConnection {
  clientId: string;
  readonly delay: Promise<void> | undefined;
  admitClient(): Error | undefined;
  admitBroker(): Error | undefined;
  admitAdministrator(): void;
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

/** The authenticated identity of a caller. */
interface CallLogin {
  readonly principal: string;
  readonly byDelegationToken: boolean;
  /** The groups that the caller's token claims. It is a `HeldClaim` of src/security/groups.ts. */
  readonly claim?: { readonly groups: readonly string[]; readonly issuedMs: number; readonly isKept?: boolean } | 'newest' | undefined;
}
