/**
 * Which process speaks for a broker (docs/adr/0016). Two can show the same data directory, since disks are copied. The one that is
 * registered speaks for the broker as long as it answers at its address; after that, the next one that registers.
 */

import { FlotillaError } from '../base/errors.ts';
import type { BrokerId } from '../base/ids.ts';
import type { BrokerRegistration, MetadataImage } from '../metadata/image.ts';
import { MACHINES_LEVEL, type MetadataRecord, OPERATIONS_LEVEL } from '../metadata/records.ts';
import type { DirectoryIdentity } from './forming.ts';
import { checkLevel } from './operations.ts';
import type { RegisterBroker } from './types.ts';

/** Raft.Identify at an address; undefined: nobody answers there within a moment. */
export type Identify = (address: string) => Promise<DirectoryIdentity | undefined>;

export interface RegistrationCheck {
  /** As {@link otherProcess} found it: who was registered, and is known not to answer. */
  readonly asked: BrokerRegistration | undefined;
  /** The broker was heard within its session timeout. */
  readonly isLive: (brokerId: BrokerId) => boolean;
}

/**
 * Asks for the process that is registered on the directory of the one that registers now.
 * @throws DUPLICATE_BROKER_REGISTRATION when it still answers.
 */
export async function checkRegistered(
  image: MetadataImage,
  asks: RegisterBroker,
  identify: Identify,
): Promise<BrokerRegistration | undefined> {
  const known = image.brokers.get(asks.brokerId);
  if (known === undefined || !isOther(known, asks) || known.peerAddress === '') return known;
  const answer = await identify(known.peerAddress);
  if (answer?.brokerId !== known.brokerId || answer.directoryId !== known.directoryId) return known;
  // A process that does not name itself is taken for the one that asks where both are at the same address: nothing else can be.
  const isAsker = answer.incarnation ? answer.incarnation === asks.incarnation : known.peerAddress === asks.peerAddress;
  if (isAsker) return known;
  throw duplicate(known, `a process on a copy of the data directory ${known.directoryId}`);
}

/**
 * The records that register the process.
 * @throws DUPLICATE_BROKER_REGISTRATION while another disk is live under this id; DATA_DIRECTORY for one that was removed;
 * INVALID_CONFIG while another live broker has the same address; BROKER_NOT_AVAILABLE when another process registered meanwhile;
 * UNSUPPORTED_VERSION for a machine below its feature level.
 */
export function registrationRecords(image: MetadataImage, asks: RegisterBroker, { asked, isLive }: RegistrationCheck): MetadataRecord[] {
  checkNotRemoved(image, asks);
  if (asks.machine !== undefined) checkLevel(image, MACHINES_LEVEL);
  const known = image.brokers.get(asks.brokerId);
  if (known !== undefined && known.directoryId !== asks.directoryId) {
    if (!known.fenced && isLive(known.brokerId)) throw duplicate(known, `the data directory ${known.directoryId}`);
  } else if (known !== undefined && isOther(known, asks) && known.incarnation !== asked?.incarnation) {
    throw new FlotillaError('BROKER_NOT_AVAILABLE', `another process registered as broker ${asks.brokerId} a moment ago: ask again`);
  }
  checkAddress(image, asks, isLive);
  return registered(asks, image.featureLevel);
}

/** Whoever calls one of two brokers at one address gets the other one, or itself: `localhost`, on machines of their own. */
function checkAddress({ brokers }: MetadataImage, { brokerId, peerAddress }: RegisterBroker, isLive: RegistrationCheck['isLive']): void {
  const isThere = (other: BrokerRegistration) => other.brokerId !== brokerId && other.peerAddress === peerAddress && !other.fenced;
  const other = [...brokers.values()].find((broker) => isThere(broker) && isLive(broker.brokerId));
  if (other === undefined) return;
  throw new FlotillaError(
    'INVALID_CONFIG',
    `broker ${brokerId} says that it is at ${peerAddress}, where broker ${other.brokerId} is: set advertised.listeners to an address at which the other brokers reach this one alone`,
  );
}

function registered(process: RegisterBroker, featureLevel: number): MetadataRecord[] {
  const { brokerId, directoryId, incarnation, rack, machine, listeners, peerAddress, roles } = process;
  const records: MetadataRecord[] = [{ type: 'registerBroker', brokerId, directoryId, incarnation, rack, listeners, peerAddress }];
  if (!(roles.broker && roles.controller) && featureLevel >= OPERATIONS_LEVEL) records.push({ type: 'processRoles', brokerId, roles });
  if (machine !== undefined) records.push({ type: 'brokerMachine', brokerId, machine });
  return records;
}

/** Where a broker is now. */
export interface Place {
  readonly peerAddress: string;
  /** Those of all its listeners. */
  readonly addresses?: readonly string[];
}

/** Whether a broker is where it registered. One that only tells its peers another of its listeners has not moved. */
export function isStillAt({ peerAddress }: BrokerRegistration, here: Place): boolean {
  return peerAddress === here.peerAddress || here.addresses?.includes(peerAddress) === true;
}

/**
 * A controller that is not where the metadata have it forgets where all brokers are. It may run on a copy, whose original still answers at
 * those addresses, or all brokers may have moved. Each of them registers again, and is known from then on.
 */
export function forgottenAddresses(
  { brokers, featureLevel }: MetadataImage,
  here: Place & { readonly brokerId: BrokerId },
): MetadataRecord[] {
  const own = brokers.get(here.brokerId);
  if (own === undefined || isStillAt(own, here)) return [];
  const known = [...brokers.values()].filter(({ peerAddress }) => peerAddress !== '');
  return known.flatMap((broker): MetadataRecord[] => [
    ...registered({ ...broker, incarnation: 0, listeners: new Map(), peerAddress: '' }, featureLevel),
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
    `the data directory (${directoryId}) is that of a broker which was removed from the cluster: for broker ${brokerId} to join as a new one, empty it and start again`,
  );
}

function duplicate({ brokerId, peerAddress }: BrokerRegistration, other: string): FlotillaError {
  return new FlotillaError(
    'DUPLICATE_BROKER_REGISTRATION',
    `broker ${brokerId} is already running with ${other} at ${peerAddress}: stop it, or give this one another node.id and an empty log.dirs`,
  );
}
