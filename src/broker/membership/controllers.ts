/**
 * Where the other brokers are, the controllers first (docs/adr/0016). The metadata say it, as soon as they have this broker where it is.
 * While they have it somewhere else, this directory may be a copy whose original still runs at those addresses, or all brokers may have
 * moved: then only what this broker was configured with counts. Any broker that is asked tells what it knows of the controllers.
 */
import type { BrokerId } from '../../base/ids.ts';
import type { FormedCluster } from '../../controller/forming.ts';
import { isStillAt, type Place } from '../../controller/registrations.ts';
import type { ControllerHint } from '../../controller/types.ts';
import { type BrokerRegistration, type MetadataImage, type MetadataView, namedControllers } from '../../metadata/image.ts';
import type { Peer, RaftHost, Replica } from '../../raft/types.ts';
import type { BrokerConfig } from '../config/config.ts';

/** What this broker was configured with, and where others reach it. */
export type Here = Pick<BrokerConfig, 'nodeId' | 'voters' | 'bootstrapServers'> &
  Place & {
    /** Where a broker that has an open stream to this one says that it is. */
    readonly callerAddress?: (brokerId: BrokerId) => string | undefined;
  };

const NOBODY: ReadonlyMap<BrokerId, BrokerRegistration> = new Map();

/** The registrations whose addresses this broker believes. A copy that reads the metadata log from its beginning comes by others before itself. */
function believed({ brokers }: MetadataImage, here: Here): ReadonlyMap<BrokerId, BrokerRegistration> {
  const own = brokers.get(here.nodeId);
  return own !== undefined && isStillAt(own, here) ? brokers : NOBODY;
}

/** Where peers reach a broker; undefined: that is not known here. */
export function addressOf(image: MetadataImage, here: Here, brokerId: BrokerId): string | undefined {
  const registered = believed(image, here).get(brokerId)?.peerAddress;
  // A quorum that has moved has forgotten where the others were (controller/registrations.ts).
  return registered || here.callerAddress?.(brokerId) || here.voters.find((voter) => voter.brokerId === brokerId)?.address;
}

/** Broker ids of those who vote on the metadata. */
export function controllerIds({ controllers }: MetadataImage, { voters }: Pick<Here, 'voters'>): readonly BrokerId[] {
  return (controllers?.voters ?? voters).map(({ brokerId }) => brokerId);
}

/** Of the other controllers. */
export function controllerAddresses(image: MetadataImage, here: Here): readonly string[] {
  if (image.controllers === undefined || believed(image, here) === NOBODY) return configuredAddresses(here);
  const others = namedControllers(image.controllers).filter(({ brokerId }) => brokerId !== here.nodeId);
  const known = others.flatMap(({ brokerId }) => addressOf(image, here, brokerId) ?? []);
  return known.length > 0 ? known : configuredAddresses(here);
}

/** Of everybody who may know the controllers. */
export function allAddresses(image: MetadataImage, here: Here): readonly string[] {
  const others = [...image.brokers.keys()].filter((brokerId) => brokerId !== here.nodeId);
  const known = others.flatMap((brokerId) => addressOf(image, here, brokerId) ?? []);
  return [...new Set([...controllerAddresses(image, here), ...configuredAddresses(here), ...known])];
}

/** Of the others that the configuration names. */
export function configuredAddresses({ nodeId, voters, bootstrapServers }: Omit<Here, 'peerAddress'>): readonly string[] {
  return [...voters.filter(({ brokerId }) => brokerId !== nodeId).map(({ address }) => address), ...bootstrapServers];
}

/** The host talks to all brokers whose addresses are known; to those who form the cluster as configured, until they are. */
export function followPeers(host: Pick<RaftHost, 'setPeers'>, metadata: MetadataView, here: Here, cluster: FormedCluster): void {
  metadata.subscribe(({ image, changedBrokers, removedBrokers, changedControllers }) => {
    if (changedBrokers.length + removedBrokers.length === 0 && !changedControllers && image.index > 0) return;
    const ids = new Set(controllerIds(image, here));
    const voters = here.voters.map(({ brokerId }) => brokerId).filter((brokerId) => ids.has(brokerId));
    const peers = new Map<BrokerId, Peer>();
    for (const brokerId of [...voters, ...image.brokers.keys()]) {
      const address = brokerId === here.nodeId ? undefined : addressOf(image, here, brokerId);
      if (address === undefined) continue;
      const founder = cluster.voters.find((voter) => voter.brokerId === brokerId);
      peers.set(brokerId, { brokerId, address, directoryId: image.brokers.get(brokerId)?.directoryId ?? founder?.directoryId });
    }
    host.setPeers([...peers.values()]);
  });
}

/** Who leads the metadata quorum, as this broker's replica of the log knows. Who has none, knows by which address the controller `answered` last. */
export function controllerHint(
  replica: Replica | undefined,
  image: MetadataImage,
  here: Here,
  answered: string | undefined,
): ControllerHint | undefined {
  if (replica === undefined) {
    const controller = [...believed(image, here).values()].find(({ peerAddress }) => peerAddress === answered);
    return controller && { brokerId: controller.brokerId, address: controller.peerAddress, leaderEpoch: 0 };
  }
  const { leadership } = replica;
  const brokerId = leadership.leader?.brokerId;
  if (brokerId === undefined) return undefined;
  const address = brokerId === here.nodeId ? here.peerAddress : addressOf(image, here, brokerId);
  return { brokerId, address: address ?? '', leaderEpoch: leadership.term };
}
