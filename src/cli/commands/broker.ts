/**
 * `flotilla broker list | describe ID | drain ID | undrain ID | decommission ID`. The last three also accept `--machine NAME` instead of an
 * ID.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { byId, unknownBroker } from '../../admin/brokers.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { machineName } from '../../base/failure-domains.ts';
import type { Admin, BrokerInfo, BrokerStateName, ClusterDescription, OngoingReassignment } from '../../client/index.ts';
import { bytesOn } from '../cluster/broker-sizes.ts';
import { brokerJson, machineColumn } from '../cluster/brokers.ts';
import { findObstacle } from '../cluster/decommission-obstacle.ts';
import { Failure, UsageError } from '../failures.ts';
import { coloursOf } from '../output/colours.ts';
import { byteSize, count } from '../output/format.ts';
import { table } from '../output/table.ts';
import type { Call, Session } from '../session.ts';

/** The flags of `flotilla broker drain`, `undrain` and `decommission`. */
export interface ChangeOptions {
  readonly machine?: string;
  readonly force?: boolean;
  readonly wait?: boolean;
}

/** The interval between progress polls. */
const POLL_INTERVAL_MS = 500;
/** Sizes are fetched only once in this many polls, because that takes a request for every topic with a replica on the broker. */
const POLLS_PER_SIZE_FETCH = 10;

/** A broker with its current leader and replica counts. */
interface BrokerCounts extends BrokerInfo {
  /** Partitions that it leads. */
  readonly leads: number;
  /** Partitions in which it is a voter. */
  readonly replicas: number;
  /** Replicas that are being moved off the broker. */
  readonly leaving: number;
  /** Replicas that are being moved to the broker and are not voters yet. */
  readonly coming: number;
  readonly voter: boolean;
}

export async function listBrokers(session: Session): Promise<void> {
  await using client = await session.connect();
  const cluster = await client.admin.describeCluster(session.call);
  const ongoing = await client.admin.listReassignments([], session.call);
  const brokers = byId(cluster.brokers).map((broker) => countsOf(cluster, ongoing, broker));
  if (session.json) return void (await session.out.json(brokers.map(brokerJson)));
  const machines = machineColumn(brokers);
  const rows = brokers.map((broker) => [
    broker.brokerId,
    broker.address,
    broker.rack ?? '-',
    ...machines.cell(broker.machine),
    { painted: stateText(broker, session.colour) },
    broker.voter ? (broker.controller ? 'leader' : 'voter') : '-',
    broker.leads,
    broker.replicas,
  ]);
  const headings = ['BROKER', 'ADDRESS', 'RACK', ...machines.heading, 'STATE', 'QUORUM', 'LEADS', 'REPLICAS'];
  await session.out.line(table(headings, rows, session.colour));
}

export async function describeBroker(session: Session, id: number): Promise<void> {
  await using client = await session.connect();
  const {
    cluster,
    brokers: [broker],
  } = await poll(client.admin, { id }, session.call);
  if (broker === undefined) throw unknownBroker(id, cluster.brokers);
  const { bytes, unknown } = await bytesOn(client.admin, cluster, [id], session.call);
  if (session.json) return void (await session.out.json({ ...brokerJson(broker), bytes, bytesUnknown: unknown }));
  const quorum = broker.controller ? 'leader' : broker.voter ? 'voter' : 'not a voter';
  const unasked = unknown === 0 ? '' : `, and ${count(unknown, 'partition')} of unknown size (the leader did not answer)`;
  const place = [broker.address, broker.rack && `rack ${broker.rack}`, broker.machine && `machine ${broker.machine}`].filter(Boolean);
  const lines = [
    `broker ${id} at ${place.join(', ')}: ${stateText(broker, session.colour)}`,
    `metadata quorum: ${quorum}`,
    `leads ${count(broker.leads, 'partition')}, holds ${count(broker.replicas, 'replica')} of ${byteSize(bytes)}${unasked}`,
  ];
  if (broker.leaving + broker.coming > 0) lines.push(`${broker.leaving} replicas moving out, ${broker.coming} moving in`);
  await session.out.line(lines.join('\n'));
}

/** One broker, or all brokers of a machine. */
type Subject = { readonly id: number } | { readonly machine: string };

function subjectOf(id: number | undefined, { machine }: ChangeOptions): Subject {
  if (id !== undefined && machine === undefined) return { id };
  if (id === undefined && machine !== undefined) return { machine: machineName(machine) };
  throw new UsageError('Give either the id of a broker or --machine NAME.');
}

function nameOf(subject: Subject): string {
  return 'id' in subject ? `broker ${subject.id}` : `machine ${subject.machine}`;
}

function capitalName(subject: Subject): string {
  return nameOf(subject).replace(/^./, (first) => first.toUpperCase());
}

export async function drain(session: Session, id: number | undefined, options: ChangeOptions): Promise<void> {
  const subject = subjectOf(id, options);
  const name = nameOf(subject);
  const stops = `Stopping the ${id === undefined ? 'machine' : 'broker'} will make these partitions unavailable until it is back.`;
  await change(session, { subject, state: 'draining', risk: stops, ...options }, (brokers) => {
    if (brokers.length === 0) throw new Failure(`${capitalName(subject)} was removed from the cluster in the meantime.`);
    const left = leadershipsOf(brokers);
    return { left, text: left === 0 ? `${name} is drained: it leads nothing` : `${name} is draining: ${count(left, 'leadership')} left` };
  });
}

export async function decommission(session: Session, id: number | undefined, options: ChangeOptions): Promise<void> {
  const subject = subjectOf(id, options);
  const name = nameOf(subject);
  const stay = 'Replicas that cannot move stay on the broker, which leaves once they have moved. Stopping it earlier loses those replicas.';
  await change(session, { subject, state: 'decommissioning', risk: stay, ...options }, (brokers, bytes) => {
    if (brokers.length === 0) return { left: 0, text: `${name} has left the cluster` };
    const size = bytes === undefined || sum(brokers, 'replicas') === 0 ? '' : ` of ${byteSize(bytes)}`;
    const replicas = `${count(sum(brokers, 'replicas'), 'replica')}${size} (${sum(brokers, 'leaving')} moving)`;
    return { left: 1, text: `${name} is leaving: ${count(leadershipsOf(brokers), 'leadership')} and ${replicas} left` };
  });
}

export async function undrain(session: Session, id: number | undefined, options: ChangeOptions): Promise<void> {
  const subject = subjectOf(id, options);
  await using client = await session.connect();
  await changeState(client.admin, subject, 'active', session.call);
  const leaving = sum((await poll(client.admin, subject, session.call)).brokers, 'leaving');
  if (session.json) return void (await session.out.json({ ...subject, state: 'active', leaving }));
  const moves = leaving === 0 ? '' : `; ${count(leaving, 'move')} off it already started and will finish`;
  await session.out.line(`${nameOf(subject)} is active${moves}`);
}

function changeState(admin: Admin, subject: Subject, state: BrokerStateName, options: Call & { readonly force?: boolean }): Promise<void> {
  return 'id' in subject ? admin.changeBrokerState(subject.id, state, options) : admin.changeMachineState(subject.machine, state, options);
}

/** A request to put a broker, or all brokers of a machine, into another state, such as draining. */
interface BrokerStateChange extends ChangeOptions {
  readonly subject: Subject;
  readonly state: BrokerStateName;
  /** Describes the risk of `force`. It is shown to the user if the change succeeded only because of `force`. */
  readonly risk: string;
}

/** Reports how much is left of a drain or a decommission. `brokers` are the affected brokers that are still in the cluster. */
type DescribeProgress = (brokers: readonly BrokerCounts[], bytes: number | undefined) => { readonly left: number; readonly text: string };

async function change(
  session: Session,
  { subject, state, risk, force, wait }: BrokerStateChange,
  describeProgress: DescribeProgress,
): Promise<void> {
  const { call } = session;
  await using client = await session.connect();
  const { admin } = client;
  try {
    await changeState(admin, subject, state, call);
  } catch (error) {
    if (!(error instanceof FlotillaError) || error.code !== 'INELIGIBLE_REPLICA') throw error;
    if (force !== true) throw new Failure(`Refused: ${sentenceOf(error)}\n  Add --force to proceed anyway. ${risk}`);
    await changeState(admin, subject, state, { ...call, force: true });
    session.note(`Forced despite this problem: ${sentenceOf(error)}\n  ${risk}`);
  }
  let lastPrinted = '';
  let bytes: number | undefined;
  let obstacle: string | undefined;
  for (let looks = 0; ; looks++) {
    const { cluster, brokers } = await poll(admin, subject, call);
    const ids = brokers.map(({ brokerId }) => brokerId);
    if (state === 'decommissioning' && looks % POLLS_PER_SIZE_FETCH === 0) {
      bytes = (await bytesOn(admin, cluster, ids, call)).bytes;
      if (wait === true) obstacle = await findObstacle(admin, brokers, call);
    }
    const { left, text } = describeProgress(brokers, bytes);
    const other = brokers.find((broker) => broker.state !== state);
    if (other !== undefined)
      throw new Failure(`Broker ${other.brokerId} is now ${other.state}. Someone changed its state in the meantime.`);
    if (left === 0 || wait !== true) {
      const totals = { ...subject, state, done: left === 0, leads: sum(brokers, 'leads'), replicas: sum(brokers, 'replicas') };
      const each = brokers.map(brokerJson);
      if (session.json) return void (await session.out.json({ ...totals, ...('id' in subject ? each[0] : { brokers: each }) }));
      return void (await session.out.line(left === 0 ? text : `${text}; this continues in the background (add --wait to watch)`));
    }
    const note = obstacle === undefined ? text : `${text}\n  ${obstacle}`;
    if (note !== lastPrinted) session.note(note);
    lastPrinted = note;
    try {
      await sleep(POLL_INTERVAL_MS, undefined, { signal: call.signal });
    } catch {
      throw new Failure(`Stopped waiting: ${text}. This continues in the background. Run the same command again to watch.`);
    }
  }
}

/** Counts partition leaderships plus that of the metadata quorum. A broker that is down leads nothing, whatever it last reported. */
function leadershipsOf(brokers: readonly BrokerCounts[]): number {
  return sum(brokers, 'leads') + (brokers.some(({ controller }) => controller) ? 1 : 0);
}

function sum(brokers: readonly BrokerCounts[], what: 'leads' | 'replicas' | 'leaving'): number {
  return brokers.reduce((total, broker) => total + broker[what], 0);
}

async function poll(admin: Admin, subject: Subject, call: Call) {
  const [cluster, ongoing] = await Promise.all([admin.describeCluster(call), admin.listReassignments([], call)]);
  const found = byId(cluster.brokers).filter(({ brokerId, machine }) =>
    'id' in subject ? brokerId === subject.id : machine === subject.machine,
  );
  return { cluster, brokers: found.map((broker) => countsOf(cluster, ongoing, broker)) };
}

function countsOf(cluster: ClusterDescription, ongoing: readonly OngoingReassignment[], broker: BrokerInfo): BrokerCounts {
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

function stateText({ alive, state }: BrokerInfo, colour: boolean): string {
  const { red, yellow } = coloursOf(colour);
  const life = alive ? 'alive' : red('dead');
  return state === 'active' ? life : `${life}, ${yellow(state)}`;
}
