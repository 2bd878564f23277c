/**
 * Where the settings of a broker stand, each source over the one before: defaults, a file, the environment (`broker.rack` is FLOTILLA_BROKER_RACK), and
 * `--set key=value`. Settings are text. What can't be taken is found here as a whole, so that nobody needs a round for each.
 */
import { FlotillaError } from '../../base/errors.ts';
import { nearest } from '../../base/nearest.ts';
import { HIDDEN, Secret } from '../../base/secret.ts';
import { unquoted } from '../../base/shown.ts';
import { kafkaKeyOf } from './kafka.ts';
import { brokerKeys, topicKeys } from './keys.ts';
import { loopbackWarning } from './listeners.ts';
import { probableName, unknownBrokerKey } from './names.ts';
import { isSecurityKey, listenerSetting } from './security-keys.ts';
import type { ConfigKey } from './value.ts';

export type ConfigSource = 'default' | 'file' | 'environment' | 'command line' | 'cluster' | 'broker';

export interface EffectiveSetting {
  readonly key: string;
  /** As it was written, or `[hidden]` for a secret. Undefined: absent. */
  readonly value: string | undefined;
  /** What a hidden value is. */
  readonly secret?: Secret;
  readonly source: ConfigSource;
  readonly dynamic: boolean;
  readonly doc: string;
}

export interface ConfigSources {
  /** The parsed file: dotted keys, nested objects, or both. */
  readonly file?: unknown;
  /** The process's environment variables. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** `key=value`, as given to --set. */
  readonly set?: readonly string[];
  /** What was noticed while they were read. */
  readonly warnings?: readonly ConfigWarning[];
}

/** Something that a person should know of a configuration that is taken all the same. */
export interface ConfigWarning {
  /** What the log calls it. */
  readonly event: string;
  readonly reason: string;
}

export interface ReadSettings {
  /** Every setting with its value and where that comes from, in the table's order. Those of single listeners follow. */
  readonly settings: readonly EffectiveSetting[];
  /** Why no broker starts with them. */
  readonly problems: readonly string[];
  readonly warnings: readonly ConfigWarning[];
}

/** Values by key, and where they come from. */
export type ConfigLayer = readonly [ConfigSource, ReadonlyMap<string, string>];

/** Errors: INVALID_CONFIG for what has no keys or no values. */
export function readSettings(sources: ConfigSources): ReadSettings {
  const environment = readEnvironment(sources.environment ?? {});
  const layers: readonly ConfigLayer[] = [
    ['command line', withSynonym(readAssignments(sources.set ?? []))],
    ['environment', environment.found],
    ['file', withSynonym(flatten(sources.file))],
  ];
  const textOf = (key: string) => layers.find(([, given]) => given.has(key))?.[1].get(key);
  const givenKeys = new Set(layers.flatMap(([, given]) => [...given.keys()]));
  const ofListeners = [...givenKeys].flatMap((key) => (listenerSetting(key) === undefined ? [] : (rowOf(key) ?? [])));
  const settings = [
    ...brokerKeys.map((row) => settingOf(row, layers)),
    ...ofListeners.map((row) => settingOf(row, layers)).filter(({ value }) => value !== undefined),
  ];
  const others = readOthers(layers);
  const loopback = loopbackWarning(textOf);
  return {
    settings,
    problems: [...missingId(textOf('node.id'), sources), ...others.problems, ...environment.problems],
    warnings: [
      ...(sources.warnings ?? []),
      ...others.warnings,
      ...environment.warnings,
      ...(loopback === undefined ? [] : [{ event: 'config.loopback-only', reason: loopback }]),
    ],
  };
}

const rowsByKey = new Map<string, ConfigKey>(brokerKeys.map((row) => [row.key, row]));

/** The row of a broker's setting, also of one for a single listener. Undefined: there is no such setting. */
export function rowOf(key: string): ConfigKey | undefined {
  const general = rowsByKey.has(key) ? undefined : listenerSetting(key)?.row;
  return general === undefined ? rowsByKey.get(key) : { ...general, key, default: undefined };
}

function settingOf({ key, type, default: standard, dynamic, doc, isSecret }: ConfigKey, layers: readonly ConfigLayer[]): EffectiveSetting {
  // Templates of Kafka's files leave the settings of security empty where there is none.
  const ignoresEmpty = type !== 'string' && isSecurityKey(key);
  const layer = layers.find(([, given]) => given.has(key) && !(ignoresEmpty && given.get(key)?.trim() === ''));
  const value = layer === undefined ? standard : layer[1].get(key);
  const setting = { key, value, source: layer?.[0] ?? 'default', dynamic, doc };
  return isSecret === true && value ? { ...setting, value: HIDDEN, secret: new Secret(value) } : setting;
}

/** Kafka reads broker.id for node.id where that is absent. */
function withSynonym(given: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const brokerId = given.get('broker.id');
  return brokerId === undefined || given.has('node.id') ? given : new Map(given).set('node.id', brokerId);
}

function missingId(id: string | undefined, { environment = {} }: ConfigSources): string[] {
  if (id !== undefined) return [];
  const kafkas = Object.keys(environment).filter(
    (name) => ownVariables.has(name.replace(/^KAFKA_/, 'FLOTILLA_')) && name.startsWith('KAFKA_'),
  );
  const hint = kafkas.length === 0 ? '' : ` Variables of Kafka are not read: write FLOTILLA_ for KAFKA_ in ${kafkas.join(', ')}.`;
  return [`node.id is not set. Set it in the file, as ${environmentName('node.id')}, or with --set node.id=….${hint}`];
}

/** The environment variable of a key. */
export function environmentName(key: string): string {
  return `FLOTILLA_${key
    .replace(/^flotilla\./, '')
    .replaceAll('.', '_')
    .toUpperCase()}`;
}

/** Keys of a file, or of --set, that are none of ours: Kafka's, or nobody's. */
function readOthers(layers: readonly ConfigLayer[]): Pick<ReadSettings, 'problems' | 'warnings'> {
  const refused = new Map<string, string[]>();
  const idle = new Map<string, string[]>();
  const unknown: string[] = [];
  for (const [source, given] of layers) {
    if (source === 'environment') continue;
    for (const [key, value] of given) {
      if (rowOf(key) !== undefined || (key.startsWith('listener.name.') && value.trim() === '')) continue;
      const kafkas = kafkaKeyOf(key, value);
      if (kafkas === undefined) unknown.push(unknownBrokerKey(key, source === 'file' ? 'in the file' : 'in --set'));
      else append(kafkas.isRefused ? refused : idle, kafkas.says, key);
    }
  }
  const reason = `These settings of Kafka change nothing here: ${Array.from(idle, ([says, names]) => `${names.join(', ')} (${says})`).join('; ')}.`;
  return {
    problems: [...unknown, ...Array.from(refused, ([says, names]) => `${names.join(', ')} can't be kept: ${says}.`)],
    warnings: idle.size === 0 ? [] : [{ event: 'config.kafka-settings', reason }],
  };
}

function append(groups: Map<string, string[]>, says: string, name: string): void {
  const names = groups.get(says) ?? [];
  groups.set(says, names);
  if (!names.includes(name)) names.push(name);
}

function flatten(file: unknown): Map<string, string> {
  const flat = new Map<string, string>();
  const visit = (prefix: string, value: unknown): void => {
    if (value === null || value === undefined) return;
    if (Array.isArray(value)) flat.set(prefix, value.map((item) => itemOf(prefix, item)).join(','));
    else if (typeof value === 'object') {
      for (const [key, inner] of Object.entries(value)) visit(prefix === '' ? key : `${prefix}.${key}`, inner);
    } else if (prefix === '') throw new FlotillaError('INVALID_CONFIG', 'The configuration file must hold keys and values.');
    else flat.set(prefix, String(value));
  };
  visit('', file);
  return flat;
}

function itemOf(key: string, item: unknown): string {
  if (typeof item !== 'object') return String(item);
  throw new FlotillaError(
    'INVALID_CONFIG',
    `${key} has an item that is no text (in the file). Write its items as text, with commas between.`,
  );
}

/** How near a variable must be to one of ours to be taken for a slip of the pen; others belong to other programs. */
const SLIP_DISTANCE = 2;
/** What other commands, and the SDK, read. */
const OTHER_VARIABLES = /^FLOTILLA_(?:BOOTSTRAP|SEED|PROFILES?|USER|PASSWORD(?:_FILE)?|TOKEN(?:_FILE)?|TLS|CA|CERT|KEY|CLIENT_ID)$/;
/** What Kubernetes sets in each container for a service that is named flotilla, or flotilla-something: `FLOTILLA_PORT=tcp://10.0.0.1:9400` and the like. */
const SERVICE_LINK =
  /^FLOTILLA_(?:\w+_)?(?:SERVICE_(?:HOST|PORT(?:_\w+)?)=|PORT_\d+_(?:TCP|UDP|SCTP)(?:_(?:PROTO|PORT|ADDR))?=|PORT=(?:tcp|udp|sctp):)/;

const ownVariables = new Map<string, string>(brokerKeys.map(({ key }) => [environmentName(key), key]));

function readEnvironment(environment: Readonly<Record<string, string | undefined>>) {
  const found = new Map<string, string>();
  const problems: string[] = [];
  const ignored: string[] = [];
  for (const [name, value] of Object.entries(environment)) {
    const key = ownVariables.get(name) ?? listenerKeyOf(name);
    if (key !== undefined && value !== undefined) found.set(key, unquoted(value));
    if (key !== undefined && /\s#\s/.test(value ?? ''))
      problems.push(`${name}=${rowOf(key)?.isSecret ? HIDDEN : value} has a comment as part of its value. Put that on a line of its own.`);
    // An empty one sets nothing.
    if (key !== undefined || !value || !/^flotilla[._]/i.test(name)) continue;
    if (OTHER_VARIABLES.test(name) || SERVICE_LINK.test(`${name}=${value}`)) continue;
    const slip = name.startsWith('FLOTILLA_') ? nearest(name, [...ownVariables.keys()]) : undefined;
    if (slip !== undefined && slip.distance <= SLIP_DISTANCE) {
      problems.push(`There is no setting ${name} (in the environment). Did you mean ${slip.candidate}?`);
    } else ignored.push(`${name} (${whatOf(name, value)})`);
  }
  const reason = `These variables are no settings, and nobody obeys them: ${ignored.join(', ')}.`;
  return { found, problems, warnings: ignored.length === 0 ? [] : [{ event: 'config.unknown-variables', reason }] };
}

/** `FLOTILLA_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH` is `listener.name.sasl_ssl.ssl.client.auth`. Undefined: it is no such variable. */
function listenerKeyOf(name: string): string | undefined {
  const rest = /^FLOTILLA_LISTENER_NAME_(.+)$/.exec(name)?.[1];
  for (const { key, ofListener } of rest === undefined ? [] : rowsByKey.values()) {
    const ending = environmentName(key).slice('FLOTILLA'.length);
    if (ofListener !== true || !rest?.endsWith(ending)) continue;
    const [, listener = '', mechanism] = /^(.*?)(?:_(PLAIN|SCRAM[_-]+SHA[_-]+\d+|OAUTHBEARER))?$/.exec(rest.slice(0, -ending.length)) ?? [];
    const parts = [listener, ...(mechanism === undefined ? [] : [mechanism.replaceAll(/[_-]+/g, '-')])];
    return `listener.name.${parts.join('.').toLowerCase()}.${key}`;
  }
  return undefined;
}

/** What to write instead of a variable that is none of ours. */
function whatOf(name: string, value: string): string {
  const key = name
    .slice('FLOTILLA_'.length)
    .toLowerCase()
    .replaceAll('_', '.')
    .replace(/^flotilla\./, '');
  const own = ownVariables.get(environmentName(key)) ?? topicKeys.find((row) => row.key === key)?.broker;
  if (own !== undefined) return `write ${environmentName(own)}`;
  const kafkas = kafkaKeyOf(key, value);
  if (kafkas !== undefined) return `Kafka's: ${kafkas.says}`;
  const guess = probableName(key, [...ownVariables.values()]);
  return guess === undefined ? 'unknown' : `did you mean ${environmentName(guess)}?`;
}

function readAssignments(assignments: readonly string[]): Map<string, string> {
  return new Map(
    assignments.map((assignment) => {
      const at = assignment.indexOf('=');
      const [, key = '', rest] = /^([\w.-]*)(.*)$/s.exec(assignment) ?? [];
      const shown = rowOf(key)?.isSecret === true && rest !== '' ? `${key} ${HIDDEN}` : assignment;
      if (at < 1) throw new FlotillaError('INVALID_CONFIG', `--set ${shown} is not valid. Write --set key=value.`);
      return [assignment.slice(0, at).trim(), unquoted(assignment.slice(at + 1))] as const;
    }),
  );
}
