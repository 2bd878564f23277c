/**
 * Java's properties format, by the rules of java.util.Properties.load, as Kafka reads its own files. Only what would go wrong without a word there is refused: a
 * comment behind a value, and a Windows path, whose backslashes would go.
 */
import { HIDDEN } from '../../base/secret.ts';
import { quoted } from '../../base/shown.ts';
import { Failure } from '../failures.ts';

const BLANK = '[ \\t\\f]';
const COMMENT = new RegExp(`^${BLANK}*(?:[#!]|$)`);
/** The key, and the value behind `=`, `:` or a blank. A backslash takes the next character along. */
const PAIR = new RegExp(`^((?:\\\\.|[^\\\\=: \\t\\f])+)${BLANK}*(?:[=:]${BLANK}*)?(.*)$`, 's');
const ESCAPE = /\\(?:u([\da-fA-F]{4})|(.))/gs;
/** Of keys whose values no message shows, Kafka's own included. */
const SECRET = /password|secret|jaas|keystore\.key|initial\.users/i;
const LETTERS: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', f: '\f' };

/** What a text of several lines says, by key; of two lines with one key the last. `name` stands in errors. @throws Failure with the line */
export function parseProperties(text: string, name: string): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  const lines = text.split(/\r\n|\n|\r/);
  // From the first secret on, a line that is no setting may be a part of one.
  let hidesLines = false;
  for (let at = 0; at < lines.length; at++) {
    const first = lines[at] ?? '';
    if (COMMENT.test(first)) continue;
    const number = at + 1;
    let line = first.trimStart();
    while (continues(line) && at + 1 < lines.length) line = line.slice(0, -1) + (lines[++at] ?? '').replace(/^[ \t\f]+/, '');
    const [, key = '', value = ''] = PAIR.exec(line) ?? [];
    const where = `${name}, line ${number}`;
    hidesLines ||= SECRET.test(key);
    if (!/^\w[\w.-]*$/.test(unescaped(key)) || (hidesLines && /^[\w-]+\s*$/.test(line))) {
      throw new Failure(`${where}, ${hidesLines ? HIDDEN : quoted(line)}, is no setting. Write key=value, such as node.id=1, a line each.`);
    }
    found.set(unescaped(key), readValue(value, where, SECRET.test(key)));
  }
  return found;
}

/** An odd number of backslashes at its end. */
function continues(line: string): boolean {
  return ((/\\+$/.exec(line)?.[0].length ?? 0) & 1) === 1;
}

function readValue(value: string, where: string, isSecret: boolean): string {
  const shown = isSecret ? HIDDEN : quoted(value);
  if (/\s#\s/.test(value)) {
    throw new Failure(`${where}, has a comment behind the value, of which it would be a part: ${shown}. Put it on a line of its own.`);
  }
  if (/^["']?[A-Za-z]:\\(?!\\)/.test(value)) {
    const right = isSecret ? 'each of them twice.' : value.replaceAll('\\', '/');
    throw new Failure(`${where}, has a path with single backslashes, which this format leaves out: ${shown}. Write ${right}`);
  }
  return unescaped(value);
}

function unescaped(text: string): string {
  return text.replace(ESCAPE, (_, code: string | undefined, character = '') =>
    code === undefined ? (LETTERS[character] ?? character) : String.fromCharCode(Number.parseInt(code, 16)),
  );
}
