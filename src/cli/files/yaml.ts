/** YAML as people save it. */

/** What is copied from a web page may have hard blanks around its keys, which YAML takes for letters. */
const HARD_BLANKS = /^[ \u00a0]*[\w.-]+[ \u00a0]*:[ \u00a0]+/gm;

/** Its values as they stand there: rack 1.10 is not 1.1. */
export async function parseYaml(text: string): Promise<{ readonly content?: unknown; readonly error?: string }> {
  const { parseDocument, visit } = await import('yaml');
  const plain = text.replaceAll(/\r\n?/g, '\n').replaceAll(HARD_BLANKS, (blanks) => blanks.replaceAll('\u00a0', ' '));
  const document = parseDocument(plain);
  const [error] = document.errors;
  // The parser's first line says what and where; the others draw it.
  if (error !== undefined) return { error: (error.message.split('\n')[0] ?? '').replace(/:$/, '') };
  visit(document, {
    Scalar: (_, scalar) => {
      if (scalar.value !== null && typeof scalar.value !== 'string') scalar.value = scalar.source;
    },
  });
  return { content: document.toJS() };
}
