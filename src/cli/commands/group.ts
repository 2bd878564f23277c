/** `flotilla group list | describe | offsets | reset | delete`. */
import { compareGroupNames } from '../../base/group-name.ts';
import type { Admin, GroupDescription, GroupMember, GroupOffset, GroupPartition, Where } from '../../client/index.ts';
import { momentShown } from '../arguments/times.ts';
import { offsetsAt } from '../cluster/offsets.ts';
import { Failure, UsageError } from '../failures.ts';
import { type PlannedOffset, readOffsets, writeOffset } from '../files/offsets.ts';
import { fileName, textOf } from '../io.ts';
import { count, integerText } from '../output/format.ts';
import { table } from '../output/table.ts';
import type { Call, Session } from '../session.ts';

export async function listGroups(session: Session): Promise<void> {
  await using client = await session.connect();
  const groups = await client.admin.groups.list(session.call);
  if (session.json) return void (await session.out.json(groups));
  if (groups.length === 0) return session.note('There are no consumer groups.');
  const rows = groups.map(({ group, state, members, protocolType }) => [group, state, members, protocolType]);
  await session.out.line(table(['GROUP', 'STATE', 'MEMBERS', 'TYPE'], rows, session.colour));
}

/** A partition as its group sees it. */
interface Progress extends GroupPartition {
  /** Undefined: nothing was committed. */
  readonly committed: number | undefined;
  /** The offset after the last record. */
  readonly end: number;
  /** Offsets from the committed one on that are not done, markers and aborted records included. Undefined: it depends on where a member begins. */
  readonly lag: number | undefined;
  readonly metadata: string;
  /** Who works on it: a member's id. */
  readonly member: string | undefined;
}

export async function describeGroup(session: Session, name: string): Promise<void> {
  await using client = await session.connect();
  const group = await client.admin.groups.describe(name, session.call);
  const partitions = await progressOf(client.admin, group, session.call);
  if (session.json) return void (await session.out.json({ ...group, partitions }));
  const parts = [
    group.state,
    count(group.members.length, 'member'),
    ...(group.protocolType === 'consumer' ? [] : [`type ${group.protocolType}`]),
    ...(group.assignor === undefined ? [] : [`assignor ${group.assignor}`]),
  ];
  await session.out.line(`${name}: ${parts.join(', ')}, coordinated by broker ${group.coordinator}`);
  const shortNames = new Map(group.members.map((member) => [member.memberId, shortName(member)]));
  if (partitions.length > 0) {
    const rows = partitions.map(({ topic, partition, committed, end, lag, member }) => [
      topic,
      partition,
      committed === undefined ? '-' : integerText(committed),
      integerText(end),
      lag === undefined ? '-' : integerText(lag),
      member === undefined ? '-' : (shortNames.get(member) ?? member),
    ]);
    await session.out.line(`\n${table(['TOPIC', 'PARTITION', 'COMMITTED', 'END', 'LAG', 'MEMBER'], rows, session.colour)}`);
  }
  if (group.members.length === 0) return;
  const rows = group.members.map(({ memberId, instanceId, clientId, host, assigned, revoking, connected }) => [
    instanceId === undefined ? memberId : `${memberId} (${instanceId})`,
    clientId || '-',
    host,
    // What the members of Kafka Connect and the like share is known to themselves alone.
    group.protocolType === 'consumer' ? assigned.length : '-',
    revoking.length > 0 ? `lets go of ${revoking.length}` : connected ? 'connected' : 'not connected',
  ]);
  await session.out.line(`\n${table(['MEMBER', 'CLIENT', 'HOST', 'PARTITIONS', 'STATE'], rows, session.colour)}`);
}

/** Enough of it to find the member in the list: ids of Kafka's members have a UUID at their end. */
function shortName({ instanceId, memberId }: GroupMember): string {
  const [uuid = memberId] = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.exec(memberId) ?? [];
  return instanceId ?? uuid.slice(0, 8);
}

/** What is committed or worked on, in the order of topics. Offsets of topics that were deleted say nothing any more. */
async function progressOf(admin: Admin, group: GroupDescription, call: Call): Promise<Progress[]> {
  const committed = new Map(group.offsets.filter(({ topic }) => topic !== '').map((offset) => [keyOf(offset), offset]));
  const members = new Map(group.members.flatMap(({ memberId, assigned }) => assigned.map((each) => [keyOf(each), memberId] as const)));
  const named = new Map<string, GroupPartition>();
  for (const each of [...committed.values(), ...group.members.flatMap(({ assigned }) => assigned)]) named.set(keyOf(each), each);
  const partitions = [...named.values()].filter(({ topic }) => topic !== '').sort(compareGroupNames);
  const ends = await offsetsAt(admin, partitions, 'end', call);
  return partitions.map(({ topic, partition }, at) => {
    const offset = committed.get(keyOf({ topic, partition }));
    const end = ends[at] ?? 0;
    return {
      ...{ topic, partition, end },
      committed: offset?.offset,
      lag: offset && Math.max(0, end - offset.offset - doneBeyond(offset)),
      metadata: offset?.metadata ?? '',
      member: members.get(keyOf({ topic, partition })),
    };
  });
}

/** Records above the committed offset that are done all the same. */
function doneBeyond({ acknowledged }: GroupOffset): number {
  return acknowledged.reduce((sum, { first, last }) => sum + last - first + 1, 0);
}

export interface ChosenPartitions {
  /** `TOPIC` or `TOPIC/PARTITION`. */
  readonly topic?: readonly string[];
}

export async function showOffsets(
  session: Session,
  name: string,
  options: ChosenPartitions & { readonly delete?: boolean },
): Promise<void> {
  await using client = await session.connect();
  const { offsets } = await client.admin.groups.describe(name, session.call);
  const chosen = offsets.filter((offset) => isChosen(offset, options.topic));
  if (options.delete !== true) {
    if (session.json) return void (await session.out.json(chosen));
    for (const offset of chosen) if (offset.topic !== '') await session.out.line(writeOffset(offset));
    return;
  }
  await client.admin.groups.deleteOffsets(name, chosen, session.call);
  if (session.json) return void (await session.out.json({ group: name, deleted: chosen.length }));
  await session.out.line(`${name}: deleted ${count(chosen.length, 'offset')}`);
}

export interface ResetOptions extends ChosenPartitions {
  readonly to?: Where;
  readonly shift?: number;
  readonly file?: string;
  readonly dryRun?: boolean;
  readonly evict?: boolean;
}

interface Reset extends PlannedOffset {
  readonly committed: number | undefined;
}

export async function resetGroup(session: Session, name: string, options: ResetOptions): Promise<void> {
  const given = [options.to, options.shift, options.file].filter((way) => way !== undefined);
  if (given.length !== 1) throw new UsageError('Say where to: one of --to, --shift and --file.');
  await using client = await session.connect();
  const { admin } = client;
  const group = await describeIfThere(admin, name, session.call);
  const resets = await planReset(session, admin, name, group?.offsets ?? [], options);
  if (resets.length === 0) throw new Failure(`Nothing to reset: ${name} has no committed offsets there. Name a topic with --topic.`);
  const members = group?.members.length ?? 0;
  const moment = momentShown(options.to);
  if (moment !== undefined && !session.json) session.note(`to the first records from ${moment} on`);
  if (!session.json) await tellOpenTransaction(session, admin, resets);
  if (options.dryRun !== true) await admin.groups.resetOffsets(name, resets, { ...session.call, evictMembers: options.evict === true });
  if (session.json)
    return void (await session.out.json({ group: name, dryRun: options.dryRun === true, members, to: moment, offsets: resets }));
  const rows = resets.map(({ topic, partition, committed, offset }) => [
    topic,
    partition,
    committed === undefined ? '-' : integerText(committed),
    integerText(offset),
  ]);
  await session.out.line(table(['TOPIC', 'PARTITION', 'COMMITTED', options.dryRun === true ? 'WOULD BE' : 'NOW'], rows, session.colour));
  if (options.dryRun !== true) return;
  const advice = members > 0 && options.evict !== true ? ` It has ${count(members, 'member')}: stop them first, or add --evict.` : '';
  session.note(`Nothing was changed.${advice}`);
}

/** The end of a log may lie inside a transaction, and then the group reads only a part of that transaction. */
async function tellOpenTransaction(session: Session, admin: Admin, resets: readonly Reset[]): Promise<void> {
  const stable = await offsetsAt(admin, resets, 'end', { ...session.call, isolation: 'read_committed' });
  for (const [at, reset] of resets.entries()) {
    const first = stable[at] ?? reset.offset;
    if (first < reset.offset)
      session.note(`${keyOf(reset)} has an open transaction from offset ${first} on: the group skips its records before ${reset.offset}`);
  }
}

/** From here on, an offset beyond the end is a time: 2001 in seconds. */
const LEAST_SECONDS = 1e9;

/** Where each partition is to be: within what there is of its log. */
async function planReset(
  session: Session,
  admin: Admin,
  group: string,
  committed: readonly GroupOffset[],
  options: ResetOptions,
): Promise<Reset[]> {
  const { call } = session;
  const known = new Map(committed.map((offset) => [keyOf(offset), offset.offset]));
  const wanted = await wantedOffsets(session, admin, group, committed, options);
  const [starts, ends] = await Promise.all([offsetsAt(admin, wanted, 'beginning', call), offsetsAt(admin, wanted, 'end', call)]);
  return wanted.map(({ topic, partition, offset }, at) => {
    if (offset >= LEAST_SECONDS && offset !== Number.POSITIVE_INFINITY && offset > (ends[at] ?? 0) && options.file === undefined)
      throw new Failure(`${topic}/${partition} ends at ${ends[at]}. A time has an @ before it: --to @${offset}. Nothing was changed.`);
    const within = Math.max(starts[at] ?? 0, Math.min(offset, ends[at] ?? offset));
    if (within !== offset && offset !== Number.POSITIVE_INFINITY)
      session.note(`${topic}/${partition} holds ${starts[at]} to ${ends[at]}: ${within} instead of ${offset}`);
    return { topic, partition, offset: within, committed: known.get(keyOf({ topic, partition })) };
  });
}

async function wantedOffsets(
  { streams, call }: Session,
  admin: Admin,
  group: string,
  committed: readonly GroupOffset[],
  { file, shift, to = 'end', topic }: ResetOptions,
): Promise<readonly PlannedOffset[]> {
  if (file !== undefined)
    return readOffsets(await textOf(streams, file), fileName(file), group).filter((offset) => isChosen(offset, topic));
  const there = committed.filter((offset) => offset.topic !== '' && isChosen(offset, topic));
  if (shift !== undefined) return there.map((each) => ({ ...each, offset: Math.max(0, each.offset + shift) }));
  const partitions = topic === undefined ? there : await partitionsNamed(admin, topic, call);
  const offsets = await offsetsAt(admin, partitions, to, call);
  return partitions.map((each, at) => ({ topic: each.topic, partition: each.partition, offset: offsets[at] ?? 0 }));
}

async function partitionsNamed(admin: Admin, names: readonly string[], call: Call): Promise<GroupPartition[]> {
  const topics = [...new Set(names.map((name) => name.split('/')[0] ?? name))];
  const all = await Promise.all(topics.map((topic) => admin.describeTopic(topic, call)));
  const chosen = all
    .flatMap(({ name: topic, partitions }) => partitions.map(({ partition }) => ({ topic, partition })))
    .filter((each) => isChosen(each, names));
  const missing = names.find((name) => !chosen.some((each) => isChosen(each, [name])));
  const { partitions = [] } = all.find(({ name }) => missing?.startsWith(`${name}/`)) ?? {};
  if (missing !== undefined) throw new Failure(`There is no partition ${missing}: the topic has 0 to ${partitions.length - 1}.`);
  return chosen;
}

async function describeIfThere(admin: Admin, name: string, call: Call): Promise<GroupDescription | undefined> {
  const groups = await admin.groups.list(call);
  return groups.some(({ group }) => group === name) ? admin.groups.describe(name, call) : undefined;
}

export async function deleteGroups(session: Session, names: readonly string[]): Promise<void> {
  await using client = await session.connect();
  for (const name of names) {
    await client.admin.groups.delete(name, session.call);
    if (!session.json) await session.out.line(`deleted ${name}`);
  }
  if (session.json) await session.out.json({ deleted: names });
}

function isChosen({ topic, partition }: GroupPartition, names: readonly string[] | undefined): boolean {
  return names === undefined || names.includes(topic) || names.includes(`${topic}/${partition}`);
}

function keyOf({ topic, partition }: GroupPartition): string {
  return `${topic}/${partition}`;
}
