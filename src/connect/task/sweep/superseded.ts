/** Decides whether a sink gets the tombstone of a key's old form. See `SUPERSEDED_HEADER`. */
import type { Record as StoredRecord } from '../../../client/index.ts';
import { utf8Of } from '../../../values/primitives.ts';
import { SUPERSEDED_HEADER } from '../../api/resync.ts';
import { classOf } from '../../config/plugins.ts';
import type { ResolvedConfig } from '../../config/resolve.ts';

/** The converters that give a sink the key's bytes, so that the old and the new form are two keys to it. */
const OPAQUE = /(?:ByteArray|String)Converter$/;

/** Whether a sink would take this tombstone for a delete of a live row. */
export function wouldDeleteLiveRow({ plugin, converters }: ResolvedConfig, { headers }: StoredRecord): boolean {
  const header = headers.find(({ key }) => key === SUPERSEDED_HEADER);
  if (header?.value == null || OPAQUE.test(classOf(converters.key.plugin))) return false;
  // A sink with a sweep may identify rows by only some of the key's fields, and removes what is left by itself.
  return utf8Of(header.value) === 'equal' || 'sweep' in plugin;
}
