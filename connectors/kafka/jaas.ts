/** Java's text for a login: `MODULE required NAME="VALUE" …;`. */
import type { Config } from './settings.ts';

export const JAAS = 'source.cluster.sasl.jaas.config';
const OPTION = /([\w.]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s;]+))/g;

export function jaasOptions(config: Config): Readonly<Record<string, string>> {
  const options = Array.from((config[JAAS]?.reveal() ?? '').matchAll(OPTION), ([, name, ...forms]) => [
    name,
    forms.find((each) => each !== undefined)?.replace(/\\(.)/g, '$1'),
  ]);
  return Object.fromEntries(options);
}
