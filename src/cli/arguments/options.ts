/** Parsers of option values. Each refuses with what would be right; commander turns that into exit 2. */
import { InvalidArgumentError } from 'commander';
import { messageOf } from '../../base/errors.ts';
import { parseGroupName } from '../../base/group-name.ts';
import { quoted, unquoted } from '../../base/shown.ts';
import type { ConfigOwner, Isolation, Where } from '../../client/index.ts';
import { timeOf } from './times.ts';

export const DEFAULT_BOOTSTRAP = '127.0.0.1:7101';

/** An integer of [min, max], as digits: no sign, no fraction, no exponent. */
export function integer(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
    if (!(value >= min && value <= max)) throw new InvalidArgumentError(`Give a whole number from ${min} to ${max}.`);
    return value;
  };
}

/** An unset shell variable gives an empty argument, which must not mean "no login" or "no TLS". */
export function filled(text: string): string {
  if (text.trim() === '') throw new InvalidArgumentError('It is empty.');
  return text;
}

const sizes = { '': 1, k: 1e3, m: 1e6, g: 1e9, ki: 2 ** 10, mi: 2 ** 20, gi: 2 ** 30 } as const;

/** Bytes: `512`, `64k`, `1Mi`, `2GiB`. */
export function bytes(text: string): number {
  const match = /^(\d{1,12})\s*(k|m|g|ki|mi|gi)?b?$/i.exec(text.trim());
  if (match === null) throw new InvalidArgumentError('Give bytes, such as 512, 64k or 1MiB.');
  return Number(match[1]) * sizes[(match[2] ?? '').toLowerCase() as keyof typeof sizes];
}

/** Bytes a second. Infinity: Kafka's largest number, which is its word for no bound. */
export function byteRate(text: string): number {
  return text.trim() === '9223372036854775807' ? Number.POSITIVE_INFINITY : bytes(text);
}

/** `host:port,…`. `SSL://` and `SASL_SSL://` before an address ask for TLS. */
export function bootstrap(text: string): string {
  const addresses = listed(unquoted(text));
  if (addresses.length === 0) throw new InvalidArgumentError('Give host:port, or several with commas between.');
  for (const address of addresses) {
    const port = Number(/^(?:[^\s:;/]+|\[[^\]\s]+\]):(\d{1,5})$/.exec(address.replace(/^(?:sasl_)?ssl:\/\//i, ''))?.[1] ?? 0);
    if (port < 1 || port > 65535) throw new InvalidArgumentError(`${quoted(address)} is not host:port${addressHint(address)}.`);
  }
  return addresses.join(',');
}

function addressHint(address: string): string {
  if (/^[^\s:;/]+$/.test(address)) return `: give ${address}:7101, or the port that it listens on`;
  const [, scheme, rest = ''] = /^([a-z][\w+.-]*:\/\/)([^/]+)/i.exec(address) ?? [];
  if (scheme !== undefined && /^(?:https|tls|grpcs):/i.test(scheme)) return `: give ${rest} and --tls`;
  if (scheme !== undefined) return `: leave out ${scheme}, and give ${rest}`;
  return /[;\s]/.test(address) ? ': commas stand between several' : '';
}

/** What stands between commas. */
function listed(text: string): string[] {
  return text
    .split(',')
    .map((each) => each.trim())
    .filter((each) => each !== '');
}

/** Kafka's words for the two ends of a log are taken too. */
const logEnds = { beginning: 'beginning', earliest: 'beginning', end: 'end', latest: 'end' } as const;

/** `beginning`, `end`, an offset, or `@TIME` as {@link timeOf} reads it. Only digits need the @: without it they are an offset. */
export function startingPoint(text: string, nowMs: number = Date.now()): Where {
  const end = text.toLowerCase();
  if (isWord(logEnds, end)) return logEnds[end];
  if (/^\d{1,15}$/.test(text)) return { offset: Number(text) };
  if (/^\d+$/.test(text)) throw new InvalidArgumentError(`No offset has ${text.length} digits. If it is a time, give @${text}.`);
  try {
    return { time: timeOf(text.replace(/^@/, ''), nowMs) };
  } catch (error) {
    // What is no time either way was perhaps not meant as one.
    const isTime = /^@|\d{4}/.test(text);
    throw new InvalidArgumentError(
      isTime ? messageOf(error) : 'Give beginning, end, an offset, or @TIME, such as @2026-01-31T12:00 or @-15m.',
    );
  }
}

/**
 * One of an option's words, in any letter case. `meant`: what else people write for them, as Kafka's tools have it.
 */
export function word<const Word extends string>(
  words: readonly Word[],
  meant: Readonly<Record<string, Word>> = {},
): (text: string) => Word {
  const known = { ...Object.fromEntries(words.map((each) => [each, each])), ...meant } as Readonly<Record<string, Word>>;
  return (text) => {
    const found = text.toLowerCase();
    if (isWord(known, found)) return known[found] as Word;
    throw new InvalidArgumentError(`Give ${words.slice(0, -1).join(', ')} or ${words.at(-1)}.`);
  };
}

export const ISOLATIONS = ['read_committed', 'read_uncommitted'] as const;

/** Also with a hyphen or a blank for the underscore, in camel case, or without `read`. */
export function isolation(text: string): Isolation {
  return word(ISOLATIONS)(unquoted(text).replace(/^(?:read[-_ ]?)?/i, 'read_'));
}

function isWord<Words extends object>(words: Words, text: string): text is Extract<keyof Words, string> {
  return Object.hasOwn(words, text);
}

/** Collects `key=value`, repeated. */
export function keyValue(text: string, previous: Readonly<Record<string, string>> = {}): Readonly<Record<string, string>> {
  const equals = text.indexOf('=');
  if (equals <= 0) throw new InvalidArgumentError('Give key=value.');
  return { ...previous, [text.slice(0, equals).trim()]: text.slice(equals + 1) };
}

/** Collects `--set key=value`, repeated; the keys are checked with the rest of the configuration. */
export function assignment(text: string, previous: readonly string[] = []): readonly string[] {
  if (text.indexOf('=') <= 0) throw new InvalidArgumentError('Give key=value.');
  return [...previous, text];
}

/** `a,b` */
export function names(text: string): readonly string[] {
  const all = listed(text);
  if (all.length === 0) throw new InvalidArgumentError('Give one, or several with commas between.');
  return all;
}

/** Whose settings: `topic/NAME`, `broker/ID` or `cluster`. */
export function configOwner(text: string): ConfigOwner {
  const topic = /^topic\/(.+)$/.exec(text)?.[1];
  const broker = /^broker\/(\d{1,10})$/.exec(text)?.[1];
  if (text === 'cluster') return text;
  if (topic !== undefined) return { topic };
  if (broker !== undefined && Number(broker) >= 1 && Number(broker) < 2 ** 31) return { brokerId: Number(broker) };
  throw new InvalidArgumentError('Give topic/NAME, broker/ID or cluster.');
}

/** Collects what is given several times. */
export function each(text: string, previous: readonly string[] = []): readonly string[] {
  return [...previous, text];
}

/** Collects `TOPIC` or `TOPIC/PARTITION`; `TOPIC:PARTITION,…` is what Kafka's tools take. */
export function topicOrPartition(text: string, previous: readonly string[] = []): readonly string[] {
  const [, topic, numbers = ''] = /^([\w.-]+):(\d+(?:,\d+)*)$/.exec(text) ?? [];
  if (topic !== undefined) return [...previous, ...numbers.split(',').map((partition) => `${topic}/${partition}`)];
  if (/^[\w.-]+(?:\/\d+)?$/.test(text)) return [...previous, text];
  throw new InvalidArgumentError('Give TOPIC or TOPIC/PARTITION; for several, repeat the option.');
}

/** Broker ids, with commas between. */
export function brokerIds(text: string): readonly number[] {
  const ids = names(text).map(integer(1, 2 ** 31 - 1));
  if (new Set(ids).size < ids.length) throw new InvalidArgumentError('Name each broker once.');
  return ids;
}

/** Collects broker ids, each an argument or with commas between. */
export function eachBrokerId(text: string, previous: readonly number[] = []): readonly number[] {
  return [...previous, ...brokerIds(text)];
}

/** Collects headers `key=value`; a key may repeat, as in Kafka. */
export function header(text: string, previous: readonly [string, string][] = []): readonly [string, string][] {
  const equals = text.indexOf('=');
  if (equals <= 0) throw new InvalidArgumentError('Give key=value.');
  return [...previous, [text.slice(0, equals), text.slice(equals + 1)]];
}

/** One or more characters; `\t` and `\0` may be written so. */
export function separator(text: string): string {
  const unescaped = text.replaceAll('\\t', '\t').replaceAll('\\0', '\0');
  if (unescaped === '' || unescaped.includes('\n')) throw new InvalidArgumentError('Give one character or more, no line end.');
  return unescaped;
}

/** `TOPIC/PARTITION`, or `metadata`. */
export function raftGroup(text: string): string {
  try {
    parseGroupName(text);
    return text;
  } catch (error) {
    throw new InvalidArgumentError(messageOf(error));
  }
}
