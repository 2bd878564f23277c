/**
 * The core of a broker: data directory, cluster, storage, Raft host, metadata, controller, partitions and services. All impure dependencies
 * come from {@link BrokerOptions}, so the same code runs in production and in simulation.
 */

import type { DescService } from '@bufbuild/protobuf';
import { abortable } from '../base/abort.ts';
import { FlotillaError, messageOf, once } from '../base/errors.ts';
import type { BrokerId } from '../base/ids.ts';
import type { BalancerReport } from '../contracts/balancer-status.ts';
import type { RegisteredProcess } from '../controller/formation.ts';
import { cannotJoinError } from '../controller/migration.ts';
import { isBelowFloor } from '../metadata/feature-levels.ts';
import type { BrokerRegistration, MetadataImage } from '../metadata/image.ts';
import { MetadataStore } from '../metadata/view.ts';
import type { Replica } from '../raft/types.ts';
import { Audit } from './access/authorization/audit.ts';
import type { BrokerAuthorizer } from './access/authorization/broker-authorizer.ts';
import { askPeersForTrust, describeTrustHandler } from './access/brokers/trust.ts';
import { Logins } from './access/logins/logins.ts';
import { Quotas } from './access/quotas/quotas.ts';
import { openAccess } from './assembly/access.ts';
import { type AssembleFeatures, type Assembly, assemble } from './assembly/assembly.ts';
import { leaderTransferOptions } from './assembly/membership.ts';
import type { BoundListeners, BrokerOptions } from './assembly/options.ts';
import { Lifecycle } from './assembly/parts.ts';
import { listenersForBrokers } from './config/broker-listeners.ts';
import type { BrokerConfig } from './config/config.ts';
import type { Scrubber } from './maintenance/scrubber.ts';
import { type DataDirectory, openDataDirectory } from './membership/data-directory.ts';
import { identifyHandler, type Requester } from './membership/identify.ts';
import { transferUntilJoined, transferWhileUnregistered } from './membership/leader-transfer.ts';
import { type Readiness, readinessOf } from './membership/readiness.ts';
import type { Observation } from './metrics/observation.ts';
import type { RebuildProgress } from './partition/outdated-copy.ts';
import { Dispatcher } from './rpc/dispatcher.ts';
import { withRequestQuota } from './rpc/request-quota.ts';
import { until } from './time/image-wait.ts';

export type { BoundListeners, BrokerOptions, Serve, ServedTransport } from './assembly/options.ts';

/** The DATA_DIRECTORY error for a broker that the cluster removed before this process started. */
export class RemovedDirectory extends FlotillaError {}

export interface Broker {
  readonly brokerId: BrokerId;
  /** The advertised `host:port`, by listener name. */
  readonly addresses: ReadonlyMap<string, string>;
  /** Resolves once the broker is a live member of its cluster. Rejects with the reason that it cannot join, or with ABORTED. */
  ready(signal: AbortSignal): Promise<void>;
  readonly readiness: Readiness;
  /** Returns the state that metrics are computed from. Resolves within a few seconds. */
  observe(): Promise<Observation>;
  /** Resolves when the cluster removes this broker after it had joined. The broker must then stop. */
  readonly removed: Promise<void>;
  /** Stops cleanly: transfers leaderships, answers waiting requests, flushes and closes. Finishes within `deadlineMs`, cleanly or not. */
  stop(deadlineMs: number): Promise<void>;
  /** Simulates a crash, without flushing or sending anything. The environment must not run any more of the broker's tasks. */
  kill(): void;
  /** The replicas that run on this broker. Simulations compare them across brokers. */
  readonly replicas: Iterable<Replica>;
  /** The task that checks stored data for corruption, or undefined until it has been assembled. Simulations use it to request a check. */
  readonly scrubber: Scrubber | undefined;
  /** This broker's view of the metadata, or undefined until it has one. */
  readonly metadata: MetadataImage | undefined;
  /** The balancer's report, or undefined unless this broker is the active controller. Simulations use it to wait for the balancer. */
  readonly balancerReport: BalancerReport | undefined;
}

/**
 * Locks the data directory, opens the listeners and resolves. The rest of the startup runs in the background, because a new cluster forms
 * only when all its voters are listening (see {@link Broker.ready}). Throws DATA_DIRECTORY, LISTENER or UNSUPPORTED_VERSION.
 */
export async function startCore(
  given: BrokerOptions,
  featureServices: readonly DescService[],
  assembleFeatures: AssembleFeatures,
): Promise<Broker> {
  const metadata = new MetadataStore();
  const { gate, ...dials } = openAccess(given, metadata);
  const options = { ...given, ...dials, fatal: once(given.fatal) };
  options.setLogLevel?.(options.config.logLevel);
  const audit = new Audit(options);
  const logins = new Logins({ ...options, security: options.config.security, audit });
  const quotas = new Quotas(metadata, options.environment);
  const dataDirectory = await openDataDirectory(options);
  const parts = new Lifecycle(options.environment, options.log);
  parts.add('lock', { stop: () => dataDirectory.lock.release() });
  parts.add('audit log', audit);
  parts.add('passwords', { stop: () => options.cryptography.close?.() });
  parts.add('logins', logins);
  const dispatcher = new Dispatcher(options.environment, featureServices, listenersForBrokers(options.config));
  let broker: RunningBroker | undefined;
  dispatcher.addUnary(identifyHandler(dataDirectory, (requester) => broker?.registered(requester)));
  dispatcher.addUnary(describeTrustHandler(options.config.security, options.listenerCertificates));
  try {
    const { listeners } = options.config;
    const addresses = () => [...(broker?.addresses.values() ?? [])];
    const service = gate(
      withRequestQuota(dispatcher, { quotas, environment: options.environment }),
      logins,
      addresses,
      () => broker?.authorizer,
    );
    const askPeers = askPeersForTrust(options.config, metadata, options.connect);
    const served = await options.serve({ listeners, service, logins, quotas, askPeers, log: options.log });
    parts.add('listeners', {
      stop: (leftMs) => {
        dispatcher.clear();
        return served.close(leftMs);
      },
    });
    parts.add('quotas', quotas);
    broker = new RunningBroker({
      options,
      dataDirectory,
      dispatcher,
      metadata,
      audit,
      logins,
      quotas,
      served,
      parts,
      assembleFeatures,
    });
    return broker;
  } catch (error) {
    await dataDirectory.lock.release();
    throw error;
  }
}

/** What exists once the directory is locked and the listeners are open, before the broker knows its cluster. */
interface ListeningBroker {
  readonly options: BrokerOptions;
  readonly dataDirectory: DataDirectory;
  readonly dispatcher: Dispatcher;
  readonly metadata: MetadataStore;
  readonly audit: Audit;
  readonly logins: Logins;
  readonly quotas: Quotas;
  readonly served: BoundListeners;
  /** The services for the directory and the listeners. {@link assemble} adds the others. */
  readonly parts: Lifecycle;
  readonly assembleFeatures: AssembleFeatures;
}

/**
 * A broker from the moment it listens. In the background it forms or finds its cluster, assembles its modules, and joins. Only then does it
 * serve clients. {@link stop} may be called in any of these phases, and runs once.
 */
class RunningBroker implements Broker {
  readonly addresses: ReadonlyMap<string, string>;
  readonly #listening: ListeningBroker;
  readonly #removed = Promise.withResolvers<void>();
  readonly #stopping = new AbortController();
  readonly #assembled: Promise<Assembly>;
  #assembly: Assembly | undefined;
  #hasJoined = false;
  #stopped: Promise<void> | undefined;

  constructor(listening: ListeningBroker) {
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
    const { options, served, dispatcher, logins } = this.#listening;
    const components = await this.#assembly?.observe();
    return {
      ready: this.readiness.ready,
      connections: served.connections,
      connectionUsage: served.usage?.() ?? [],
      connectionRefusals: served.refusals?.() ?? [],
      requests: dispatcher.requests,
      logins: logins.counts,
      certificates: options.certificates?.() ?? [],
      components,
    };
  }

  get removed(): Promise<void> {
    return this.#removed.promise;
  }

  /**
   * Returns the registration of the process that runs on the requesting broker's data directory. Returns undefined until this broker's own
   * process is registered, because earlier metadata may be stale or may describe the original of a copied directory.
   */
  registered({ brokerId, directoryId }: Requester): RegisteredProcess | undefined {
    const brokers = this.#assembly?.assemblyContext.metadata.image.brokers;
    if (brokers?.get(this.brokerId)?.incarnation !== this.#assembly?.assemblyContext.storage.incarnation) return undefined;
    const known = brokers?.get(brokerId);
    return known?.directoryId === directoryId ? known : undefined;
  }

  get replicas(): Iterable<Replica> {
    return this.#assembly?.assemblyContext.host.replicas ?? [];
  }

  get authorizer(): BrokerAuthorizer | undefined {
    return this.#assembly?.hosted.broker.authorizer;
  }

  get scrubber(): Scrubber | undefined {
    return this.#assembly?.maintenance.scrubber;
  }

  get metadata(): MetadataImage | undefined {
    return this.#assembly?.assemblyContext.metadata.image;
  }

  get balancerReport(): BalancerReport | undefined {
    return this.#assembly?.quorum.quorum.controller?.balancerReport();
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
    this.#listening.dispatcher.clear();
  }

  async #assemble(): Promise<Assembly> {
    const { options, dataDirectory, dispatcher, metadata, audit, quotas, parts } = this.#listening;
    const cluster = await dataDirectory.formation.form(this.#stopping.signal);
    const assembly = await assemble(this.#listening.assembleFeatures, {
      options,
      dataDirectory,
      cluster,
      dispatcher,
      metadata,
      audit,
      quotas,
      parts,
      advertised: this.addresses,
      connectionUsage: () => this.#listening.served.usage?.() ?? [],
      stopping: () => this.#stopping.signal.aborted,
      refused: (error) => this.#refused(error),
    });
    this.#assembly = assembly;
    // Serve clients only after joining. A broker that has not caught up would tell them that their topics do not exist.
    const joining = new AbortController();
    this.#joined(assembly, this.#stopping.signal)
      .then(() => assembly.security.initialUsers.settle(this.#stopping.signal))
      .then(
        () => {
          assembly.serveClients(this.#listening.logins, this.#stopping.signal);
          this.#awaitRemoval(assembly);
          void transferWhileUnregistered(metadata, this.#stopping.signal, leaderTransferOptions(assembly.assemblyContext));
          void assembly.assemblyContext.outdated?.settle(rebuildProgress(assembly), this.#stopping.signal);
        },
        () => undefined,
      )
      .finally(() => joining.abort());
    void transferUntilJoined(joining.signal, leaderTransferOptions(assembly.assemblyContext));
    options.log.info('broker.started', { brokerId: this.brokerId, clusterId: cluster.clusterId, addresses: [...this.addresses.values()] });
    return assembly;
  }

  #awaitRemoval({ assemblyContext: { metadata, storage } }: Assembly): void {
    this.#hasJoined = true;
    const { directoryId } = this.#listening.dataDirectory;
    const { incarnation } = storage;
    const isOut = ({ brokers }: MetadataImage) => {
      const own = brokers.get(this.brokerId);
      // Incarnation 0 does not mean that another process took over. The metadata quorum resets a registration to 0 when it has moved, and
      // this process then registers again.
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

  /**
   * Handles the controller's refusal of this process. Either the broker was removed, just now or before it started, or another process acts
   * as this broker.
   */
  #refused(error: FlotillaError): void {
    if (error.code !== 'DATA_DIRECTORY') this.#listening.options.fatal(error);
    else if (this.#hasJoined) this.#wasRemoved();
    else this.#listening.options.fatal(new RemovedDirectory(error.code, error.message));
  }

  #wasRemoved(): void {
    this.#listening.options.log.info('broker.removed', {
      brokerId: this.brokerId,
      reason: 'The broker was decommissioned and holds no replicas any more.',
    });
    this.#removed.resolve();
  }

  /**
   * Resolves when this broker's metadata contains its own registration, which proves that the metadata is at least that recent. Ends the
   * process if that is below the floor, because only a controller of an earlier release registers brokers there.
   */
  async #joined({ assemblyContext: { metadata, storage } }: Assembly, signal: AbortSignal): Promise<void> {
    const isMember = (image: MetadataImage) => {
      const own = image.brokers.get(this.brokerId);
      // Compare the directory id too. Two directories can have the same incarnation (startup number), and replayed metadata may describe an
      // earlier broker with this id.
      return own?.incarnation === storage.incarnation && own.directoryId === this.#listening.dataDirectory.directoryId && !own.fenced;
    };
    await until(metadata, isMember, signal);
    if (!isBelowFloor(metadata.image)) return;
    const refusal = cannotJoinError('The controller', metadata.image.featureLevel);
    this.#listening.options.fatal(refusal);
    throw refusal;
  }

  async #stop(deadlineMs: number): Promise<void> {
    const { options, parts } = this.#listening;
    const { environment, log } = options;
    const endMs = environment.monotonicMs() + deadlineMs;
    const leftMs = () => Math.max(0, endMs - environment.monotonicMs());
    log.info('broker.stopping', { brokerId: this.brokerId });
    this.#stopping.abort();
    // Wait for an assembly in progress, so that its parts are stopped too.
    parts.add('start', { stop: () => this.#assembled });
    await parts.stop(leftMs);
    log.info('broker.stopped', { brokerId: this.brokerId });
  }
}

function rebuildProgress({ hosted, quorum }: Assembly): RebuildProgress {
  const { assignedReplicas } = hosted.broker;
  return {
    isMetadataChecked: () => quorum.quorum.hasCheckedReplica,
    isComplete: () => assignedReplicas.unopened === 0 && [...assignedReplicas.failed()].length === 0,
  };
}

function supersededBy({ brokerId, directoryId, peerAddress }: BrokerRegistration): FlotillaError {
  return new FlotillaError(
    'DUPLICATE_BROKER_REGISTRATION',
    `Another process, at ${peerAddress} with the data directory ${directoryId}, has taken the place of this one as broker ${brokerId}. Stop one of the two, or give it another node.id and an empty log.dirs.`,
  );
}

/** Returns the advertised addresses, with port 0 replaced by the bound port. */
function advertisedAddresses(config: BrokerConfig, bound: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  return new Map(
    config.advertisedListeners.map(({ name, host, port }) => {
      const boundPort = bound.get(name)?.split(':').at(-1) ?? '0';
      return [name, `${host}:${port === 0 ? boundPort : port}`];
    }),
  );
}
