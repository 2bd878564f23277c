/**
 * Reads and checks subscriptions to clients' metrics, and finds what they ask of one client. Patterns are RE2, whose time is at most the
 * size of the pattern's program times the length of the text. Both are bounded here, so no pattern and no client can stall the broker.
 */
import { RE2JS, RE2JSException } from 're2js';
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import type { MetricsSubscriptions } from '../../metadata/client-metrics.ts';
import { DEFAULT_PUSH_INTERVAL_MS, subscriptionKeys } from '../config/client-metrics.ts';
import { parseConfigValue } from '../config/value.ts';

/** The client properties by which a subscription's `match` setting can select clients. */
export const SELECTORS = [
  'client_instance_id',
  'client_id',
  'client_software_name',
  'client_software_version',
  'client_source_address',
  'client_source_port',
] as const;

/** A client property, such as `client_id`, by which a metrics subscription can select clients. */
type Selector = (typeof SELECTORS)[number];
/** The values of a client that subscriptions can match. Each has at most {@link MAX_TRAIT_LENGTH} characters. */
export type ClientTraits = Readonly<Record<Selector, string>>;

export const MAX_TRAIT_LENGTH = 256;
/** In `metrics`, stands for all metrics. */
export const ALL_METRICS = '*';
const MAX_NAME_LENGTH = 249;
const MAX_VALUE_LENGTH = 10_000;
const MAX_PREFIXES = 100;
const MAX_PATTERN_LENGTH = 1_000;
/** The limit on RE2 instructions in the patterns of all subscriptions together. A plain character is one instruction. */
const MAX_INSTRUCTIONS = 2_500;
/** RE2's limit on the count of a repetition such as `x{1000}`. For nested repetitions, it applies to the product of the counts. */
const MAX_REPETITIONS = 1_000;
/** A pattern that might compile to more instructions than this is refused without being compiled, because compiling is slow too. */
const MAX_COMPILED = 100_000;

type Settings = ReadonlyMap<string, string>;

/** A subscription to client metrics (KIP-714): the metric name prefixes to push, how often, and the patterns that select the clients. */
interface Subscription {
  readonly metrics: readonly string[];
  readonly intervalMs: number;
  readonly patterns: ReadonlyMap<Selector, RE2JS>;
}

/** What all subscriptions together ask of one client. */
export interface RequestedMetrics {
  /**
   * The prefixes of the requested metric names, sorted, and none a prefix of another. If all metrics are requested, it holds only
   * {@link ALL_METRICS}.
   */
  readonly metrics: readonly string[];
  readonly intervalMs: number;
}

/** Caches parsed subscriptions by their settings. The metadata reuses the settings object of a subscription that has not changed. */
const parsed = new WeakMap<Settings, Subscription>();

export function matchSubscriptions(all: MetricsSubscriptions, client: ClientTraits): RequestedMetrics {
  const matching = Array.from(all.values(), parseSubscription).filter(({ patterns }) =>
    [...patterns].every(([selector, pattern]) => pattern.matches(client[selector])),
  );
  const prefixes = matching.flatMap(({ metrics }) => metrics).sort();
  const intervalMs = Math.min(DEFAULT_PUSH_INTERVAL_MS, ...matching.map((subscription) => subscription.intervalMs));
  if (prefixes.includes(ALL_METRICS)) return { metrics: [ALL_METRICS], intervalMs };
  // Drop the prefixes that a shorter one covers, because librdkafka would push a metric once for each prefix that matches it.
  const metrics: string[] = [];
  for (const prefix of prefixes) if (metrics.length === 0 || !prefix.startsWith(metrics.at(-1) ?? '')) metrics.push(prefix);
  return { metrics, intervalMs };
}

/** Checks the length of a subscription's name. Throws INVALID_REQUEST. */
export function checkSubscriptionName(name: string): void {
  if (name.length >= 1 && name.length <= MAX_NAME_LENGTH) return;
  throw new FlotillaError('INVALID_REQUEST', `The name of a subscription must have 1 to ${MAX_NAME_LENGTH} characters.`);
}

/** Checks the new settings of one of the subscriptions. Throws INVALID_REQUEST or INVALID_CONFIG, each where Kafka does. */
export function checkSubscription(all: MetricsSubscriptions, name: string, settings: Settings): void {
  checkSubscriptionName(name);
  const keys: readonly string[] = Object.values(subscriptionKeys).map(({ key }) => key);
  for (const [key, value] of settings) {
    if (!keys.includes(key))
      throw new FlotillaError('INVALID_REQUEST', `A subscription has no setting ${quoted(key)}. Use ${keys.join(', ')}.`);
    if (value.length > MAX_VALUE_LENGTH)
      throw new FlotillaError('INVALID_CONFIG', `${key} can have at most ${MAX_VALUE_LENGTH} characters.`);
  }
  const own = instructionsOf(parseSubscription(settings));
  const others = [...all].reduce((sum, [other, each]) => sum + (other === name ? 0 : instructionsOf(parseSubscription(each))), 0);
  if (own > 0 && own + others > MAX_INSTRUCTIONS) throw tooComplex();
}

function instructionsOf({ patterns }: Subscription): number {
  return [...patterns.values()].reduce((sum, pattern) => sum + pattern.programSize(), 0);
}

function parseSubscription(settings: Settings): Subscription {
  const known = parsed.get(settings);
  if (known !== undefined) return known;
  const metrics = itemsOf(settings, 'metrics');
  if (metrics.length > MAX_PREFIXES || metrics.includes(''))
    throw new FlotillaError('INVALID_CONFIG', `A subscription's metrics must be at most ${MAX_PREFIXES} prefixes, none of them empty.`);
  const subscription = { metrics, intervalMs: parseInterval(settings), patterns: parsePatterns(itemsOf(settings, 'match')) };
  parsed.set(settings, subscription);
  return subscription;
}

function itemsOf(settings: Settings, key: 'metrics' | 'match'): readonly string[] {
  return parseConfigValue(subscriptionKeys[key], settings.get(key) ?? '') as readonly string[];
}

function parseInterval(settings: Settings): number {
  const { min, max, ...row } = subscriptionKeys.interval;
  const intervalMs = parseConfigValue(row, settings.get(row.key) ?? row.default) as number;
  if (intervalMs >= min && intervalMs <= max) return intervalMs;
  throw new FlotillaError('INVALID_REQUEST', `${row.key} must be ${min} to ${max}, not ${intervalMs}.`);
}

function parsePatterns(items: readonly string[]): Subscription['patterns'] {
  const patterns = new Map<Selector, RE2JS>();
  for (const item of items) {
    const [name = '', ...rest] = item.split('=');
    const selector = SELECTORS.find((each) => each === name.trim());
    const pattern = rest.join('=').trim();
    if (selector === undefined || pattern === '') {
      const form = `Write SELECTOR=PATTERN, without a comma, and with one of ${SELECTORS.join(', ')}.`;
      throw new FlotillaError('INVALID_CONFIG', `${quoted(item)} is not valid in match. ${form}`);
    }
    if (patterns.has(selector)) throw new FlotillaError('INVALID_CONFIG', `${selector} is in match twice. Join alternatives with |.`);
    patterns.set(selector, compile(pattern));
  }
  return patterns;
}

function compile(pattern: string): RE2JS {
  // Refuse case-insensitive patterns beyond ASCII, because folding the case of a large class of characters needs milliseconds each time.
  if (pattern.length > MAX_PATTERN_LENGTH || (/\(\?\w*i/.test(pattern) && /[^ -~]|\\(?:[pP]|x\{)/.test(pattern)))
    throw new FlotillaError('INVALID_CONFIG', `A pattern can have ${MAX_PATTERN_LENGTH} characters, and only ASCII if it ignores case.`);
  const repetitions = [...pattern.matchAll(/\{(\d+)\}/g)].reduce((product, [, count]) => product * Math.max(1, Number(count)), 1);
  if (pattern.length * Math.min(repetitions, MAX_REPETITIONS) > MAX_COMPILED) throw tooComplex();
  try {
    const compiled = RE2JS.compile(pattern);
    if (compiled.programSize() > MAX_INSTRUCTIONS) throw tooComplex();
    return compiled;
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error;
    throw new FlotillaError('INVALID_CONFIG', `${quoted(pattern)} in match is not a valid RE2 expression: ${error.message}.`);
  }
}

function tooComplex(): FlotillaError {
  const limit = `The patterns of all subscriptions may have about ${MAX_INSTRUCTIONS} characters, with repetitions written out.`;
  return new FlotillaError('INVALID_CONFIG', `${limit} Shorten them, or delete a subscription.`);
}
