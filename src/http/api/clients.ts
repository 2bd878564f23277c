/** The SDK clients that a broker runs for its HTTP callers. Each caller has one, which is closed after a minute without a request. */
import type { Timer } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { DRAIN_MS } from '../../broker/access/brokers/on-behalf.ts';
import type { Caller } from '../../broker/access/caller.ts';
import type { BrokerOperations } from '../../broker/operations/broker-operations.ts';
import { Client } from '../../client/index.ts';
import { MAX_INSPECTED_BYTES } from '../../record/cleaning.ts';
import { claimKey } from '../../security/groups.ts';

export const MAX_CLIENTS = 1_024;
const IDLE_MS = 60_000;

/** One request's use of a caller's client. Dispose of it when the request ends. */
export interface Lease extends Disposable {
  readonly client: Client;
}

/** A caller's client, with the number of requests that use it and the timer that closes it when idle. */
interface PooledClient {
  readonly opened: Promise<Client>;
  leases: number;
  idle: Timer | undefined;
}

/** A bounded pool with one SDK client for each caller. A client stays open while it is leased, and an unused one may be evicted. */
export class Clients {
  readonly #served: BrokerOperations;
  /** The clients by caller. The least recently used comes first. */
  readonly #entries = new Map<string, PooledClient>();

  constructor(served: BrokerOperations) {
    this.#served = served;
    served.stopping.addEventListener('abort', () => {
      for (const [key, entry] of this.#entries) this.#close(key, entry, DRAIN_MS);
    });
  }

  /** Leases the caller's client, and opens it if needed. @throws BROKER_NOT_AVAILABLE, THROTTLING_QUOTA_EXCEEDED */
  async lease(caller: Caller): Promise<Lease> {
    const { principal, byDelegationToken, claim, host, listener, clientId } = caller;
    const key = JSON.stringify([principal, byDelegationToken, claimKey(claim), host, listener, clientId]);
    const entry = this.#entries.get(key) ?? this.#open(caller);
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    entry.leases++;
    entry.idle?.cancel();
    try {
      return { client: await entry.opened, [Symbol.dispose]: () => this.#release(key, entry) };
    } catch (error) {
      this.#close(key, entry);
      throw error;
    }
  }

  #open(caller: Caller): PooledClient {
    const { broker, callerChannels, cryptography, stopping } = this.#served;
    const { environment, compression, crc32c } = broker;
    if (stopping.aborted) throw new FlotillaError('BROKER_NOT_AVAILABLE', 'This broker is stopping. Ask another one.');
    if (this.#entries.size >= MAX_CLIENTS) this.#evictUnused();
    const { bootstrap, connect } = callerChannels.of(caller);
    const platform = {
      environment,
      connect,
      compression,
      crc32c,
      cryptography,
      confidential: true,
      maxDecompressedBytes: MAX_INSPECTED_BYTES,
    };
    return { opened: Client.open(platform, { bootstrap, clientId: caller.clientId }), leases: 0, idle: undefined };
  }

  #evictUnused(): void {
    const unused = [...this.#entries].find(([, { leases }]) => leases === 0);
    if (unused === undefined)
      throw new FlotillaError('THROTTLING_QUOTA_EXCEEDED', `This broker already serves ${MAX_CLIENTS} callers over HTTP. Try again.`);
    this.#close(...unused);
  }

  #release(key: string, entry: PooledClient): void {
    if (--entry.leases > 0 || this.#entries.get(key) !== entry) return;
    entry.idle = this.#served.broker.environment.after(IDLE_MS, () => this.#close(key, entry));
  }

  #close(key: string, entry: PooledClient, deadlineMs = 0): void {
    entry.idle?.cancel();
    if (this.#entries.get(key) === entry) this.#entries.delete(key);
    // Ignore errors from closing, because every request that sent a record has already received its result.
    entry.opened.then((client) => client.close({ deadlineMs })).catch(() => undefined);
  }
}
