/** The page for a new connector of one plugin. */
import { h } from 'preact';
import { Badge, Page } from '../parts/layout.ts';
import { ConnectorForm } from './form.ts';
import { PARENT } from './plugins.ts';

export function NewConnectorPage({ plugin }: { readonly plugin: string }) {
  const form = h(ConnectorForm, { initial: { 'connector.class': plugin } });
  return h(Page, { title: 'New connector', parent: PARENT, badges: h(Badge, { tone: 'info' }, plugin) }, form);
}
