/** The catalogue of the plugins from which a connector can be made. */
import { h } from 'preact';
import { href, useParameter } from '../frame/address.ts';
import { Choice, SearchField } from '../parts/fields.ts';
import { sentence } from '../parts/finding.ts';
import { Badge, Card, Page } from '../parts/layout.ts';
import { matcherOf } from '../parts/matcher.ts';
import { Empty, loaded } from '../parts/states.ts';
import { lacksWorker, type Plugin, usePlugins } from './calls.ts';
import { CATEGORIES, categoryOf } from './categories.ts';
import { NoWorker } from './status.ts';

export const PARENT = { label: 'Connectors', href: '#/connectors' };

export function PluginsPage() {
  const loading = usePlugins();
  const content = lacksWorker(loading.error) ? h(NoWorker, null) : loaded(loading, (plugins) => h(Catalogue, { plugins }));
  return h(Page, { title: 'New connector', parent: PARENT }, content);
}

function Catalogue({ plugins }: { readonly plugins: readonly Plugin[] }) {
  const [search, setSearch] = useParameter('q');
  const [direction, setDirection] = useParameter('type');
  const matches = matcherOf(search);
  const found = plugins
    .filter(({ type }) => (type === 'source' || type === 'sink') && (direction === '' || direction === type))
    .filter(({ name, names, type, documentation }) => matches(...names, type, documentation, categoryOf(name)))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const groups = Map.groupBy(found, ({ name }) => categoryOf(name));
  const card = (title: string) => h(Card, { key: title, title }, h('ul', { class: 'plugins' }, groups.get(title)?.map(item)));
  return [
    h(
      'div',
      { class: 'row tools bare' },
      h(SearchField, { label: 'Search plugins', value: search, onChange: setSearch }),
      h(Choice, { label: 'Type', value: direction, onChange: setDirection, options: { '': 'All', source: 'Sources', sink: 'Sinks' } }),
      h('span', { class: 'muted' }, 'Sources write to topics. Sinks read topics.'),
    ),
    CATEGORIES.filter((title) => groups.has(title)).map(card),
    found.length === 0 && h(Card, null, h(Empty, { title: 'No plugins match the search.' })),
  ];
}

function item({ name, type, documentation }: Plugin) {
  const link = h('a', { href: href(['connectors', 'new', name]) }, name);
  const badge = h(Badge, { tone: type === 'source' ? 'info' : 'plain' }, type);
  return h('li', { key: name }, h('div', { class: 'row' }, link, badge), h('p', { class: 'muted' }, sentence(documentation)));
}
