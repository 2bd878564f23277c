/**
 * Reads a broker's settings as text. The sources, from lowest to highest priority, are the defaults, a file, the environment (`broker.rack`
 * is FLOTILLA_BROKER_RACK) and `--set key=value`. All problems are collected, so that the operator can fix them in one attempt.
 */
import { FlotillaError } from '../../base/errors.ts';
import { unquoted } from '../../base/format-value.ts';
import { nearest } from '../../base/nearest.ts';
import { HIDDEN, Secret } from '../../base/secret.ts';
import { kafkaKeyOf } from './kafka.ts';
import { brokerKeys } from './keys.ts';
import { loopbackWarning } from './listeners.ts';
import { AMPLE_MEMORY, defaultFor, type MemoryLimits } from './memory.ts';
import { probableName, unknownBrokerKey } from './names.ts';
import { isSecurityKey, listenerSetting } from './security-keys.ts';
import { topicKeys } from './topic-keys.ts';
import { beyondRange, type ConfigKey } from './value.ts';

export type ConfigSource = 'default' | 'file' | 'environment' | 'command line' | 'cluster' | 'broker';

/** A broker setting with the value that is in effect, and the source of that value. */
export interface EffectiveSetting {
  readonly key: string;
  /** The value as written, or `[hidden]` for a secret. Undefined if not set. */
  readonly value: string | undefined;
  /** The real value of a hidden setting. */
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
  /** The process's memory limits, from which the defaults of the memory budgets are computed. Default: {@link AMPLE_MEMORY}. */
  readonly memory?: MemoryLimits;
  /** Warnings that came up while the sources were read. */
  readonly warnings?: readonly ConfigWarning[];
}

/** A warning for the operator about a configuration that is still accepted. */
export interface ConfigWarning {
  /** The name of the log event. */
  readonly event: string;
  readonly reason: string;
}

/** The result of reading all configuration sources. */
export interface ReadSettings {
  /** Every setting with its value and source, in table order, followed by the per-listener settings. */
  readonly settings: readonly EffectiveSetting[];
  /** Problems that prevent the broker from starting. */
  readonly problems: readonly string[];
  readonly warnings: readonly ConfigWarning[];
}

/** A source and its values by key. */
export type ConfigLayer = readonly [ConfigSource, ReadonlyMap<string, string>];

/** Merges the sources into the effective settings, with problems and warnings. Throws INVALID_CONFIG if a source is not keys and values. */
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
  const { memory = AMPLE_MEMORY } = sources;
  const settings = [
    ...brokerKeys.map((row) => settingOf({ ...row, default: defaultFor(row, memory) }, layers)),
    ...ofListeners.map((row) => settingOf(row, layers)).filter(({ value }) => value !== undefined),
  ];
  const others = readOthers(layers, (key) => Boolean(textOf(key)?.trim()));
  const loopback = loopbackWarning(textOf);
  return {
    settings,
    problems: [...missingId(textOf('node.id'), sources), ...others.problems, ...environment.problems],
    warnings: [
      ...(sources.warnings ?? []),
      ...others.warnings,
      ...nearestValues(settings),
      ...environment.warnings,
      ...(loopback === undefined ? [] : [{ event: 'config.loopback-only', reason: loopback }]),
    ],
  };
}

function nearestValues(settings: readonly EffectiveSetting[]): ConfigWarning[] {
  const messages = settings.flatMap(({ key, value }) => {
    const row = rowOf(key);
    const used = row && value !== undefined ? beyondRange(row, value)?.used : undefined;
    // Do not warn about a value that counts as the largest safe integer, which already means "no limit".
    return used === undefined || used === Number.MAX_SAFE_INTEGER ? [] : [`${key}=${value} counts as ${used}`];
  });
  return messages.length === 0
    ? []
    : [{ event: 'config.nearest-values', reason: `These values are out of range: ${messages.join('; ')}.` }];
}

const rowsByKey = new Map<string, ConfigKey>(brokerKeys.map((row) => [row.key, row]));

/** Returns the table row of a broker or per-listener setting, or undefined if the setting does not exist. */
export function rowOf(key: string): ConfigKey | undefined {
  const general = rowsByKey.has(key) ? undefined : listenerSetting(key)?.row;
  return general === undefined ? rowsByKey.get(key) : { ...general, key, default: undefined };
}

function settingOf({ key, type, default: standard, dynamic, doc, isSecret }: ConfigKey, layers: readonly ConfigLayer[]): EffectiveSetting {
  // Treat an empty security setting as unset, because templates for Kafka's files leave them empty when security is off.
  const ignoresEmpty = type !== 'string' && isSecurityKey(key);
  const filled = layers.find(([, given]) => given.has(key) && !(ignoresEmpty && given.get(key)?.trim() === ''));
  // An empty expected audience is not treated as unset, because it turns the audience check off. But it never overrides an audience from
  // another source.
  const layer = filled ?? (key === 'sasl.oauthbearer.expected.audience' ? layers.find(([, given]) => given.has(key)) : undefined);
  const value = layer === undefined ? standard : layer[1].get(key);
  const setting = { key, value, source: layer?.[0] ?? 'default', dynamic, doc };
  return isSecret === true && value ? { ...setting, value: HIDDEN, secret: new Secret(value) } : setting;
}

/** Copies broker.id to node.id if that is not set, as Kafka does. */
function withSynonym(given: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const brokerId = given.get('broker.id');
  return brokerId === undefined || given.has('node.id') ? given : new Map(given).set('node.id', brokerId);
}

function missingId(id: string | undefined, { environment = {} }: ConfigSources): string[] {
  if (id !== undefined) return [];
  const kafkas = Object.keys(environment).filter(
    (name) => ownVariables.has(name.replace(/^KAFKA_/, 'FLOTILLA_')) && name.startsWith('KAFKA_'),
  );
  const hint =
    kafkas.length === 0 ? '' : ` Kafka's environment variables are not read. Replace KAFKA_ with FLOTILLA_ in ${kafkas.join(', ')}.`;
  return [`node.id is not set. Set it in the file, as ${environmentName('node.id')}, or with --set node.id=….${hint}`];
}

/** The environment variable of a key. */
export function environmentName(key: string): string {
  return `FLOTILLA_${key
    .replace(/^flotilla\./, '')
    .replaceAll('.', '_')
    .toUpperCase()}`;
}

/** Checks the keys in the file or in --set that are not Flotilla settings. They are either Kafka settings or unknown. */
function readOthers(layers: readonly ConfigLayer[], isGiven: (key: string) => boolean): Pick<ReadSettings, 'problems' | 'warnings'> {
  const refused = new Map<string, string[]>();
  const idle = new Map<string, string[]>();
  const unknown: string[] = [];
  for (const [source, given] of layers) {
    if (source === 'environment') continue;
    for (const [key, value] of given) {
      if (rowOf(key) !== undefined || (key.startsWith('listener.name.') && value.trim() === '')) continue;
      const kafkas = kafkaKeyOf(key, value, isGiven);
      if (kafkas === undefined) unknown.push(unknownBrokerKey(key, source === 'file' ? 'in the file' : 'in --set'));
      else append(kafkas.isRefused ? refused : idle, kafkas.explanation, key);
    }
  }
  const reason = `These Kafka settings have no effect: ${Array.from(idle, ([explanation, names]) => `${names.join(', ')} (${explanation})`).join('; ')}.`;
  return {
    problems: [...unknown, ...Array.from(refused, ([explanation, names]) => `${names.join(', ')} cannot be used: ${explanation}.`)],
    warnings: idle.size === 0 ? [] : [{ event: 'config.kafka-settings', reason }],
  };
}

function append(groups: Map<string, string[]>, explanation: string, name: string): void {
  const names = groups.getOrInsert(explanation, []);
  if (!names.includes(name)) names.push(name);
}

/** Returns the values of a parsed file by their dotted keys. */
export function flatten(file: unknown): Map<string, string> {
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
    `${key} has an item that is not a string (in the file). Write its items as a comma-separated string.`,
  );
}

/** The maximum edit distance at which a variable counts as a typo of one of ours. Other variables belong to other programs. */
const SLIP_DISTANCE = 2;
/** Matches the FLOTILLA_ environment variables that are not broker settings, because other commands and the SDK read them. */
const OTHER_VARIABLES = /^FLOTILLA_(?:BOOTSTRAP|SEED|PROFILES?|USER|PASSWORD(?:_FILE)?|TOKEN(?:_FILE)?|TLS|CA|CERT|KEY|CLIENT_ID)$/;
/**
 * Variables that Kubernetes sets in each container for a service named flotilla or flotilla-something, such as
 * `FLOTILLA_PORT=tcp://10.0.0.1:9400`.
 */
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
      problems.push(
        `${name}=${rowOf(key)?.isSecret ? HIDDEN : value} has a comment as part of its value. Move the comment to its own line.`,
      );
    // An empty variable sets nothing.
    if (key !== undefined || !value || !/^flotilla[._]/i.test(name)) continue;
    if (OTHER_VARIABLES.test(name) || SERVICE_LINK.test(`${name}=${value}`)) continue;
    const slip = name.startsWith('FLOTILLA_') ? nearest(name, [...ownVariables.keys()]) : undefined;
    if (slip !== undefined && slip.distance <= SLIP_DISTANCE) {
      problems.push(`There is no setting ${name} (in the environment). Did you mean ${slip.candidate}?`);
    } else ignored.push(`${name} (${hintForVariable(name, value)})`);
  }
  const reason = `These variables are not settings and are ignored: ${ignored.join(', ')}.`;
  return { found, problems, warnings: ignored.length === 0 ? [] : [{ event: 'config.unknown-variables', reason }] };
}

/**
 * Maps `FLOTILLA_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH` to `listener.name.sasl_ssl.ssl.client.auth`. Returns undefined for other kinds of
 * variable.
 */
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

/** Returns a hint for a variable that is not a Flotilla setting. */
function hintForVariable(name: string, value: string): string {
  const key = name
    .slice('FLOTILLA_'.length)
    .toLowerCase()
    .replaceAll('_', '.')
    .replace(/^flotilla\./, '');
  const own = ownVariables.get(environmentName(key)) ?? topicKeys.find((row) => row.key === key)?.broker;
  if (own !== undefined) return `write ${environmentName(own)}`;
  const kafkas = kafkaKeyOf(key, value);
  if (kafkas !== undefined) return `a Kafka setting: ${kafkas.explanation}`;
  const guess = probableName(key, [...ownVariables.values()]);
  return guess === undefined ? 'unknown' : `did you mean ${environmentName(guess)}?`;
}

/** Returns the values of `--set` by key. */
export function readAssignments(assignments: readonly string[]): Map<string, string> {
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
