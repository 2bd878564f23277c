/**
 * Reads the key of a change event as a text that identifies its row, such as `["7","red"]`. The text has only the values of the primary
 * key, so it stays the same when the key's schema changes, as when a column is renamed or widened. State stores hold these texts.
 */
import { isJson } from '../../../base/json/text.ts';
import { type JsonNode, JsonNumber } from '../../../base/json/tree.ts';
import { Decimal } from '../../../values/decimal.ts';
import { utf8Of } from '../../../values/primitives.ts';
import { numericOf, numericText } from '../../expressions/numerics.ts';
import type { Value } from '../../types.ts';
import { traitsOf } from '../check.ts';
import { EnvelopeOpener } from '../connect/envelope.ts';
import { payloadStyle } from '../connect/schema.ts';
import { schemaIdReader } from '../framed.ts';
import { OPEN_OBJECT } from '../json-input.ts';
import { jsonReaderOf, parseDocument } from '../json-text.ts';
import type { Layout, Reader, Registry } from '../layout.ts';
import { guardedReader } from '../row-errors.ts';
import { lenientText } from '../scalars.ts';

/** Opens the reader that fills the hidden key column of a captured table. It calls `onNewSchema` once for each schema. */
export function changeKeyReader(layout: Layout, registry: Registry, onNewSchema: () => void): Reader {
  if (!traitsOf(layout.format.name).usesRegistry)
    return { load: undefined, read: guardedReader(identityReader(plainKeyParser(onNewSchema))) };
  return schemaIdReader(layout, registry, (codec) => {
    onNewSchema();
    return identityReader(codec.read);
  });
}

function identityReader(parse: (bytes: Uint8Array) => Value | JsonNode): Reader['read'] {
  return (bytes, row, at) => {
    const key = parse(bytes);
    if (key === null) return false;
    const parts = partsOf(key);
    row[at] = JSON.stringify(Array.isArray(parts) ? parts : [parts]);
    return true;
  };
}

/** Returns the parser for keys without a schema id. It decides for each key whether it is JSON, so that no sample can mislead it. */
function plainKeyParser(onNewSchema: () => void): (bytes: Uint8Array) => Value | JsonNode {
  const envelopes = new EnvelopeOpener((stored) => {
    onNewSchema();
    return stored && jsonReaderOf(stored, payloadStyle);
  });
  return (bytes) => {
    if (bytes[0] !== OPEN_OBJECT) return parseOpaqueKey(bytes);
    const envelope = envelopes.open(bytes);
    if (envelope === undefined && !isJson(lenientText(bytes))) return parseOpaqueKey(bytes);
    const json = parseDocument(lenientText(envelope?.payload ?? bytes));
    return envelope?.compiled === undefined ? json : envelope.compiled(json);
  };
}

/** Reads a key that is not a JSON object. Bytes that are not UTF-8 are put into a list, so that they equal no text. */
function parseOpaqueKey(bytes: Uint8Array): Value {
  try {
    return utf8Of(bytes);
  } catch {
    return [[bytes]];
  }
}

/** Returns the text of a scalar, or the list of the parts of anything else. Equal numbers have equal texts, whatever their types. */
function partsOf(value: Value | JsonNode): unknown {
  if (value === null) return null;
  if (typeof value !== 'object') return String(value);
  if (value instanceof JsonNumber) return value.text;
  if (value instanceof Decimal) return numericText(numericOf(value));
  if (value instanceof Uint8Array) return value.toBase64();
  const parts: (Value | JsonNode)[] = value instanceof Map ? [...value.values()] : Object.values(value);
  return parts.map(partsOf);
}
