/** The settings of a topic: each value, where it comes from, and changing it. */
import { type ComponentType, h } from 'preact';
import { useState } from 'preact/hooks';
import { unquoted } from '../../base/shown.ts';
import type { ConfigDescription, DescribedConfig } from '../../http/api/admin/configs.ts';
import { api, path } from '../frame/api.ts';
import { useGet } from '../frame/load.ts';
import { ActionDialog } from '../parts/action.ts';
import { openDialog } from '../parts/dialog.ts';
import { SelectField, TextField } from '../parts/fields.ts';
import { bytes, duration } from '../parts/format.ts';
import { Badge, Button } from '../parts/layout.ts';
import { loaded } from '../parts/states.ts';
import { type Column, Table } from '../parts/table.ts';

interface SettingProps {
  readonly topic: string;
  readonly setting: DescribedConfig;
}

const choices: Readonly<Record<string, readonly string[]>> = {
  'flotilla.schema.validation': ['off', 'id', 'payload'],
  'cleanup.policy': ['delete', 'compact', 'compact,delete'],
  'message.timestamp.type': ['CreateTime', 'LogAppendTime'],
};

/** `7 d` for 604800000 milliseconds. */
function inUnits({ key, value = '' }: DescribedConfig): string | undefined {
  const format = key.endsWith('.ms') ? duration : key.endsWith('.bytes') ? bytes : undefined;
  return /^\d{4,15}$/.test(value) ? format?.(Number(value)) : undefined;
}

function columnsOf(topic: string): Column<DescribedConfig>[] {
  const button = (verb: string, dialog: ComponentType<SettingProps>, setting: DescribedConfig) =>
    h(Button, { look: 'small', label: `${verb} ${setting.key}`, onClick: () => openDialog(h(dialog, { topic, setting })) }, verb);
  return [
    {
      title: 'Setting',
      value: ({ key }) => key,
      cell: ({ key, doc, noEffect }) => [h('div', { class: 'mono' }, key), h('small', { class: 'wide-only' }, noEffect ?? doc)],
    },
    {
      title: 'Value',
      value: ({ value }) => value,
      cell: (setting) => [
        h('span', { class: 'mono' }, setting.value ?? '–'),
        h('small', { class: 'nowrap' }, ' ', inUnits(setting)),
        setting.problem && h('div', { class: 'toned bad' }, setting.problem),
      ],
    },
    {
      title: 'Source',
      value: ({ source }) => source,
      cell: ({ source, sourceKey }) => [
        h(Badge, { tone: source === 'topic' ? 'info' : 'plain' }, source),
        source !== 'topic' && source !== 'default' && h('div', null, h('small', null, sourceKey)),
      ],
      isMinor: true,
    },
    {
      title: 'Actions',
      isUntitled: true,
      cell: (setting) => [setting.source === 'topic' && button('Reset', ResetSetting, setting), ' ', button('Edit', EditSetting, setting)],
    },
  ];
}

export function TopicSettings({ topic }: Pick<SettingProps, 'topic'>) {
  return loaded(useGet<ConfigDescription>(path`api/topics/${topic}/configs`), ({ configs }) =>
    h(Table<DescribedConfig>, {
      label: 'settings',
      rows: configs,
      columns: columnsOf(topic),
      keyOf: ({ key }) => key,
      isPinned: ({ source }) => source === 'topic',
    }),
  );
}

function EditSetting({ topic, setting }: SettingProps) {
  const { key, doc } = setting;
  const [typed, onChange] = useState(setting.value ?? '');
  const value = unquoted(typed);
  const run = async () => {
    await api('PATCH', path`api/topics/${topic}/configs`, { body: { set: { [key]: value } } });
    return `${topic} has ${key}=${value}.`;
  };
  const options = choices[key];
  const units = key.endsWith('.ms') ? ' Units work: 30s, 12h, 7d.' : key.endsWith('.bytes') ? ' Units work: 64MiB, 10GiB.' : '';
  const field = { label: 'Value', value: typed, onChange, hint: doc + units };
  return h(
    ActionDialog,
    { title: `Set ${key}`, verb: 'Save', command: { words: 'topic alter', args: [topic], options: { config: `${key}=${value}` } }, run },
    options?.includes(typed) ? h(SelectField, { ...field, options }) : h(TextField, field),
  );
}

function ResetSetting({ topic, setting: { key, value } }: SettingProps) {
  const run = async () => {
    await api('PATCH', path`api/topics/${topic}/configs`, { body: { remove: [key] } });
    return `${topic} takes ${key} from the brokers.`;
  };
  return h(
    ActionDialog,
    { title: `Reset ${key}`, verb: 'Reset', command: { words: 'topic alter', args: [topic], options: { 'delete-config': key } }, run },
    h('p', null, `${topic} drops its own value, ${value}, and takes that of the brokers.`),
  );
}
