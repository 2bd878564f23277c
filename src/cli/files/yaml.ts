/** Parses YAML, tolerating common copy-and-paste damage. */
import type { Document } from 'yaml';

/** Text copied from a web page may have non-breaking spaces around its keys, which YAML treats as letters. */
const HARD_BLANKS = /^[ \u00a0]*[\w.-]+[ \u00a0]*:[ \u00a0]+/gm;

const QUOTED = /(?:(?<=\w): | \\).*(?= at line \d)/;

export async function yamlDocument(text: string, uniqueKeys = true): Promise<Document> {
  const { parseDocument } = await import('yaml');
  const plain = text.replaceAll(/\r\n?/g, '\n').replaceAll(HARD_BLANKS, (blanks) => blanks.replaceAll('\u00a0', ' '));
  return parseDocument(plain, { stringKeys: true, uniqueKeys });
}

/** Keeps scalar values as written, so that rack 1.10 does not become 1.1. With `onRepeat`, a repeated key is no error: the last wins. */
export async function parseYaml(
  text: string,
  onRepeat?: (key: string) => void,
): Promise<{ readonly content?: unknown; readonly error?: string }> {
  const { visit } = await import('yaml');
  const document = await yamlDocument(text, onRepeat === undefined);
  const [error] = document.errors;
  // Keep only the first line of the parser's message, which says what and where. Remove quoted input, which may be a password.
  if (error !== undefined) return { error: (error.message.split('\n')[0] ?? '').replace(/:$/, '').replace(QUOTED, '') };
  let unresolvedAt: number | undefined;
  visit(document, {
    Alias: (_, alias) => {
      if (alias.resolve(document) === undefined) unresolvedAt ??= alias.range?.[0];
    },
    Map: (_, { items }) => {
      for (const [key, pairs] of Map.groupBy(items, (pair) => String(pair.key))) if (pairs.length > 1) onRepeat?.(key);
    },
    Scalar: (_, scalar) => {
      if (scalar.value !== null && typeof scalar.value !== 'string') scalar.value = scalar.source;
    },
  });
  if (unresolvedAt === undefined) return { content: document.toJS() };
  const line = text.replaceAll(/\r\n?/g, '\n').slice(0, unresolvedAt).split('\n').length;
  return { error: `A value that begins with * needs quotes at line ${line}` };
}
