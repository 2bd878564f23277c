/** Draws the result of one statement: rows as a table or a chart, another answer, or an error. */
import { h } from 'preact';
import { useState } from 'preact/hooks';
import { indented } from '../../base/json/text.ts';
import { session } from '../frame/session.ts';
import { ActionDialog } from '../parts/action.ts';
import { closeDialog, Dialog, openDialog } from '../parts/dialog.ts';
import { download } from '../parts/download.ts';
import { Choice } from '../parts/fields.ts';
import { sentence } from '../parts/finding.ts';
import { count, duration, plural } from '../parts/format.ts';
import { Badge, Button } from '../parts/layout.ts';
import { Empty, Failure, Notice } from '../parts/states.ts';
import { type Column, Table } from '../parts/table.ts';
import { Code, coloured, visible } from '../records/code.ts';
import { answerOf } from './answers.ts';
import { csvOf, jsonLinesOf } from './files.ts';
import { ResultChart } from './result-chart.ts';
import { isNumeric, type ResultColumn, type Row, type Rows, textOf } from './rows.ts';
import type { Outcome } from './runner.ts';

const HINTS: Readonly<Record<string, string>> = {
  csv: 'For spreadsheets. A text that could be taken for a formula gets an apostrophe. Numbers keep all their digits.',
  jsonl: 'One object per line, with the exact values.',
};

const TONES = { running: 'info', done: 'good', stopped: 'plain', failed: 'bad' } as const;
const MAX_CELL_CHARS = 200;

export function OutcomeCard({ outcome }: { readonly outcome: Outcome }) {
  const { title, state, elapsedMs, rows, summary, warnings, entities, error } = outcome;
  const [view, setView] = useState('table');
  const hasRows = rows !== undefined && rows.shown.length > 0;
  const figures = [rows && sizeOf(rows), elapsedMs !== undefined && duration(Math.max(1, elapsedMs))].filter(Boolean).join(' · ');
  return h(
    'section',
    { class: 'card stack outcome' },
    h(
      'div',
      { class: 'row' },
      h('span', { role: 'status' }, h(Badge, { tone: TONES[state] }, state)),
      h('h2', { class: 'mono', title }, visible(title)),
      h('span', { class: 'muted figures' }, figures),
      rows && h(Choice, { label: 'Show as', value: view, onChange: setView, options: { table: 'Table', chart: 'Chart' } }),
      hasRows && session().hasDownloads && h(Button, { onClick: () => openDialog(h(DownloadRows, { outcome, rows })) }, 'Download'),
    ),
    error && h(Failure, { error }),
    state === 'stopped' &&
      rows === undefined &&
      h(Notice, null, 'The page no longer waits for the statement. A change may still take effect.'),
    warnings?.map(({ message }) => h(Notice, { tone: 'warn' }, visible(message))),
    summary &&
      summary.failedRows > 0 &&
      h(Notice, { tone: 'warn' }, h('strong', null, `${plural(summary.failedRows, 'row')} failed.`), visible(summary.firstFailure ?? '')),
    rows?.kind === 'pull' &&
      rows.isCut &&
      h(Notice, { tone: 'warn' }, 'The query has more rows than the page keeps. Narrow it with WHERE.'),
    entities?.map(answerOf),
    hasRows && (view === 'chart' ? h(ResultChart, { rows }) : tableOf(rows)),
    rows && !hasRows && !error && h(Empty, { title: state === 'running' ? 'Waiting for rows…' : 'No rows.' }),
  );
}

function sizeOf({ kind, shown, received, isCut }: Rows): string {
  const size = plural(shown.length, 'row');
  if (kind === 'table') return `${isCut ? 'the newest ' : ''}${size} from ${plural(received, 'change')}`;
  if (!isCut) return size;
  return kind === 'pull' ? `the first ${size}` : `the newest ${count(shown.length)} of ${plural(received, 'row')}`;
}

function tableOf({ columns, shown }: Rows) {
  const drawn = columns.map(
    (column, at): Column<Row> => ({
      title: column.name,
      note: column.type.replace(/<.*/s, '') + (column.isKey ? ' · key' : ''),
      cell: (row) => cellOf(row.cell(at), column),
      isNumber: isNumeric(column),
    }),
  );
  return h(Table<Row>, { label: 'rows', rows: shown, columns: drawn, keyOf: ({ id }) => id, isFixed: true, hasSearch: false });
}

function cellOf(cell: string, { name }: ResultColumn) {
  if (cell === 'null') return h('span', { class: 'null' }, 'NULL');
  const text = textOf(cell);
  const isJson = /^[[{]/.test(cell);
  const start = (isJson ? coloured : visible)(text.slice(0, MAX_CELL_CHARS));
  if (text.length <= MAX_CELL_CHARS) return start;
  const onClick = () => {
    const whole = h(Code, { text: isJson ? indented(text) : text, label: 'The whole value', isJson });
    openDialog(
      h(Dialog, { title: name, isWide: true }, whole, h('div', { class: 'row end' }, h(Button, { onClick: closeDialog }, 'Close'))),
    );
  };
  return [start, ' ', h(Button, { look: 'small', label: `Show all of ${name}`, onClick }, '…')];
}

/** Says why the file lacks rows of the result, if it does. */
function gapOf({ state }: Outcome, { kind, isCut, shown }: Rows): string | undefined {
  const kept = `the ${kind === 'pull' ? 'first' : 'newest'} ${plural(shown.length, 'row')}`;
  if (isCut) return `The file has only ${kept}. To get all, run the query with \`flotilla sql --format csv\``;
  return state === 'done' ? undefined : 'The query has not reached its end, so the file has only the rows so far';
}

/** Saving the rows that the page has kept. */
function DownloadRows({ outcome, rows }: { readonly outcome: Outcome; readonly rows: Rows }) {
  const [format, setFormat] = useState('csv');
  const gap = gapOf(outcome, rows);
  const run = async () => {
    // Check for missing rows again, because the query may have continued since the dialog was drawn.
    const name = `${gapOf(outcome, rows) === undefined ? 'result' : 'result-partial'}.${format}`;
    download(name, new Blob([format === 'csv' ? csvOf(rows) : jsonLinesOf(rows)]));
    return `Saved ${plural(rows.shown.length, 'row')} as ${name}.`;
  };
  return h(
    ActionDialog,
    { title: 'Download the result', verb: 'Download', command: undefined, run },
    h(Choice, { label: 'Format', value: format, onChange: setFormat, options: { csv: 'CSV', jsonl: 'JSON' } }),
    h('small', null, HINTS[format]),
    gap && h(Notice, { tone: 'warn' }, sentence(gap)),
  );
}
