/**
 * Prints the health findings about components, such as connectors, queries and groups. Their texts may come from users' records, so they
 * are escaped.
 */

import { quotedCommand } from '../../base/command-line.ts';
import { printable } from '../../base/format-value.ts';
import type { ComponentId, FindingItem, Severity } from '../../client/index.ts';
import { coloursOf } from '../output/colours.ts';

export function idOf({ type, name }: ComponentId): string {
  return `${type}/${name || '*'}`;
}

export function severityMark(severity: Severity, colour: boolean): string {
  const { yellow, red, dim } = coloursOf(colour);
  return { unavailable: red('UNAVAILABLE'), degraded: yellow('DEGRADED'), notice: dim('NOTE') }[severity];
}

export function itemLines({ component, summary, cause, detail, place, atMs, remedy, mayMark }: FindingItem): string[] {
  const where = place && ('source' in place ? place.source : `offset ${place.offset} of ${place.topic}/${place.partition}`);
  // Format the time with toJSON, which unlike toISOString does not throw for a time that is out of range.
  const at = [where, atMs && new Date(atMs).toJSON()].filter(Boolean).join(', ');
  return [
    `${idOf(component)} ${summary}.`,
    ...causeLines(cause, detail).map((line) => `  ${line}`),
    ...(at === '' ? [] : [`  At ${at}.`]),
    `  -> ${remedy}`,
    ...(mayMark ? [`  -> Then run ${quotedCommand`flotilla finding seen ${idOf(component)}`}.`] : []),
  ].map(printable);
}

/**
 * Returns a finding's cause and the first line of its detail, or only one of them if they say the same.
 *
 * A cause such as "The value converter failed: …" is its detail with the private parts reworded or left out. Both then begin by saying what
 * failed, so the detail replaces a cause whose words up to the first colon it repeats.
 */
function causeLines(cause: string, detail = ''): string[] {
  const [firstLine = ''] = detail.split('\n', 1);
  if (cause.includes(firstLine)) return [cause];
  const [whatFailed = cause] = cause.split(': ', 1);
  const isRestated = firstLine.includes(cause) || firstLine.startsWith(whatFailed);
  return isRestated ? [firstLine] : [cause, firstLine];
}
