/** The colours and styles of text on a terminal. */
import { styleText } from 'node:util';

const STYLES = ['bold', 'dim', 'red', 'yellow', 'green', 'cyan'] as const;

export type Colours = Readonly<Record<(typeof STYLES)[number], (text: string) => string>>;

/** Returns a function for each style. Without `colour`, they return their text unchanged. */
export function coloursOf(colour: boolean): Colours {
  const painters = STYLES.map((style) => [style, (text: string) => (colour ? styleText(style, text, { validateStream: false }) : text)]);
  return Object.fromEntries(painters) as Colours;
}
