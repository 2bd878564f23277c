/**
 * Forms a cluster from empty directories exactly once, and lets a broker learn which cluster it belongs to.
 *
 * The initial voters of the metadata quorum are configured by broker id and address, identically on each of them. A directory gets an id at
 * its first start. It is *empty* until it stores a formed cluster: the cluster id and the initial voters with their directories. Later
 * voters are recorded in the metadata (quorum-members.ts), not here.
 *
 * 1. While its directory is empty, the configured voter with the lowest id asks all voters for their identity. It creates the cluster only
 *    when every voter answers that it is empty. It uses the directories that answered, and persists the result.
 * 2. Every other broker with an empty directory asks the voters, or the servers that it was given instead, until one answers with a formed
 *    cluster. It persists that cluster. A voter whose disk was wiped joins in the same way and no longer votes, because a replica belongs
 *    to a directory and that directory is gone (hazard B14). The controller gives it a new replica if a majority remains to decide that.
 * 3. If a voter tells the lowest voter that it is empty while one of its own requests is in flight, it discards the answer and asks again.
 *    The lowest voter may rely on that statement, and the answer may come from a disk that has since been wiped.
 *
 * A copy of a cluster that was given a new id also goes through formation. Its brokers start once all configured voters answer with that
 * id. Otherwise part of the copy would continue without brokers that were forgotten or were given a different id.
 *
 * There can never be two working clusters. Only the lowest voter creates a cluster. For it to create a second one, its own disk must have
 * been wiped and every other voter must be empty. So only the wiped disk knew of the first cluster. Rule 3 covers a voter that was just
 * about to learn of it.
 */
import type { Environment, Logger } from '../base/environment.ts';
import { FlotillaError, messageOf } from '../base/errors.ts';
import { type BrokerId, type ClusterId, type DirectoryId, type ReplicaId, randomUuid } from '../base/ids.ts';
import { pause } from '../base/pause.ts';
import type { Member } from '../entry/types.ts';

/** What a directory knows once it belongs to a cluster. */
export interface FormedCluster {
  readonly clusterId: ClusterId;
  /** The initial voters of the metadata quorum (Raft group 0). */
  readonly voters: readonly Member[];
  /** In a copy with a new cluster id, the earlier ids that its metadata may still contain. */
  readonly formerIds?: readonly ClusterId[];
}

/** A broker's response to Raft.Identify. */
export interface DirectoryIdentity {
  readonly brokerId: BrokerId;
  readonly directoryId: DirectoryId;
  /** The cluster that the directory belongs to. Undefined if it has not joined one yet. */
  readonly cluster: FormedCluster | undefined;
  /** How many times the metadata quorum was recovered from a single survivor, as far as the directory knows. */
  readonly quorumGeneration?: number | undefined;
  /** The incarnation of the answering process. 0 or undefined if it is not reported. */
  readonly incarnation?: number | undefined;
  /** The highest feature level that the answering release supports. 0 or undefined if it is not reported. */
  readonly maxFeatureLevel?: number | undefined;
  /**
   * The process that the responder's metadata lists as registered with the caller's data directory. Undefined if there is none, or if the
   * responder cannot tell right now.
   */
  readonly registered?: RegisteredProcess | undefined;
}

export interface RegisteredProcess {
  readonly incarnation: number;
  readonly peerAddress: string;
}

export interface ConfiguredVoter {
  readonly brokerId: BrokerId;
  readonly address: string;
}

export interface FormationOptions {
  /** This broker's identity, as stored in its directory. */
  readonly self: DirectoryIdentity;
  /** True if the directory is a copy with a new cluster id and no broker has run on it since it got that id. */
  readonly isNewCopy?: boolean;
  /** The id of the cluster to form, from `cluster.id` or `flotilla format`. If not set, an id is generated. */
  readonly clusterId?: ClusterId | undefined;
  /** The configured voters, including this broker if it is one. */
  readonly voters: readonly ConfiguredVoter[];
  /** Addresses of brokers in the cluster to join. */
  readonly servers?: readonly string[] | undefined;
  /** Asks the broker at the address for its identity (Raft.Identify). Rejects if it does not answer within `IDENTIFY_TIMEOUT_MS`. */
  readonly identify: (address: string, caller: DirectoryIdentity) => Promise<DirectoryIdentity>;
  /** Writes the cluster to the directory file. The write is durable when the promise resolves. */
  readonly persist: (cluster: FormedCluster) => Promise<void>;
  readonly environment: Environment;
  readonly logger: Logger;
}

export const IDENTIFY_TIMEOUT_MS = 2_000;
/** The maximum pause between two rounds of requests. Half of it is random. */
export const ROUND_MS = 500;
/** The same reason for waiting is logged again after this many rounds. */
const LOG_ROUNDS = 20;

/**
 * The result of asking one broker for its identity. `who` names the broker in messages, and `answer` is undefined if it did not respond.
 */
interface ProbeResult {
  readonly who: string;
  readonly answer: DirectoryIdentity | undefined;
}

/** The answers of one round of identity requests, from the configured voters and from the servers to join. */
interface ProbeResults {
  readonly ofVoters: readonly ProbeResult[];
  readonly ofServers: readonly ProbeResult[];
}

/**
 * One broker's side of the protocol above. {@link form} repeats rounds of identity requests until the directory belongs to a cluster, and
 * {@link answer} serves the requests of other brokers. A cluster is reported to others only after it has been persisted.
 */
export class ClusterFormation {
  readonly #options: FormationOptions;
  readonly #lowest: BrokerId | undefined;
  #cluster: FormedCluster | undefined;
  #isNewCopy: boolean;
  #writing = false;
  /** How many times this broker told the lowest voter that its directory is empty. */
  #emptyReports = 0;
  #reason = '';
  #reasonRounds = 0;

  constructor(options: FormationOptions) {
    this.#options = options;
    this.#cluster = options.self.cluster;
    this.#isNewCopy = options.isNewCopy === true;
    this.#lowest = options.voters.reduce<BrokerId | undefined>(
      (low, { brokerId }) => (low === undefined || brokerId < low ? brokerId : low),
      undefined,
    );
  }

  /** Serves Raft.Identify. Throws BROKER_NOT_AVAILABLE while the cluster is being written to the directory. */
  answer(caller: { readonly brokerId: BrokerId }): DirectoryIdentity {
    if (this.#writing) throw new FlotillaError('BROKER_NOT_AVAILABLE', 'This directory is being formatted. Try again.');
    if (this.#cluster === undefined && caller.brokerId === this.#lowest) this.#emptyReports++;
    return this.#self();
  }

  /** Forms or joins a cluster and resolves with it. Rejects with ABORTED if the signal fires first. */
  async form(signal: AbortSignal): Promise<FormedCluster> {
    const { environment } = this.#options;
    for (;;) {
      if (this.#cluster !== undefined && !this.#isNewCopy) return this.#cluster;
      if (signal.aborted) throw new FlotillaError('ABORTED', `Stopped before the cluster was formed. ${this.#reason}`);
      if (await this.#progresses(signal)) continue;
      await pause(environment, ROUND_MS / 2 + (ROUND_MS / 2) * (environment.uint32() / 2 ** 32), signal);
    }
  }

  /** Runs one round of formation. Returns true if it has formed or joined the cluster, and false if the caller must wait and retry. */
  async #progresses(signal: AbortSignal): Promise<boolean> {
    if (this.#cluster !== undefined) {
      this.#isNewCopy = !(await this.#isWhole(this.#cluster));
      return !this.#isNewCopy;
    }
    const cluster = await this.#round();
    if (cluster !== undefined && !signal.aborted) await this.#write(cluster);
    return cluster !== undefined;
  }

  /** Asks every voter and server once. Returns the cluster to persist, or undefined if the caller must wait. */
  async #round(): Promise<FormedCluster | undefined> {
    const { self, servers = [] } = this.#options;
    const reportedEmpty = this.#emptyReports;
    const { ofVoters, ofServers } = await this.#probeAll();
    const formed = [...ofVoters, ...ofServers].flatMap(({ answer: response }) => response?.cluster ?? []);
    const cluster = formed[0];
    if (cluster !== undefined) {
      if (reportedEmpty !== this.#emptyReports) return this.#wait('The lowest voter is forming the cluster right now.');
      return this.#join(cluster, formed);
    }
    if (this.#lowest === undefined)
      return this.#wait(
        `None of ${servers.join(', ')} answers as a member of a cluster. To form a new cluster, set controller.quorum.voters.`,
      );
    if (self.brokerId !== this.#lowest) return this.#wait(`Waiting for broker ${this.#lowest} to form the cluster.`);
    const missing = listSilentBrokers(ofVoters);
    if (missing !== '') return this.#wait(`A new cluster is formed only once all voters answer. No answer from ${missing}.`);
    return this.#createCluster(ofVoters.flatMap(({ answer: response }) => response ?? []));
  }

  /**
   * Whether a copied cluster with a new id may start: every configured voter must answer, and none with another cluster's id. If not, logs
   * the reason.
   */
  async #isWhole(copy: FormedCluster): Promise<boolean> {
    const lacks = describeMissing(copy, await this.#probeAll());
    if (lacks !== undefined) this.#wait(lacks);
    return lacks === undefined;
  }

  async #probeAll(): Promise<ProbeResults> {
    const { voters, servers = [] } = this.#options;
    const [ofVoters, ofServers] = await Promise.all([
      Promise.all(voters.map(async (voter) => ({ who: `${voter.brokerId} (${voter.address})`, answer: await this.#probe(voter) }))),
      Promise.all(servers.map(async (address) => ({ who: address, answer: await this.#identify(address) }))),
    ]);
    return { ofVoters, ofServers };
  }

  #join(cluster: FormedCluster, all: readonly FormedCluster[]): FormedCluster | undefined {
    const { self, logger } = this.#options;
    const other = all.find(({ clusterId }) => clusterId !== cluster.clusterId);
    if (other !== undefined) {
      return this.#wait(
        `The configured brokers belong to two clusters, ${cluster.clusterId} and ${other.clusterId}. Correct the list of addresses.`,
      );
    }
    const recorded = cluster.voters.find(({ brokerId }) => brokerId === self.brokerId);
    if (recorded !== undefined && recorded.directoryId !== self.directoryId) {
      logger.warn('directory.replaced', {
        clusterId: cluster.clusterId,
        before: recorded.directoryId,
        now: self.directoryId,
        advice: 'This broker has a new data directory. Its replicas are rebuilt from the other replicas, if enough of them remain.',
      });
    }
    return cluster;
  }

  #createCluster(responses: readonly DirectoryIdentity[]): FormedCluster {
    const { environment, logger } = this.#options;
    const ordered = responses.toSorted((a, b) => a.brokerId - b.brokerId);
    const voters = ordered.map(({ brokerId, directoryId }, i) => ({ replicaId: (i + 1) as ReplicaId, brokerId, directoryId }));
    const clusterId = this.#options.clusterId ?? (randomUuid(() => environment.uint32()) as ClusterId);
    logger.info('cluster.formed', { clusterId, voters: voters.map(({ brokerId }) => brokerId) });
    return { clusterId, voters };
  }

  async #probe(voter: ConfiguredVoter): Promise<DirectoryIdentity | undefined> {
    const self = this.#self();
    if (voter.brokerId === self.brokerId) return self;
    const response = await this.#identify(voter.address);
    if (response === undefined || response.brokerId === voter.brokerId) return response;
    this.#options.logger.error('voter.address-mismatched', { ...voter, answers: response.brokerId });
    return undefined;
  }

  async #identify(address: string): Promise<DirectoryIdentity | undefined> {
    try {
      return await this.#options.identify(address, this.#self());
    } catch (error) {
      this.#options.logger.debug('identify.failed', { address, error: messageOf(error) });
      return undefined;
    }
  }

  async #write(cluster: FormedCluster): Promise<void> {
    this.#writing = true;
    try {
      await this.#options.persist(cluster);
      this.#cluster = cluster;
    } finally {
      this.#writing = false;
    }
  }

  #self(): DirectoryIdentity {
    const { brokerId, directoryId } = this.#options.self;
    return { brokerId, directoryId, cluster: this.#cluster };
  }

  #wait(reason: string): undefined {
    if (reason !== this.#reason || ++this.#reasonRounds % LOG_ROUNDS === 0) {
      this.#options.logger.warn(this.#isNewCopy ? 'copy.waiting' : 'cluster.waiting', { reason });
    }
    if (reason !== this.#reason) this.#reasonRounds = 0;
    this.#reason = reason;
    return undefined;
  }
}

/** Lists the brokers that did not answer. Returns an empty string if all did. */
function listSilentBrokers(results: readonly ProbeResult[]): string {
  return results.flatMap(({ who, answer: response }) => (response === undefined ? [who] : [])).join(', ');
}

/**
 * Returns why a copied cluster with a new id cannot start yet, or undefined if it can. A voter with an empty directory is no obstacle,
 * because it will join the copy.
 */
function describeMissing({ clusterId }: FormedCluster, { ofVoters, ofServers }: ProbeResults): string | undefined {
  const all = [...ofVoters, ...ofServers];
  const other = all.find(({ answer: response }) => response?.cluster !== undefined && response.cluster.clusterId !== clusterId);
  if (other !== undefined) {
    const otherId = other.answer?.cluster?.clusterId;
    const format = 'flotilla format --from-backup --cluster-id';
    return [
      `This copy is cluster ${clusterId}, but cluster ${otherId} answers at ${other.who}.`,
      `If the broker there is part of this copy, stop it, and run ${format} ${clusterId} for it.`,
      'If it is the original, correct controller.quorum.voters here.',
      `If this directory is not a copy, run ${format} ${otherId} to restore its id.`,
    ].join(' ');
  }
  const missing = listSilentBrokers(ofVoters);
  const advice = 'Start them, or leave them out of controller.quorum.voters.';
  if (missing !== '') return `A copy starts only once all voters answer. No answer from ${missing}. ${advice}`;
  return all.some(({ answer: response }) => response !== undefined) ? undefined : `No answer from ${listSilentBrokers(ofServers)}.`;
}
