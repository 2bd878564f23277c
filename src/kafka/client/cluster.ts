/** Tracks the brokers of a source cluster, and the connections to them. */
import { abortable } from '../../base/abort.ts';
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import type { ItemOutcome } from '../../features/links/mirrors/source.ts';
import { findCoordinator } from '../api/find-coordinator.ts';
import { NO_ERROR } from '../errors.ts';
import { Connection, type ConnectionOptions } from './connection.ts';
import { closedError, isSourceFailure, itemError, missingError } from './errors.ts';
import { type Address, addressText, isAddress } from './transport.ts';

/** The most brokers that one call of `anyBroker` tries. The next call starts with those that have not failed. */
const MAX_TRIES = 5;
/**
 * How long requests keep going to the same preferred broker before the next broker is preferred. Brokers are rotated because one that is
 * cut off from its cluster answers with old metadata.
 */
const MAX_PREFERRED_MS = 30_000;
/** For this long after a failure, an address is tried only after all others. */
const AVOIDED_MS = 60_000;
/** The first version of FindCoordinator that takes several groups. */
const BATCHED_COORDINATORS_SINCE = 4;
const COORDINATORS_PER_REQUEST = 1_000;

export interface ClusterOptions extends ConnectionOptions {
  readonly bootstrap: readonly Address[];
  /** Whether {@link SourceCluster.anyBroker} throws this failure at once, instead of trying another broker. Default: never. */
  readonly isFinal?: (failure: FlotillaError) => boolean;
}

/**
 * What a shared connection is used for. A fetch waits for records and would delay other requests, so each broker has one connection for
 * ordinary `requests`, and may have a second one for `fetch`.
 */
type ConnectionUse = 'requests' | 'fetch';

export interface SourceNode extends Address {
  readonly nodeId: number;
}

/**
 * Knows the brokers' addresses, opens connections on demand, and chooses a broker for requests that any of them can answer.
 *
 * At first it knows only the bootstrap addresses. {@link updateBrokers} adds those from the metadata. A connection that has failed is
 * replaced on its next use. {@link close} is final: it ends every connection, and later calls fail with CLOSED.
 */
export class SourceCluster {
  readonly options: ClusterOptions;
  readonly #brokers = new Map<number, Address>();
  /** The shared connections, by address and then by use. */
  readonly #shared = new Map<string, Map<ConnectionUse, Connection>>();
  /** When each address last failed in {@link anyBroker}. */
  readonly #failedAtMs = new Map<string, number>();
  /** All connections that may be open, including the unshared ones from {@link connect}. */
  readonly #connections = new Set<Connection>();
  /** The broker that {@link anyBroker} tries first, so that consecutive calls see the same state of the cluster. */
  #preferred: { readonly address: string; readonly sinceMs: number } | undefined;
  #isMetadataStale = false;
  #isClosed = false;

  constructor(options: ClusterOptions) {
    this.options = options;
  }

  /** The ids of the known brokers. */
  get brokers(): number[] {
    return [...this.#brokers.keys()];
  }

  /** Returns the shared connection to a broker, once it is ready for requests. @throws LINK_SOURCE_FAILED, ABORTED, CLOSED. */
  async broker(id: number, signal: AbortSignal, use: ConnectionUse = 'requests'): Promise<Connection> {
    return this.#sharedConnection(this.addressOf(id), signal, use);
  }

  /**
   * Runs `work` on one broker after another, for as long as it fails with LINK_SOURCE_FAILED.
   * @throws The first such failure if no broker succeeds, and the errors of {@link broker}.
   */
  async anyBroker<T>(signal: AbortSignal, work: (connection: Connection) => Promise<T>): Promise<T> {
    const { environment } = this.options;
    let first: FlotillaError | undefined;
    for (const [text, address] of this.#candidates().slice(0, MAX_TRIES)) {
      try {
        const result = await work(await this.#sharedConnection(address, signal, 'requests'));
        if (this.#preferred?.address !== text) this.#preferred = { address: text, sinceMs: environment.monotonicMs() };
        this.#failedAtMs.delete(text);
        return result;
      } catch (error) {
        if (!isSourceFailure(error) || this.options.isFinal?.(error)) throw error;
        this.#failedAtMs.set(text, environment.monotonicMs());
        first ??= error;
      }
    }
    throw first;
  }

  /** Looks up the broker id of each group's coordinator, in the order of the groups. @throws The errors of {@link broker}. */
  coordinators(groups: readonly string[], signal: AbortSignal): Promise<ItemOutcome<number>[]> {
    return this.anyBroker(signal, async (connection) => {
      const isBatched = (connection.versionOf(findCoordinator) ?? 0) >= BATCHED_COORDINATORS_SINCE;
      const outcomes: ItemOutcome<number>[] = [];
      for (let at = 0; at < groups.length; at += COORDINATORS_PER_REQUEST) {
        const keys = groups.slice(at, at + COORDINATORS_PER_REQUEST);
        const found = isBatched
          ? (await connection.send(findCoordinator, { coordinatorKeys: keys }, signal)).coordinators
          : await Promise.all(keys.map(async (key) => ({ ...(await connection.send(findCoordinator, { key }, signal)), key })));
        const byGroup = new Map(found.map((each) => [each.key, each]));
        for (const group of keys) {
          const node = byGroup.get(group);
          if (node?.errorCode === NO_ERROR) this.#brokers.set(node.nodeId, node);
          const what = `the coordinator of the group ${group}`;
          if (node === undefined) outcomes.push(missingError(what));
          else outcomes.push(node.errorCode === NO_ERROR ? node.nodeId : itemError(`to name ${what}`, node));
        }
      }
      return outcomes;
    });
  }

  /** Returns the address of a broker. @throws LINK_SOURCE_FAILED if the source cluster's metadata does not list it. */
  addressOf(id: number): Address {
    const address = this.#brokers.get(id);
    if (address !== undefined) return address;
    this.markMetadataStale();
    throw new FlotillaError('LINK_SOURCE_FAILED', `The source does not list its broker ${id}. Check that it is up.`);
  }

  /** Opens a connection that is not shared. @throws LINK_SOURCE_FAILED, CLOSED. */
  connect(address: Address): Connection {
    if (this.#isClosed) throw closedError();
    if (!isAddress(address)) {
      const problem = `The source names a broker at ${quoted(addressText(address))}, which is not an address.`;
      throw new FlotillaError('LINK_SOURCE_FAILED', `${problem} Correct its advertised.listeners.`);
    }
    for (const connection of this.#connections) if (!connection.isOpen) this.#connections.delete(connection);
    const connection = new Connection(address, this.options);
    this.#connections.add(connection);
    return connection;
  }

  /** Replaces the known brokers with those of a Metadata response, and closes the shared connections to brokers that are gone. */
  updateBrokers(nodes: readonly SourceNode[]): void {
    this.#brokers.clear();
    for (const node of nodes) this.#brokers.set(node.nodeId, node);
    const known = this.#addresses();
    for (const text of this.#failedAtMs.keys()) if (!known.has(text)) this.#failedAtMs.delete(text);
    for (const [text, connections] of this.#shared) {
      if (known.has(text)) continue;
      for (const connection of connections.values())
        connection.close(connection.error('is no longer among the brokers of its cluster. Check that it is up.'));
      this.#shared.delete(text);
    }
  }

  /** Notes that the metadata may be out of date, so that {@link rotatePreferred} moves to another broker. */
  markMetadataStale(): void {
    this.#isMetadataStale = true;
  }

  /** Prefers the next broker, if the current one has been preferred for long enough or its metadata may be out of date. */
  rotatePreferred(): void {
    const nowMs = this.options.environment.monotonicMs();
    const preferred = this.#preferred;
    if (preferred === undefined || (!this.#isMetadataStale && nowMs - preferred.sinceMs < MAX_PREFERRED_MS)) return;
    const addresses = [...this.#brokers.values()].map(addressText).sort();
    const next = addresses.find((address) => address > preferred.address) ?? addresses[0];
    this.#preferred = { address: next ?? preferred.address, sinceMs: nowMs };
    this.#isMetadataStale = false;
  }

  close(): void {
    this.#isClosed = true;
    for (const connection of this.#connections) connection.close();
  }

  async #sharedConnection(address: Address, signal: AbortSignal, use: ConnectionUse): Promise<Connection> {
    const text = addressText(address);
    const connections = this.#shared.get(text) ?? new Map<ConnectionUse, Connection>();
    const known = connections.get(use);
    const connection = known?.isOpen ? known : this.connect(address);
    connections.set(use, connection);
    this.#shared.set(text, connections);
    await abortable(connection.ready, signal);
    return connection;
  }

  #addresses(): Map<string, Address> {
    return new Map([...this.options.bootstrap, ...this.#brokers.values()].map((address) => [addressText(address), address]));
  }

  /**
   * Returns the addresses in the order to try them: the preferred one, the others, and then those that have failed, oldest failure first.
   */
  #candidates(): (readonly [string, Address])[] {
    const nowMs = this.options.environment.monotonicMs();
    const rank = (text: string) => {
      const avoidedMs = (this.#failedAtMs.get(text) ?? -AVOIDED_MS) + AVOIDED_MS - nowMs;
      return avoidedMs > 0 ? avoidedMs : text === this.#preferred?.address ? -1 : 0;
    };
    return [...this.#addresses()].sort(([a], [b]) => rank(a) - rank(b));
  }
}
