/** `flotilla reassign plan | apply FILE | status | cancel | unpin | throttle`. */

import { evacuationInput } from '../../admin/balance.ts';
import { readLayout } from '../../admin/layout.ts';
import { movesAway, reassignmentProgress } from '../../admin/reassignment-progress.ts';
import { FlotillaError } from '../../base/errors.ts';
import { parseGroupName } from '../../base/group-name.ts';
import type { OngoingReassignment } from '../../client/index.ts';
import { describeMove } from '../../contracts/move-reasons.ts';
import { planEvacuation } from '../../controller/planner/plans.ts';
import { MAX_REASSIGNMENTS } from '../../controller/reassignment.ts';
import { executeMoves, type Move, nameOf, reassign } from '../cluster/moves.ts';
import { warnOfTwoReplicas } from '../cluster/replica-warnings.ts';
import { Failure, UsageError } from '../failures.ts';
import { formatPlan, type PlannedPartition, parsePlan } from '../files/reassignment.ts';
import { fileName, readTextInput } from '../io.ts';
import { byteSize, count, integerText } from '../output/format.ts';
import { table } from '../output/table.ts';
import type { Session } from '../session.ts';

/** The maximum number of moves shown in a table. */
export const MAX_ROWS = 100;

export interface PlanOptions {
  readonly topics: readonly string[];
  readonly brokers: readonly number[];
}

/** Prints the plan on stdout for `apply`, and a summary of the moves on stderr for the user. */
export async function planMoves(session: Session, { topics, brokers }: PlanOptions): Promise<void> {
  await using client = await session.connect();
  const layout = await readLayout(client.admin, topics, session.call);
  const moves = planEvacuation(...evacuationInput(layout, brokers));
  const target = new Map(moves.map((move) => [nameOf(move), move.target]));
  const plan = layout.partitions.map((each) => ({ ...each, replicas: target.get(nameOf(each)) ?? each.replicas }));
  const unmoved = layout.partitions.filter(({ moving }) => moving);
  if (session.json) {
    const shown = moves.map(({ topic, partition, replicas: from, target: to, bytes }) => ({
      topic,
      partition,
      from,
      to,
      bytes: bytes * newIn(from, to),
    }));
    return void (await session.out.json({ ...formatPlan(plan), moves: shown }));
  }
  await session.out.json(formatPlan(plan));
  session.note(moves.length === 0 ? 'All replicas are already in place. The plan moves nothing.' : movesText(moves, session.colour));
  for (const each of unmoved) session.note(`${nameOf(each)} is already moving. The plan keeps its current target.`);
}

/** Counts the brokers in `to` that need a new copy. */
function newIn(from: readonly number[], to: readonly number[]): number {
  return to.filter((id) => !from.includes(id)).length;
}

/** A planned move of one partition from the brokers in `replicas` to those in `target`, as it is printed. */
interface ShownMove {
  readonly topic: string;
  readonly partition: number;
  readonly replicas: readonly number[];
  readonly target: readonly number[];
  readonly bytes: number;
}

/** Formats a table of the moves, followed by the totals. */
export function movesText(moves: readonly ShownMove[], colour: boolean): string {
  const rows = moves.slice(0, MAX_ROWS).map((move) => {
    const { replicas, target, bytes } = move;
    return [nameOf(move), replicas.join(','), target.join(','), byteSize(bytes * newIn(replicas, target))];
  });
  const copies = moves.reduce((sum, { replicas, target }) => sum + newIn(replicas, target), 0);
  const bytes = moves.reduce((sum, { replicas, target, bytes: each }) => sum + each * newIn(replicas, target), 0);
  const more = moves.length > rows.length ? `\n… and ${moves.length - rows.length} more` : '';
  const all = `${count(moves.length, 'partition')}: ${count(copies, 'replica')} of ${byteSize(bytes)} to be copied`;
  return `${table(['PARTITION', 'FROM', 'TO', 'TO COPY'], rows, colour)}${more}\n${all}`;
}

export interface ApplyOptions {
  readonly wait?: boolean;
}

/** Prints the current assignment on stdout first, as a rollback plan. */
export async function applyPlan(session: Session, file: string, { wait = false }: ApplyOptions): Promise<void> {
  const plan = parsePlan(await readTextInput(session.streams, file), fileName(file));
  await using client = await session.connect();
  const { admin } = client;
  const { topics } = await admin.describeCluster(session.call);
  const known = new Map(topics.map((topic) => [topic.name, topic]));
  const before: PlannedPartition[] = [];
  const moves: Move[] = plan.map(({ topic: name, topicId, partition, replicas: target }) => {
    const topic = known.get(name);
    const present = topic?.partitions[partition];
    if (topic === undefined || present === undefined) {
      throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `${file}: there is no partition ${name}/${partition}. Nothing was changed.`);
    }
    if (topicId !== undefined && topicId !== topic.topicId) {
      throw new Failure(
        `${file}: topic ${name} was deleted and recreated after the plan was made. Nothing was changed. Create a new plan.`,
      );
    }
    before.push({ topic: name, topicId: topic.topicId, partition, replicas: present.replicas });
    return { topic: name, topicId: topic.topicId, partition, target };
  });
  await reassign(admin, moves, true, session.call);
  const changed = moves.filter(({ target }, at) => before[at]?.replicas.join() !== target.join());
  const pair = moves.find(({ target }, at) => target.length === 2 && before[at]?.replicas.length !== 2);
  if (pair !== undefined) warnOfTwoReplicas(session, `${nameOf(pair)} gets`, 'Give it three in the plan.');
  await session.out.json(formatPlan(before.filter(({ replicas }, at) => replicas.join() !== moves[at]?.target.join())));
  // Submit all partitions, including those that are already in place. That pins them, so that the balancer does not move them.
  await reassign(admin, moves, false, session.call);
  if (changed.length === 0) return void session.note('All replicas are already in place.');
  session.note(
    `Moving ${count(changed.length, 'partition')}. The rollback plan is on stdout. \`flotilla reassign status\` shows the progress.`,
  );
  if (!wait) return;
  // `executeMoves` submits the moves again, which does not affect moves that are already running.
  const { done, failed } = await executeMoves(session, admin, changed, changed.length);
  session.note(`${count(done, 'partition')} moved`);
  for (const { move, reason } of failed) session.note(`${nameOf(move)}: ${reason}`);
  if (failed.length > 0) throw new Failure(`${count(failed.length, 'partition')} did not move.`);
}

export async function showStatus(session: Session): Promise<void> {
  await using client = await session.connect();
  const states = await reassignmentProgress(client.admin, session.call);
  if (session.json) return void (await session.out.json(states));
  if (states.length === 0) return void session.note('No moves are in progress.');
  const rows = states.flatMap(({ bytes, addingReplicas, ...state }) => {
    const shown = [nameOf(state), state.replicas.join(','), state.target.join(','), bytes === undefined ? '?' : byteSize(bytes)];
    const why = describeMove(state);
    if (addingReplicas.length === 0) return [[...shown, '-', '-', '-', state.status, why]];
    return addingReplicas.map(({ brokerId, share, behind, status }, at) => [
      ...(at === 0 ? shown : ['', '', '', '']),
      brokerId,
      share === undefined ? '?' : `${Math.floor(share * 100)}%`,
      behind === undefined ? '?' : integerText(behind),
      status,
      at === 0 ? why : '',
    ]);
  });
  const head = ['PARTITION', 'FROM', 'TO', 'SIZE', 'NEW ON', 'DONE', 'ENTRIES BEHIND', 'STATE', 'WHY'];
  await session.out.line(table(head, rows, session.colour));
}

export interface CancelOptions {
  readonly all?: boolean;
}

/** Cancels running moves. `what` is a list of partitions, or one plan file. */
export async function cancelMoves(session: Session, what: readonly string[], { all = false }: CancelOptions): Promise<void> {
  if (all === what.length > 0) throw new UsageError('Give exactly one of TOPIC/PARTITION …, a plan file, or --all.');
  await using client = await session.connect();
  const { admin } = client;
  const ongoing = await admin.listReassignments([], session.call);
  const cancelled = all ? ongoing.filter(movesAway) : await chosen(session, what, ongoing);
  for (let from = 0; from < cancelled.length; from += MAX_REASSIGNMENTS)
    await admin.cancelReassignments(cancelled.slice(from, from + MAX_REASSIGNMENTS), session.call);
  if (session.json) return void (await session.out.json(cancelled));
  if (cancelled.length === 0) return void session.note('No matching moves are in progress.');
  for (const each of cancelled) await session.out.line(`${nameOf(each)} goes back to ${each.replicas.join(',')}`);
}

export interface UnpinOptions {
  readonly all?: boolean;
}

/** Hands pinned partitions back to the balancer. `what` is a list of topics and partitions. */
export async function unpinPartitions(session: Session, what: readonly string[], { all = false }: UnpinOptions): Promise<void> {
  if (all === what.length > 0) throw new UsageError('Give either TOPIC … or TOPIC/PARTITION …, or --all.');
  await using client = await session.connect();
  const { admin } = client;
  const [{ topics }, ongoing] = await Promise.all([admin.describeCluster(session.call), admin.listReassignments([], session.call)]);
  const targets = new Map(ongoing.map((move) => [nameOf(move), move.target]));
  const unknown = new Set(what);
  const moves: Move[] = [];
  for (const { name: topic, topicId, partitions } of topics) {
    for (const { partition, replicas, pinned } of partitions) {
      const name = nameOf({ topic, partition });
      unknown.delete(topic);
      unknown.delete(name);
      const isChosen = all || what.includes(topic) || what.includes(name);
      if (isChosen && pinned) moves.push({ topic, topicId, partition, target: targets.get(name) ?? replicas, pin: false });
    }
  }
  const [missing] = unknown;
  if (missing !== undefined) throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `${missing} does not exist. Nothing was changed.`);
  await reassign(admin, moves, false, session.call);
  if (session.json) return void (await session.out.json(moves.map(({ topic, partition }) => ({ topic, partition }))));
  if (moves.length === 0) return void session.note('None of these partitions is pinned. Nothing was changed.');
  await session.out.line(
    `Unpinned ${count(moves.length, 'partition')}. The balancer may move ${moves.length === 1 ? 'it' : 'them'} again.`,
  );
}

async function chosen(
  session: Session,
  what: readonly string[],
  ongoing: readonly OngoingReassignment[],
): Promise<readonly OngoingReassignment[]> {
  const [file] = what;
  if (what.length === 1 && file !== undefined && !isPartition(file)) {
    const plan = new Map(parsePlan(await readTextInput(session.streams, file), fileName(file)).map((each) => [nameOf(each), each]));
    return ongoing.filter((each) => {
      const planned = plan.get(nameOf(each));
      return planned !== undefined && (planned.topicId ?? each.topicId) === each.topicId;
    });
  }
  return what.map((name) => {
    if (!isPartition(name)) throw new UsageError(`'${name}' is not TOPIC/PARTITION.`);
    const found = ongoing.find((each) => nameOf(each) === name);
    if (found === undefined) throw new FlotillaError('NO_REASSIGNMENT_IN_PROGRESS', `${name} is not being moved. Nothing was changed.`);
    return found;
  });
}

function isPartition(text: string): boolean {
  try {
    return parseGroupName(text).topic !== undefined;
  } catch {
    return false;
  }
}
