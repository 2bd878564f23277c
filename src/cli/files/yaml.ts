/** YAML as people save it. */
import type { Document } from 'yaml';

/** What is copied from a web page may have hard blanks around its keys, which YAML takes for letters. */
const HARD_BLANKS = /^[ \u00a0]*[\w.-]+[ \u00a0]*:[ \u00a0]+/gm;

const QUOTED = /(?:(?<=\w): | \\).*(?= at line \d)/;

export async function yamlDocument(text: string): Promise<Document> {
  const { parseDocument } = await import('yaml');
  const plain = text.replaceAll(/\r\n?/g, '\n').replaceAll(HARD_BLANKS, (blanks) => blanks.replaceAll('\u00a0', ' '));
  return parseDocument(plain, { stringKeys: true });
}

/** Its values as they stand there: rack 1.10 is not 1.1. */
export async function parseYaml(text: string): Promise<{ readonly content?: unknown; readonly error?: string }> {
  const { visit } = await import('yaml');
  const document = await yamlDocument(text);
  const [error] = document.errors;
  // The parser's first line says what and where; the others draw it. What it quotes may be a password.
  if (error !== undefined) return { error: (error.message.split('\n')[0] ?? '').replace(/:$/, '').replace(QUOTED, '') };
  let unresolvedAt: number | undefined;
  visit(document, {
    Alias: (_, alias) => {
      if (alias.resolve(document) === undefined) unresolvedAt ??= alias.range?.[0];
    },
    Scalar: (_, scalar) => {
      if (scalar.value !== null && typeof scalar.value !== 'string') scalar.value = scalar.source;
    },
  });
  if (unresolvedAt === undefined) return { content: document.toJS() };
  const line = text.replaceAll(/\r\n?/g, '\n').slice(0, unresolvedAt).split('\n').length;
  return { error: `A value that begins with * needs quotes at line ${line}` };
}
