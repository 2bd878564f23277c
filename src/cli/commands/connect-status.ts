/** `flotilla connect list` and `status`. */

import { printable } from '../../base/format-value.ts';
import { type ApiOptions, ConnectApi } from '../connectors/api.ts';
import {
  type ConnectorStatus,
  type Counts,
  isUnfinished,
  jobsOf,
  type ShownState,
  snapshotLine,
  snapshotsOf,
  staleLines,
  summaryOf,
  troubleLines,
} from '../connectors/status.ts';
import { coloursOf } from '../output/colours.ts';
import { integerText, shortDuration } from '../output/format.ts';
import { table } from '../output/table.ts';
import type { Session } from '../session.ts';

const COUNTS = ['RECORDS/S', 'LAG', 'SKIPPED', 'DEAD LETTERS'];
const NONE = 'There are no connectors. Create one with `flotilla connect create FILE`.';

export async function listConnectors(session: Session, options: ApiOptions): Promise<void> {
  const all = (await (await ConnectApi.of(session, options)).statuses()).map(summaryOf);
  if (session.json) return session.out.json(all);
  if (all.length === 0) return session.note(NONE);
  const rows = all.map((each) => [
    printable(each.name),
    printable(each.type),
    { painted: colourState(each.state, session.colour) },
    `${each.tasks.filter(({ state }) => state === 'running').length}/${each.tasks.length}`,
    printable([...new Set(each.tasks.flatMap(({ worker }) => worker ?? []))].sort().join(',')) || '-',
    ...cellsOf(each),
  ]);
  await session.out.line(table(['NAME', 'TYPE', 'STATE', 'TASKS', 'WORKERS', ...COUNTS], rows, session.colour));
  if (all.some(({ state }) => state === 'failed' || state === 'waiting'))
    session.note('`flotilla connect status NAME` shows why a connector has failed, or what it waits for.');
  const warned = all.filter(({ connector, tasks }) => [connector, ...tasks].some(({ warnings }) => warnings.length > 0));
  if (warned.length > 0)
    session.note(`\`flotilla connect status\` shows warnings for ${warned.map(({ name }) => printable(name)).join(', ')}.`);
}

export async function showStatus(session: Session, name: string | undefined, options: ApiOptions): Promise<void> {
  const api = await ConnectApi.of(session, options);
  const all = name === undefined ? await api.statuses() : [await api.status(name)];
  if (session.json) return session.out.json(name === undefined ? all.map(summaryOf) : all.map(summaryOf)[0]);
  if (all.length === 0) return session.note(NONE);
  await session.out.line(all.map((status) => screenOf(status, session.colour)).join('\n\n'));
}

function screenOf(status: ConnectorStatus, colour: boolean): string {
  const { name, type, state, tasks } = summaryOf(status);
  const rows = tasks.map((task) => [
    task.id,
    { painted: colourState(task.state, colour) },
    printable(task.worker ?? '-'),
    numberCell(task.records),
    ...cellsOf(task),
  ]);
  return [
    `${printable(`${name} (${type})`)}: ${colourState(state, colour)}`,
    ...(rows.length === 0 ? [] : [table(['TASK', 'STATE', 'WORKER', 'RECORDS', ...COUNTS], rows, colour)]),
    ...snapshotsOf(status).filter(isUnfinished).map(snapshotLine),
    ...staleLines(status),
    ...troubleLines(name, jobsOf(status)),
  ].join('\n');
}

/** Formats the counts as table cells. A sink's lag is in records, and a source's in time. */
function cellsOf({ recordsPerSecond, lag, lagMs, skipped, deadLetters }: Counts): string[] {
  return [
    numberCell(recordsPerSecond),
    lagMs === null ? numberCell(lag) : shortDuration(lagMs),
    numberCell(skipped),
    numberCell(deadLetters),
  ];
}

function numberCell(value: number | null): string {
  return value === null ? '-' : integerText(value);
}

function colourState(state: ShownState, colour: boolean): string {
  const { red, yellow } = coloursOf(colour);
  return state === 'running' ? state : state === 'failed' ? red(state) : yellow(state);
}
