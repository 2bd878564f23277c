/** Shows the balancer, lists and cancels replica moves, and balances the brokers. */

import { h } from 'preact';
import { isSystemTopic } from '../../base/internal-topics.ts';
import { describeMove } from '../../contracts/move-reasons.ts';
import type { Election, ReassignmentList, ReplicaPlan } from '../../http/api/admin/replicas.ts';
import { href } from '../frame/address.ts';
import { api } from '../frame/api.ts';
import { useLive } from '../frame/live.ts';
import { useGet } from '../frame/load.ts';
import { ifAllowed } from '../frame/rights.ts';
import { ActionDialog } from '../parts/action.ts';
import { Meter } from '../parts/chart.ts';
import { openDialog } from '../parts/dialog.ts';
import { bytes, count, percent, plural } from '../parts/format.ts';
import { Button } from '../parts/layout.ts';
import { Empty, loaded } from '../parts/states.ts';
import { type Column, Table } from '../parts/table.ts';
import { Balancer } from './balancer.ts';

/** A partition whose replicas are being reassigned. */
type Move = ReassignmentList['partitions'][number];
/** A broker's replicas, leaderships and bytes, before and after a planned reassignment. */
type Load = ReplicaPlan['brokers'][number];

/** The number of moves that `flotilla cluster balance` starts at a time. */
const AT_A_TIME = 10;
const nameOf = ({ topic, partition }: Move) => `${topic}/${partition}`;
const isInternal = ({ topic }: Move) => isSystemTopic(topic);

function progressOf({ addingReplicas, status }: Move) {
  if (addingReplicas.length === 0) return status;
  return addingReplicas.map(({ brokerId, share, status: own }) =>
    h('div', null, h(Meter, { share: share ?? 0 }), ` ${percent(share)} · broker ${brokerId} ${own}`),
  );
}

const columns: readonly Column<Move>[] = [
  { title: 'Partition', value: nameOf, cell: (row) => h('a', { href: href(['raft', row.topic, row.partition]) }, nameOf(row)) },
  { title: 'Brokers', cell: ({ replicas, target }) => `${replicas.join(', ')} → ${target.join(', ')}` },
  { title: 'Why', value: describeMove, cell: describeMove },
  { title: 'Size', value: (row) => row.bytes, cell: (row) => bytes(row.bytes), isNumber: true, isMinor: true },
  { title: 'Progress', cell: progressOf, isMinor: true },
  {
    title: 'Actions',
    isUntitled: true,
    cell: (row) =>
      ifAllowed(
        ['move-replicas'],
        h(Button, { look: 'small', label: `Take back ${nameOf(row)}`, onClick: () => openDialog(h(TakeBack, row)) }, 'Take back'),
      ),
  },
];

export function Reassignments() {
  const tools = [
    ifAllowed(['move-replicas'], h(Button, { onClick: () => openDialog(h(Balance, null)) }, 'Balance brokers')),
    ifAllowed(['move-leaders'], h(Button, { onClick: () => openDialog(h(Elect, null)) }, 'Elect preferred leaders')),
  ];
  const moves = loaded(useLive<ReassignmentList>('reassignments'), ({ partitions }) => {
    const title = partitions.length === 0 ? 'No replicas are moving.' : 'Only replicas of internal topics are moving.';
    const empty = h(Empty, { title }, 'The balancer moves them to repair the cluster and to even out its brokers.');
    return h(Table<Move>, { label: 'reassignments', rows: partitions, columns, keyOf: nameOf, isInternal, tools, empty });
  });
  return [ifAllowed(['describe-health'], h(Balancer, null)), moves];
}

function TakeBack(move: Move) {
  const { topic, partition, topicId, replicas } = move;
  const run = async () => {
    await api('POST', 'api/reassignments/cancel', { body: { partitions: [{ topic, partition, topicId }] } });
    return `Took back the move of ${nameOf(move)}.`;
  };
  return h(
    ActionDialog,
    { title: `Take back the move of ${nameOf(move)}`, verb: 'Take back', command: { words: 'reassign cancel', args: [nameOf(move)] }, run },
    h('p', null, `The partition stays on broker ${replicas.join(', ')}, and is pinned there.`),
  );
}

function Elect() {
  const run = async () => {
    const { transfers } = await api<Election>('POST', 'api/leaders/elect');
    const failed = transfers.filter(({ error }) => error !== undefined);
    if (failed.length > 0)
      throw new Error(`${count(failed.length)} of ${plural(transfers.length, 'partition')} did not change leader: ${failed[0]?.error}`);
    return `${plural(transfers.length, 'partition')} changed leader.`;
  };
  const command = { words: 'leader elect', options: { preferred: true, all: true } };
  return h(
    ActionDialog,
    { title: 'Elect preferred leaders', verb: 'Elect', command, run },
    h('p', null, 'Leadership of each partition moves to its first replica.'),
  );
}

const change = (title: string, of: keyof Load['before'], format: typeof count): Column<Load> => ({
  title,
  isNumber: true,
  cell: ({ before, after }) => `${format(before[of])} → ${format(after[of])}`,
});
const loadColumns: readonly Column<Load>[] = [
  { title: 'Broker', cell: ({ id }) => id },
  change('Replicas', 'replicas', count),
  change('Leads', 'leaders', count),
  change('Size', 'bytes', bytes),
];

function Balance() {
  const plan = useGet<ReplicaPlan>('api/reassignments/balance');
  const all = plan.data?.partitions ?? [];
  const partitions = all.slice(0, AT_A_TIME);
  const run = async () => {
    await api('POST', 'api/reassignments', { body: { partitions } });
    return `Started ${plural(partitions.length, 'move')}.`;
  };
  const rest = all.length > AT_A_TIME ? ` This starts the first ${AT_A_TIME}. The command runs all of them, ${AT_A_TIME} at a time.` : '';
  return h(
    ActionDialog,
    { title: 'Balance the brokers', verb: 'Begin', command: { words: 'cluster balance' }, disabled: all.length === 0, run },
    loaded(plan, ({ brokers }) => [
      h('p', null, all.length === 0 ? 'The brokers are balanced.' : `The plan moves ${plural(all.length, 'partition')}.${rest}`),
      h(Table<Load>, { label: 'brokers before and after', rows: brokers, columns: loadColumns, keyOf: ({ id }) => id, isFixed: true }),
    ]),
  );
}
