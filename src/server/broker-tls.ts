/** Assembles a broker's TLS: the settings for its ports and for connections to other brokers, and the reloading of certificate files. */
import type { ConnectionOptions } from 'node:tls';
import type { Logger } from '../base/environment.ts';
import type { CertificateInUse } from '../broker/access/certificate.ts';
import type { SecurityConfig, TlsSettings } from '../broker/config/security.ts';
import { ListenerTls } from '../platform/tls/listener.ts';
import type { ServerTls } from '../port/handshake.ts';
import type { Ports } from '../port/port.ts';
import { subjectOf } from '../security/subject.ts';

const POLL_INTERVAL_MS = 1_000;

interface Secured {
  readonly settings: TlsSettings;
  readonly stores: ListenerTls;
}

export class BrokerTls {
  readonly #listeners: ReadonlyMap<string, Secured>;

  private constructor(listeners: ReadonlyMap<string, Secured>) {
    this.#listeners = listeners;
  }

  /** Throws INVALID_CONFIG. */
  static async open(security: Pick<SecurityConfig, 'listeners'>, log: Logger): Promise<BrokerTls> {
    const listeners = new Map<string, Secured>();
    for (const [name, { tls: settings }] of security.listeners)
      if (settings !== undefined) listeners.set(name, { settings, stores: await ListenerTls.open(name, settings, log) });
    return new BrokerTls(listeners);
  }

  /** Returns undefined if the listener has no TLS. */
  serving(listener: string): ServerTls | undefined {
    const secured = this.#listeners.get(listener);
    return secured && { context: () => secured.stores.current.context, clientAuth: secured.settings.clientAuth };
  }

  /** Returns a function that gives the options for each new connection to that listener on another broker, or undefined without TLS. */
  calling(listener: string): (() => ConnectionOptions) | undefined {
    const secured = this.#listeners.get(listener);
    if (secured === undefined) return undefined;
    const anyHost = secured.settings.checksHostname ? {} : { checkServerIdentity: () => undefined };
    // Without `rejectUnauthorized`, NODE_TLS_REJECT_UNAUTHORIZED could turn the checks off.
    return () => ({ secureContext: secured.stores.current.context, rejectUnauthorized: true, ...anyHost });
  }

  certificates(): CertificateInUse[] {
    return [...this.#listeners].flatMap(([listener, { stores }]) => {
      const { chain, authorities } = stores.current;
      const distinct = new Map([...chain, ...authorities].map((certificate) => [certificate.fingerprint256, certificate]));
      return [...distinct.values()].map(({ raw, validToDate }, at) => ({
        listener,
        subject: subjectOf(raw) ?? '',
        notAfterMs: validToDate.getTime(),
        isAuthority: at > 0,
        problem: at === 0 ? stores.problem : undefined,
      }));
    });
  }

  /** Reloads changed certificate files until the returned ports are closed. */
  watchedWhileOpen(ports: Ports): Ports {
    let isOpen = true;
    const timer = setTimeout(async () => {
      for (const { stores } of this.#listeners.values()) await stores.reloadIfChanged();
      if (isOpen) timer.refresh();
    }, POLL_INTERVAL_MS).unref();
    return {
      addresses: ports.addresses,
      get connections() {
        return ports.connections;
      },
      usage: () => ports.usage(),
      refusals: () => ports.refusals(),
      close(deadlineMs) {
        isOpen = false;
        clearTimeout(timer);
        return ports.close(deadlineMs);
      },
    };
  }
}
