/**
 * The page for one connector: its failures and warnings, its rate and lag over time, and its tasks, configuration, offsets and dead
 * letters.
 */
import { h } from 'preact';
import { useState } from 'preact/hooks';
import { resyncLine, type StaleTable } from '../../contracts/connect-stale.ts';
import { type ConnectorStatus, countsOf, type JobStatus, jobsOf, stateOf, warningsOf, worstState } from '../../contracts/connect-status.ts';
import { href } from '../frame/address.ts';
import { api, path } from '../frame/api.ts';
import { useGet } from '../frame/load.ts';
import { usePolled } from '../frame/poll.ts';
import { ActionDialog } from '../parts/action.ts';
import { Chart, column } from '../parts/chart.ts';
import { openDialog } from '../parts/dialog.ts';
import { sentence } from '../parts/finding.ts';
import { compact, count, duration, plural, rate } from '../parts/format.ts';
import { Badge, Button, Card, Page, Stats } from '../parts/layout.ts';
import { Empty, loaded, Notice } from '../parts/states.ts';
import { type Column, Table } from '../parts/table.ts';
import { Tabs } from '../parts/tabs.ts';
import { Code, visible } from '../records/code.ts';
import { Records } from '../records/records.ts';
import { Actions, Restart } from './actions.ts';
import { type ConnectorInfo, getPassively, lacksWorker, useConnectorRight } from './calls.ts';
import { type ConfigChanges, textOf } from './config.ts';
import { ConnectorForm, type EditedConnector } from './form.ts';
import { Offsets } from './offsets.ts';
import { PARENT } from './plugins.ts';
import { countColumns, lagText, NoWorker, stateBadge } from './status.ts';

/** The result of the latest poll of a connector, with the history for its charts. */
interface Sample {
  readonly status: ConnectorStatus;
  readonly info: ConnectorInfo;
  /** One row for each poll since the page was opened: the time, the records per second and the lag. */
  readonly history: readonly (readonly (number | null)[])[];
}

const MAX_HISTORY = 450;
const MAX_TROUBLES = 5;

async function sample(name: string, signal: AbortSignal, last: Sample | undefined): Promise<Sample> {
  const [status, info] = await Promise.all([
    getPassively<ConnectorStatus>(path`connectors/${name}/status`, signal),
    getPassively<ConnectorInfo>(path`connectors/${name}`, signal),
  ]);
  const { recordsPerSecond, lag, lagMs } = countsOf(status.tasks);
  return { status, info, history: [...(last?.history ?? []).slice(-MAX_HISTORY), [Date.now(), recordsPerSecond, lag ?? lagMs]] };
}

export function ConnectorPage({ name }: { readonly name: string }) {
  const live = usePolled<Sample>((signal, last) => sample(name, signal, last));
  const mayAlter = useConnectorRight('alter', name);
  const [changes, setChanges] = useState<ConfigChanges>({});
  const status = live.error === undefined ? live.data?.status : undefined;
  const owner = live.data?.info.owner.replace(/^User:/, '');
  const runsAs = owner !== 'ANONYMOUS' && h('span', { class: 'muted anywhere' }, `runs as ${owner}`);
  const badges = status && [stateBadge(worstState(jobsOf(status))), h(Badge, null, status.type), runsAs];
  const isBare = lacksWorker(live.error) && live.data === undefined;
  return h(
    Page,
    { title: name, parent: PARENT, badges, actions: status && h(Actions, { status, mayAlter }) },
    isBare ? h(NoWorker, null) : loaded(live, (data) => details(data, mayAlter, { name, changes, setChanges })),
  );
}

function details(data: Sample, mayAlter: boolean, edited: EditedConnector) {
  const { status, info } = data;
  const { type, tasks } = status;
  const counts = countsOf(tasks);
  const stats = {
    Rate: rate(counts.recordsPerSecond),
    Lag: lagText(counts),
    Records: count(counts.records),
    Skipped: count(counts.skipped),
    'Dead letters': type === 'sink' ? count(counts.deadLetters) : undefined,
  };
  const json = () => h(Code, { text: JSON.stringify(info.config, null, 2), label: 'Configuration', isJson: true });
  const form = () => h(ConnectorForm, { key: JSON.stringify(info.config), initial: info.config, edited });
  const unsaved = Object.keys(edited.changes).length > 0 ? h(Badge, { tone: 'warn' }, 'unsaved') : undefined;
  const tabs = [
    { id: 'tasks', label: 'Tasks', draw: () => [charts(data), taskTable(status, mayAlter)] },
    { id: 'configuration', label: 'Configuration', badge: unsaved, draw: mayAlter ? form : json },
    { id: 'offsets', label: 'Offsets', draw: () => h(Offsets, { status, mayAlter }) },
    ...(type === 'sink' ? [{ id: 'dead-letters', label: 'Dead letters', draw: () => deadLetters(info) }] : []),
  ];
  return [troubles(status), staleTables(status, mayAlter), h(Stats, { stats }), h(Tabs, { tabs })];
}

/** Draws notices for failed and waiting tasks. Tasks with the same text share one notice. */
function troubles(status: ConnectorStatus) {
  const affected = jobsOf(status).filter((job) => stateOf(job) === 'failed' || stateOf(job) === 'waiting');
  const groups = Map.groupBy(affected, (job) => `${job.id === undefined} ${job.state} ${job.trace}`);
  const notices = [...groups].slice(0, MAX_TROUBLES).map(([key, same]) => {
    const { id, state, trace = '', waiting = '' } = same[0] as JobStatus;
    const isOne = same.length === 1;
    const who = id === undefined ? 'The connector' : `Task${isOne ? '' : 's'} ${same.map((job) => job.id).join(', ')}`;
    if (state !== 'FAILED')
      return h(
        Notice,
        { key, tone: 'warn' },
        h('strong', null, `${who} ${isOne ? 'waits, and keeps' : 'wait, and keep'} trying.`),
        visible(waiting),
      );
    const title = h('strong', null, `${who} ${isOne ? 'has' : 'have'} failed. Fix the cause, then restart.`);
    return h(Notice, { key, tone: 'bad' }, title, h(Code, { text: trace, label: `Trace: ${who}` }));
  });
  const more =
    groups.size > MAX_TROUBLES && h(Notice, null, sentence('Other tasks have other reasons. `flotilla connect status` shows all'));
  const warnings = warningsOf(jobsOf(status)).map((warning) => h(Notice, { key: warning, tone: 'warn' }, visible(warning)));
  return [notices, more, warnings];
}

function charts({ history, status: { type } }: Sample) {
  const hasLag = history.some(([, , lag]) => lag !== null);
  const [label, format] = type === 'sink' ? ['Records waiting', compact] : ['Time behind', duration];
  return h(
    'div',
    { class: 'columns' },
    h(Card, null, h(Chart, { label: 'Records per second', series: [column('Rate', history, 1)], format: rate })),
    hasLag && h(Card, null, h(Chart, { label, series: [column('Lag', history, 2)], format })),
  );
}

function taskTable({ name, tasks, connector }: ConnectorStatus, mayAlter: boolean) {
  const restart = ({ id = 0 }: JobStatus) =>
    h(Button, { look: 'small', label: `Restart task ${id}`, onClick: () => openDialog(h(Restart, { name, task: id })) }, 'Restart');
  const columns: Column<JobStatus>[] = [
    { title: 'Task', value: ({ id }) => id },
    { title: 'State', value: stateOf, cell: (task) => stateBadge(stateOf(task)) },
    // Show no worker for an unassigned task, although the API then names the worker that answered.
    { title: 'Worker', value: ({ state, worker_id }) => (state === 'UNASSIGNED' ? undefined : worker_id), isMinor: true },
    { title: 'Records', value: ({ records }) => records, isNumber: true, isMinor: true },
    ...countColumns<JobStatus>((task) => [task]),
    ...(mayAlter ? [{ title: 'Actions', cell: restart, isUntitled: true }] : []),
  ];
  const why = connector.state === 'STOPPED' ? 'A stopped connector has none.' : 'They appear once the connector has divided its work.';
  const empty = h(Empty, { title: 'No tasks.' }, why);
  return h(Table<JobStatus>, { label: 'tasks', rows: tasks, columns, keyOf: ({ id }) => id ?? 0, hasSearch: false, empty });
}

function deadLetters({ config }: ConnectorInfo) {
  const topic = textOf(config, 'errors.deadletterqueue.topic.name').trim();
  if (topic !== '') return h(DeadLetters, { key: topic, topic });
  const advice = sentence('To keep bad records, set `errors.tolerance` to `all`, and name a topic in `errors.deadletterqueue.topic.name`');
  return h('div', { class: 'card' }, h(Empty, { title: 'This sink keeps no dead letters.' }, advice));
}

function DeadLetters({ topic }: { readonly topic: string }) {
  return loaded(useGet<{ partitions: readonly unknown[] }>(path`api/topics/${topic}`), ({ partitions }) => [
    h(
      'p',
      { class: 'muted' },
      'The records of ',
      h('a', { href: href(['topics', topic]) }, topic),
      ', each with the reason why it failed.',
    ),
    h(Records, { topic, partitions: partitions.length }),
  ]);
}

/** A source's stale tables on its page, with the progress of their resync. */
function staleTables({ name, stale, tasks }: ConnectorStatus, mayAlter: boolean) {
  if (stale === undefined || stale.count === 0) return undefined;
  const running = tasks[0]?.resync;
  const title = h('strong', null, `The copies of ${plural(stale.count, 'table')} may differ from the source.`);
  const resync = (table: StaleTable) =>
    h(Button, { look: 'small', label: `Resync ${table.table}`, onClick: () => openDialog(h(Resync, { name, ...table })) }, 'Resync');
  const columns: Column<StaleTable>[] = [
    { title: 'Table', value: ({ table }) => table, cell: ({ table }) => visible(table) },
    { title: 'State', value: ({ table, state }) => (table === running?.table ? 'running' : state) },
    { title: 'Reason', value: ({ reason, failure }) => (failure === undefined ? reason : `${reason} ${failure}`) },
    ...(mayAlter ? [{ title: 'Actions', cell: resync, isUntitled: true }] : []),
  ];
  return [
    h(Notice, { tone: 'warn' }, title, running && visible(resyncLine(running))),
    h(Table<StaleTable>, { label: 'stale tables', rows: stale.tables, columns, keyOf: ({ table }) => table, hasSearch: false }),
  ];
}

function Resync({ name, table, dropped }: { readonly name: string } & StaleTable) {
  const run = async () => {
    await api('POST', path`connectors/${name}/resync`, { body: { tables: [table] } });
    return `Asked for a resync of ${table}.`;
  };
  const effect = dropped
    ? 'The table was dropped, so all its rows are deleted from its topic and its copies.'
    : 'The table is read again, and rows that it no longer has are deleted from its topic and its copies. Changes continue meanwhile.';
  const command = { words: 'connect resync', args: [name, table] };
  return h(ActionDialog, { title: `Resync ${table}`, verb: 'Resync', command, run }, h('p', null, effect));
}
