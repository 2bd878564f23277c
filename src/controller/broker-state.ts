/**
 * What a person asks of a broker: to lead nothing for a while (draining), to leave for good (decommissioning), or to be as any other again (active). A decision
 * is the state alone. The broker hands its leaderships over (broker/drain.ts), and the controller moves its replicas and removes it (evacuation.ts).
 *
 * Refused where the cluster would bear less than before: a broker is drained so that it can be stopped, and it leaves for good only where its replicas have a
 * place. `force` does it all the same, as far as it goes. The brokers of a machine stop together, so a drain of one is checked as a drain of all.
 */

import { FlotillaError } from '../base/errors.ts';
import { brokersOn, byMachine, onOneMachine } from '../base/failure-domains.ts';
import type { BrokerId } from '../base/ids.ts';
import {
  type BrokerRegistration,
  type BrokerState,
  type MetadataImage,
  namedControllers,
  type PartitionImage,
  type ReplicaAssignment,
  type TopicImage,
  takesReplicas,
} from '../metadata/image.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import { ONE_A_MACHINE } from './policy.ts';
import { wantedReplicas } from './reassignment.ts';
import { bearable, isWhole } from './repair.ts';

/** Of what stands in the way, so many are named. */
const MAX_NAMED = 5;

export interface BrokerStateChange {
  readonly brokerId: BrokerId;
  readonly state: BrokerState;
  readonly force: boolean;
}

export interface MachineStateChange extends Omit<BrokerStateChange, 'brokerId'> {
  readonly machine: string;
}

/** Throws BROKER_ID_NOT_REGISTERED, INELIGIBLE_REPLICA (what `force` overrides), INVALID_REQUEST (a controller can't leave). */
export function brokerStateRecords(image: MetadataImage, { brokerId, state, force }: BrokerStateChange): MetadataRecord[] {
  const broker = image.brokers.get(brokerId);
  if (broker === undefined) {
    const known = [...image.brokers.keys()].sort((a, b) => a - b).join(', ');
    throw new FlotillaError('BROKER_ID_NOT_REGISTERED', `there is no broker ${brokerId}, or no more: ${known} are there`);
  }
  return stateRecords(image, [broker], state, force);
}

/** For all brokers of the machine in one decision, so that nothing moves from one of them to another. Throws as {@link brokerStateRecords}. */
export function machineStateRecords(image: MetadataImage, { machine, state, force }: MachineStateChange): MetadataRecord[] {
  return stateRecords(image, brokersOn(machine, [...image.brokers.values()]), state, force);
}

/** `brokers` are on one machine. */
function stateRecords(image: MetadataImage, brokers: readonly BrokerRegistration[], state: BrokerState, force: boolean): MetadataRecord[] {
  const changing = brokers.filter((broker) => broker.state !== state);
  if (changing.length === 0) return [];
  const controller = state === 'decommissioning' ? changing.find(({ brokerId }) => isController(image, brokerId))?.brokerId : undefined;
  if (controller !== undefined) {
    const advice = `remove it as one first, with flotilla controller remove ${controller}, or drain it`;
    throw new FlotillaError('INVALID_REQUEST', `broker ${controller} is a controller and can't leave: ${advice}`);
  }
  if (!force && state === 'decommissioning') checkReplicasHavePlace(image, new Set(changing.map(({ brokerId }) => brokerId)));
  // One that is down leads nothing, and one that was to leave leads nothing already.
  const serving = changing.find((broker) => broker.state === 'active' && !broker.fenced);
  if (!force && state === 'draining' && serving !== undefined) checkOthersSuffice(image, serving);
  return changing.map(({ brokerId }) => ({ type: 'brokerState', brokerId, state }));
}

function isController({ controllers }: MetadataImage, brokerId: BrokerId): boolean {
  return controllers !== undefined && namedControllers(controllers).some((replica) => replica.brokerId === brokerId);
}

/** Without the broker's machine, each of its partitions must have a majority, and a broker to lead it: those that drain may be stopped as well. */
function checkOthersSuffice(image: MetadataImage, broker: BrokerRegistration): void {
  const stopping = new Set([...image.brokers.values()].filter((other) => onOneMachine(broker, other)).map(({ brokerId }) => brokerId));
  const who = broker.machine === undefined ? `broker ${broker.brokerId}` : `machine ${broker.machine}`;
  const stateOf = (replica: ReplicaAssignment) => image.brokers.get(replica.brokerId)?.state;
  const stopped = (replicas: readonly ReplicaAssignment[]) => replicas.filter(({ brokerId }) => stopping.has(brokerId)).length;
  const voters = image.controllers?.voters ?? [];
  if (stopped(voters) >= Math.max(2, voters.length / 2))
    refuse(
      `without ${who}, the metadata quorum would have no majority: move controllers to other machines with flotilla controller add and remove`,
    );
  const short = partitionsOn(image, stopping).filter(({ partition }) => {
    const others = partition.replicas.filter((replica) => !stopping.has(replica.brokerId) && isWhole(image, partition, replica));
    const staying = others.filter((replica) => stateOf(replica) !== 'draining');
    return staying.length <= partition.replicas.length / 2 || !staying.some((replica) => stateOf(replica) === 'active');
  });
  if (short.length === 0) return;
  const brokers = new Set(
    short.flatMap(({ partition }) => partition.replicas.map((replica) => replica.brokerId)).filter((id) => !stopping.has(id)),
  );
  const help = [...brokers].sort((a, b) => a - b).flatMap((id) => helpOf(id, image.brokers.get(id)));
  if (short.some(({ partition }) => partition.replicas.length < 3)) help.push('give topics three replicas or more');
  if (short.some(({ partition }) => stopped(partition.replicas) > 1))
    help.push('move replicas to other machines with flotilla cluster balance');
  if (help.length === 0) help.push('wait until their lost replicas are replaced');
  refuse(`without ${who}, ${named(short)} would have no majority of replicas to lead and write to: ${help.join(', ')}`);
}

function helpOf(brokerId: BrokerId, broker: BrokerRegistration | undefined): string[] {
  if (broker?.fenced) return [`start broker ${brokerId}, which is down`];
  return broker?.state === 'draining' ? [`undrain broker ${brokerId}`] : [];
}

/** As many machines that take replicas as any partition of the leaving brokers has, and of each partition enough to move it. */
function checkReplicasHavePlace(image: MetadataImage, leaving: ReadonlySet<BrokerId>): void {
  const staying = [...image.brokers.values()].filter((other) => !leaving.has(other.brokerId) && takesReplicas(other));
  const takers = byMachine(staying).length;
  const on = partitionsOn(image, leaving);
  const tooMany = new Map<string, number>();
  for (const { topic, partition } of on) {
    const { length } = wantedReplicas(partition);
    if (length > takers) tooMany.set(topic.name, Math.max(length, tooMany.get(topic.name) ?? 0));
  }
  if (tooMany.size > 0) {
    const topics = listed(
      [...tooMany].map(([name, replicas]) => `${name} (${replicas} replicas)`),
      'topics',
    );
    const [what, why] = takers === staying.length ? ['broker', ''] : ['machine', ` (${ONE_A_MACHINE})`];
    const others =
      takers === 1 ? `only 1 other ${what} is live and takes replicas` : `only ${takers} other ${what}s are live and take replicas`;
    refuse(`${others}, too few for ${topics}${why}: start or undrain others, add a ${what}, or give the topics fewer replicas`);
  }
  const immovable = on.filter(({ partition }) => !bearable(image, partition));
  if (immovable.length === 0) return;
  refuse(`${named(immovable)} can't move: most of the replicas are lost or on brokers that are down; start those first`);
}

interface Place {
  readonly topic: TopicImage;
  readonly partition: PartitionImage;
}

/** Partitions with a voter on one of the brokers, and those that are to have one. */
function partitionsOn(image: MetadataImage, brokers: ReadonlySet<BrokerId>): Place[] {
  const isHere = (replica: ReplicaAssignment) => brokers.has(replica.brokerId);
  return [...image.topics.values()].flatMap((topic) =>
    topic.partitions
      .filter((partition) => partition.replicas.some(isHere) || wantedReplicas(partition).some(isHere))
      .map((partition) => ({ topic, partition })),
  );
}

function named(places: readonly Place[]): string {
  return listed(
    places.map(({ topic, partition }) => `${topic.name}-${partition.partition}`),
    'partitions',
  );
}

function listed(all: readonly string[], what: string): string {
  const more = all.length - MAX_NAMED;
  return more > 0 ? `${all.slice(0, MAX_NAMED).join(', ')} and ${more} more ${what}` : all.join(', ');
}

function refuse(why: string): never {
  throw new FlotillaError('INELIGIBLE_REPLICA', why);
}
