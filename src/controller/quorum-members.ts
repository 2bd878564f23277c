/**
 * Membership of the metadata quorum (ADR 12). An operator names brokers, and the decision is recorded as `wanted` in the metadata
 * log itself. The leader then moves the group there in steps: add learners, enter a joint configuration, keep only the wanted members.
 *
 * A replica may be deleted once the image no longer names it. This is safe because decisions and configurations are in the same log. Each
 * configuration is computed from the state produced by all entries before it ({@link StateMachineRuntime.newest}), so no later
 * configuration contains the replica. In addition, a released id is never wanted again: a returning broker gets a new one.
 */

import type { Environment, Logger, Timer } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import { domainsOf, mayHold } from '../base/failure-domains.ts';
import type { BrokerId } from '../base/ids.ts';
import { membersOf } from '../entry/configuration.ts';
import type { Configuration } from '../entry/types.ts';
import { type ControllersImage, domainsIn, type MetadataImage, type ReplicaAssignment } from '../metadata/image.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import { isJoint, nextMembers } from '../raft/core/membership.ts';
import type { Replica } from '../raft/types.ts';
import { ReplicaIds } from './reassignment.ts';

/** The maximum size of the metadata quorum. Seven controllers tolerate three failures, and more would only slow down each decision. */
export const MAX_CONTROLLERS = 7;
/** The polling interval while a membership change is in flight. */
export const MEMBERS_STEP_MS = 100;
/** The polling interval while no change is in flight. */
const MEMBERS_IDLE_MS = 1_000;

/** An operator's request to add brokers to the metadata quorum and to remove others from it. */
export interface ControllersChange {
  readonly add: readonly BrokerId[];
  readonly remove: readonly BrokerId[];
}

/** The methods and state of the metadata log's Raft replica that the leader uses to change the quorum's members. */
export type MetadataReplica = Pick<Replica, 'configuration' | 'configurationIndex' | 'commitIndex' | 'changeMembers'>;

/**
 * Returns the records that add and remove controllers, or none if the change is already in effect. `inForce` is the latest Raft
 * configuration of the metadata log, committed or not.
 * @throws BROKER_ID_NOT_REGISTERED.
 * @throws INELIGIBLE_REPLICA if a broker is down, lacks the controller role, or is on a machine with a controller while another machine has
 * none.
 * @throws INVALID_REQUEST if no controllers, or too many, would be left.
 */
export function controllersRecords(image: MetadataImage, { add, remove }: ControllersChange, inForce: Configuration): MetadataRecord[] {
  const { controllers } = image;
  if (controllers === undefined) throw new FlotillaError('INVALID_REQUEST', 'The controllers are not recorded yet. Try again shortly.');
  const both = add.find((brokerId) => remove.includes(brokerId));
  if (both !== undefined) throw new FlotillaError('INVALID_REQUEST', `Broker ${both} cannot be both added and removed. Choose one.`);
  for (const brokerId of remove) checkKnown(image, controllers, brokerId);
  const stays = controllers.wanted.filter(({ brokerId }) => !remove.includes(brokerId));
  const ids = new ReplicaIds(image);
  const present = new Set(stays.map(({ brokerId }) => brokerId));
  const added = [...new Set(add)]
    .filter((brokerId) => !present.has(brokerId))
    .map((brokerId) => memberOn(image, brokerId, inForce) ?? { ...findEligibleDisk(image, brokerId), replicaId: ids.take() });
  const wanted = [...stays, ...added];
  if (wanted.length === controllers.wanted.length && added.length === 0) return [];
  checkSuffices(image, wanted);
  for (const { brokerId } of added) checkOwnMachine(image, brokerId, wanted);
  return [{ type: 'setControllers', replicas: wanted }];
}

/** Gives a controller whose disk was replaced a new replica on the new disk, if a majority of the voters is intact and live. */
export function lostControllerRecords(image: MetadataImage): MetadataRecord[] {
  const { controllers } = image;
  if (controllers === undefined || !controllers.wanted.some((replica) => hasOtherDisk(image, replica))) return [];
  const whole = controllers.voters.filter((replica) => isWhole(image, replica));
  if (whole.length <= controllers.voters.length / 2) return [];
  const ids = new ReplicaIds(image);
  const replicas = controllers.wanted.map((replica) => {
    const broker = image.brokers.get(replica.brokerId);
    if (broker === undefined || broker.fenced || !broker.roles.controller || !hasOtherDisk(image, replica)) return replica;
    return { replicaId: ids.take(), brokerId: replica.brokerId, directoryId: broker.directoryId };
  });
  return replicas.every((replica, at) => replica === controllers.wanted[at]) ? [] : [{ type: 'setControllers', replicas }];
}

function hasOtherDisk(image: MetadataImage, { brokerId, directoryId }: ReplicaAssignment): boolean {
  const broker = image.brokers.get(brokerId);
  return broker !== undefined && broker.directoryId !== directoryId;
}

function isWhole(image: MetadataImage, { brokerId, directoryId }: ReplicaAssignment): boolean {
  const broker = image.brokers.get(brokerId);
  return broker !== undefined && !broker.fenced && broker.directoryId === directoryId;
}

/**
 * Finds the broker's existing replica in the metadata quorum's configuration, if the broker was due to leave but has not left yet. The
 * metadata has listed that replica all along, so it cannot have been deleted and may keep its id.
 */
function memberOn(image: MetadataImage, brokerId: BrokerId, inForce: Configuration): ReplicaAssignment | undefined {
  const directoryId = image.brokers.get(brokerId)?.directoryId;
  return membersOf(inForce).find((member) => member.brokerId === brokerId && member.directoryId === directoryId);
}

function findEligibleDisk(image: MetadataImage, brokerId: BrokerId): Pick<ReplicaAssignment, 'brokerId' | 'directoryId'> {
  const broker = image.brokers.get(brokerId);
  if (broker === undefined) throw unknownBroker(image, brokerId);
  const refuse = (reason: string): never => {
    throw new FlotillaError('INELIGIBLE_REPLICA', `Broker ${brokerId} cannot become a controller: ${reason}`);
  };
  if (broker.fenced) refuse('it is down. Start it first.');
  if (!broker.roles.controller) refuse('its process.roles does not include controller. Add that role and restart it.');
  if (broker.state === 'decommissioning') refuse('it is about to leave the cluster.');
  return { brokerId, directoryId: broker.directoryId };
}

/** Refuses a second controller on one machine while another machine could take it, because controllers on one machine fail together. */
function checkOwnMachine(image: MetadataImage, added: BrokerId, wanted: readonly ReplicaAssignment[]): void {
  const others = wanted.filter(({ brokerId }) => brokerId !== added).map(({ brokerId }) => domainsIn(image, brokerId));
  if (mayHold(domainsIn(image, added), others)) return;
  const free = [...image.brokers.values()].find(
    (broker) => !broker.fenced && broker.roles.controller && broker.state === 'active' && mayHold(domainsOf(broker), others),
  );
  if (free === undefined) return;
  throw new FlotillaError(
    'INELIGIBLE_REPLICA',
    `Broker ${added} cannot become a controller: its machine ${image.brokers.get(added)?.machine} would have two. Add broker ${free.brokerId}, whose machine has none.`,
  );
}

function checkKnown(image: MetadataImage, { wanted }: ControllersImage, brokerId: BrokerId): void {
  if (!image.brokers.has(brokerId) && !wanted.some((replica) => replica.brokerId === brokerId)) throw unknownBroker(image, brokerId);
}

function unknownBroker(image: MetadataImage, brokerId: BrokerId): FlotillaError {
  const known = [...image.brokers.keys()].sort((a, b) => a - b).join(', ');
  return new FlotillaError('BROKER_ID_NOT_REGISTERED', `Broker ${brokerId} does not exist or was removed. The brokers are ${known}.`);
}

/** Checks that the wanted controllers have a live majority. Without one, nothing could be decided, not even reverting this change. */
function checkSuffices(image: MetadataImage, wanted: readonly ReplicaAssignment[]): void {
  if (wanted.length === 0) {
    throw new FlotillaError('INVALID_REQUEST', 'The last controller cannot be removed. Add another first.');
  }
  if (wanted.length > MAX_CONTROLLERS) {
    throw new FlotillaError(
      'INVALID_REQUEST',
      `A cluster can have at most ${MAX_CONTROLLERS} controllers, not ${wanted.length}. Three or five are enough.`,
    );
  }
  const lacking = wanted.filter((replica) => !isWhole(image, replica)).map(({ brokerId }) => brokerId);
  if (wanted.length - lacking.length > wanted.length / 2) return;
  const [down, them] = lacking.length === 1 ? [`broker ${lacking[0]} is down`, 'it'] : [`${lacking.join(', ')} are down`, 'them'];
  throw new FlotillaError(
    'INELIGIBLE_REPLICA',
    `The controllers would be ${wanted.map(({ brokerId }) => brokerId).join(', ')}, but ${down} and the others are not a majority. ` +
      `Start ${them} first, or add others.`,
  );
}

export interface QuorumMembersOptions {
  readonly replica: MetadataReplica;
  /** Returns the metadata image, including entries that are not committed yet. */
  readonly newest: () => MetadataImage;
  readonly environment: Environment;
  readonly logger: Logger;
}

/**
 * Drives membership changes on the leader. Each step depends on the log alone, so a new leader continues where the previous one stopped.
 */
export class QuorumMembers {
  readonly #options: QuorumMembersOptions;
  #timer: Timer | undefined;

  constructor(options: QuorumMembersOptions) {
    this.#options = options;
  }

  start(): void {
    this.stop();
    this.#pass();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #pass(): void {
    const isMoving = this.#step();
    this.#timer = this.#options.environment.after(isMoving ? MEMBERS_STEP_MS : MEMBERS_IDLE_MS, () => this.#pass());
  }

  #step(): boolean {
    const { replica, newest, logger } = this.#options;
    const { configuration, configurationIndex, commitIndex } = replica;
    const { controllers } = newest();
    if (controllers === undefined) return false;
    if (isJoint(configuration) || configurationIndex > commitIndex) return true;
    const next = nextMembers(configuration, controllers.wanted);
    if (next === undefined) return false;
    const [voters, learners] = [next.voters, next.learners].map((members) => members.map(({ brokerId }) => brokerId));
    try {
      const index = replica.changeMembers(next);
      logger.info('controllers.changing', { index, voters, learners });
    } catch (error) {
      if (!(error instanceof FlotillaError)) throw error;
      // Logs a refused change, which the next pass retries. The usual cause is a learner that has not caught up yet.
      logger.debug('controllers.waiting', { voters, learners, reason: error.message });
    }
    return true;
  }
}
