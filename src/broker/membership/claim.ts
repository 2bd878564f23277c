/**
 * Decides whether this process may act as its broker. A data directory can be copied, so the disk alone cannot decide (ADR 16).
 * Before anything in the directory is opened, the process asks the configured brokers which process is registered, and then checks whether
 * that process still responds at its address.
 */
import type { Logger, Random } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { ClusterId } from '../../base/ids.ts';
import { descendsFrom } from '../../base/incarnations.ts';
import type { DirectoryIdentity as Answer, RegisteredProcess } from '../../controller/formation.ts';
import { type DirectoryContext, type DirectoryIdentity, nextIncarnation, succeedNewerCopy } from '../../storage/directory/identity.ts';

/** How long startup waits for a response. A running broker responds within milliseconds. */
export const CLAIM_TIMEOUT_MS = 500;
/** How many times an unresponsive address is asked while its answer is still needed. On a busy machine a response may come too late. */
const MAX_ATTEMPTS = 3;

/** What a starting process needs to check that no other process is running as the same broker. */
export interface ClaimOptions {
  /** Access to the identity that is stored in the data directory. */
  readonly access: DirectoryContext;
  readonly random: Random;
  readonly log: Logger;
  /** This broker's advertised address. Another process may respond there, if a copy advertises the original's address. */
  readonly ownAddress: string;
  /** All configured addresses, including this broker's own. A copy's configuration may still list the original's address. */
  readonly addresses: readonly string[];
  /** Calls Raft.Identify. Resolves with undefined if there is no response within {@link CLAIM_TIMEOUT_MS}. */
  readonly identify: (address: string) => Promise<Answer | undefined>;
}

/** The result of claiming a broker id: this process's identity, and whether the cluster could confirm the directory's history. */
export interface Claim {
  /**
   * The data directory's identity, with this process's incarnation (startup number). Its `outdated` is set if the cluster has seen a newer
   * copy of the directory.
   */
  readonly identity: DirectoryIdentity;
  /** Whether a broker has said which process is registered on the directory. */
  readonly isKnown: boolean;
}

/**
 * Gives this process a new incarnation (startup number), and checks with the other brokers that no process on a copy of the directory acts
 * as this broker.
 * @throws DUPLICATE_BROKER_REGISTRATION if a process on another copy of the directory responds.
 */
export async function claimBroker(options: ClaimOptions): Promise<Claim> {
  const { access, random, log } = options;
  const identity = await nextIncarnation(access, random);
  const { clusterId } = identity;
  const responses = await identifyBrokers(options, clusterId);
  const other = [...responses].find(([, response]) => isOtherProcess(response, identity));
  if (other !== undefined) throw duplicateBrokerError(identity, other[0], access.path);
  const registered = registeredIn(responses, clusterId).map(({ incarnation }) => incarnation);
  const newer = registered.filter((incarnation) => !descendsFrom(identity, incarnation));
  if (newer.length === 0) return { identity, isKnown: registered.length > 0 };
  const advice =
    'Its replicas are rebuilt from the other brokers. A partition without other replicas continues with the data in this copy.';
  log.warn('directory.outdated', { path: access.path, reason: 'The cluster has seen a newer copy of this data directory.', advice });
  return { identity: await succeedNewerCopy(access, Math.max(...newer), random), isKnown: true };
}

/** Asks all configured addresses, and then the address at which this broker is registered. Returns the responses by address. */
async function identifyBrokers(
  { ownAddress, addresses, identify }: ClaimOptions,
  clusterId: ClusterId | undefined,
): Promise<ReadonlyMap<string, Answer>> {
  const configured = [ownAddress, ...addresses];
  const responses = new Map<string, Answer>();
  let next = new Set(configured);
  for (let round = 0; round < MAX_ATTEMPTS && next.size > 0; round++) {
    const requests = [...next].map(async (address) => [address, await identify(address)] as const);
    for (const [address, response] of await Promise.all(requests)) if (response !== undefined) responses.set(address, response);
    const registered = registeredIn(responses, clusterId);
    const wanted = registered.length === 0 ? configured : registered.map(({ peerAddress }) => peerAddress);
    next = new Set(wanted.filter((address) => address !== '' && !responses.has(address)));
  }
  return responses;
}

/** Returns the registered processes that the responses report. Ignores other clusters, such as a copy that got its own cluster id. */
function registeredIn(responses: ReadonlyMap<string, Answer>, clusterId: ClusterId | undefined): readonly RegisteredProcess[] {
  return [...responses.values()].flatMap(({ cluster, registered }) => (cluster?.clusterId === clusterId ? (registered ?? []) : []));
}

/** Whether another process reports the same directory. */
function isOtherProcess(response: Answer, { brokerId, directoryId, clusterId, incarnation }: DirectoryIdentity): boolean {
  const isSameDirectory =
    response.brokerId === brokerId && response.directoryId === directoryId && response.cluster?.clusterId === clusterId;
  return isSameDirectory && response.incarnation !== incarnation;
}

function duplicateBrokerError({ brokerId, directoryId }: DirectoryIdentity, address: string, path: string): FlotillaError {
  return new FlotillaError(
    'DUPLICATE_BROKER_REGISTRATION',
    `Broker ${brokerId} is already running at ${address}, and ${path} is a copy of its data directory (${directoryId}). To replace that broker, stop it and start this one again. ` +
      'To add a broker, set another node.id and an empty log.dirs. To start a separate cluster, see flotilla format --from-backup.',
  );
}
