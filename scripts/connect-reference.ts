/** Generates the tables of Connect's keys from the plugins' declarations. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { COMMON, SINK, SOURCE, STEP, TOPIC_RULE } from '../src/connect/config/common.ts';
import { BUILT_IN, type Plugin } from '../src/connect/config/plugins.ts';
import { isRequired } from '../src/connect/config/reader.ts';
import type { Setting, Settings } from '../src/connect/index.ts';
import { KAFKA_WORKER_KEYS, WORKER_KEYS } from '../src/worker/config/keys.ts';
import { prose, table } from './markdown.ts';
import { root } from './repository.ts';

const folders = readdirSync(join(root, 'connectors')).filter((name) => existsSync(join(root, 'connectors', name, 'package.json')));
const modules = await Promise.all(folders.map((name) => import(pathToFileURL(join(root, 'connectors', name, 'index.ts')).href)));
const connectors = modules.flatMap((module) => Object.values<Plugin>(module)).filter((each) => each?.kind !== undefined);

/** How many keys a link to shared keys names, if none of them is required. */
const EXAMPLE_KEYS = 3;

const code = (text: string) => `\`${text}\``;
const named = (key: string) => code(key.endsWith('.') ? `${key}*` : key);

/** Keys that have the same description in each of several connectors. */
interface SharedKeys {
  readonly title: string;
  readonly plugins: readonly Plugin[];
  readonly settings: Settings;
}

/** Prints each connector's own keys, and then once the keys that several connectors share. */
export function connectorReference(): string {
  const shared = findSharedKeys(connectors);
  const sourceAndSink = filterSettings(SOURCE, (key, setting) => hasSameKey(SINK, key, setting));
  return [
    section('Every connector', '', { ...COMMON, ...sourceAndSink }),
    section('Every source', '', omitKeys(SOURCE, [sourceAndSink])),
    section('A rule for new topics', 'These keys follow `topic.creation.ALIAS.`. Its other keys are settings of the topic.', TOPIC_RULE),
    section('Every sink', '', omitKeys(SINK, [sourceAndSink])),
    ...connectors.map((plugin) => connectorSection(plugin, shared)),
    ...shared.map(({ title, settings }) => section(title, '', settings)),
  ].join('\n');
}

/** Groups keys by the set of plugins that have them. A group of only ignored keys is left out, because a link would be longer. */
function findSharedKeys(plugins: readonly Plugin[]): SharedKeys[] {
  const groups = new Map<string, SharedKeys>();
  for (const [key, setting] of plugins.flatMap(({ config }) => Object.entries<Setting>(config))) {
    const sharers = plugins.filter(({ config }) => hasSameKey(config, key, setting));
    if (sharers.length < 2 || setting.type === 'retired') continue;
    const title = `Shared by ${new Intl.ListFormat('en-GB').format(sharers.map(({ name }) => name))}`;
    groups.set(title, { title, plugins: sharers, settings: { ...groups.get(title)?.settings, [key]: setting } });
  }
  return [...groups.values()].filter(({ settings }) => Object.values(settings).some(({ type }) => type !== 'ignored'));
}

/** Whether `settings` has this key, and the page would describe it in the same way. */
function hasSameKey(settings: Settings, key: string, setting: Setting): boolean {
  const other = settings[key];
  if (other === undefined) return false;
  if (other.type === 'ignored' || setting.type === 'ignored') return other.type === setting.type;
  return isDeepStrictEqual(formatRow(key, other), formatRow(key, setting));
}

function filterSettings(settings: Settings, isKept: (key: string, setting: Setting) => boolean): Settings {
  return Object.fromEntries(Object.entries(settings).filter(([key, setting]) => isKept(key, setting)));
}

function omitKeys(settings: Settings, others: readonly Settings[]): Settings {
  return filterSettings(settings, (key) => !others.some((other) => key in other));
}

function connectorSection(plugin: Plugin, allShared: readonly SharedKeys[]): string {
  const shared = allShared.filter(({ plugins }) => plugins.includes(plugin));
  const sharedSettings = shared.map(({ settings }) => settings);
  const links = shared.length > 0 ? `It also has these shared keys:\n\n${shared.map(formatLink).join('')}` : '';
  return section(plugin.name, introduce([plugin]), omitKeys(plugin.config, sharedSettings), links);
}

/** Names the required keys, or else the first few, so that a reader can tell whether to follow the link. */
function formatLink({ title, settings }: SharedKeys): string {
  const keys = Object.keys(filterSettings(settings, (_, { type }) => type !== 'ignored'));
  const required = Object.keys(filterSettings(settings, (_, setting) => isRequired(setting)));
  const examples = required.length > 0 ? required : keys.slice(0, EXAMPLE_KEYS);
  const names = examples.map((key) => (required.includes(key) ? `${named(key)} (**required**)` : named(key)));
  const more = keys.length > examples.length ? `, and ${keys.length - examples.length} more` : '';
  const anchor = title.toLowerCase().replaceAll(',', '').replaceAll(' ', '-');
  return `- [${title}](#${anchor}): ${names.join(', ')}${more}\n`;
}

/** The forms of a transform for keys and for values share a section. */
export function pluginReference(): string {
  const families = Map.groupBy(BUILT_IN, ({ kind, name, classes }) => `${kind} ${classes?.[0]?.replace(/\$\w+$/, '') ?? name}`);
  return [section('Every transform', 'These keys follow `transforms.ALIAS.`.', STEP), ...Array.from(families.values(), pluginSection)].join(
    '\n',
  );
}

export function workerReference(): string {
  return [section('Every worker', '', WORKER_KEYS), section("Kafka's other keys", '', KAFKA_WORKER_KEYS)].join('\n');
}

function pluginSection(family: readonly Plugin[]): string {
  const { config } = family.at(-1) as Plugin;
  return section(family.map(({ name }) => name).join(', '), introduce(family), config);
}

function introduce(family: readonly Plugin[]): string {
  const { doc } = family.at(-1) as Plugin;
  const classes = family.flatMap((plugin) => plugin.classes ?? []).map(code);
  return `${doc}${classes.length > 0 ? ` Classes: ${classes.join(', ')}.` : ''}`;
}

/** @param links Markdown that comes before the table. */
function section(title: string, text: string, settings: Settings, links = ''): string {
  const all = Object.entries(settings);
  const ignored = all.filter(([, { type }]) => type === 'ignored').map(([key]) => named(key));
  const rows = all
    .filter(([, { type }]) => type !== 'ignored' && type !== 'retired')
    .sort(([, a], [, b]) => Number(a.type === 'unsupported') - Number(b.type === 'unsupported'))
    .map(([key, setting]) => formatRow(key, setting));
  const blocks = [
    `## ${title}\n`,
    text && `${prose(text)}\n`,
    links,
    rows.length > 0 && table(['key', 'default', 'allowed', 'meaning'], rows),
    ignored.length > 0 && `These keys are accepted, and have no effect: ${ignored.join(', ')}.\n`,
  ];
  return blocks.filter(Boolean).join('\n');
}

function formatRow(key: string, setting: Setting): string[] {
  return [[key, ...(setting.aliases ?? [])].map(named).join(', '), defaultOf(setting), allowedOf(setting), setting.doc];
}

function defaultOf(setting: Setting): string {
  if (isRequired(setting)) return '**required**';
  const text = 'default' in setting ? (setting.default?.toString() ?? '') : '';
  return text === '' ? '' : code(/^\s|\s$/.test(text) ? JSON.stringify(text) : text);
}

function allowedOf(setting: Setting): string {
  if (setting.type === 'unsupported') return setting.accepts?.length ? `only ${setting.accepts.map(code).join(', ')}` : '**refused**';
  if (setting.type === 'enum') return setting.values.map(code).join(', ');
  const { min, max } = setting as { readonly min?: number; readonly max?: number };
  return `${setting.type}${min === undefined ? '' : ` from ${min}`}${max === undefined ? '' : ` to ${max}`}`;
}
