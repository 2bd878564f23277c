/**
 * Decides which process represents a broker (ADR 16). Disks can be copied, so two processes can present the same data directory. The
 * registered process represents the broker as long as it answers at its address. After that, the next process to register does.
 */

import { FlotillaError } from '../base/errors.ts';
import type { BrokerId } from '../base/ids.ts';
import { descendsFrom } from '../base/incarnations.ts';
import type { BrokerRegistration, MetadataImage } from '../metadata/image.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import type { DirectoryIdentity } from './formation.ts';
import type { RegisterBroker } from './types.ts';

/** Calls Raft.Identify at an address. Resolves with undefined if there is no prompt answer. */
export type Identify = (address: string) => Promise<DirectoryIdentity | undefined>;

/** What the controller has found out about other processes before it accepts a broker's registration. */
export interface RegistrationCheck {
  /** The result of {@link checkRegistered}: the previous registration, whose process is known not to answer. */
  readonly probed: BrokerRegistration | undefined;
  /** The result of {@link checkDisplaced}: another broker that is registered at the caller's address but no longer answers there. */
  readonly displaced?: BrokerRegistration | undefined;
  /** Reports whether the broker sent a heartbeat within its session timeout. */
  readonly isLive: (brokerId: BrokerId) => boolean;
}

/**
 * Probes the process that is currently registered on the caller's directory.
 * @throws DUPLICATE_BROKER_REGISTRATION if it still answers, or if the caller does not know of it.
 */
export async function checkRegistered(
  image: MetadataImage,
  request: RegisterBroker,
  identify: Identify,
): Promise<BrokerRegistration | undefined> {
  const known = image.brokers.get(request.brokerId);
  if (known === undefined || !isOther(known, request) || known.peerAddress === '') return known;
  checkLineage(known, request);
  const response = await identify(known.peerAddress);
  if (response?.brokerId !== known.brokerId || response.directoryId !== known.directoryId) return known;
  if (response.incarnation === request.incarnation) return known;
  throw duplicateError(known, `a process on a copy of the data directory ${known.directoryId}`);
}

/**
 * Refuses the registration if the currently registered process is not one of the caller's own earlier runs. That process must have run on
 * another copy of the data directory, and may have voted and acknowledged records since the caller started. On its next start, the caller
 * detects this and rebuilds its replicas.
 */
function checkLineage({ brokerId, peerAddress, incarnation: known }: BrokerRegistration, { incarnation, earlier }: RegisterBroker): void {
  if (earlier === undefined || descendsFrom({ incarnation, earlier }, known)) return;
  throw new FlotillaError(
    'DUPLICATE_BROKER_REGISTRATION',
    `A process at ${peerAddress} has registered as broker ${brokerId} since this process started, with another copy of its data directory. Keep only one of the two. If this one starts again, it rebuilds its replicas.`,
  );
}

/**
 * Returns another broker that is registered at the caller's address, if the caller now answers there. That broker has died or moved, so the
 * caller need not wait for its session to expire.
 *
 * A process that is merely repeating its registration displaces no broker. Otherwise two brokers behind one load balancer would keep
 * displacing each other.
 */
export async function checkDisplaced(
  image: MetadataImage,
  request: RegisterBroker,
  identify: Identify,
): Promise<BrokerRegistration | undefined> {
  const [other] = othersAt(image, request);
  if (other === undefined || image.brokers.get(request.brokerId)?.incarnation === request.incarnation) return undefined;
  const response = await identify(request.peerAddress);
  return response?.directoryId === request.directoryId && response.incarnation === request.incarnation ? other : undefined;
}

/**
 * Returns the records that register the process, and that fence the broker that it displaces.
 * @throws DUPLICATE_BROKER_REGISTRATION if another disk is live with this broker id.
 * @throws DATA_DIRECTORY if the directory was removed from the cluster.
 * @throws INVALID_CONFIG if another live broker has the same address.
 * @throws BROKER_NOT_AVAILABLE if another process registered in the meantime.
 */
export function registrationRecords(image: MetadataImage, request: RegisterBroker, check: RegistrationCheck): MetadataRecord[] {
  const { probed, displaced, isLive } = check;
  checkNotRemoved(image, request);
  const known = image.brokers.get(request.brokerId);
  if (known !== undefined && known.directoryId !== request.directoryId) {
    if (!known.fenced && isLive(known.brokerId)) throw duplicateError(known, `the data directory ${known.directoryId}`);
  } else if (known !== undefined && isOther(known, request) && known.incarnation !== probed?.incarnation) {
    throw new FlotillaError('BROKER_NOT_AVAILABLE', `Another process has just registered as broker ${request.brokerId}. Try again.`);
  }
  const others = othersAt(image, request);
  const gone = others.find(({ brokerId, incarnation }) => brokerId === displaced?.brokerId && incarnation === displaced.incarnation);
  checkAddress(
    request,
    others.find((other) => other !== gone && isLive(other.brokerId)),
  );
  const records = registerRecords(request);
  return gone === undefined ? records : [{ type: 'fenceBroker', brokerId: gone.brokerId }, ...records];
}

/**
 * Checks a heartbeat's sender, which is about to be unfenced.
 * @throws BROKER_ID_NOT_REGISTERED if another live broker has taken its address meanwhile.
 */
export function checkKeptAddress(image: MetadataImage, broker: BrokerRegistration, isLive: RegistrationCheck['isLive']): void {
  const other = broker.fenced ? othersAt(image, broker).find(({ brokerId }) => isLive(brokerId)) : undefined;
  if (other === undefined) return;
  throw new FlotillaError(
    'BROKER_ID_NOT_REGISTERED',
    `Broker ${other.brokerId} has taken the address of broker ${broker.brokerId}, which must register again.`,
  );
}

/** Returns the other unfenced brokers that are registered at this broker's address. */
function othersAt({ brokers }: MetadataImage, { brokerId, peerAddress }: Pick<RegisterBroker, 'brokerId' | 'peerAddress'>) {
  return [...brokers.values()].filter((other) => other.brokerId !== brokerId && other.peerAddress === peerAddress && !other.fenced);
}

/** Refuses an address that `other` already has. With a shared address, such as `localhost`, callers would reach the wrong broker. */
function checkAddress({ brokerId, peerAddress }: RegisterBroker, other: BrokerRegistration | undefined): void {
  if (other === undefined) return;
  throw new FlotillaError(
    'INVALID_CONFIG',
    `Broker ${brokerId} advertises ${peerAddress}, which is the address of broker ${other.brokerId}. Set advertised.listeners to an address at which the other brokers reach only this broker.`,
  );
}

function registerRecords(process: RegisterBroker): MetadataRecord[] {
  const { brokerId, directoryId, incarnation, rack, machine, listeners, peerAddress, roles } = process;
  const records: MetadataRecord[] = [{ type: 'registerBroker', brokerId, directoryId, incarnation, rack, listeners, peerAddress }];
  if (!(roles.broker && roles.controller)) records.push({ type: 'processRoles', brokerId, roles });
  if (machine !== undefined) records.push({ type: 'brokerMachine', brokerId, machine });
  return records;
}

/** A broker's current addresses. */
export interface BrokerAddresses {
  readonly peerAddress: string;
  /** The addresses of all its listeners. */
  readonly addresses?: readonly string[];
}

/** Reports whether a broker is still where it registered. Advertising a different one of its listeners to peers is not a move. */
export function isStillAt({ peerAddress }: Pick<BrokerRegistration, 'peerAddress'>, here: BrokerAddresses): boolean {
  return peerAddress === here.peerAddress || here.addresses?.includes(peerAddress) === true;
}

/**
 * Forgets the addresses of all brokers if the controller is not at the address recorded in the metadata. The controller may be running on a
 * copy whose original still answers at those addresses, or all brokers may have moved. Each address becomes known again when its broker
 * registers.
 */
export function forgottenAddresses({ brokers }: MetadataImage, here: BrokerAddresses & { readonly brokerId: BrokerId }): MetadataRecord[] {
  const own = brokers.get(here.brokerId);
  if (own === undefined || isStillAt(own, here)) return [];
  const known = [...brokers.values()].filter(({ peerAddress }) => peerAddress !== '');
  return known.flatMap((broker): MetadataRecord[] => [
    ...registerRecords({ ...broker, incarnation: 0, listeners: new Map(), peerAddress: '' }),
    { type: 'fenceBroker', brokerId: broker.brokerId },
  ]);
}

function isOther(known: BrokerRegistration, { directoryId, incarnation }: RegisterBroker): boolean {
  return known.directoryId === directoryId && known.incarnation !== incarnation;
}

function checkNotRemoved(image: MetadataImage, { brokerId, directoryId }: RegisterBroker): void {
  if (!image.removedDirectories.has(directoryId)) return;
  throw new FlotillaError(
    'DATA_DIRECTORY',
    `The data directory (${directoryId}) belongs to a broker that was removed from the cluster. To let broker ${brokerId} join as a new broker, empty the directory and start it again.`,
  );
}

function duplicateError({ brokerId, peerAddress }: BrokerRegistration, other: string): FlotillaError {
  return new FlotillaError(
    'DUPLICATE_BROKER_REGISTRATION',
    `Broker ${brokerId} is already running with ${other} at ${peerAddress}. Stop it, or give this broker another node.id and an empty log.dirs.`,
  );
}
