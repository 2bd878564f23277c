/** The sources of a broker's configuration as the command line names them. A file is YAML, or of Java's properties format, as Kafka's own are. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { unquoted } from '../../base/shown.ts';
import type { ConfigSources, ConfigWarning } from '../../broker/config/sources.ts';
import { IDENTITY_FILES } from '../../storage/directory.ts';
import type { Streams } from '../io.ts';
import { parseProperties } from './properties.ts';
import { decodeText } from './text.ts';
import { parseYaml } from './yaml.ts';

export interface ConfigOptions {
  readonly config?: string;
  readonly set?: readonly string[];
}

/** Errors: INVALID_CONFIG when the file can't be read, is neither YAML nor properties, or holds no keys. */
export async function readSources(options: ConfigOptions, env: Streams['env']): Promise<ConfigSources> {
  const file = options.config === undefined ? undefined : await readConfigFile(options.config);
  const warnings: ConfigWarning[] = [];
  const environment = { ...env };
  for (const name of ['FLOTILLA_LOG_DIRS', 'FLOTILLA_LOG_DIR']) {
    const former = formerDirectory(env[name]);
    if (former === undefined) continue;
    environment[name] = former;
    const reason = `The data are in a directory whose name has the quotes of ${name}=${env[name]}. Move them while the broker is stopped: mv '${former}' ${unquoted(env[name] ?? '')}`;
    warnings.push({ event: 'config.quoted-directory', reason });
  }
  return { file, environment, set: options.set ?? [], warnings };
}

/** Quotes that an env file left in the value were once part of the directory's name. A broker that has its data there goes on with them. */
function formerDirectory(value = ''): string | undefined {
  const hasData = (directory: string) => existsSync(join(directory, IDENTITY_FILES[0] ?? ''));
  const quoted = value.trim();
  const plain = unquoted(quoted);
  return plain !== quoted && hasData(quoted) && !hasData(plain) ? `./${quoted}` : undefined;
}

/** In YAML a colon and a blank stand there. */
const ASSIGNMENT = /^[ \t\f]*[\w.-]+[ \t\f]*=/m;

/** YAML's `key: |` with its indented lines, which may hold `=`: a JAAS entry does, and the end of a PEM key. */
const BLOCK_TEXT = /^([ \t]*)[\w.-]+:[ \t]+[|>][-+\d]*(?:[ \t]+#.*|[ \t]*)(?:[\r\n]+\1[ \t].*)+/gm;

async function readConfigFile(path: string): Promise<unknown> {
  const text = await readText(path);
  if (ASSIGNMENT.test(text.replaceAll(BLOCK_TEXT, ''))) return readProperties(path, text);
  const { content, error } = await parseYaml(text);
  if (error === undefined && (content === null || (typeof content === 'object' && !Array.isArray(content)))) return content;
  // Keys and values with a blank or a colon alone between are of Java's format as well; whatever else is wrong is told as YAML.
  if (text.split(/[\r\n]+/).every((line) => /^\s*(?:[#!].*|[\w.-]+(?:[ \t]+[^\s:]|:\S).*)?$/.test(line))) return readProperties(path, text);
  if (error !== undefined) throw invalid(`${path} is not valid YAML: ${error}.`);
  throw invalid(`${path} must hold keys and values, such as "node.id: 1" or "node.id=1", a line each.`);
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
    const text = bytes.toString('latin1');
    // Java reads its properties as Latin-1, so comments in Kafka's files may have such letters.
    if (ASSIGNMENT.test(text)) return text;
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
      return `The configuration file ${path} may not be read by this user. Change its owner or mode.`;
    default:
      return `The configuration file ${path} can't be read: ${messageOf(error)}.`;
  }
}

function invalid(message: string, cause?: unknown): FlotillaError {
  return new FlotillaError('INVALID_CONFIG', message, { cause });
}
