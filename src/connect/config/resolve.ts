/** Turns a connector's keys into its plugins and their checked configurations. Validation and tasks both start here. */

import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import { isTopicName } from '../../base/group-name.ts';
import type { Guarantee, ReportTopic } from '../api/connector.ts';
import { compilePattern } from '../api/pattern.ts';
import type { ConverterDefinition, PredicateDefinition, TransformDefinition } from '../api/plugin.ts';
import type { ConfigOf, Problem, RawConfig, Settings } from '../api/settings.ts';
import { placeholdersOf, secretUse, type Use } from '../grants/use.ts';
import { COMMON, type CommonConfig, PREDICATE, SINK, type SinkConfig, SOURCE, type SourceConfig, STEP, TOPIC_RULE } from './common.ts';
import { BUILT_IN, type Connector, findPlugin, type InstalledPlugins, namesOf, type PluginByRole, type Role, roleOf } from './plugins.ts';
import { ConfigReader, type DeclaredKey } from './reader.ts';
import { PLACEHOLDER, type Redact, redactor, secretsOf } from './secrets.ts';
import { unknownPluginAdvice } from './unknown-plugin.ts';

/** What a connector's configuration is resolved against: the installed plugins, the worker's defaults, and the config providers. */
export interface ConfigSources {
  readonly plugins: InstalledPlugins;
  /** The worker's `key.converter`, `value.converter` and `header.converter`, with their keys. Default: JSON, and Kafka's simple headers. */
  readonly defaults?: RawConfig | undefined;
  /** Returns the value of a placeholder. `argument` is what follows the first colon. @throws FlotillaError if it is missing or forbidden */
  provide(provider: string, argument: string): Promise<string>;
}

/** A plugin with its checked configuration. */
export interface ConfiguredPlugin<Plugin> {
  readonly plugin: Plugin;
  readonly config: ConfigOf<Settings>;
}

/** One transform of a connector's chain, with the predicate that selects its records. */
export interface TransformStep extends ConfiguredPlugin<TransformDefinition> {
  readonly alias: string;
  readonly predicate: ConfiguredPlugin<PredicateDefinition> | undefined;
  readonly negate: boolean;
}

/** One `topic.creation.ALIAS.` rule of a source: which new topics it applies to, and their partitions, replicas and settings. */
export interface TopicRule extends ConfigOf<typeof TOPIC_RULE> {
  readonly configs: RawConfig;
}

/** The part of a record that a converter handles. */
export type ConverterPart = 'key' | 'value' | 'header';

/** A valid configuration, with its plugins found, its placeholders filled in and its keys parsed. */
export interface ResolvedConfig extends ConfiguredPlugin<Connector> {
  readonly common: CommonConfig;
  /** The keys that all sources have, with the rules for creating topics, the default rule last. Undefined for a sink. */
  readonly source: (SourceConfig & { readonly rules: readonly TopicRule[] }) | undefined;
  /** The keys that all sinks have. Undefined for a source. */
  readonly sink: SinkConfig | undefined;
  readonly converters: Readonly<Record<ConverterPart, ConfiguredPlugin<ConverterDefinition>>>;
  readonly steps: readonly TransformStep[];
}

/** The result of resolving a configuration, valid or not. */
export interface ConfigResolution {
  /** The parsed configuration with its plugins. Undefined if there are problems. */
  readonly resolved: ResolvedConfig | undefined;
  /** Undefined if `connector.class` is missing or unknown. */
  readonly plugin: Connector | undefined;
  readonly declared: readonly DeclaredKey[];
  readonly problems: readonly Problem[];
  readonly warnings: readonly Problem[];
  readonly secretKeys: ReadonlySet<string>;
  /** The values of the placeholders. */
  readonly provided: readonly string[];
  /** The values of all keys, with their placeholders filled in. */
  readonly texts: readonly string[];
  /** All secret values of the configuration, which `redact` hides in a text. */
  readonly secrets: readonly string[];
  readonly redact: Redact;
}

const DEFAULT_CONVERTERS = { key: 'JsonConverter', value: 'JsonConverter', header: 'SimpleHeaderConverter' } as const;
/** The limit on the total length of all placeholders' values, because a short configuration can name a large file many times. */
const MAX_PROVIDED = 4 << 20;
const DESTINATION = /ur[il]s?$|host|\bport|server|address|endpoint|proxy|ssl\./i;
const REDIRECTED = "With this key, the login of the worker's converter would go elsewhere. Name the converter to start without it.";
const PARTS = ['key', 'value', 'header'] as const;

/** Checks that the connector's owner may use a secret, such as the value of a placeholder, and rejects if not. */
export type RequireUse = (use: Use) => Promise<void>;

/**
 * Fills in placeholders, finds the plugins and checks all keys. `require` is asked about the connector's own placeholders, and not about
 * those in the worker's defaults.
 */
export async function resolveConfig(given: RawConfig, sources: ConfigSources, require: RequireUse): Promise<ConfigResolution> {
  const own = new Set(placeholdersOf(given).map(({ name }) => name));
  const provide: ConfigSources['provide'] = async (provider, argument) => {
    if (own.has(`${provider}:${argument}`)) await require(secretUse(`${provider}:${argument}`));
    return sources.provide(provider, argument);
  };
  const guarded = { ...sources, provide };
  const whole = withDefaults(given, await resolveDefaults(given, guarded));
  const { config, provided, failures } = await withProvided(whole, guarded);
  const resolver = new Resolver(config, sources.plugins);
  const resolved = await resolver.resolve();
  const { reader, plugin } = resolver;
  for (const { key, use } of redirectedLogins(given, whole, sources.defaults ?? {}, reader.secretKeys))
    await require(use).catch((error: unknown) => failures.push({ key, message: `${REDIRECTED} ${sentenceOf(error)}` }));
  const secrets = [...provided, ...secretsOf(config, reader.secretKeys)];
  const redact = redactor(secrets);
  const shown = (problems: readonly Problem[]) => problems.map(({ key, message }) => ({ key, message: redact(message) }));
  const problems = [...failures, ...shown(reader.problems).filter(({ key }) => !failures.some((each) => each.key === key))];
  const { declared, secretKeys } = reader;
  return {
    resolved: problems.length === 0 ? resolved : undefined,
    plugin,
    declared,
    problems,
    warnings: shown(reader.warnings),
    secretKeys,
    provided,
    texts: Object.values(config).map((text) => text.trim()),
    secrets,
    redact,
  };
}

/** INVALID_CONFIG, with all the problems. */
export function invalidConfig(problems: readonly Problem[]): FlotillaError {
  const lines = problems.map(({ key, message }) => `${key}: ${message}`);
  return new FlotillaError(
    'INVALID_CONFIG',
    `Connector configuration is invalid and contains the following ${lines.length} error(s):\n${lines.join('\n')}`,
  );
}

export function guaranteeOf({ plugin, config }: ConfiguredPlugin<Connector>): Guarantee {
  return (typeof plugin.guarantee === 'function' ? plugin.guarantee(config) : plugin.guarantee) ?? 'at-least-once';
}

export function reportTopicsOf({ plugin, config, common }: Pick<ResolvedConfig, 'plugin' | 'config' | 'common'>): readonly ReportTopic[] {
  return (plugin.kind === 'sink' && plugin.reportTopics?.(config, common.name)) || [];
}

/** The topics of a sink's dead letters and reports. */
export function sinkWritesOf(resolved: ResolvedConfig): string[] {
  return [resolved.sink?.['errors.deadletterqueue.topic.name'] || [], reportTopicsOf(resolved).map(({ name }) => name)].flat();
}

/**
 * Returns the default converter keys: the worker's, except where the connector's plugin declares its own converter. An unknown class is
 * ignored here, and reported by the resolver.
 */
async function resolveDefaults({ 'connector.class': given = '' }: RawConfig, sources: ConfigSources): Promise<RawConfig> {
  const name = (await withProvided({ name: given }, sources)).config['name']?.trim();
  const plugin = name ? await findPlugin(sources.plugins, 'connector', name).catch(() => undefined) : undefined;
  const own = Object.entries(plugin?.converters ?? {}).map(([part, converter]): [string, string] => [`${part}.converter`, converter]);
  const kept = Object.entries(sources.defaults ?? {}).filter(([key]) => !own.some(([prefix]) => key.startsWith(prefix)));
  return Object.fromEntries([...kept, ...own]);
}

/**
 * Adds the worker's converter keys where the connector names no converter. Unlike in Kafka, a key such as `value.converter.schemas.enable`
 * then applies without `value.converter`.
 */
function withDefaults(given: RawConfig, defaults: RawConfig): RawConfig {
  const isInherited = (key: string) => PARTS.some((part) => key.startsWith(`${part}.converter`) && !given[`${part}.converter`]?.trim());
  const own = Object.entries(given).filter(([key, value]) => !(isInherited(key) && key.endsWith('.converter') && value.trim() === ''));
  return Object.fromEntries([...Object.entries(defaults).filter(([key]) => isInherited(key)), ...own]);
}

/**
 * Finds connector keys that point a converter from the worker's defaults at another server, such as another `schema.registry.url`. The
 * worker's own credentials for that converter would be sent there, so the connector's owner needs a grant for them.
 */
function redirectedLogins(given: RawConfig, whole: RawConfig, defaults: RawConfig, secretKeys: ReadonlySet<string>) {
  return PARTS.flatMap((part) => {
    const entries = Object.entries(whole).filter(([key]) => key.startsWith(`${part}.converter.`));
    const inherited = Object.fromEntries(entries.filter(([key]) => !Object.hasOwn(given, key)));
    const hasLogin = placeholdersOf(inherited).length > 0 || secretsOf(inherited, secretKeys).length > 0;
    const [key] = entries.find(([each, value]) => value !== defaults[each] && DESTINATION.test(each)) ?? [];
    return hasLogin && key !== undefined ? { key, use: secretUse(`worker:${part}.converter`) } : [];
  });
}

async function withProvided(given: RawConfig, sources: ConfigSources) {
  const values = new Map<string, string>();
  const failures: Problem[] = [];
  const filled = new Map(Object.entries(given));
  let size = 0;
  for (const [key, text] of Object.entries(given)) {
    try {
      for (const [whole, provider = '', argument = ''] of text.matchAll(PLACEHOLDER)) {
        if (size <= MAX_PROVIDED && !values.has(whole)) values.set(whole, await sources.provide(provider, argument));
        size += values.get(whole)?.length ?? 0;
        if (size > MAX_PROVIDED)
          throw new FlotillaError('INVALID_CONFIG', `The values of the placeholders have more than ${MAX_PROVIDED >> 20} MiB together.`);
      }
      filled.set(
        key,
        text.replaceAll(PLACEHOLDER, (whole) => values.get(whole) ?? whole),
      );
    } catch (error) {
      failures.push({ key, message: sentenceOf(error) });
    }
  }
  return { config: Object.fromEntries(filled) as RawConfig, provided: [...values.values()], failures };
}

/** Finds the plugins that one configuration names, and reads their keys. Problems are collected in {@link reader}, and not thrown. */
class Resolver {
  readonly reader: ConfigReader;
  plugin: Connector | undefined;
  readonly #plugins: InstalledPlugins;

  constructor(config: RawConfig, plugins: InstalledPlugins) {
    this.reader = new ConfigReader(config);
    this.#plugins = plugins;
  }

  /** Reads all keys. The result is incomplete if the reader has problems, and undefined if the connector's class is unknown. */
  async resolve(): Promise<ResolvedConfig | undefined> {
    const { reader } = this;
    const common = reader.read(COMMON, 'Common');
    const plugin = await this.#find('connector', 'connector.class', common['connector.class']);
    this.plugin = plugin;
    if (plugin === undefined) return undefined;
    const source = plugin.kind === 'source' ? this.#source() : undefined;
    const sink = plugin.kind === 'sink' ? this.#sink(common) : undefined;
    const steps = await this.#steps(common);
    const converters: Partial<Record<ConverterPart, unknown>> = {};
    for (const part of PARTS) {
      const key = `${part}.converter` as const;
      const name = common[key] || DEFAULT_CONVERTERS[part];
      converters[part] = await this.#configured('converter', key, name, `${key}.`, 'Converters');
    }
    const config = this.#read(plugin, 'connector.class', '', plugin.name);
    reader.finish();
    if (sink !== undefined && reader.problems.length === 0) this.#checkReports(sink, reportTopicsOf({ plugin, config, common }));
    if (
      reader.problems.length === 0 &&
      source?.['exactly.once.support'] === 'required' &&
      guaranteeOf({ plugin, config }) !== 'exactly-once'
    )
      this.#problem('exactly.once.support', 'With this configuration, the source delivers at least once. Use `requested`.');
    return { plugin, config, common, source, sink, steps, converters: converters as ResolvedConfig['converters'] };
  }

  #source(): ResolvedConfig['source'] {
    const source = this.reader.read(SOURCE, 'Common');
    const aliases = [...(source['topic.creation.groups'] ?? []).filter((alias) => alias !== 'default'), 'default'];
    const rules = aliases.map((alias) => {
      const prefix = `topic.creation.${alias}.` as const;
      const rule = this.reader.read(TOPIC_RULE, 'Topic Creation', prefix);
      const rest = this.reader.read({ [prefix]: { type: 'prefix', doc: 'The settings of a new topic.' } } as const, 'Topic Creation');
      return { ...rule, configs: rest[prefix] ?? {} };
    });
    return { ...source, rules };
  }

  #sink(common: CommonConfig): SinkConfig {
    const before = this.reader.problems.length;
    const sink = this.reader.read(SINK, 'Common');
    if (this.reader.problems.length > before) return sink;
    const { topics, 'topics.regex': pattern, 'errors.deadletterqueue.topic.name': deadLetters } = sink;
    if (topics.length > 0 === (pattern !== ''))
      for (const key of ['topics', 'topics.regex']) this.#problem(key, 'A sink needs either `topics` or `topics.regex`.');
    const loop = 'The sink would read its own dead letters. Choose another errors.deadletterqueue.topic.name.';
    if (topics.includes(deadLetters)) this.#problem('topics', loop);
    if (deadLetters !== '' && this.#matches(pattern, deadLetters)) this.#problem('topics.regex', loop);
    if (deadLetters !== '' && common['errors.tolerance'] === 'none')
      this.reader.warnings.push({ key: 'errors.tolerance', message: 'A bad record becomes a dead letter only with errors.tolerance=all.' });
    return sink;
  }

  #checkReports({ topics, 'topics.regex': pattern }: SinkConfig, reportTopics: readonly ReportTopic[]): void {
    for (const { key, name } of reportTopics) {
      if (!isTopicName(name)) this.#problem(key, `A topic cannot be called ${quoted(name)}. Use letters, digits and . _ -`);
      if (topics.includes(name) || this.#matches(pattern, name))
        this.#problem(key, 'The sink would read its own reports. Choose another topic.');
    }
  }

  #matches(pattern: string, topic: string): boolean {
    try {
      return pattern !== '' && compilePattern(pattern).matches(topic);
    } catch (error) {
      this.#problem('topics.regex', sentenceOf(error));
      return false;
    }
  }

  async #steps({ predicates: predicateAliases = [], transforms = [] }: CommonConfig): Promise<TransformStep[]> {
    const predicates = new Map<string, ConfiguredPlugin<PredicateDefinition> | undefined>();
    for (const alias of predicateAliases) {
      const prefix = `predicates.${alias}.`;
      const group = `Predicates: ${alias}`;
      const { type } = this.reader.read(PREDICATE, group, prefix);
      predicates.set(alias, await this.#configured('predicate', `${prefix}type`, type, prefix, group));
    }
    const steps: TransformStep[] = [];
    for (const alias of transforms) {
      const prefix = `transforms.${alias}.`;
      const group = `Transforms: ${alias}`;
      const { type, predicate, negate } = this.reader.read(STEP, group, prefix);
      if (predicate !== '' && !predicates.has(predicate))
        this.#problem(`${prefix}predicate`, `Add ${quoted(predicate)} to \`predicates\`.`);
      if (negate && predicate === '') this.#problem(`${prefix}negate`, `There is nothing to negate. Set ${prefix}predicate.`);
      const transform = await this.#configured('transformation', `${prefix}type`, type, prefix, group);
      if (transform !== undefined) steps.push({ ...transform, alias, predicate: predicates.get(predicate), negate });
    }
    return steps;
  }

  /** Finds a plugin and reads its keys. */
  async #configured<R extends Role>(role: R, key: string, name: string | undefined, prefix: string, group: string) {
    const plugin = await this.#find(role, key, name);
    if (plugin !== undefined) return { plugin, config: this.#read(plugin, key, prefix, group) };
    this.reader.skip(prefix);
    return undefined;
  }

  /** Reads a plugin's keys, and runs its `check`. If that throws, the problem is reported at `chosenBy`, the key that names the plugin. */
  #read(plugin: PluginByRole[Role], chosenBy: string, prefix: string, group: string): ConfigOf<Settings> {
    const before = this.reader.problems.length;
    const config = this.reader.read(plugin.config, group, prefix);
    if (this.reader.problems.length > before) return config;
    try {
      for (const { key, message } of plugin.check?.(config) ?? []) this.#problem(prefix + key, message);
    } catch (error) {
      this.#problem(chosenBy, sentenceOf(error));
    }
    return config;
  }

  async #find<R extends Role>(role: R, key: string, name: string | undefined): Promise<PluginByRole[R] | undefined> {
    if (name === undefined) return undefined;
    try {
      const found = await findPlugin(this.#plugins, role, name);
      if (found !== undefined) return found;
      const known = [...BUILT_IN, ...(await this.#plugins.all())].filter((each) => roleOf(each) === role).flatMap(namesOf);
      const advice = unknownPluginAdvice(name, known, '`flotilla connect plugins` lists them.');
      this.#problem(key, `There is no ${role} ${quoted(name)}. ${advice}`);
    } catch (error) {
      this.#problem(key, sentenceOf(error));
    }
    return undefined;
  }

  #problem(key: string, message: string): void {
    this.reader.problems.push({ key, message });
  }
}
