/** Users' gRPC streams. Each stream waits for its login, and ends when that login expires or is revoked. */

import { InvariantError } from '../../base/assert.ts';
import type { Scheduler, Timer } from '../../base/environment.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { type CallContext, LOGIN_ID_HEADER, type RpcStream, type StreamHandler, type StreamReceiver } from '../../rpc/types.ts';
import { claimKey } from '../../security/groups.ts';
import type { Login, Logins, Origin } from '../access/logins/logins.ts';
import { hostOf } from './wire.ts';

/** The limit on messages that are buffered during the login. A paused transport still delivers the few that it has already read. */
const MAX_HELD_MESSAGES = 16;

export function withLogin(context: CallContext, { principal, byDelegationToken, claim }: NonNullable<CallContext['login']>): CallContext {
  context.loggedIn?.(context.peer);
  return { ...context, login: { principal, byDelegationToken, claim } };
}

export function originOf(context: CallContext): Origin {
  return { listener: context.listener, host: hostOf(context), certificate: context.certificate };
}

interface LoginStreamOptions {
  readonly logins: Pick<Logins, 'watch' | 'auditLoginEvent'>;
  readonly scheduler: Scheduler;
  /** The open streams whose login can be renewed, grouped by {@link renewalKey}. */
  readonly renewable: Map<string, Set<LoginStream>>;
}

export class LoginStreams {
  readonly #options: LoginStreamOptions;

  constructor(logins: LoginStreamOptions['logins'], scheduler: Scheduler) {
    this.#options = { logins, scheduler, renewable: new Map() };
  }

  /** Opens the handler's stream once `login` is available. */
  open(handler: StreamHandler, responder: RpcStream<never>, context: CallContext, login: Login | Promise<Login>): StreamReceiver<never> {
    const stream = new LoginStream(this.#options, responder, context);
    if (login instanceof Promise) stream.beginAfter(handler, login);
    else stream.begin(handler, login);
    return stream;
  }

  /** Extends the caller's streams to the lifetime of `login`. */
  renew(context: CallContext, login: Login): void {
    const key = renewalKey(context, login);
    const streams = key === undefined ? undefined : this.#options.renewable.get(key);
    if (streams === undefined) return;
    for (const stream of streams) stream.follow(login);
    this.#options.logins.auditLoginEvent('renewed', originOf(context), login);
  }
}

/**
 * Returns the key under which a caller's streams are renewed together, or undefined if it has no login id. The key includes the listener,
 * since another listener may grant longer logins.
 */
function renewalKey({ listener, headers }: CallContext, { principal }: Login): string | undefined {
  const id = headers[LOGIN_ID_HEADER];
  return id === undefined ? undefined : JSON.stringify([listener, principal, id]);
}

/**
 * Wraps a user's stream. It buffers messages while the login is checked, then passes them to the handler, and cancels the stream when the
 * login expires or is revoked. The handler is told of the end at most once.
 */
class LoginStream implements StreamReceiver<never> {
  readonly #options: LoginStreamOptions;
  readonly #responder: RpcStream<never>;
  readonly #context: CallContext;
  /** The handler's receiver. Undefined before the login, and after the handler has been notified of the end. */
  #receiver: StreamReceiver<never> | undefined;
  /** Deliveries that are held back during the login. Undefined if the stream is not waiting. */
  #held: (() => void)[] | undefined;
  #key: string | undefined;
  #claimKey = '';
  #expiry: Timer | undefined;
  #unwatch: (() => void) | undefined;

  constructor(options: LoginStreamOptions, responder: RpcStream<never>, context: CallContext) {
    this.#options = options;
    this.#responder = responder;
    this.#context = context;
  }

  beginAfter(handler: StreamHandler, login: Promise<Login>): void {
    this.#held = [];
    this.#responder.pause?.();
    login
      .then((checked) => {
        const held = this.#held;
        if (held === undefined || this.#context.signal.aborted) return;
        this.#held = undefined;
        // Resume before the handler opens, because the handler may pause the stream itself.
        this.#responder.resume?.();
        this.begin(handler, checked);
        for (const deliver of held) deliver();
      })
      .catch((error: unknown) => {
        if (error instanceof InvariantError) throw error;
        this.#end(error instanceof Error ? error : new Error(messageOf(error)));
      });
  }

  begin(handler: StreamHandler, login: Login): void {
    const { signal } = this.#context;
    this.#receiver = handler.open(this.#responder, withLogin(this.#context, login));
    if (signal.aborted) return;
    // Release the login on the call's signal and not in `closed`, which is also called when the caller only stops sending.
    signal.addEventListener('abort', () => this.#release(), { once: true });
    const { renewable } = this.#options;
    this.#key = renewalKey(this.#context, login);
    if (this.#key !== undefined) renewable.getOrInsertComputed(this.#key, () => new Set()).add(this);
    this.#claimKey = claimKey(login.claim);
    this.follow(login);
  }

  /**
   * Makes the stream end when this login expires or is revoked. If the login's token claims different user groups than the stream's first
   * login, the stream ends now, because its handler would keep authorizing with the old groups.
   */
  follow(login: Login): void {
    if (claimKey(login.claim) !== this.#claimKey) {
      this.#end(new FlotillaError('LOGIN_EXPIRED', 'The new token claims other groups. Open a new stream.'));
      return;
    }
    const { logins, scheduler } = this.#options;
    this.#expiry?.cancel();
    this.#unwatch?.();
    const expire = () => {
      logins.auditLoginEvent('expired', originOf(this.#context), login);
      this.#end(new FlotillaError('LOGIN_EXPIRED', 'The login of this stream has expired. Open a new stream.'));
    };
    this.#expiry = login.lifetimeMs === undefined ? undefined : scheduler.after(login.lifetimeMs, expire);
    this.#unwatch = logins.watch(login, (error) => this.#end(error));
  }

  message(message: never): void {
    if (this.#held === undefined) this.#receiver?.message(message);
    else if (this.#held.length < MAX_HELD_MESSAGES) this.#held.push(() => this.message(message));
    else this.#end(new FlotillaError('BROKER_NOT_AVAILABLE', 'Too many messages arrived before the login was checked. Try again.'));
  }

  arriving(bytes: number): void {
    this.#receiver?.arriving?.(bytes);
  }

  drained(): void {
    this.#receiver?.drained();
  }

  closed(error: Error | undefined): void {
    if (this.#held !== undefined && error === undefined) this.#held.push(() => this.closed(undefined));
    else this.#notifyClosed(error);
  }

  #end(error: Error): void {
    this.#release();
    // Cancel first. Otherwise the notified handler would close the stream without the error.
    this.#responder.cancel(error);
    this.#notifyClosed(error);
  }

  #notifyClosed(error: Error | undefined): void {
    const receiver = this.#receiver;
    this.#receiver = undefined;
    this.#held = undefined;
    receiver?.closed(error);
  }

  #release(): void {
    const { renewable } = this.#options;
    this.#expiry?.cancel();
    this.#unwatch?.();
    this.#unwatch = undefined;
    if (this.#key === undefined) return;
    const streams = renewable.get(this.#key);
    if (streams?.delete(this) && streams.size === 0) renewable.delete(this.#key);
  }
}
