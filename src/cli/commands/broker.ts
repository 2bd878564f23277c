/** `flotilla broker list | describe ID | drain ID | undrain ID | decommission ID`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { createColors } from 'picocolors';
import { FlotillaError } from '../../base/errors.ts';
import { byId, unknownBroker } from '../../client/admin/cluster-info.ts';
import type { Admin, BrokerInfo, BrokerStateName, ClusterDescription, OngoingReassignment } from '../../client/index.ts';
import { brokerJson, machineColumn } from '../cluster/brokers.ts';
import { Failure } from '../failures.ts';
import { byteSize, count } from '../output/format.ts';
import { table } from '../output/table.ts';
import type { Call, Session } from '../session.ts';

export interface ChangeOptions {
  readonly force?: boolean;
  readonly wait?: boolean;
}

/** Between two looks at how far a broker is. */
const LOOK_MS = 500;
/** Sizes are asked for, of every topic that has a replica there, with one look of so many. */
const LOOKS_A_SIZE = 10;
/** Topics that are asked for their sizes at a time. */
const MAX_CONCURRENT_TOPICS = 8;

/** A broker, and what is still there. */
interface Holdings extends BrokerInfo {
  /** Partitions that it leads. */
  readonly leads: number;
  /** Partitions that it is a voter of. */
  readonly replicas: number;
  /** Of these, those whose target does without it. */
  readonly leaving: number;
  /** Partitions that it is no voter of yet, and is to be. */
  readonly coming: number;
  readonly voter: boolean;
}

export async function listBrokers(session: Session): Promise<void> {
  await using client = await session.connect();
  const cluster = await client.admin.describeCluster(session.call);
  const ongoing = await client.admin.listReassignments([], session.call);
  const brokers = byId(cluster.brokers).map((broker) => holdingsOf(cluster, ongoing, broker));
  if (session.json) return void (await session.out.json(brokers.map(brokerJson)));
  const machines = machineColumn(brokers);
  const rows = brokers.map((broker) => [
    broker.brokerId,
    broker.address,
    broker.rack ?? '-',
    ...machines.cell(broker.machine),
    stateText(broker, session.colour),
    broker.voter ? (broker.controller ? 'leader' : 'voter') : '-',
    broker.leads,
    broker.replicas,
  ]);
  const headings = ['BROKER', 'ADDRESS', 'RACK', ...machines.heading, 'STATE', 'QUORUM', 'LEADS', 'REPLICAS'];
  await session.out.line(table(headings, rows, session.colour));
}

export async function describeBroker(session: Session, id: number): Promise<void> {
  await using client = await session.connect();
  const { cluster, broker } = await look(client.admin, id, session.call);
  if (broker === undefined) throw unknownBroker(id, cluster.brokers);
  const { bytes, unknown } = await bytesOn(client.admin, cluster, id, session.call);
  if (session.json) return void (await session.out.json({ ...brokerJson(broker), bytes, bytesUnknown: unknown }));
  const quorum = broker.controller ? 'leads it' : broker.voter ? 'a voter' : 'no voter';
  const unasked = unknown === 0 ? '' : `, and ${count(unknown, 'partition')} whose leader could not be asked`;
  const place = [broker.address, broker.rack && `rack ${broker.rack}`, broker.machine && `machine ${broker.machine}`].filter(Boolean);
  const lines = [
    `broker ${id} at ${place.join(', ')}: ${stateText(broker, session.colour)}`,
    `metadata quorum: ${quorum}`,
    `leads ${count(broker.leads, 'partition')}, holds ${count(broker.replicas, 'replica')} of ${byteSize(bytes)}${unasked}`,
  ];
  if (broker.leaving + broker.coming > 0) lines.push(`${broker.leaving} replicas on their way to others, ${broker.coming} coming`);
  await session.out.line(lines.join('\n'));
}

export async function drain(session: Session, id: number, options: ChangeOptions): Promise<void> {
  const stops = 'a stop of the broker makes these partitions unavailable until it is back';
  await change(session, { id, state: 'draining', risk: stops, ...options }, (broker) => {
    if (broker === undefined) throw new Failure(`Broker ${id} was removed from the cluster meanwhile.`);
    const left = leadershipsOf(broker);
    return {
      left,
      text: left === 0 ? `broker ${id} is drained: it leads nothing` : `broker ${id} drains: ${count(left, 'leadership')} left`,
    };
  });
}

export async function decommission(session: Session, id: number, options: ChangeOptions): Promise<void> {
  const stay = 'what can not move stays on the broker, which leaves when it can; stopping it before loses these replicas';
  await change(session, { id, state: 'decommissioning', risk: stay, ...options }, (broker, bytes) => {
    if (broker === undefined) return { left: 0, text: `broker ${id} has left the cluster` };
    const size = bytes === undefined ? '' : ` of ${byteSize(bytes)}`;
    const replicas = `${count(broker.replicas, 'replica')}${size} (${broker.leaving} on their way)`;
    return { left: 1, text: `broker ${id} leaves: ${count(leadershipsOf(broker), 'leadership')} and ${replicas} left` };
  });
}

export async function undrain(session: Session, id: number): Promise<void> {
  await using client = await session.connect();
  await client.admin.changeBrokerState(id, 'active', session.call);
  const { broker } = await look(client.admin, id, session.call);
  const leaving = broker?.leaving ?? 0;
  if (session.json) return void (await session.out.json({ id, state: 'active', leaving }));
  const moves = leaving === 0 ? '' : `; ${count(leaving, 'move')} off it, under way already, will be finished`;
  await session.out.line(`broker ${id} is active${moves}`);
}

interface Change extends ChangeOptions {
  readonly id: number;
  readonly state: BrokerStateName;
  /** What `force` brings about, where it was needed. */
  readonly risk: string;
}

type Tell = (broker: Holdings | undefined, bytes: number | undefined) => { readonly left: number; readonly text: string };

async function change(session: Session, { id, state, risk, force, wait }: Change, tell: Tell): Promise<void> {
  const { call } = session;
  await using client = await session.connect();
  const { admin } = client;
  try {
    await admin.changeBrokerState(id, state, call);
  } catch (error) {
    if (!(error instanceof FlotillaError) || error.code !== 'INELIGIBLE_REPLICA') throw error;
    if (force !== true) throw new Failure(`Refused: ${error.message}.\n  --force does it all the same: ${risk}.`);
    await admin.changeBrokerState(id, state, { ...call, force: true });
    session.note(`forced although ${error.message}\n  ${risk}`);
  }
  let told = '';
  let bytes: number | undefined;
  for (let looks = 0; ; looks++) {
    const { cluster, broker } = await look(admin, id, call);
    if (broker !== undefined && state === 'decommissioning' && looks % LOOKS_A_SIZE === 0)
      bytes = (await bytesOn(admin, cluster, id, call)).bytes;
    const { left, text } = tell(broker, bytes);
    if (broker !== undefined && broker.state !== state)
      throw new Failure(`Broker ${id} is ${broker.state}: somebody changed that meanwhile.`);
    if (left === 0 || wait !== true) {
      if (session.json)
        return void (await session.out.json({ id, state, done: left === 0, leads: 0, replicas: 0, ...(broker && brokerJson(broker)) }));
      return void (await session.out.line(left === 0 ? text : `${text}; it goes on by itself, and --wait watches`));
    }
    if (text !== told) session.note(text);
    told = text;
    try {
      await sleep(LOOK_MS, undefined, { signal: call.signal });
    } catch {
      throw new Failure(`${text}. It goes on by itself; run the same command again to watch.`);
    }
  }
}

/** A broker that is down leads nothing, whatever was last heard. */
function leadershipsOf({ leads, controller }: Holdings): number {
  return leads + (controller ? 1 : 0);
}

async function look(admin: Admin, id: number, call: Call) {
  const [cluster, ongoing] = await Promise.all([admin.describeCluster(call), admin.listReassignments([], call)]);
  const found = cluster.brokers.find(({ brokerId }) => brokerId === id);
  return { cluster, broker: found && holdingsOf(cluster, ongoing, found) };
}

function holdingsOf(cluster: ClusterDescription, ongoing: readonly OngoingReassignment[], broker: BrokerInfo): Holdings {
  const { brokerId: id } = broker;
  const partitions = cluster.topics.flatMap((topic) => topic.partitions);
  return {
    ...broker,
    leads: partitions.filter(({ leader }) => leader === id).length,
    replicas: partitions.filter(({ replicas }) => replicas.includes(id)).length,
    leaving: ongoing.filter(({ replicas, target }) => replicas.includes(id) && !target.includes(id)).length,
    coming: ongoing.filter(({ replicas, target }) => !replicas.includes(id) && target.includes(id)).length,
    voter: cluster.voters.includes(id),
  };
}

/** Bytes of the partitions that the broker is a voter of, as their leaders say; `unknown`: partitions whose leader could not be asked. */
async function bytesOn(admin: Admin, cluster: ClusterDescription, id: number, call: Call) {
  const names = cluster.topics.filter(({ partitions }) => partitions.some(({ replicas }) => replicas.includes(id))).map(({ name }) => name);
  let bytes = 0;
  let unknown = 0;
  const worker = async (): Promise<void> => {
    for (let name = names.pop(); name !== undefined; name = names.pop()) {
      const topic = await admin.describeTopic(name, call).catch(unlessDeleted);
      for (const { replicas, sizeBytes, error } of topic?.partitions ?? []) {
        if (!replicas.includes(id)) continue;
        if (error === undefined) bytes += sizeBytes;
        else unknown++;
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(MAX_CONCURRENT_TOPICS, names.length) }, worker));
  return { bytes, unknown };
}

function unlessDeleted(error: unknown): undefined {
  if (error instanceof FlotillaError && error.code === 'UNKNOWN_TOPIC_OR_PARTITION') return undefined;
  throw error;
}

function stateText({ alive, state }: BrokerInfo, colour: boolean): string {
  const { red, yellow } = createColors(colour);
  const life = alive ? 'alive' : red('dead');
  return state === 'active' ? life : `${life}, ${yellow(state)}`;
}
