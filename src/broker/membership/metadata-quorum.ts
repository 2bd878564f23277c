/**
 * This broker's part in the metadata quorum (ADR 12). If the metadata assigns a replica of the metadata log to this directory, the
 * broker holds it and may become the controller. Otherwise it follows the log from other brokers. Both sources feed the same image,
 * whichever is ahead, so a broker that switches between them misses nothing.
 *
 * The directory itself records which replica it holds. The metadata only moves that forward. A replica is opened if its id is newer than
 * any that the directory has held. It is removed if metadata that is new enough to know its id does not list it.
 */
import { must } from '../../base/assert.ts';
import type { Environment, Logger, StateStore, Timer } from '../../base/environment.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { type DirectoryId, METADATA_GROUP, type ReplicaId } from '../../base/ids.ts';
import { withTimeout } from '../../base/timeout.ts';
import { METADATA_STATE, type QuorumController } from '../../controller/controller.ts';
import { MetadataFollower } from '../../controller/follow.ts';
import type { FormedCluster } from '../../controller/formation.ts';
import { type ControllersImage, type MetadataImage, namedControllers } from '../../metadata/image.ts';
import { MetadataStore } from '../../metadata/view.ts';
import type { RaftHost, Replica } from '../../raft/types.ts';
import type { Connect } from '../../rpc/types.ts';
import { forgetCheckpoint } from '../../rsm/runtime.ts';
import {
  bindMetadataReplica,
  type DirectoryContext,
  type MetadataReplicaBinding,
  metadataReplicaOf,
  readDirectory,
} from '../../storage/directory/identity.ts';
import type { LogSettings } from '../../storage/types.ts';
import type { BrokerConfig } from '../config/config.ts';
import type { OutdatedCopy } from '../partition/outdated-copy.ts';
import { until } from '../time/image-wait.ts';
import { allAddresses, configuredAddresses, controllerAddresses, type LocalBroker } from './controllers.ts';
import { identify } from './identify.ts';
import type { MetadataReplicaState } from './readiness.ts';
import { StoredAddresses } from './stored-addresses.ts';

/**
 * The number of log segments that are kept. A broker that was offline only briefly can then replay the changes instead of loading a
 * checkpoint.
 */
const KEPT_SEGMENTS = 2;
const WATCH_MS = 1_000;
/**
 * A voter that gets no updates for this long also follows the log from others. It may have been removed while it was offline, or have lost
 * contact with the other voters.
 */
export const FOLLOW_AFTER_MS = 5_000;
/**
 * The interval between checks of whether the quorum was re-formed without this broker. The timeout is short because startup waits for the
 * check.
 */
const GENERATION_CHECK_INTERVAL_MS = 30_000;
const GENERATION_CHECK_TIMEOUT_MS = 500;
/**
 * The interval between attempts to rebuild a damaged (quarantined) replica of the metadata log, and the most attempts per process. A disk
 * that keeps losing entries needs an operator.
 */
export const REOPEN_INTERVAL_MS = 60_000;
export const MAX_REOPENS = 10;
/** How long a broker waits for the other brokers' metadata after its own has diverged. */
const LEARN_TIMEOUT_MS = 15_000;
/**
 * After this many failed attempts to fetch the metadata from the known controllers, all brokers are asked, because those controllers may
 * all have been replaced.
 */
const TRIES_OF_KNOWN = 4;
/**
 * The state store key that records that the checkpoint was deleted in order to rebuild the replica. Its value is the byte 1. Without a
 * checkpoint, a starting broker knows only the founding voters, who may be too few to allow a rebuild.
 */
const RETURNING_KEY = 'metadata/returning';

export interface MetadataQuorumOptions {
  readonly config: BrokerConfig;
  readonly localBroker: LocalBroker;
  readonly cluster: FormedCluster;
  readonly access: DirectoryContext;
  readonly directoryId: DirectoryId;
  readonly incarnation: number;
  /** True if the directory held data of the metadata log when the process started. */
  readonly hasLog: boolean;
  readonly host: Pick<RaftHost, 'open' | 'close' | 'remove'>;
  /**
   * Set if the data directory is an outdated copy (the broker has since run on another copy of it), and no earlier process has checked its
   * metadata replica.
   */
  readonly outdated?: OutdatedCopy | undefined;
  readonly store: StateStore;
  readonly metadata: MetadataStore;
  /** Opens the controller and loads the stored metadata. */
  readonly openController: () => Promise<QuorumController>;
  readonly connect: Connect;
  readonly environment: Environment;
  readonly log: Logger;
  readonly failed: (error: Error) => void;
}

/** This broker's open replica of the metadata log, and the controller that runs on it. */
interface LocalController {
  readonly controller: QuorumController;
  readonly replica: Replica;
  /** Whether the replica may be rebuilt from the other voters if it is damaged. See ReplicaOptions.mayReturn. */
  readonly mayReturn: boolean;
}

/**
 * Keeps this broker's metadata current, either through a local replica of the metadata log or by following other brokers.
 *
 * Every second, and whenever the controllers change, it takes at most one step: opening, removing or rebuilding the replica. Steps never
 * overlap. The directory's record of its replica is written before the replica is opened or deleted, so a crash cannot revive a removed
 * one.
 */
export class MetadataQuorum {
  readonly #options: MetadataQuorumOptions;
  readonly #stored: StoredAddresses;
  #binding: MetadataReplicaBinding = { replicaId: 0, held: false, generation: 0 };
  /** The time of the last check of whether the quorum was re-formed. */
  #generationCheckedMs = 0;
  #member: LocalController | undefined;
  #follower: MetadataFollower | undefined;
  #unsubscribe: (() => void) | undefined;
  #timer: Timer | undefined;
  #reopens = 0;
  /** The earliest time at which a quarantined replica may be reopened. */
  #reopenAtMs = 0;
  /** The time since which the local replica has had no leader or has lacked this process's registration. Undefined if it is up to date. */
  #staleSinceMs: number | undefined;
  #awaitsRegistration = false;
  /** The id of the last metadata replica for which the check for an outdated data directory was done. */
  #checked: ReplicaId | undefined;
  #changing: Promise<void> | undefined;
  #trimming: Promise<void> | undefined;
  #storing = Promise.resolve();
  readonly #stopping = new AbortController();
  #stopped = false;

  constructor(options: MetadataQuorumOptions) {
    this.#options = options;
    this.#stored = new StoredAddresses(options.store, options.localBroker);
  }

  /** Undefined if no replica of the metadata log is open on this broker. */
  get controller(): QuorumController | undefined {
    return this.#member?.controller;
  }

  get replica(): Replica | undefined {
    return this.#member?.replica;
  }

  /**
   * True while the metadata replica stays closed because the data directory is an outdated copy, and this process is not registered yet.
   */
  get awaitsRegistration(): boolean {
    return this.#awaitsRegistration;
  }

  /**
   * False while the directory has a metadata replica, or is assigned one, that has not yet gone through the check for an outdated copy of
   * the directory.
   */
  get hasCheckedReplica(): boolean {
    const { controllers } = this.#options.metadata.image;
    const { replicaId, held } = this.#binding;
    const named = controllers && this.#assignedReplicaId(controllers);
    return (named ?? 0) <= replicaId && (!held || this.#checked === replicaId);
  }

  /** Undefined if the directory holds no replica of the metadata log. */
  get replicaState(): MetadataReplicaState | undefined {
    const replica = this.#member?.replica;
    if (!this.#binding.held) return undefined;
    if (replica === undefined) return 'opening';
    if (replica.quarantined !== undefined || this.#reasonToReopen !== undefined) return 'quarantined';
    if (replica.onProbation) return 'probation';
    return replica.leadership.leader === undefined ? 'leaderless' : 'working';
  }

  /** Opens the directory's replica, if any, and starts following the metadata. */
  async start(): Promise<void> {
    const { access, host, metadata, config, log, hasLog, environment } = this.#options;
    const identity = must(await readDirectory(access), 'the directory is open');
    this.#binding = metadataReplicaOf(identity);
    await this.#stored.load();
    // A crash may have left the data of a removed replica behind.
    if (!this.#binding.held && hasLog) await host.remove(METADATA_GROUP);
    else if (this.#binding.held) await this.#removeIfSuperseded(configuredAddresses(config));
    const { replicaId, held } = this.#binding;
    if (held) {
      const advice = `This broker stays a controller until you run flotilla controller remove ${config.nodeId}.`;
      if (!config.roles.controller) log.warn('controller.role-missing', { advice });
      await this.#open(replicaId as ReplicaId);
    }
    this.#unsubscribe = metadata.subscribe(({ changedControllers, changedBrokers, removedBrokers }) => {
      if (changedBrokers.length + removedBrokers.length > 0) void this.#storeAddresses();
      if (changedControllers) environment.soon(() => this.#reconcile());
    });
    this.#watch();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#stopping.abort();
    this.#unsubscribe?.();
    this.#timer?.cancel();
    this.#follower?.stop();
    await Promise.all([this.#changing, this.#trimming, this.#storing]);
    await this.#member?.controller.close();
  }

  #watch(): void {
    this.#reconcile();
    this.#trimming ??= this.#trimLog().finally(() => {
      this.#trimming = undefined;
    });
    this.#timer = this.#options.environment.after(WATCH_MS, () => this.#watch());
  }

  #reconcile(): void {
    if (this.#stopped) return;
    this.#follow();
    this.#changing ??= this.#change()
      // A failed step is only logged, because the next periodic check retries it.
      .catch((error: unknown) => {
        if (!this.#stopped) this.#options.log.error('controller.change-failed', { error: messageOf(error) });
      })
      .finally(() => {
        this.#changing = undefined;
      });
  }

  /** Drops the start of the local log, as far as checkpoints cover it. Each replica does this independently. */
  async #trimLog(): Promise<void> {
    const { log } = this.#member?.replica ?? {};
    const first = log?.segments().at(-KEPT_SEGMENTS)?.base.index ?? 0;
    const before = log?.firstReplicableIndex ?? 0;
    if (log === undefined || first <= before) return;
    try {
      // dropBefore drops less, or nothing, while a follower is reading the log.
      const firstIndex = await log.dropBefore(first);
      if (firstIndex > before) this.#options.log.info('metadata.log-cut', { firstIndex });
    } catch (error) {
      this.#options.log.warn('metadata.log-not-cut', { error: messageOf(error) });
    }
  }

  /** Takes one step towards the state that the metadata describes. */
  async #change(): Promise<void> {
    const { metadata, localBroker, environment } = this.#options;
    const { controllers, nextReplicaId, recovery } = metadata.image;
    const { replicaId: last, held, generation } = this.#binding;
    if (held && environment.monotonicMs() - this.#generationCheckedMs >= GENERATION_CHECK_INTERVAL_MS) {
      await this.#removeIfSuperseded([
        ...new Set([...controllerAddresses(metadata.image, localBroker), ...configuredAddresses(localBroker)]),
      ]);
    } else if (recovery !== undefined && recovery.generation > generation) await this.#bind({ generation: recovery.generation });
    else if (this.#reasonToReopen !== undefined && environment.monotonicMs() >= this.#reopenAtMs) await this.#reopen();
    else if (this.#awaitsRegistration) await this.#catchUp();
    else {
      const named = controllers && this.#assignedReplicaId(controllers);
      if (held && controllers !== undefined && named === undefined && last < nextReplicaId) await this.#removeReplica();
      else if (named !== undefined && named > last) {
        if (held) await this.#removeReplica();
        await this.#bind({ replicaId: named, held: true });
        await this.#open(named);
      } else if (held && this.#member === undefined) await this.#open(last as ReplicaId);
    }
  }

  /**
   * Saves the other brokers' addresses for the next start. Never rejects: they are only a hint, and the next change of a broker tries
   * again.
   */
  #storeAddresses(): Promise<void> {
    const { metadata, log } = this.#options;
    const update = () => this.#stored.update(metadata.image, this.#isRegisteredIn(metadata.image));
    this.#storing = this.#storing
      .then(update)
      .catch((error: unknown) => log.debug('metadata.addresses-not-stored', { error: messageOf(error) }));
    return this.#storing;
  }

  #isRegisteredIn({ brokers }: MetadataImage): boolean {
    return brokers.get(this.#options.config.nodeId)?.incarnation === this.#options.incarnation;
  }

  /** Why the local replica must be rebuilt from the other voters. Undefined if it is sound, or if it may not be rebuilt. */
  get #reasonToReopen(): string | undefined {
    if (this.#member?.mayReturn !== true || this.#reopens >= MAX_REOPENS) return undefined;
    const { quarantined, irreparable } = this.#member.replica;
    return quarantined ?? irreparable;
  }

  /**
   * Rebuilds a damaged metadata replica by closing and reopening it. As after a process restart, it comes back with an empty log, and on
   * probation while it catches up from the other controllers.
   */
  async #reopen(): Promise<void> {
    const { controller, replica } = must(this.#member, 'a returning replica is open');
    const { environment, host, log } = this.#options;
    const reason = this.#reasonToReopen;
    this.#reopens++;
    this.#reopenAtMs = environment.monotonicMs() + REOPEN_INTERVAL_MS;
    log.warn('controller.returns', { replicaId: replica.replicaId, reason, left: MAX_REOPENS - this.#reopens });
    await this.#discardState(controller);
    await host.close(METADATA_GROUP);
    if (replica.hasDiverged) await this.#replaceDivergedMetadata();
    await this.#open(replica.replicaId);
  }

  /** Closes the controller and deletes its checkpoint, which may include entries that the other replicas do not have. Idempotent. */
  async #discardState(controller: QuorumController): Promise<void> {
    const { store } = this.#options;
    await controller.close();
    await store.write([{ key: RETURNING_KEY, value: Uint8Array.of(1) }]);
    await forgetCheckpoint(store, METADATA_STATE);
  }

  /** Replaces this broker's metadata, which came from a diverged log, with the metadata of the other brokers. */
  async #replaceDivergedMetadata(): Promise<void> {
    try {
      await this.#reload();
    } catch (error) {
      const what = 'The metadata log of this broker diverged from that of the other controllers, and has been set aside.';
      if (!this.#stopped)
        this.#options.failed(new FlotillaError('STORAGE_ERROR', `${what} Restart the broker to continue with their log.`));
      throw error;
    }
  }

  /**
   * Replaces the metadata of an outdated data directory with that of the other brokers, because its history may have diverged. If the
   * metadata already includes this process's registration, it came from those brokers and is kept. Reloading it would delete the replicas
   * that were opened since.
   */
  async #catchUp(): Promise<void> {
    if (!this.#isRegisteredIn(this.#options.metadata.image)) await this.#reload();
    this.#awaitsRegistration = false;
    this.#options.environment.after(0, () => this.#reconcile());
  }

  /** Loads the other brokers' metadata from its beginning, and replaces this broker's once it is whole and includes this process. */
  async #reload(): Promise<void> {
    const { metadata, environment } = this.#options;
    const theirs = new MetadataStore();
    const follower = this.#followerInto(theirs);
    follower.start();
    try {
      // Metadata that contains this registration is at least as recent as this process.
      await withTimeout(environment, LEARN_TIMEOUT_MS, this.#stopping.signal, 'reloading the metadata from other brokers', (signal) =>
        until(theirs, (image) => this.#isRegisteredIn(image) && image.index >= follower.commitIndex, signal),
      );
      metadata.correct(theirs.image);
    } finally {
      follower.stop();
    }
  }

  /**
   * Removes the local replica if its quorum was declared lost and a new quorum was formed without it. The replica must not take part again,
   * even if other members of the old quorum return.
   */
  async #removeIfSuperseded(addresses: readonly string[]): Promise<void> {
    const { config, cluster, directoryId, connect, environment, log } = this.#options;
    this.#generationCheckedMs = environment.monotonicMs();
    const requester = { brokerId: config.nodeId, directoryId };
    const fetchGeneration = async (address: string) => {
      const response = await identify(connect, address, requester, GENERATION_CHECK_TIMEOUT_MS).catch(() => undefined);
      // Ignore an answer from another cluster. A copy that became a separate cluster counts its quorum generations separately.
      return response?.cluster?.clusterId === cluster.clusterId ? (response.quorumGeneration ?? 0) : 0;
    };
    const generation = Math.max(0, ...(await Promise.all(addresses.map(fetchGeneration))));
    if (generation <= this.#binding.generation) return;
    log.warn('controller.left-behind', { reason: 'The metadata quorum was re-formed without this replica.' });
    await this.#removeReplica();
    await this.#bind({ generation });
  }

  /** Returns the newest replica that is assigned to this directory. */
  #assignedReplicaId(controllers: ControllersImage): ReplicaId | undefined {
    const { config, directoryId } = this.#options;
    const own = namedControllers(controllers).filter(
      (replica) => replica.brokerId === config.nodeId && replica.directoryId === directoryId,
    );
    return own.map(({ replicaId }) => replicaId).sort((a, b) => b - a)[0];
  }

  async #open(replicaId: ReplicaId): Promise<void> {
    const { cluster, host, metadata, store, log, outdated, openController } = this.#options;
    const controller = await openController();
    const voters = metadata.image.controllers?.voters ?? cluster.voters;
    const isFounder = cluster.voters.some((voter) => voter.replicaId === replicaId);
    // With fewer than three voters, the others could not restore what this replica loses.
    const mayReturn = voters.length >= 3 || (metadata.image.index === 0 && (await store.get(RETURNING_KEY)) !== undefined);
    if (mayReturn) await outdated?.distrustMetadata();
    this.#checked = replicaId;
    // If the data directory is an outdated copy, keep the replica closed until this process is registered. The process on the newer copy
    // may still be running, only cut off, and it would lack the entries that this process acknowledges. Waiting costs the quorum nothing,
    // because the replica would first have to be rebuilt anyway.
    this.#awaitsRegistration = mayReturn && outdated !== undefined && !this.#isRegisteredIn(metadata.image);
    if (this.#awaitsRegistration) {
      this.#member = undefined;
      return this.#discardState(controller);
    }
    const replica = await host.open({
      group: METADATA_GROUP,
      replicaId,
      // A replica that is added later becomes a member only when the log says so.
      configuration: {
        voters: isFounder ? cluster.voters : voters.filter((voter) => voter.replicaId !== replicaId),
        outgoing: [],
        learners: [],
      },
      settings: metadataLogSettings(this.#options.config),
      campaign: false,
      mayReturn,
      discardState: () => this.#discardState(controller),
      // The replica id is always current, because it comes from the directory's own record.
      latest: true,
      owner: (opened) => controller.attach(opened),
    });
    this.#member = { controller, replica, mayReturn };
    log.info('controller.opened', { replicaId });
  }

  /**
   * Removes a replica that the metadata no longer lists. The directory is updated first, so that the replica cannot come back after a
   * crash.
   */
  async #removeReplica(): Promise<void> {
    const { host, store, log } = this.#options;
    const controller = this.#member?.controller;
    this.#member = undefined;
    // Save the addresses first, because the next start has no checkpoint to read them from.
    await this.#storeAddresses();
    await this.#bind({ held: false });
    await controller?.close();
    await host.remove(METADATA_GROUP);
    await forgetCheckpoint(store, METADATA_STATE);
    log.info('controller.removed', { replicaId: this.#binding.replicaId });
  }

  async #bind(change: Partial<MetadataReplicaBinding>): Promise<void> {
    const binding = { ...this.#binding, ...change };
    await bindMetadataReplica(this.#options.access, binding);
    this.#binding = binding;
  }

  /**
   * Handles a fatal error while following the metadata log. If the error says that a recovery has invalidated this broker's history, the
   * local replica is removed first, so that the next start does not use it.
   */
  async #unreadable(error: Error): Promise<void> {
    await this.#changing;
    if (this.#binding.held && error instanceof FlotillaError && error.code === 'INCONSISTENT_CLUSTER_ID') await this.#removeReplica();
    this.#options.failed(error);
  }

  /** Follows the log from other brokers, unless the local replica is a voter that is in contact with a leader. */
  #follow(): void {
    // Do not follow after a divergence either, because the other brokers' log does not continue this broker's history.
    if (this.#isFedByReplica() || this.#awaitsRegistration || this.#member?.replica.hasDiverged === true) {
      this.#follower?.stop();
      this.#follower = undefined;
      return;
    }
    if (this.#follower !== undefined || this.#stopped) return;
    this.#follower = this.#followerInto(this.#options.metadata);
    this.#follower.start();
  }

  #followerInto(store: MetadataStore): MetadataFollower {
    const { config, cluster, localBroker, connect, environment, metadata, log } = this.#options;
    return new MetadataFollower({
      brokerId: config.nodeId,
      clusterId: cluster.clusterId,
      addresses: (failures) =>
        failures < TRIES_OF_KNOWN
          ? controllerAddresses(metadata.image, localBroker)
          : [...new Set([...allAddresses(metadata.image, localBroker), ...this.#stored.addresses])],
      connect,
      metadata: store,
      environment,
      logger: log,
      failed: (error) => void this.#unreadable(error),
    });
  }

  #isFedByReplica(): boolean {
    const replica = this.#member?.replica;
    if (replica === undefined) return false;
    const { metadata, environment, cluster } = this.#options;
    const { controllers } = metadata.image;
    const isHere = ({ replicaId }: { readonly replicaId: ReplicaId }) => replicaId === replica.replicaId;
    const isVoter =
      controllers === undefined ? cluster.voters.some(isHere) : controllers.wanted.some(isHere) && controllers.voters.some(isHere);
    if (!isVoter) return false;
    // Knowing a leader is not enough. Stale metadata may lack the current controllers' addresses, so that this replica hears from them but
    // cannot respond.
    const isUpToDate = replica.leadership.leader !== undefined && this.#isRegisteredIn(metadata.image);
    if (isUpToDate) this.#staleSinceMs = undefined;
    else this.#staleSinceMs ??= environment.monotonicMs();
    return this.#staleSinceMs === undefined || environment.monotonicMs() - this.#staleSinceMs < FOLLOW_AFTER_MS;
  }
}

export function metadataLogSettings({ metadataSegmentBytes }: BrokerConfig): LogSettings {
  return { segmentBytes: metadataSegmentBytes, stateAlone: true };
}
