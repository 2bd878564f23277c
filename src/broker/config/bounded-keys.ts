/** Defines the broker settings for a group setting's default, and for the minimum and maximum that a group may choose. */

import { must } from '../../base/assert.ts';
import type { ParsedSettings } from './fields.ts';
import type { ConfigKey } from './value.ts';
import { INT32_MAX } from './value.ts';

/** A group setting's default value, and the range within which a group may override it. */
export interface BoundedSetting {
  readonly standard: number;
  readonly min: number;
  readonly max: number;
}

export function boundedKeys<const Kind extends string, const Name extends string>(
  kind: Kind,
  name: Name,
  row: Pick<ConfigKey, 'type' | 'doc'> & { default: string; min: number },
) {
  const shared = { type: row.type, min: row.min, max: INT32_MAX, isBound: false, dynamic: true } as const;
  return [
    { ...shared, key: `group.${kind}.${name}`, default: row.default, doc: row.doc },
    { ...shared, key: `group.${kind}.min.${name}`, default: String(row.min), doc: `The least ${kind}.${name} that a group may choose.` },
    { ...shared, key: `group.${kind}.max.${name}`, default: String(INT32_MAX), doc: `The most ${kind}.${name} that a group may choose.` },
  ] as const;
}

/** Reads the three settings that {@link boundedKeys} defines. */
export function boundedValues(kind: string, name: string, parsed: ParsedSettings): BoundedSetting {
  const numberOf = (infix: string) => must(parsed.get(`group.${kind}.${infix}${name}`), 'a bounded setting has a default', name) as number;
  return { standard: numberOf(''), min: numberOf('min.'), max: numberOf('max.') };
}
