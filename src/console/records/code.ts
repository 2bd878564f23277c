/** Shows untrusted text. Invisible characters are escaped, and only a limited part is drawn. */
import { type ComponentChildren, Fragment, h } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { printable } from '../../base/format-value.ts';
import { count } from '../parts/format.ts';
import { Button } from '../parts/layout.ts';
import { colouredTokens } from './json-colours.ts';

/** The number of characters drawn at first, and added by each click. */
const STEP = 20_000;

/** Control and bidi characters, except line feeds, tabs and the joiner inside an emoji. */
const UNSEEN = /((?:(?![\n\t]|(?<=\p{Extended_Pictographic}\ufe0f?)\u200d)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}])+)/u;

export function visible(text: string): ComponentChildren {
  return text.split(UNSEEN).map((part, at) => (at % 2 === 0 ? part : h('span', { class: 'escape' }, printable(part))));
}

export function coloured(json: string): ComponentChildren {
  return colouredTokens(json).map(({ kind, text }) =>
    kind === 'plain' ? visible(text) : h('span', { class: `json-${kind}` }, visible(text)),
  );
}

export function Code({ text, label, isJson = false }: { readonly text: string; readonly label: string; readonly isJson?: boolean }) {
  const [end, setEnd] = useState(STEP);
  const content = useMemo(() => (isJson ? coloured : visible)(text.slice(0, end)), [text, end, isJson]);
  const more =
    text.length > end &&
    h(
      'div',
      { class: 'row muted' },
      `The first ${count(end)} of ${count(text.length)} characters.`,
      h(Button, { look: 'small', onClick: () => setEnd(end + STEP) }, 'Show more'),
    );
  return h(Fragment, null, h('pre', { class: 'code', tabIndex: 0, role: 'group', 'aria-label': label }, content), more);
}
