/**
 * Who keeps the metadata log (docs/adr/0012). People name brokers; the decision is a record of that very log, `wanted`, and its leader takes the group there:
 * learners, a joint configuration, the wanted ones alone.
 *
 * A replica may be deleted once the image does not name it any more. That is safe because decisions and configurations stand in one log: each configuration is
 * appended on the state that all entries before it make ({@link StateMachineRuntime.newest}), so none after that point has the replica; and an id that was let go is never
 * wanted again: who returns gets a new one.
 */

import type { Environment, Logger, Timer } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import { domainsOf, mayHold } from '../base/failure-domains.ts';
import type { BrokerId } from '../base/ids.ts';
import { type ControllersImage, domainsIn, type MetadataImage, type ReplicaAssignment } from '../metadata/image.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import { membersOf } from '../raft/core/configuration.ts';
import { isJoint, nextMembers } from '../raft/core/membership.ts';
import type { Configuration } from '../raft/core/types.ts';
import type { Replica } from '../raft/types.ts';
import { ReplicaIds } from './reassignment.ts';

/** More only make each decision slower: seven bear three failures. */
export const MAX_CONTROLLERS = 7;
/** Between two looks at a change that is under way. */
export const MEMBERS_STEP_MS = 100;
/** Between two looks while there is none. */
const MEMBERS_IDLE_MS = 1_000;

export interface ControllersChange {
  readonly add: readonly BrokerId[];
  readonly remove: readonly BrokerId[];
}

/** Group 0's replica, as the leader changes its members. */
export type MetadataReplica = Pick<Replica, 'configuration' | 'configurationIndex' | 'commitIndex' | 'changeMembers'>;

/**
 * The decision that the change asks for; none where it is so already. `inForce`: the log's last configuration, committed or not.
 * Throws BROKER_ID_NOT_REGISTERED, INELIGIBLE_REPLICA (a broker that is down, whose process keeps no metadata, or whose machine has a controller while another has
 * none), INVALID_REQUEST (none, or too many, would be left).
 */
export function controllersRecords(image: MetadataImage, { add, remove }: ControllersChange, inForce: Configuration): MetadataRecord[] {
  const { controllers } = image;
  if (controllers === undefined) throw new FlotillaError('INVALID_REQUEST', 'the controllers are not recorded yet: try again in a moment');
  const both = add.find((brokerId) => remove.includes(brokerId));
  if (both !== undefined) throw new FlotillaError('INVALID_REQUEST', `broker ${both} is to be added and removed: choose one`);
  for (const brokerId of remove) checkKnown(image, controllers, brokerId);
  const stays = controllers.wanted.filter(({ brokerId }) => !remove.includes(brokerId));
  const ids = new ReplicaIds(image);
  const present = new Set(stays.map(({ brokerId }) => brokerId));
  const added = [...new Set(add)]
    .filter((brokerId) => !present.has(brokerId))
    .map((brokerId) => memberOn(image, brokerId, inForce) ?? { ...eligible(image, brokerId), replicaId: ids.take() });
  const wanted = [...stays, ...added];
  if (wanted.length === controllers.wanted.length && added.length === 0) return [];
  checkSuffices(image, wanted);
  for (const { brokerId } of added) checkOwnMachine(image, brokerId, wanted);
  return [{ type: 'setControllers', replicas: wanted }];
}

/** A controller whose disk was replaced by an empty one gets a successor on the new one, while a majority of the voters is whole and live: see repair.ts. */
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

/** Still a member, though it was to go: it has been named all the time, so it may keep its id. */
function memberOn(image: MetadataImage, brokerId: BrokerId, inForce: Configuration): ReplicaAssignment | undefined {
  const directoryId = image.brokers.get(brokerId)?.directoryId;
  return membersOf(inForce).find((member) => member.brokerId === brokerId && member.directoryId === directoryId);
}

function eligible(image: MetadataImage, brokerId: BrokerId): Pick<ReplicaAssignment, 'brokerId' | 'directoryId'> {
  const broker = image.brokers.get(brokerId);
  if (broker === undefined) throw unknownBroker(image, brokerId);
  const refuse = (why: string): never => {
    throw new FlotillaError('INELIGIBLE_REPLICA', `broker ${brokerId} can't become a controller: ${why}`);
  };
  if (broker.fenced) refuse('it is down, start it first');
  if (!broker.roles.controller) refuse('its process.roles has no controller; add that and restart it');
  if (broker.state === 'decommissioning') refuse('it is about to leave the cluster');
  return { brokerId, directoryId: broker.directoryId };
}

/** Two controllers fail with their machine, so a second one goes there only when no other machine could take it. */
function checkOwnMachine(image: MetadataImage, added: BrokerId, wanted: readonly ReplicaAssignment[]): void {
  const others = wanted.filter(({ brokerId }) => brokerId !== added).map(({ brokerId }) => domainsIn(image, brokerId));
  if (mayHold(domainsIn(image, added), others)) return;
  const free = [...image.brokers.values()].find(
    (broker) => !broker.fenced && broker.roles.controller && broker.state === 'active' && mayHold(domainsOf(broker), others),
  );
  if (free === undefined) return;
  throw new FlotillaError(
    'INELIGIBLE_REPLICA',
    `broker ${added} can't become a controller: its machine ${image.brokers.get(added)?.machine} would have two. Add broker ${free.brokerId}, whose machine has none`,
  );
}

function checkKnown(image: MetadataImage, { wanted }: ControllersImage, brokerId: BrokerId): void {
  if (!image.brokers.has(brokerId) && !wanted.some((replica) => replica.brokerId === brokerId)) throw unknownBroker(image, brokerId);
}

function unknownBroker(image: MetadataImage, brokerId: BrokerId): FlotillaError {
  const known = [...image.brokers.keys()].sort((a, b) => a - b).join(', ');
  return new FlotillaError('BROKER_ID_NOT_REGISTERED', `there is no broker ${brokerId}, or no more: ${known} are there`);
}

/** Those who are to keep the log must be able to: without a majority of them, nothing in the cluster could be decided any more, not even to take this back. */
function checkSuffices(image: MetadataImage, wanted: readonly ReplicaAssignment[]): void {
  if (wanted.length === 0) {
    throw new FlotillaError('INVALID_REQUEST', 'the last controller can not be removed: add another first');
  }
  if (wanted.length > MAX_CONTROLLERS) {
    throw new FlotillaError(
      'INVALID_REQUEST',
      `a cluster has at most ${MAX_CONTROLLERS} controllers, not ${wanted.length}: three or five are enough`,
    );
  }
  const lacking = wanted.filter((replica) => !isWhole(image, replica)).map(({ brokerId }) => brokerId);
  if (wanted.length - lacking.length > wanted.length / 2) return;
  throw new FlotillaError(
    'INELIGIBLE_REPLICA',
    `of the controllers ${wanted.map(({ brokerId }) => brokerId).join(', ')} that would be left, ${lacking.join(', ')} are down, and the others are no majority: ` +
      'start them first, or add others',
  );
}

export interface QuorumMembersOptions {
  readonly replica: MetadataReplica;
  /** With what is pending. */
  readonly newest: () => MetadataImage;
  /** True while a broker's heartbeats arrive here: sooner than the metadata know of its end. */
  readonly isAlive: (brokerId: BrokerId) => boolean;
  readonly environment: Environment;
  readonly logger: Logger;
}

/** The leader's part, while it leads: one step at a time, each from the log alone, so a new leader goes on where the one before it was. */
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
    const { replica, newest, isAlive, logger } = this.#options;
    const { configuration, configurationIndex, commitIndex } = replica;
    const { controllers } = newest();
    if (controllers === undefined) return false;
    if (isJoint(configuration) || configurationIndex > commitIndex) return true;
    const next = nextMembers(configuration, controllers.wanted);
    if (next === undefined) return false;
    // Once both majorities count there is no way back without the new one.
    if (next.voters.filter(({ brokerId }) => isAlive(brokerId)).length <= next.voters.length / 2) return true;
    const [voters, learners] = [next.voters, next.learners].map((members) => members.map(({ brokerId }) => brokerId));
    try {
      const index = replica.changeMembers(next);
      logger.info('controllers change', { index, voters, learners });
    } catch (error) {
      if (!(error instanceof FlotillaError)) throw error;
      // Most often a learner that has not caught up yet.
      logger.debug('controllers wait', { voters, learners, reason: error.message });
    }
    return true;
  }
}
