/** The plugins from which a connector can be made. */
import { h } from 'preact';
import { href } from '../frame/address.ts';
import { sentence } from '../parts/finding.ts';
import { Card, Page } from '../parts/layout.ts';
import { loaded } from '../parts/states.ts';
import { lacksWorker, type Plugin, usePlugins } from './calls.ts';
import { NoWorker } from './status.ts';

export const PARENT = { label: 'Connectors', href: '#/connectors' };

export function PluginsPage() {
  const plugins = usePlugins();
  const item = ({ name, documentation }: Plugin) =>
    h('li', { key: name }, h('a', { href: href(['connectors', 'new', name]) }, name), h('p', { class: 'muted' }, sentence(documentation)));
  const cards = (all: readonly Plugin[]) => {
    const card = (kind: Plugin['type'], title: string) =>
      h(Card, { title }, h('ul', { class: 'plugins' }, all.filter(({ type }) => type === kind).map(item)));
    return h('div', { class: 'columns' }, card('source', 'Sources write to topics'), card('sink', 'Sinks read topics'));
  };
  return h(Page, { title: 'New connector', parent: PARENT }, lacksWorker(plugins.error) ? h(NoWorker, null) : loaded(plugins, cards));
}
