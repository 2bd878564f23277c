/** Reads a broker's configuration from the sources given on the command line. A file can be YAML or, like Kafka's, Java properties. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { FlotillaError, messageOf, sentenceOf } from '../../base/errors.ts';
import { unquoted } from '../../base/format-value.ts';
import type { ConfigSources, ConfigWarning } from '../../broker/config/sources.ts';
import { IDENTITY_FILES } from '../../storage/directory/identity.ts';
import type { Streams } from '../io.ts';
import { parseProperties } from './properties.ts';
import { decodeText } from './text.ts';
import { parseYaml } from './yaml.ts';

/** The flags that configure a broker: the path of its file (`--config`), and single settings as `key=value` (`--set`). */
export interface ConfigOptions {
  readonly config?: string;
  readonly set?: readonly string[];
}

/** Throws INVALID_CONFIG if the file cannot be read, is neither YAML nor properties, or contains no keys. */
export async function readSources(options: ConfigOptions, env: Streams['env']): Promise<ConfigSources> {
  const file = options.config === undefined ? undefined : await readConfigFile(options.config);
  const warnings: ConfigWarning[] = [];
  const environment = { ...env };
  for (const name of ['FLOTILLA_LOG_DIRS', 'FLOTILLA_LOG_DIR']) {
    const former = formerDirectory(env[name]);
    if (former === undefined) continue;
    environment[name] = former;
    const reason = `The data directory's name includes the quotes from ${name}=${env[name]}. Stop the broker and move the directory: mv '${former}' ${unquoted(env[name] ?? '')}`;
    warnings.push({ event: 'config.quoted-directory', reason });
  }
  return { file, environment, set: options.set ?? [], warnings };
}

/**
 * Returns the data directory with the quotes around `value` as part of its name, if the data is there and not under the unquoted name.
 * Otherwise returns undefined. An env file leaves quotes in a value, and older releases did not strip them.
 */
function formerDirectory(value = ''): string | undefined {
  const hasData = (directory: string) => existsSync(join(directory, IDENTITY_FILES[0] ?? ''));
  const quoted = value.trim();
  const plain = unquoted(quoted);
  return plain !== quoted && hasData(quoted) && !hasData(plain) ? `./${quoted}` : undefined;
}

/** Matches a line that starts with `key=`, which marks a file as Java properties. YAML has a colon and a space there instead. */
const ASSIGNMENT = /^[ \t\f]*[\w.-]+[ \t\f]*=/m;

/** Matches YAML's `key: |` with its indented lines. These may contain `=`, as in a JAAS entry or at the end of a PEM key. */
const BLOCK_TEXT = /^([ \t]*)[\w.-]+:[ \t]+[|>][-+\d]*(?:[ \t]+#.*|[ \t]*)(?:[\r\n]+\1[ \t].*)+/gm;

async function readConfigFile(path: string): Promise<unknown> {
  const text = await readText(path);
  if (ASSIGNMENT.test(text.replaceAll(BLOCK_TEXT, ''))) return readProperties(path, text);
  const { content, error } = await parseYaml(text);
  if (error === undefined && (content === null || (typeof content === 'object' && !Array.isArray(content)))) return content;
  // Java properties may also separate key and value with only a space or a colon. Any other problem is reported as a YAML error.
  if (text.split(/[\r\n]+/).every((line) => /^\s*(?:[#!].*|[\w.-]+(?:[ \t]+[^\s:]|:\S).*)?$/.test(line))) return readProperties(path, text);
  if (error !== undefined) throw invalid(`${path} is not valid YAML: ${sentenceOf(error)}`);
  throw invalid(`${path} must contain one key and value per line, such as "node.id: 1" or "node.id=1".`);
}

async function readText(path: string): Promise<string> {
  let bytes: Buffer;
  try {
    bytes = await readFile(path);
  } catch (error) {
    throw invalid(unreadable(path, error), error);
  }
  try {
    return decodeText(bytes, path);
  } catch (error) {
    throw invalid(messageOf(error), error);
  }
}

function readProperties(path: string, text: string): unknown {
  try {
    return Object.fromEntries(Array.from(parseProperties(text, path), ([key, value]) => [key, unquoted(value)]));
  } catch (error) {
    throw invalid(messageOf(error), error);
  }
}

function unreadable(path: string, error: unknown): string {
  switch ((error as NodeJS.ErrnoException).code) {
    case 'ENOENT':
      return `There is no configuration file ${path}. Give --config the file to read.`;
    case 'EISDIR':
      return `${path} is a directory. Give --config the configuration file itself.`;
    case 'EACCES':
      return `This user is not allowed to read the configuration file ${path}. Change its owner or mode.`;
    default:
      return `Cannot read the configuration file ${path}: ${sentenceOf(error)}`;
  }
}

function invalid(message: string, cause?: unknown): FlotillaError {
  return new FlotillaError('INVALID_CONFIG', message, { cause });
}
