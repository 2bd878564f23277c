/** Writes names so that the parser reads them back. */
import { RESERVED_WORDS } from './keywords.ts';

/** Returns the name, in backticks if it needs them. */
export function nameText(name: string): string {
  return /^[A-Z_][A-Z0-9_]*$/.test(name) && !RESERVED_WORDS.has(name) ? name : `\`${name.replaceAll('`', '``')}\``;
}
