/** `flotilla cluster balance`: shows a plan, then spreads replicas and leaders evenly over the brokers. */

import { balanceInput, brokerLoads, keepsPin } from '../../admin/balance.ts';
import { type Layout, readLayout } from '../../admin/layout.ts';
import { preferredTransfers, transferAll } from '../../admin/preferred-leaders.ts';
import { describeBlockedMoves } from '../../contracts/blocked-moves.ts';
import { isBackgroundMove } from '../../contracts/move-reasons.ts';
import { MIN_LOAD } from '../../controller/leader-spread.ts';
import { planBalance } from '../../controller/planner/plans.ts';
import type { PlannedMove } from '../../controller/planner/types.ts';
import { machineColumn } from '../cluster/brokers.ts';
import { executeMoves, type Move, nameOf } from '../cluster/moves.ts';
import { Failure } from '../failures.ts';
import { byteSize, count } from '../output/format.ts';
import { table } from '../output/table.ts';
import type { Session } from '../session.ts';
import { movesText } from './reassign.ts';

/** The flags of `flotilla cluster balance`. `atATime` limits how many moves run at once. */
export interface BalanceOptions {
  readonly dryRun?: boolean;
  /** Balance only among these brokers. */
  readonly brokers?: readonly number[];
  readonly atATime: number;
}

export async function balanceCluster(session: Session, { dryRun = false, brokers: only, atATime }: BalanceOptions): Promise<void> {
  await using client = await session.connect();
  const { admin } = client;
  const layout = await readLayout(admin, undefined, session.call);
  const { moves, blocked } = planBalance(...balanceInput(layout, only, MIN_LOAD));
  const running = await admin.listReassignments([], session.call);
  await printPlan(session, layout, moves, withoutMovesText(running.length, blocked.length > 0));
  // Add the moves that the balancer is running in the background to the plan. Requesting such a move explicitly lifts its throttle.
  const throttled = running.filter(({ reason }) => isBackgroundMove(reason));
  const takenOver = throttled.map(({ topic, topicId, partition, target }) => ({ topic, topicId, partition, target, pin: false }));
  if (takenOver.length > 0)
    session.note(`The plan also finishes ${count(takenOver.length, 'move')} of the balancer, without its throttle.`);
  const unpinned = moves.filter((move) => move.pinned && !keepsPin(move));
  if (unpinned.length > 0) session.note(`The plan moves and unpins ${count(unpinned.length, 'partition')} that an operator placed.`);
  for (const { message, remedy } of blocked.map(describeBlockedMoves)) session.note(`${message} ${remedy}`);
  if (dryRun || moves.length + takenOver.length === 0) return;
  const { done, failed } = await executeMoves(session, admin, [...takenOver, ...movesOf(layout, moves)], atATime);
  const transfers = await preferredTransfers(admin, undefined, session.call);
  const moved = new Set([...takenOver, ...moves].map(nameOf));
  const led = await transferAll(
    admin,
    transfers.filter((transfer) => moved.has(nameOf(transfer))),
    session.call,
  );
  session.note(
    `${count(done, 'partition')} moved, ${count(led.filter(({ error }) => error === undefined).length, 'leadership')} transferred.`,
  );
  for (const { move, reason } of failed) session.note(`${nameOf(move)}: ${reason}`);
  for (const { error, ...transfer } of led) if (error !== undefined) session.note(`${nameOf(transfer)} keeps its leader for now: ${error}`);
  if (failed.length > 0) throw new Failure(`${count(failed.length, 'partition')} did not move. Run the command again to retry.`);
}

/** Orders the moves that copy no data first. They finish immediately and relieve the brokers that lead the most partitions. */
function movesOf({ partitions }: Layout, moves: readonly PlannedMove[]): Move[] {
  const ids = new Map(partitions.map((each) => [nameOf(each), each.topicId]));
  const copies = ({ replicas, target }: PlannedMove): number => target.filter((id) => !replicas.includes(id)).length;
  return [...moves]
    .sort((a, b) => copies(a) - copies(b))
    .map((move) => {
      const { topic, partition, target } = move;
      return { topic, topicId: ids.get(nameOf(move)) ?? '', partition, target, pin: keepsPin(move) };
    });
}

function withoutMovesText(running: number, isBlocked: boolean): string {
  if (running > 0) return `moving: the table counts ${count(running, 'move')} in progress, and nothing else needs to move`;
  return isBlocked ? 'blocked: nothing can move' : 'balanced: nothing to move';
}

async function printPlan(session: Session, layout: Layout, moves: readonly PlannedMove[], withoutMoves: string): Promise<void> {
  const rows = brokerLoads(layout, moves);
  if (session.json) {
    const shownMoves = moves.map(({ topic, partition, replicas: from, target: to, bytes }) => ({ topic, partition, from, to, bytes }));
    return void (await session.out.json({ brokers: rows, moves: shownMoves }));
  }
  const change = <T>(before: T, after: T): string => (before === after ? `${before}` : `${before} → ${after}`);
  const machines = machineColumn(rows);
  const cells = rows.map(({ id, rack, machine, before, after }) => [
    id,
    rack ?? '-',
    ...machines.cell(machine),
    change(before.replicas, after.replicas),
    change(before.leaders, after.leaders),
    change(byteSize(before.bytes), byteSize(after.bytes)),
  ]);
  await session.out.line(table(['BROKER', 'RACK', ...machines.heading, 'REPLICAS', 'LEADS BY PREFERENCE', 'SIZE'], cells, session.colour));
  await session.out.line(`\n${moves.length === 0 ? withoutMoves : movesText(moves, session.colour)}`);
}
