/** Something that is wrong, with what would mend it. */
import { type ComponentChildren, h } from 'preact';
import type { Parent, Tone } from './layout.ts';
import { Notice } from './states.ts';

/** The broker's words as a sentence. What they put between backticks becomes code. */
export function sentence(text: string): ComponentChildren {
  const whole = text.replace(/^[a-z](?=[a-z]* )/, (first) => first.toUpperCase()).replace(/(?<![.!?])$/, '.');
  return whole.split('`').map((part, at) => (at % 2 === 0 ? part : h('code', null, part)));
}

interface FindingProps extends Parent {
  readonly tone: Tone;
  readonly message: string;
  readonly mend: string;
}

export function Finding({ tone, message, mend, children }: FindingProps) {
  return h(Notice, { tone }, h('strong', null, sentence(message)), h('div', null, sentence(mend)), children);
}

/** Brokers that a survey got no answer from. */
export function Silent({ brokers }: { readonly brokers: readonly number[] }) {
  if (brokers.length === 0) return null;
  return h(Notice, { tone: 'warn' }, `No answer from broker ${brokers.join(', ')}. What it leads or coordinates is missing here.`);
}
