/**
 * Reads the files of `cases/`. A line `-- # title` starts a section, and a semicolon ends a case. A case that starts with the comment
 * `optional` uses something that the manual does not list, so it may be refused.
 */
import { readFileSync } from 'node:fs';

export interface Case {
  readonly text: string;
  readonly isOptional: boolean;
}

const OPTIONAL = '/* optional */';

export function sectionsOf(file: string): [title: string, cases: Case[]][] {
  const [, ...sections] = readFileSync(new URL(`./cases/${file}`, import.meta.url), 'utf8').split('\n-- # ');
  return sections.map((section) => {
    const [title = '', ...lines] = section.split(/\r?\n/);
    const script = lines.filter((line) => !line.startsWith('--')).join(' ');
    const texts = script.split(';').slice(0, -1);
    return [title, texts.map((text) => ({ text: text.replace(OPTIONAL, '').trim(), isOptional: text.includes(OPTIONAL) }))];
  });
}
