/** The settings of one broker, or of all: each value, where it comes from, and changing it. */
import { h } from 'preact';
import { useState } from 'preact/hooks';
import { unquoted } from '../../base/shown.ts';
import type { ConfigDescription, DescribedConfig } from '../../http/api/admin/configs.ts';
import { api, path } from '../frame/api.ts';
import { useGet } from '../frame/load.ts';
import { ActionDialog } from '../parts/action.ts';
import { openDialog } from '../parts/dialog.ts';
import { TextField } from '../parts/fields.ts';
import { Badge, Button } from '../parts/layout.ts';
import { loaded } from '../parts/states.ts';
import { type Column, Table } from '../parts/table.ts';

/** Without a broker: the cluster's. */
interface Owner {
  readonly broker?: string | undefined;
}

interface SettingProps extends Owner {
  readonly setting: DescribedConfig;
}

const urlOf = ({ broker }: Owner) => (broker === undefined ? 'api/cluster/configs' : path`api/brokers/${broker}/configs`);
const whose = ({ broker }: Owner) => (broker === undefined ? 'cluster' : `broker/${broker}`);

export function Settings({ broker }: Owner) {
  const isOwn = ({ source }: DescribedConfig) => source === (broker === undefined ? 'cluster' : 'broker');
  const button = (verb: string, dialog: typeof EditSetting, setting: DescribedConfig) =>
    h(Button, { look: 'small', label: `${verb} ${setting.key}`, onClick: () => openDialog(h(dialog, { broker, setting })) }, verb);
  const columns: Column<DescribedConfig>[] = [
    {
      title: 'Setting',
      value: ({ key }) => key,
      cell: ({ key, doc, noEffect }) => [h('div', { class: 'mono' }, key), h('small', { class: 'wide-only' }, noEffect ?? doc)],
    },
    {
      title: 'Value',
      value: ({ value }) => value,
      cell: ({ value, problem }) => [h('div', { class: 'mono value' }, value ?? '–'), problem && h('div', { class: 'toned bad' }, problem)],
    },
    {
      title: 'Source',
      value: ({ source }) => source,
      cell: (row) => h(Badge, { tone: isOwn(row) ? 'info' : 'plain' }, row.source),
      isMinor: true,
    },
    {
      title: 'Actions',
      isUntitled: true,
      cell: (row) =>
        row.dynamic
          ? [isOwn(row) && button('Reset', ResetSetting, row), ' ', button('Edit', EditSetting, row)]
          : h('small', null, 'at start'),
    },
  ];
  return loaded(useGet<ConfigDescription>(urlOf({ broker })), ({ configs }) =>
    h(Table<DescribedConfig>, { label: 'settings', rows: configs, columns, keyOf: ({ key }) => key, isPinned: isOwn }),
  );
}

function EditSetting({ setting: { key, doc, value: before = '' }, ...owner }: SettingProps) {
  const [typed, onChange] = useState(before);
  const value = unquoted(typed);
  const run = async () => {
    await api('PATCH', urlOf(owner), { body: { set: { [key]: value } } });
    return `Set ${key}=${value}.`;
  };
  const command = { words: 'config set', args: [whose(owner), `${key}=${value}`] };
  return h(
    ActionDialog,
    { title: `Set ${key}`, verb: 'Save', command, run },
    h(TextField, { label: 'Value', value: typed, onChange, hint: doc }),
  );
}

function ResetSetting({ setting: { key, value }, ...owner }: SettingProps) {
  const run = async () => {
    await api('PATCH', urlOf(owner), { body: { remove: [key] } });
    return `Reset ${key}.`;
  };
  const command = { words: 'config unset', args: [whose(owner), key] };
  const next = owner.broker === undefined ? "each broker's file" : "the cluster's setting, the broker's file";
  return h(
    ActionDialog,
    { title: `Reset ${key}`, verb: 'Reset', command, run },
    h('p', null, `The value ${value} goes. Then ${next} or the default counts.`),
  );
}
