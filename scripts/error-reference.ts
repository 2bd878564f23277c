/** Generates docs/reference/errors.md from the comments in src/base/errors.ts, which editors also show to users of the SDK. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ErrorCodes } from '../src/base/errors.ts';
import { table } from './markdown.ts';
import { root } from './repository.ts';

/** @throws if a code has no comment. */
export function errorReference(): string {
  const source = readFileSync(join(root, 'src/base/errors.ts'), 'utf8');
  const found = source.matchAll(/^ {2}\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\n {2}([A-Z_]+):/gm);
  const comments = new Map([...found].map(([, comment = '', name]) => [name, comment.replaceAll(/\n {3}\*/g, '').trim()]));
  const rows = Object.entries(ErrorCodes)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, { code, retriable }]) => {
      const comment = comments.get(name);
      if (comment === undefined) throw new Error(`${name} has no comment. Say in src/base/errors.ts what it means and what to do.`);
      return [`\`${name}\``, String(code), retriable ? 'yes' : 'no', comment];
    });
  return table(['code', 'number', 'retriable', 'what it means, and what to do'], rows);
}
