/**
 * Counts the connections of all listeners against their limits. At a limit, a new connection replaces the oldest one that has not begun to
 * speak for a few seconds, so silent connections cannot lock others out.
 */
import { lookup } from 'node:dns/promises';
import type { Socket } from 'node:net';
import type { Logger } from '../base/environment.ts';
import { messageOf } from '../base/errors.ts';
import { addressBytes, plainAddress } from '../security/address.ts';

export interface ConnectionSettings {
  /** `connections.max.idle.ms`: how long a new connection may stay silent while there is room for it. */
  readonly maxIdleMs: number;
  /** `max.connections`. */
  readonly max: number;
  /** `max.connections.per.ip`. */
  readonly maxPerAddress: number;
  /** `max.connections.per.ip.overrides`, by address or host name. Names are looked up when this changes. */
  readonly maxByHost: ReadonlyMap<string, number>;
}

/** How long a connection that no protocol has taken is safe from being replaced. */
export const SAFE_MS = 4_000;

/** Connections that share a limit. */
interface Pool {
  count: number;
  /** Those that no protocol has taken yet, oldest first. */
  readonly untaken: Set<Counted>;
}

interface Counted {
  readonly socket: Socket;
  readonly address: string;
  readonly pools: readonly Pool[];
  readonly sinceMs: number;
  isCounted: boolean;
}

export interface NewConnection {
  readonly listener: string;
  /** The listener's own limit. */
  readonly max: number;
  /** False if the settings do not apply to the listener. */
  readonly isLimited: boolean;
}

export class ConnectionLimits {
  readonly #settings: () => ConnectionSettings;
  readonly #log: Logger;
  readonly #all = newPool();
  readonly #byListener = new Map<string, Pool>();
  readonly #byAddress = new Map<string, Pool>();
  #maxByHost: ConnectionSettings['maxByHost'] | undefined;
  #maxByAddress = new Map<string, number>();

  constructor(settings: () => ConnectionSettings, log: Logger) {
    this.#settings = settings;
    this.#log = log;
    this.#follow(settings().maxByHost);
  }

  /** Counts a socket until it closes. Returns the limit that refuses it, or a function to call when a protocol takes it. */
  add(socket: Socket, { listener, max: ofListener, isLimited }: NewConnection): string | (() => void) {
    const { max, maxPerAddress, maxByHost } = this.#settings();
    this.#follow(maxByHost);
    const address = plainAddress(socket.remoteAddress ?? '');
    const [own, neighbours] = [this.#byListener.get(listener) ?? newPool(), this.#byAddress.get(address) ?? newPool()];
    if (isLimited && !this.#hasCapacity(neighbours, this.#maxByAddress.get(address) ?? maxPerAddress)) return 'max.connections.per.ip';
    if (!this.#hasCapacity(own, ofListener)) return 'the limit on open files';
    if (isLimited && !this.#hasCapacity(this.#all, max)) return 'max.connections';
    this.#byListener.set(listener, own);
    if (isLimited) this.#byAddress.set(address, neighbours);
    const pools = isLimited ? [own, neighbours, this.#all] : [own];
    const counted = { socket, address, pools, sinceMs: performance.now(), isCounted: true };
    for (const pool of pools) {
      pool.count++;
      pool.untaken.add(counted);
    }
    socket.once('close', () => this.#remove(counted));
    return () => {
      for (const pool of pools) pool.untaken.delete(counted);
    };
  }

  #hasCapacity(pool: Pool, max: number): boolean {
    for (const oldest of pool.untaken) {
      if (pool.count < max || performance.now() - oldest.sinceMs < SAFE_MS) break;
      this.#log.debug('connection.silent', { from: `${oldest.socket.remoteAddress}:${oldest.socket.remotePort}` });
      this.#remove(oldest);
      oldest.socket.destroy();
    }
    return pool.count < max;
  }

  #remove(counted: Counted): void {
    if (!counted.isCounted) return;
    counted.isCounted = false;
    for (const pool of counted.pools) {
      pool.count--;
      pool.untaken.delete(counted);
    }
    if (this.#byAddress.get(counted.address)?.count === 0) this.#byAddress.delete(counted.address);
  }

  #follow(maxByHost: ConnectionSettings['maxByHost']): void {
    if (maxByHost === this.#maxByHost) return;
    const previous = this.#maxByHost;
    this.#maxByHost = maxByHost;
    // Keep the addresses that were looked up, if only another setting has changed.
    if (previous !== undefined && String([...previous]) === String([...maxByHost])) return;
    const byAddress = new Map<string, number>();
    this.#maxByAddress = byAddress;
    for (const [host, max] of maxByHost) {
      if (addressBytes(host) !== undefined) byAddress.set(plainAddress(host), max);
      else void this.#addressesOf(host).then((addresses) => addresses.map((address) => byAddress.set(address, max)));
    }
  }

  async #addressesOf(host: string): Promise<readonly string[]> {
    try {
      return (await lookup(host, { all: true })).map(({ address }) => plainAddress(address));
    } catch (error) {
      this.#log.warn('connection.unknown-host', { host, error: messageOf(error) });
      return [];
    }
  }
}

function newPool(): Pool {
  return { count: 0, untaken: new Set() };
}
