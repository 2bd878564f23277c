/**
 * Distinguishes an offline broker from one that advertises an address that this client cannot reach, such as localhost on another machine,
 * a name in another network, or a wrong port.
 *
 * The first case is common and temporary, so clients wait and retry. The second lasts until an operator changes the address. An address
 * counts as wrong if all of the following are true:
 *
 * - This client has never received a response from it.
 * - The broker is running. Before and after each attempt, reachable brokers are asked for its settings, which only it can provide.
 *   They must fit the address, because without a controller the metadata may still have that of an earlier process.
 * - All attempts failed for {@link WRONG_AFTER_MS}, each on a new connection.
 * - The connection was refused, or the name is unknown. Silence can also mean a temporary network partition, so it counts only for an
 *   address that is not in the bootstrap list.
 *
 * Operations that have never succeeded then fail. Those that have succeeded before retry until their own timeout, because leadership may
 * return to a reachable broker.
 */

import { create } from '@bufbuild/protobuf';
import type { Environment } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { recognizeCopies } from '../../base/realms.ts';
import { Admin, DescribeConfigsRequestSchema, MetadataRequestSchema } from '../../gen/flotilla/v1/admin_pb.ts';
import type { BrokerNode } from '../../gen/flotilla/v1/common_pb.ts';
import type { ClientLogger } from '../telemetry/observer.ts';
import { sleep, throwIfAborted } from '../wait.ts';
import { mayAdvertise } from './advertised-hosts.ts';
import type { Channels } from './channels.ts';
import { classifyFailure, isFromPeer } from './connection-failure.ts';
import { type MetadataCache, NO_TOPIC } from './metadata-cache.ts';

/** How long attempts must fail before an address counts as wrong. It is longer than a new address takes to reach all brokers. */
export const WRONG_AFTER_MS = 4_000;
/** The minimum number of failed attempts. One is not enough, because a program that blocks its event loop may miss a response. */
const MIN_ATTEMPTS = 2;
/**
 * The delay before the client starts to check whether a broker's address is reachable. Most brokers have responded by then, and need no
 * check.
 */
const FIRST_PROBE_MS = 500;
const ROUND_MS = 1_000;
const RESPONSE_TIMEOUT_MS = 3_000;
/** A check of an address ends after this long if it has no result. The next caller that needs the address starts another check. */
const PROBE_TIMEOUT_MS = 15_000;
/** The maximum number of addresses that are checked at once, because all brokers of a large cluster may advertise wrong addresses. */
const MAX_PROBES = 5;
/** How many brokers are asked whether another broker is running. */
const WITNESSES = 3;
const REMEDY = 'Set advertised.listeners on that broker to an address that clients can reach.';

/** A broker advertises an address that this client cannot reach. It is not retriable, because an operator must change the address. */
export class UnreachableBrokerError extends FlotillaError {
  static {
    recognizeCopies(UnreachableBrokerError, 'UnreachableBrokerError');
  }

  override readonly retriable = false;
  /** The sentence that describes the problem, without the advice in {@link remedy}. */
  readonly what: string;
  /** Explains how to fix the problem. */
  readonly remedy: string = REMEDY;

  /** @internal `before` is a prefix for the message. */
  constructor(what: string, before = '') {
    super('NETWORK_EXCEPTION', `${before}${what} ${REMEDY}`);
    this.what = what;
  }
}

/** What a client needs to tell an offline broker from one whose advertised address it cannot reach. */
export interface ReachabilityOptions {
  readonly environment: Environment;
  readonly channels: Channels;
  readonly metadata: MetadataCache;
  readonly log: ClientLogger;
  /** Fires when the client closes. */
  readonly closing: AbortSignal;
}

/**
 * Finds out whether a running broker advertises an address that this client cannot reach. It runs at most one background check per address,
 * with the tests in this file's header. An address stays marked as wrong until it responds or leaves the metadata.
 */
export class Reachability {
  readonly #options: ReachabilityOptions;
  /** The error for each address that was found to be unreachable. The value is undefined while the address is still being checked. */
  readonly #found = new Map<string, UnreachableBrokerError | undefined>();

  constructor(options: ReachabilityOptions) {
    this.#options = options;
  }

  /**
   * Returns an error if all of these addresses are known to be unreachable. Call it before each attempt to connect, because the first call
   * starts the background check. Use the result only after an attempt has failed, because the address may work by now.
   */
  unreachableError(...addresses: readonly string[]): UnreachableBrokerError | undefined {
    const results = addresses.map((address) => this.#resultOf(address));
    return results.includes(undefined) ? undefined : results[0];
  }

  /** Awaits a call to this address. If the call fails and the address is wrong, throws UnreachableBrokerError instead. */
  async watch<T>(address: string, call: Promise<T>): Promise<T> {
    this.unreachableError(address);
    try {
      return await call;
    } catch (error) {
      throw this.unreachableError(address) ?? error;
    }
  }

  /**
   * Probes a broker that did not answer, and returns UnreachableBrokerError if it runs but advertises a wrong address. Otherwise returns
   * `error`. It probes only once, for callers such as health reports that cannot wait for the full background check.
   */
  async explain({ brokerId, address }: Pick<BrokerNode, 'brokerId' | 'address'>, error: FlotillaError, signal: AbortSignal) {
    if (isFromPeer(error) || address === '' || this.#options.channels.hasResponded(address)) return error;
    const runs = await this.#isRunning(brokerId, address, signal);
    return (runs ? await this.#try(brokerId, address, signal) : undefined) ?? error;
  }

  #resultOf(address: string): UnreachableBrokerError | undefined {
    // An empty address means that the broker has none on this listener.
    if (address === '' || this.#options.channels.hasResponded(address)) this.#found.delete(address);
    else if (!this.#found.has(address)) this.#begin(address);
    return this.#found.get(address);
  }

  #begin(address: string): void {
    const { metadata, log } = this.#options;
    for (const former of this.#found.keys()) if (metadata.brokerAt(former) === undefined) this.#found.delete(former);
    const inFlight = [...this.#found.values()].filter((found) => found === undefined);
    if (inFlight.length >= MAX_PROBES) return;
    this.#found.set(address, undefined);
    this.#probe(address).then(
      (found) => {
        if (found === undefined) return void this.#found.delete(address);
        this.#found.set(address, found);
        log.warn('broker.unreachable', { address, advice: found.message });
      },
      () => this.#found.delete(address),
    );
  }

  /**
   * Tries an address repeatedly, and returns an error if its broker runs but cannot be reached there. Returns undefined if the address
   * responds, or if there is no clear result in time.
   */
  async #probe(address: string): Promise<UnreachableBrokerError | undefined> {
    const { environment, channels, metadata, closing } = this.#options;
    const nowMs = () => environment.monotonicMs();
    const endMs = nowMs() + PROBE_TIMEOUT_MS;
    let runsSinceMs: number | undefined;
    let tries = 0;
    await sleep(environment, FIRST_PROBE_MS, closing);
    while (nowMs() < endMs && !channels.hasResponded(address)) {
      const nextMs = nowMs() + ROUND_MS;
      const brokerId = metadata.brokerAt(address);
      if (brokerId === undefined) return undefined;
      runsSinceMs ??= (await this.#isRunning(brokerId, address, closing)) ? nowMs() : undefined;
      const failure = runsSinceMs === undefined ? undefined : await this.#try(brokerId, address, closing);
      if (runsSinceMs === undefined || failure === undefined || !(await this.#isRunning(brokerId, address, closing))) {
        runsSinceMs = undefined;
        tries = 0;
      } else if (++tries >= MIN_ATTEMPTS && nowMs() - runsSinceMs >= WRONG_AFTER_MS) return failure;
      await sleep(environment, Math.max(0, nextMs - nowMs()), closing);
    }
    return undefined;
  }

  /** Whether the broker currently responds, either to this client at another address or to a broker that this client can reach. */
  async #isRunning(brokerId: number, address: string, signal: AbortSignal): Promise<boolean> {
    const { channels, metadata } = this.#options;
    const request = create(DescribeConfigsRequestSchema, { of: { case: 'brokerId', value: brokerId }, timeoutMs: RESPONSE_TIMEOUT_MS });
    const witnesses = metadata.addressesForCalls().filter((other) => other !== address && channels.hasResponded(other));
    const responses = witnesses.slice(0, WITNESSES).map(async (witness) => {
      const response = await channels.callOnNewChannel(witness, Admin.method.describeConfigs, request, {
        timeoutMs: RESPONSE_TIMEOUT_MS,
        signal,
      });
      if (response.brokerId !== brokerId) throw new FlotillaError('BROKER_NOT_AVAILABLE', `Broker ${brokerId} does not answer ${witness}.`);
      return mayAdvertise(response.configs, address);
    });
    const runs = await Promise.any(responses).catch(() => false);
    throwIfAborted(signal);
    return runs;
  }

  /** Makes one attempt. Returns undefined if the address responds, or if the network may be partitioned. */
  async #try(brokerId: number, address: string, signal: AbortSignal): Promise<UnreachableBrokerError | undefined> {
    const { channels, metadata } = this.#options;
    const request = create(MetadataRequestSchema, { topics: [NO_TOPIC] });
    try {
      await channels.callOnNewChannel(address, Admin.method.metadata, request, { timeoutMs: RESPONSE_TIMEOUT_MS, signal });
      return undefined;
    } catch (error) {
      throwIfAborted(signal);
      const { reason, mayBeCut } = classifyFailure(error);
      if (isFromPeer(error) || (mayBeCut && metadata.isBootstrap(address))) return undefined;
      return new UnreachableBrokerError(`Broker ${brokerId} advertises ${address}, which cannot be reached from here (${reason}).`);
    }
  }
}
