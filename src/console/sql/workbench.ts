/** The editor's tab: the editor with its buttons, the outcomes below it, and the streams, tables and topics beside it. */
import { type ComponentChildren, h } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { SqlCatalog } from '../../contracts/sql-http.ts';
import { setParameters, useAddress } from '../frame/address.ts';
import { useStore } from '../frame/store.ts';
import { count } from '../parts/format.ts';
import { Badge, Button } from '../parts/layout.ts';
import { Empty } from '../parts/states.ts';
import type { Editor } from './editor.ts';
import { OutcomeCard } from './outcome.ts';
import type { Runner } from './runner.ts';
import { firstQuery } from './script.ts';

const MAX_LISTED = 50;

/** Returns the topics whose names do not begin with an underscore, which by convention marks an internal topic. */
const userTopics = ({ topics }: SqlCatalog): string[] => topics.filter((topic) => !topic.startsWith('_'));

interface Props {
  readonly editor: Editor;
  readonly runner: Runner;
  readonly catalog: SqlCatalog | undefined;
  /** The placeholder that is shown while the catalog is loading. */
  readonly waiting: ComponentChildren;
}

const RUN_KEYS = /Mac|iPhone|iPad/.test(navigator.userAgent) ? '⌘ Enter' : 'Ctrl Enter';

const EXAMPLE = `CREATE STREAM IF NOT EXISTS example_orders (item STRING, amount INT)
  WITH (KAFKA_TOPIC = 'example_orders', PARTITIONS = 1, VALUE_FORMAT = 'JSON');
INSERT INTO example_orders (item, amount) VALUES ('tea', 3), ('coffee', 5), ('tea', 4), ('cocoa', 2);
SELECT item, SUM(amount) AS total FROM example_orders GROUP BY item;`;

export function Workbench({ editor, runner, catalog, waiting }: Props) {
  useStore(runner.version);
  const holder = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => holder.current?.append(editor.element), []);
  const topic = useAddress().query.get('topic');
  useEffect(() => {
    if (topic === null) return;
    if (/^[\w.-]+$/.test(topic)) editor.append(firstQuery(topic));
    setParameters({ topic: undefined });
  }, [topic]);
  const { outcomes, progress } = runner;
  return h(
    'div',
    { class: 'workbench' },
    h(
      'div',
      { class: 'stack' },
      h('section', { class: 'card editor-card' }, h('div', { ref: holder }), toolbar(editor, runner)),
      progress.total > 1 &&
        h('p', { class: 'muted' }, `Statement ${count(progress.begun)} of ${count(progress.total)}. The latest is first.`),
      outcomes.map((outcome) => h(OutcomeCard, { key: outcome.id, outcome })),
      outcomes.length === 0 && catalog && firstSteps(editor, catalog),
    ),
    catalog ? h(Sources, { catalog, onPick: (name) => editor.append(firstQuery(name)) }) : waiting,
  );
}

function toolbar(editor: Editor, runner: Runner) {
  const settings = [...runner.settings].map(([name, value]) => `${name} = ${value}`);
  const variables = [...runner.variables.keys()].map((name) => `\${${name}}`);
  return h(
    'div',
    { class: 'row tools' },
    h(Button, { look: 'primary', onClick: () => editor.runSelected() }, 'Run'),
    h(Button, { onClick: () => editor.runAll() }, 'Run all'),
    h(Button, { disabled: !runner.isRunning, onClick: () => runner.stop() }, 'Stop'),
    [...settings, ...variables].map((text) => h(Badge, null, text)),
    h('small', { class: 'total wide-only' }, h('kbd', null, RUN_KEYS), ' runs the statement at the cursor'),
  );
}

function firstSteps(editor: Editor, catalog: SqlCatalog) {
  const declared = new Set(catalog.sources.map(({ topic }) => topic));
  const names = [...catalog.sources.map(({ name }) => name), ...userTopics(catalog).filter((topic) => !declared.has(topic))].slice(0, 3);
  const button = (text: string, sql: string) => h(Button, { onClick: () => void editor.run(editor.append(sql)) }, text);
  const buttons = names.map((name) => button(`Show ${name}`, firstQuery(name)));
  return h(
    'div',
    { class: 'card first-steps' },
    h(
      Empty,
      { title: 'Run a query to see rows.' },
      h('p', null, 'You can query any topic as it is. Add ', h('code', null, 'EMIT CHANGES'), ' to see rows as they come.'),
      h('div', { class: 'row' }, buttons, button('Create an example stream', EXAMPLE)),
    ),
  );
}

/** The list of streams, tables and topics beside the editor. */
function Sources({ catalog, onPick }: { readonly catalog: SqlCatalog; readonly onPick: (name: string) => void }) {
  const [search, setSearch] = useState('');
  const wanted = search.trim().toLowerCase();
  const declared = (kind: string) => catalog.sources.filter(({ type }) => type === kind).map(({ name }) => name);
  const list = (title: string, all: readonly string[]) => {
    const names = all.filter((name) => name.toLowerCase().includes(wanted));
    const items = names
      .slice(0, MAX_LISTED)
      .map((name) => h('li', { key: name }, h(Button, { look: 'quiet', label: `Query ${name}`, onClick: () => onPick(name) }, name)));
    return h(
      'div',
      null,
      h('h2', null, title, h('span', null, count(names.length))),
      items.length > 0 && h('ul', { 'aria-label': title }, items),
      names.length > MAX_LISTED && h('small', null, `Search to see the other ${count(names.length - MAX_LISTED)}.`),
    );
  };
  const onInput = (event: Event) => setSearch((event.currentTarget as HTMLInputElement).value);
  return h(
    'aside',
    { class: 'card stack sources', 'aria-label': 'Streams, tables and topics' },
    h('input', { type: 'search', 'aria-label': 'Search streams, tables and topics', placeholder: 'Search  ( / )', value: search, onInput }),
    list('Streams', declared('STREAM')),
    list('Tables', declared('TABLE')),
    list('Topics', wanted === '' ? userTopics(catalog) : catalog.topics),
  );
}
