/** `flotilla controller list | add ID… | remove ID…`. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Admin, ClusterDescription, RaftGroupDescription } from '../../client/index.ts';
import { Failure } from '../failures.ts';
import { coloursOf } from '../output/colours.ts';
import { table } from '../output/table.ts';
import type { Call, Session } from '../session.ts';

export interface ChangeOptions {
  readonly wait?: boolean;
}

/** The interval between progress polls. */
const POLL_INTERVAL_MS = 200;

/** A controller's role in the metadata quorum, or its stage in joining or leaving it. */
type Status = 'leader' | 'voter' | 'adding' | 'catching-up' | 'removing' | 'down';

interface ControllerRow {
  readonly id: number;
  readonly address: string;
  readonly status: Status;
  /** The id of the broker's replica of the metadata log, or 0 if it has none yet. */
  readonly replicaId: number;
  /** The number of metadata log entries that this controller is not known to have. Undefined if the quorum has no leader. */
  readonly lag: number | undefined;
}

export async function listControllers(session: Session): Promise<void> {
  await using client = await session.connect();
  const { cluster, rows } = await poll(client.admin, session.call);
  const { quorumRecovery } = cluster;
  if (session.json) return void (await session.out.json({ controllers: rows, quorumRecovery }));
  const { red, yellow } = coloursOf(session.colour);
  const paint = { leader: String, voter: String, adding: yellow, 'catching-up': yellow, removing: yellow, down: red };
  const cells = rows.map(({ id, address, status, replicaId, lag }) => [
    id,
    address,
    { painted: paint[status](status) },
    replicaId || '-',
    lag ?? '?',
  ]);
  await session.out.line(table(['BROKER', 'ADDRESS', 'STATE', 'REPLICA', 'BEHIND'], cells, session.colour));
  if (quorumRecovery !== undefined) await session.out.line(`\n${recoveryText(quorumRecovery)}`);
}

export function addControllers(session: Session, ids: readonly number[], options: ChangeOptions): Promise<void> {
  return change(session, { add: ids, remove: [] }, options);
}

export function removeControllers(session: Session, ids: readonly number[], options: ChangeOptions): Promise<void> {
  return change(session, { add: [], remove: ids }, options);
}

export function recoveryText({ brokerId, at }: NonNullable<ClusterDescription['quorumRecovery']>): string {
  return `The metadata quorum lost its majority and was recovered from broker ${brokerId} at ${at.toISOString()}. Changes that only the others had are lost.`;
}

async function change(
  session: Session,
  { add, remove }: { readonly add: readonly number[]; readonly remove: readonly number[] },
  { wait }: ChangeOptions,
): Promise<void> {
  const { call } = session;
  await using client = await session.connect();
  await client.admin.changeControllers({ add, remove }, call);
  let lastPrinted = '';
  for (;;) {
    const { cluster, rows } = await poll(client.admin, call);
    const { voters, wantedControllers: wanted } = cluster;
    const done = sorted(voters).join() === sorted(wanted).join() && rows.every(({ status }) => status !== 'removing');
    const text = done
      ? `controllers: ${sorted(wanted).join(', ')}`
      : `controllers are changing to ${sorted(wanted).join(', ')}; ${progressText(rows)}`;
    if (done || wait !== true) {
      if (session.json) return void (await session.out.json({ controllers: sorted(wanted), done }));
      await session.out.line(done ? text : `${text}; this continues in the background (add --wait to watch)`);
      return warnIfEven(session, wanted.length);
    }
    if (text !== lastPrinted) session.note(text);
    lastPrinted = text;
    try {
      await sleep(POLL_INTERVAL_MS, undefined, { signal: call.signal });
    } catch {
      throw new Failure(`Stopped waiting: ${text}. This continues in the background. Run the same command again to watch.`);
    }
  }
}

function warnIfEven(session: Session, controllers: number): void {
  if (controllers % 2 === 1) return;
  session.note(
    `An even number of controllers does not help: ${controllers} tolerate no more failures than ${controllers - 1}. Add or remove one.`,
  );
}

async function poll(admin: Admin, call: Call) {
  const [cluster, group] = await Promise.all([admin.describeCluster(call), admin.describeRaftGroup('metadata', call)]);
  return { cluster, rows: rowsOf(cluster, group) };
}

function rowsOf(cluster: ClusterDescription, { configuration, leader, replicas }: RaftGroupDescription): ControllerRow[] {
  const { voters = [], outgoing = [], learners = [] } = configuration ?? {};
  const members = new Map([...outgoing, ...voters, ...learners].map((member) => [member.brokerId, member]));
  const followers = new Map(
    replicas.find(({ replicaId }) => replicaId === leader?.replicaId)?.followers.map((each) => [each.replicaId, each]),
  );
  return sorted([...new Set([...members.keys(), ...cluster.wantedControllers])]).map((id) => {
    const broker = cluster.brokers.find(({ brokerId }) => brokerId === id);
    const member = members.get(id);
    const status = (): Status => {
      if (broker?.alive !== true) return 'down';
      if (!cluster.wantedControllers.includes(id)) return 'removing';
      if (member === undefined) return 'adding';
      if (learners.includes(member)) return 'catching-up';
      return leader?.brokerId === id ? 'leader' : 'voter';
    };
    const lag = leader === undefined ? undefined : leader.brokerId === id ? 0 : followers.get(member?.replicaId ?? 0)?.lag;
    return { id, address: broker?.address ?? '-', status: status(), replicaId: member?.replicaId ?? 0, lag };
  });
}

function progressText(rows: readonly ControllerRow[]): string {
  const parts = (['adding', 'catching-up', 'removing', 'down'] as const).flatMap((status) => {
    const such = rows.filter((row) => row.status === status);
    return such.length === 0 ? [] : [`${status}: ${such.map(({ id }) => id).join(', ')}`];
  });
  return parts.length === 0 ? 'the change is being committed' : parts.join('; ');
}

function sorted(ids: readonly number[]): number[] {
  return [...ids].sort((a, b) => a - b);
}
