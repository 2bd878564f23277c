/** The page for one queue: its records by state, its dead letters, its workers and its settings. */
import { h } from 'preact';
import type { DeadLetter, QueueDescription, SettingList } from '../../http/api/queues/shapes.ts';
import { href, navigate } from '../frame/address.ts';
import { api, path } from '../frame/api.ts';
import { usePolled } from '../frame/poll.ts';
import { ifAllowed } from '../frame/rights.ts';
import { ActionDialog } from '../parts/action.ts';
import { CommandLine } from '../parts/command.ts';
import { openDialog } from '../parts/dialog.ts';
import { ago, count, duration, plural } from '../parts/format.ts';
import { Button, Page, Stats } from '../parts/layout.ts';
import { Empty, loaded, Notice } from '../parts/states.ts';
import { type Column, Table } from '../parts/table.ts';
import { Tabs } from '../parts/tabs.ts';
import { ageOf, countColumns } from './queues.ts';

type Name = Pick<QueueDescription, 'topic' | 'group'>;
type Partition = QueueDescription['partitions'][number];
type Worker = QueueDescription['workers'][number];
type Setting = SettingList['settings'][number];

const SHOWN_CHARACTERS = 80;
const CAUSES = { rejected: 'Rejected', exhausted: 'Too many failures', expired: 'Expired', unreadable: 'Unreadable' } as const;

const placeOf = ({ partition, offset }: DeadLetter) => `${partition}:${offset}`;

export function QueuePage({ topic, group }: Name) {
  const name = { topic, group };
  const live = usePolled((signal) => api<QueueDescription>('GET', path`api/queues/${topic}/${group}`, { signal }));
  const button = (action: 'retry' | 'discard', text: string) =>
    h(Button, { onClick: () => openDialog(h(ClearDeadLetters, { ...name, action })) }, text);
  const actions = live.data && [
    live.data.dead > 0 &&
      ifAllowed(['change-dead-letters', group], [button('retry', 'Retry dead letters'), button('discard', 'Discard dead letters')]),
    ifAllowed(['delete-offsets', group], h(Button, { look: 'danger', onClick: () => openDialog(h(DeleteQueue, name)) }, 'Delete')),
  ];
  return h(Page, { title: `${topic} for ${group}`, parent: { label: 'Queues', href: href(['queues']) }, actions }, loaded(live, details));
}

function details(queue: QueueDescription) {
  const { topic, group, waiting, delayed, inWork, dead, lost, workers, partitions } = queue;
  const stats = {
    Waiting: count(waiting),
    Oldest: duration(ageOf(queue)),
    Delayed: count(delayed),
    'In work': count(inWork),
    Dead: count(dead),
    Workers: count(workers.length),
  };
  const tabs = [
    { id: 'partitions', label: 'Partitions', draw: () => partitionTable(partitions) },
    { id: 'dead', label: 'Dead letters', draw: () => h(DeadLetters, { topic, group }) },
    { id: 'workers', label: 'Workers', draw: () => workerTable(workers) },
    { id: 'settings', label: 'Settings', draw: () => h(QueueSettings, { group }) },
  ];
  const held = partitions.find(({ error, problem }) => error ?? problem);
  return [
    held && h(Notice, { tone: 'warn' }, `Partition ${held.partition}: ${held.error?.message ?? held.problem}`),
    lost > 0 && h(Notice, { tone: 'warn' }, `Retention has removed ${plural(lost, 'record')} before the group was done with them.`),
    h(Stats, { stats }),
    h(Tabs, { tabs }),
  ];
}

function partitionTable(rows: Partition[]) {
  const columns: Column<Partition>[] = [{ title: 'Partition', value: ({ partition }) => partition }, ...countColumns];
  return h(Table<Partition>, { label: 'partitions', rows, columns, keyOf: ({ partition }) => String(partition), sort: 'Partition' });
}

function workerTable(rows: Worker[]) {
  const columns: Column<Worker>[] = [
    { title: 'Client', value: ({ clientId }) => clientId || '–' },
    { title: 'Host', value: ({ host }) => host },
    { title: 'Worker', value: ({ memberId }) => memberId, isMinor: true },
  ];
  const empty = h(Empty, { title: 'No workers.' }, 'Programs that receive over REST are not listed.');
  return h(Table<Worker>, { label: 'workers', rows, columns, keyOf: ({ memberId }) => memberId, empty });
}

function DeadLetters({ topic, group }: Name) {
  const live = usePolled((signal) =>
    api<{ deadLetters: DeadLetter[] }>('GET', path`api/queues/${topic}/${group}/dead-letters`, { signal }),
  );
  const shownValue = ({ record }: DeadLetter) =>
    (typeof record?.value === 'string' ? record.value : JSON.stringify(record?.value))?.slice(0, SHOWN_CHARACTERS);
  const retry = (only: DeadLetter) => () => openDialog(h(ClearDeadLetters, { topic, group, action: 'retry', only }));
  const columns: Column<DeadLetter>[] = [
    { title: 'Record', value: placeOf, cell: (row) => h('a', { href: href(['topics', topic, row.partition, row.offset]) }, placeOf(row)) },
    { title: 'Cause', value: ({ cause }) => CAUSES[cause] },
    { title: 'Deliveries', value: ({ deliveries }) => deliveries, isNumber: true, isMinor: true },
    { title: 'Died', value: ({ diedAt }) => diedAt, cell: ({ diedAt }) => ago(diedAt), isMinor: true },
    { title: 'Value', value: shownValue, cell: (row) => h('span', { class: 'mono' }, shownValue(row)), isMinor: true },
    {
      title: 'Actions',
      isUntitled: true,
      cell: (row) => ifAllowed(['change-dead-letters', group], h(Button, { onClick: retry(row), label: `Retry ${placeOf(row)}` }, 'Retry')),
    },
  ];
  const empty = h(Empty, { title: 'No dead letters.' }, 'A record is dead once a worker rejects it, it fails too often, or it expires.');
  return loaded(live, ({ deadLetters }) =>
    h(Table<DeadLetter>, { label: 'dead letters', rows: deadLetters, columns, keyOf: placeOf, sort: '-Died', empty }),
  );
}

function QueueSettings({ group }: Pick<Name, 'group'>) {
  const live = usePolled((signal) => api<SettingList>('GET', path`api/groups/${group}/queue-settings`, { signal }));
  const columns: Column<Setting>[] = [
    {
      title: 'Setting',
      value: ({ key }) => key,
      cell: ({ key, doc }) => [h('div', { class: 'mono' }, key), h('small', { class: 'wide-only' }, doc)],
    },
    { title: 'Value', value: ({ value }) => value || '–' },
    { title: 'Source', value: ({ isSet }) => (isSet ? 'group' : 'default'), isMinor: true },
  ];
  return loaded(live, ({ settings }) => [
    h(Table<Setting>, { label: 'settings', rows: settings, columns, keyOf: ({ key }) => key }),
    h(CommandLine, { command: { words: 'queue config', args: [group, 'KEY=VALUE'] } }),
  ]);
}

function ClearDeadLetters({ topic, group, action, only }: Name & { readonly action: 'retry' | 'discard'; readonly only?: DeadLetter }) {
  const records = only === undefined ? 'all' : [{ partition: only.partition, offset: only.offset }];
  const run = async () => {
    const done = await api<{ count: number }>('POST', path`api/queues/${topic}/${group}/dead-letters/${action}`, { body: { records } });
    return `${action === 'retry' ? 'Sent back' : 'Discarded'} ${plural(done.count, 'dead letter')}.`;
  };
  const command = {
    words: `queue ${action}`,
    args: [topic, group, ...(only === undefined ? [] : [placeOf(only)])],
    options: { all: only === undefined },
  };
  const what = only === undefined ? 'all dead letters' : placeOf(only);
  if (action === 'retry')
    return h(
      ActionDialog,
      { title: `Retry ${what}`, verb: 'Retry', command, run },
      h('p', null, `Only the workers of ${group} get them again.`),
    );
  const destroys = { name: group, loses: 'They cannot be sent back afterwards. Their records stay in the topic.' };
  return h(ActionDialog, { title: `Discard ${what}`, verb: 'Discard', command, destroys, run });
}

function DeleteQueue({ topic, group }: Name) {
  const run = async () => {
    await api('DELETE', path`api/queues/${topic}/${group}`);
    navigate(href(['queues']));
    return `Deleted the queue of ${group} on ${topic}.`;
  };
  const loses =
    'The group forgets its acknowledgements, retries and dead letters, so a new worker may get all records again. Stop the workers first.';
  const command = { words: 'queue delete', args: [topic, group] };
  return h(ActionDialog, { title: `Delete ${topic} for ${group}`, verb: 'Delete queue', command, destroys: { name: group, loses }, run });
}
