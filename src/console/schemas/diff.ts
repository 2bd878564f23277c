/** The lines that differ between two schemas. */
import { h } from 'preact';
import { useMemo } from 'preact/hooks';
import { plural } from '../parts/format.ts';
import { visible } from '../records/code.ts';
import { type Schema, schemaDiff } from './schema-text.ts';

const MAX_LINES = 2_000;
const MAX_LINE_LENGTH = 2_000;

export function Diff({ before, after }: { readonly before: Schema; readonly after: Schema }) {
  const lines = useMemo(() => schemaDiff(before, after), [before, after]);
  if (lines.length === 0) return h('p', { class: 'muted' }, 'The texts are the same.');
  const drawn = lines
    .slice(0, MAX_LINES)
    .map((line) => h(line.startsWith('+') ? 'ins' : line.startsWith('-') ? 'del' : 'span', null, visible(line.slice(0, MAX_LINE_LENGTH))));
  const rest = lines.length > MAX_LINES && h('span', null, `… and ${plural(lines.length - MAX_LINES, 'more line')}`);
  return h('pre', { class: 'code diff', tabIndex: 0, role: 'group', 'aria-label': 'Lines that differ' }, drawn, rest);
}
