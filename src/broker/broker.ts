/**
 * A broker, put together: data directory, cluster, storage, raft host, metadata, controller, partitions, services. Everything impure comes
 * in with {@link BrokerOptions}, so this very broker runs in production and in simulation.
 */

import { FlotillaError, messageOf, once } from '../base/errors.ts';
import type { BrokerId } from '../base/ids.ts';
import type { RegisteredProcess } from '../controller/forming.ts';
import type { BrokerRegistration, MetadataImage } from '../metadata/image.ts';
import { MetadataStore } from '../metadata/view.ts';
import type { Replica } from '../raft/types.ts';
import { Logins } from './access/logins/logins.ts';
import { Quotas } from './access/quotas/quotas.ts';
import { Audit } from './access/rights/audit.ts';
import { openAccess } from './assembly/access.ts';
import { type Assembly, assemble } from './assembly/assembly.ts';
import { handOverOptions } from './assembly/membership.ts';
import type { BrokerOptions, Served } from './assembly/options.ts';
import { Parts } from './assembly/parts.ts';
import { listenersForBrokers } from './config/broker-listeners.ts';
import type { BrokerConfig } from './config/config.ts';
import { passOnUntil } from './membership/hand-over.ts';
import { type Asker, type Home, identifyHandler, openHome } from './membership/home.ts';
import { type Readiness, readinessOf } from './membership/readiness.ts';
import type { Observation } from './metrics/observation.ts';
import type { ServedOperations } from './operations/served.ts';
import { withRequestQuota } from './rpc/request-quota.ts';
import { Switchboard } from './rpc/switchboard.ts';
import { until } from './time/image-wait.ts';
import type { Scrubber } from './upkeep/scrubber.ts';

export type { BrokerOptions, Serve, Served, ServedTransport } from './assembly/options.ts';

/** DATA_DIRECTORY of a broker that the cluster had removed before this process started. */
export class RemovedDirectory extends FlotillaError {}

export interface Broker {
  readonly brokerId: BrokerId;
  /** `host:port` that others are told, by listener name. */
  readonly addresses: ReadonlyMap<string, string>;
  /** Resolves once the broker is a live member of its cluster. Rejects with why it can't be, or ABORTED. */
  ready(signal: AbortSignal): Promise<void>;
  readonly readiness: Readiness;
  /** What its metrics are made of. Resolves within some seconds. */
  observe(): Promise<Observation>;
  /** Resolves once the cluster has removed this broker, which it was a member of: it is to stop. */
  readonly removed: Promise<void>;
  /** A clean stop: hands leaderships over, answers what waits, flushes, closes. Done within `deadlineMs`, cleanly or not. */
  stop(deadlineMs: number): Promise<void>;
  /** For simulation: the process is gone, nothing is flushed or said. The environment must run none of its tasks any more. */
  kill(): void;
  /** For simulation, which checks them against each other: the replicas that run here. */
  readonly replicas: Iterable<Replica>;
  /** For simulation, which asks for passes: what looks for rot here; undefined: not yet. */
  readonly scrubber: Scrubber | undefined;
  /** The metadata as far as this broker follows them; undefined: it follows none yet. */
  readonly metadata: MetadataImage | undefined;
}

/**
 * Takes the data directory and listens; resolves then. The rest follows in the background, since a new cluster only forms once all
 * its voters listen: see {@link Broker.ready}. Errors: DATA_DIRECTORY, LISTENER.
 */
export async function startBroker(given: BrokerOptions): Promise<Broker> {
  const metadata = new MetadataStore();
  const { gate, ...dials } = openAccess(given, metadata);
  const options = { ...given, ...dials, fatal: once(given.fatal) };
  options.setLogLevel?.(options.config.logLevel);
  const audit = new Audit(options);
  const logins = new Logins({ ...options, security: options.config.security, audit });
  const quotas = new Quotas(metadata, options.environment);
  const home = await openHome(options);
  const parts = new Parts(options.environment, options.log);
  parts.add('lock', { stop: () => home.lock.release() });
  parts.add('audit log', audit);
  parts.add('passwords', { stop: () => options.cryptography.close?.() });
  parts.add('logins', logins);
  const switchboard = new Switchboard(options.environment, listenersForBrokers(options.config));
  let broker: RunningBroker | undefined;
  switchboard.addUnary(identifyHandler(home, (asker) => broker?.registered(asker)));
  try {
    const operations = Promise.withResolvers<ServedOperations>();
    const { listeners } = options.config;
    const service = gate(withRequestQuota(switchboard, { quotas, environment: options.environment }), logins, () => [
      ...(broker?.addresses.values() ?? []),
    ]);
    const served = await options.serve({ listeners, service, logins, quotas, operations: operations.promise, log: options.log });
    parts.add('listeners', {
      stop: (leftMs) => {
        switchboard.clear();
        return served.close(leftMs);
      },
    });
    parts.add('quotas', quotas);
    broker = new RunningBroker({ options, home, switchboard, metadata, audit, logins, quotas, served, parts, serving: operations.resolve });
    return broker;
  } catch (error) {
    await home.lock.release();
    throw error;
  }
}

interface Listening {
  readonly options: BrokerOptions;
  readonly home: Home;
  readonly switchboard: Switchboard;
  readonly metadata: MetadataStore;
  readonly audit: Audit;
  readonly logins: Logins;
  readonly quotas: Quotas;
  readonly served: Served;
  /** Its directory and its listeners; {@link assemble} adds the others. */
  readonly parts: Parts;
  /** Told what clients are served with, once they are. */
  readonly serving: (operations: ServedOperations) => void;
}

class RunningBroker implements Broker {
  readonly addresses: ReadonlyMap<string, string>;
  readonly #listening: Listening;
  readonly #removed = Promise.withResolvers<void>();
  readonly #stopping = new AbortController();
  readonly #assembled: Promise<Assembly>;
  #assembly: Assembly | undefined;
  #hasJoined = false;
  #stopped: Promise<void> | undefined;

  constructor(listening: Listening) {
    this.#listening = listening;
    this.addresses = advertisedAddresses(listening.options.config, listening.served.addresses);
    this.#assembled = this.#assemble();
    this.#assembled.catch((error: unknown) => {
      if (this.#stopping.signal.aborted) return;
      listening.options.fatal(error instanceof Error ? error : new Error(messageOf(error)));
    });
  }

  get brokerId(): BrokerId {
    return this.#listening.options.config.nodeId;
  }

  get readiness(): Readiness {
    const stopping = this.#stopping.signal.aborted;
    const assembly = this.#assembly;
    return (
      assembly?.readiness() ??
      readinessOf({ image: undefined, brokerId: this.brokerId, incarnation: 0, opening: 0, leaderless: 0, stopping })
    );
  }

  async observe(): Promise<Observation> {
    const { options, served, switchboard, logins } = this.#listening;
    const rooms = await this.#assembly?.observe();
    return {
      ready: this.readiness.ready,
      connections: served.connections,
      requests: switchboard.requests,
      logins: logins.counts,
      certificates: options.certificates?.() ?? [],
      rooms,
    };
  }

  get removed(): Promise<void> {
    return this.#removed.promise;
  }

  /**
   * The process that the cluster knows on the asker's directory. Undefined also until this broker's own process is registered:
   * what the metadata say before that may be from another time, or about the original of a copy.
   */
  registered({ brokerId, directoryId }: Asker): RegisteredProcess | undefined {
    const brokers = this.#assembly?.ground.metadata.image.brokers;
    if (brokers?.get(this.brokerId)?.incarnation !== this.#assembly?.ground.storage.incarnation) return undefined;
    const known = brokers?.get(brokerId);
    return known?.directoryId === directoryId ? known : undefined;
  }

  get replicas(): Iterable<Replica> {
    return this.#assembly?.ground.host.replicas ?? [];
  }

  get scrubber(): Scrubber | undefined {
    return this.#assembly?.upkeep.scrubber;
  }

  get metadata(): MetadataImage | undefined {
    return this.#assembly?.ground.metadata.image;
  }

  async ready(signal: AbortSignal): Promise<void> {
    const assembly = await abortable(this.#assembled, signal);
    await this.#joined(assembly, signal);
    await assembly.security.initialUsers.present(signal);
  }

  stop(deadlineMs: number): Promise<void> {
    this.#stopped ??= this.#stop(deadlineMs);
    return this.#stopped;
  }

  kill(): void {
    this.#stopping.abort();
    this.#listening.switchboard.clear();
  }

  async #assemble(): Promise<Assembly> {
    const { options, home, switchboard, metadata, audit, quotas, parts } = this.#listening;
    const cluster = await home.formation.form(this.#stopping.signal);
    const assembly = await assemble({
      options,
      home,
      cluster,
      switchboard,
      metadata,
      audit,
      quotas,
      parts,
      advertised: this.addresses,
      stopping: () => this.#stopping.signal.aborted,
      refused: (error) => this.#refused(error),
    });
    this.#assembly = assembly;
    // Only then: a broker that has yet to catch up would tell clients that their topics don't exist.
    const joining = new AbortController();
    this.#joined(assembly, this.#stopping.signal)
      .then(() => assembly.security.initialUsers.settle(this.#stopping.signal))
      .then(
        () => {
          this.#listening.serving(assembly.serveClients(this.#listening.logins, this.#stopping.signal));
          this.#awaitRemoval(assembly);
          void assembly.ground.outdated?.settle(() => allInOrder(assembly), this.#stopping.signal);
        },
        () => undefined,
      )
      .finally(() => joining.abort());
    void passOnUntil(joining.signal, handOverOptions(assembly.ground));
    options.log.info('broker.started', { brokerId: this.brokerId, clusterId: cluster.clusterId, addresses: [...this.addresses.values()] });
    return assembly;
  }

  #awaitRemoval({ ground: { metadata, storage } }: Assembly): void {
    this.#hasJoined = true;
    const { directoryId } = this.#listening.home;
    const { incarnation } = storage;
    const isOut = ({ brokers }: MetadataImage) => {
      const own = brokers.get(this.brokerId);
      // 0: forgotten by a quorum that has moved. This process registers again.
      return own?.directoryId !== directoryId || (own.incarnation !== incarnation && own.incarnation !== 0);
    };
    until(metadata, isOut, this.#stopping.signal).then(
      () => {
        const other = metadata.image.brokers.get(this.brokerId);
        if (other === undefined) this.#wasRemoved();
        else this.#listening.options.fatal(supersededBy(other));
      },
      () => undefined,
    );
  }

  /** The controller does not take this process: the broker was removed, just now or before it started, or another process speaks for it. */
  #refused(error: FlotillaError): void {
    if (error.code !== 'DATA_DIRECTORY') this.#listening.options.fatal(error);
    else if (this.#hasJoined) this.#wasRemoved();
    else this.#listening.options.fatal(new RemovedDirectory(error.code, error.message));
  }

  #wasRemoved(): void {
    this.#listening.options.log.info('broker.removed', {
      brokerId: this.brokerId,
      reason: 'it was decommissioned, and holds nothing any more',
    });
    this.#removed.resolve();
  }

  /** The metadata that this broker follows tells of its own registration, so it is not older than that. */
  #joined({ ground: { metadata, storage } }: Assembly, signal: AbortSignal): Promise<void> {
    const isMember = (image: MetadataImage) => {
      const own = image.brokers.get(this.brokerId);
      // Two directories may have been started equally often: what is replayed may tell of another broker that had this id.
      return own?.incarnation === storage.incarnation && own.directoryId === this.#listening.home.directoryId && !own.fenced;
    };
    return until(metadata, isMember, signal);
  }

  async #stop(deadlineMs: number): Promise<void> {
    const { options, parts } = this.#listening;
    const { environment, log } = options;
    const endMs = environment.monotonicMs() + deadlineMs;
    const leftMs = () => Math.max(0, endMs - environment.monotonicMs());
    log.info('broker.stopping', { brokerId: this.brokerId });
    this.#stopping.abort();
    // What is being put together is taken apart when it is there.
    parts.add('start', { stop: () => this.#assembled });
    await parts.stop(leftMs);
    log.info('broker.stopped', { brokerId: this.brokerId });
  }
}

/** None is to be opened, and none that was given up is still to be replaced. */
function allInOrder({ held }: Assembly): boolean {
  const { assignedReplicas } = held.broker;
  return assignedReplicas.unopened === 0 && [...assignedReplicas.failed()].length === 0;
}

function supersededBy({ brokerId, directoryId, peerAddress }: BrokerRegistration): FlotillaError {
  return new FlotillaError(
    'DUPLICATE_BROKER_REGISTRATION',
    `another process, at ${peerAddress} with the data directory ${directoryId}, has taken the place of this one as broker ${brokerId}: stop one of the two, or give it another node.id and an empty log.dirs`,
  );
}

/** The addresses that others are told; a port 0 is the one that was bound. */
function advertisedAddresses(config: BrokerConfig, bound: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  return new Map(
    config.advertisedListeners.map(({ name, host, port }) => {
      const boundPort = bound.get(name)?.split(':').at(-1) ?? '0';
      return [name, `${host}:${port === 0 ? boundPort : port}`];
    }),
  );
}

function abortable<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  const onAbort = () => reject(new FlotillaError('ABORTED', 'The wait for the broker to be ready was given up.'));
  if (signal.aborted) onAbort();
  signal.addEventListener('abort', onAbort, { once: true });
  return Promise.race([promise, aborted]).finally(() => signal.removeEventListener('abort', onAbort));
}
