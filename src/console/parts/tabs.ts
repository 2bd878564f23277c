/** Tabs are links: the parameter `tab` names the one that is shown, and the first is the default. */
import { type ComponentChildren, Fragment, h } from 'preact';
import { href, useAddress } from '../frame/address.ts';
import { type Guarded, usePermitted } from '../frame/rights.ts';
import { Spinner } from './states.ts';

export interface Tab extends Guarded {
  readonly id: string;
  readonly label: string;
  /** Called only for the visible tab. It must not call hooks, so return a component instead. */
  readonly draw: () => ComponentChildren;
}

/** It leaves out the tabs that the user may not use, unless the URL names one. That tab then says which right is missing. */
export function Tabs({ tabs: all }: { readonly tabs: readonly Tab[] }) {
  const { path, query } = useAddress();
  const permitted = usePermitted(all);
  if (permitted === undefined) return h(Spinner, null);
  const shown = all.find(({ id }) => id === query.get('tab')) ?? permitted[0] ?? all[0];
  const tabs = all.filter((tab) => tab === shown || permitted.includes(tab));
  const links = tabs.map(({ id, label }) =>
    h(
      'a',
      { href: href(path, { tab: id === permitted[0]?.id ? undefined : id }), 'aria-current': id === shown?.id ? 'page' : undefined },
      label,
    ),
  );
  return h(Fragment, null, h('nav', { class: 'tabs', 'aria-label': 'Tabs' }, links), h(Fragment, { key: shown?.id }, shown?.draw()));
}
