/** A queue's delayed jobs, and the look-up of a job by its id. */
import { h } from 'preact';
import { membersOf } from '../../base/json/text.ts';
import type { DelayedJob, DescribedJob } from '../../http/api/queues/jobs.ts';
import { useParameter } from '../frame/address.ts';
import { path, request } from '../frame/api.ts';
import { afterTyping } from '../frame/load.ts';
import { usePolled } from '../frame/poll.ts';
import { SearchField } from '../parts/fields.ts';
import { time } from '../parts/format.ts';
import { Badge, Card, Facts, type Tone } from '../parts/layout.ts';
import { Empty, loaded } from '../parts/states.ts';
import { type Column, Table } from '../parts/table.ts';
import { visible } from '../records/code.ts';
import { type WithRecord, withRecord } from '../records/record.ts';
import { jobButtons } from './job-changes.ts';
import { jobLink, loadJobs, moreJobs, placeOf, type QueueName, recordLink, valueColumn } from './job-rows.ts';

type Delayed = WithRecord<DelayedJob>;
type Progress = DescribedJob['groups'][number];

const TONES: Partial<Record<Progress['state'], Tone>> = { running: 'info', retrying: 'warn', dead: 'bad', done: 'good' };
const stateBadge = ({ state }: Pick<Progress, 'state'>) => h(Badge, { tone: TONES[state] ?? 'plain' }, state);

const progressColumns: readonly Column<Progress>[] = [
  { title: 'Group', value: ({ group }) => group },
  { title: 'State', cell: stateBadge },
  { title: 'Due', cell: ({ dueAt }) => time(dueAt), isMinor: true },
  { title: 'Deliveries', value: ({ deliveries }) => deliveries || undefined, isNumber: true, isMinor: true },
  { title: 'Last error', cell: ({ reason }) => (reason ? h('span', { class: 'toned bad anywhere' }, visible(reason)) : '–') },
];

export function DelayedJobs({ total, ...name }: QueueName & { readonly total: number }) {
  const { topic, group } = name;
  const live = usePolled((signal) => loadJobs<DelayedJob>(path`api/queues/${topic}/${group}/delayed`, 'jobs', signal));
  const columns: Column<Delayed>[] = [
    { title: 'Record', value: placeOf, cell: (row) => recordLink(topic, row) },
    { title: 'Id', value: ({ jobId }) => jobId, cell: ({ jobId }) => (jobId === undefined ? '–' : jobLink(name, jobId)) },
    { title: 'Due', value: ({ dueAt }) => dueAt, cell: ({ dueAt }) => h('span', { class: 'nowrap' }, time(dueAt)) },
    { title: 'Deliveries', value: ({ deliveries }) => deliveries, isNumber: true, isMinor: true },
    valueColumn,
    {
      title: 'Actions',
      isUntitled: true,
      isMinor: true,
      cell: ({ jobId, dueAt }) => jobId !== undefined && jobButtons({ topic, jobId, dueAt }, 'delayed'),
    },
  ];
  const empty = h(Empty, { title: 'No delayed jobs.' }, 'A job is listed here until it is due, and while it waits for a retry.');
  return loaded(live, (rows) => [
    h(Table<Delayed>, { label: 'delayed jobs', rows, columns, keyOf: placeOf, sort: 'Due', empty }),
    moreJobs('queue delayed', name, rows.length, total),
  ]);
}

export function FindJob({ topic }: Pick<QueueName, 'topic'>) {
  const [id, setId] = useParameter('id');
  return h(
    'div',
    { class: 'stack' },
    h(SearchField, { label: 'Job id', value: id, onChange: setId }),
    id === '' ? h(Empty, { title: 'Type the whole id with which the job was sent.' }) : h(FoundJob, { key: id, topic, id }),
  );
}

function FoundJob({ topic, id }: { readonly topic: string; readonly id: string }) {
  const live = usePolled(async (signal) => {
    await afterTyping(signal);
    const response = await request('GET', path`api/topics/${topic}/job`, { query: { id }, signal });
    const json = membersOf(await response.text()).get('job');
    return json === undefined ? null : withRecord<DescribedJob>(json);
  });
  return loaded(live, (job) => {
    if (job === null) return h(Empty, { title: 'No such job.' }, 'A topic forgets a finished job after its flotilla.job.id.window.ms.');
    const { jobId, state, dueAt, groups, record } = job;
    const facts = {
      Id: visible(jobId),
      State: stateBadge(job),
      Sent: record && time(record.timestamp),
      Due: dueAt && time(dueAt),
      Record: recordLink(topic, job),
      Value: valueColumn.cell?.(job),
    };
    return [
      h(Card, { title: 'Job', actions: jobButtons({ topic, jobId, dueAt }, state) }, h(Facts, { facts })),
      h(Table<Progress>, { label: 'groups', rows: groups, columns: progressColumns, keyOf: ({ group }) => group, isFixed: true }),
    ];
  });
}
