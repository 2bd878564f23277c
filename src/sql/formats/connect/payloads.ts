/**
 * Lets the format JSON read the payload of a record that is in Connect's envelope. Each record is tested, because a topic may be empty when
 * it is declared, and its producer may change its converter.
 */
import { type JsonNode, JsonNumber } from '../../../base/json/tree.ts';
import { within } from '../../../schema/mismatch.ts';
import { mapItems } from '../../../values/refusals.ts';
import { durationTypeOf } from '../../collations/duration-checks.ts';
import { numericText } from '../../expressions/numerics.ts';
import { heldTime, type Numeric, type SqlType, type StructType } from '../../types.ts';
import { fieldFinder, type StoredType } from '../codec.ts';
import { jsonReaderOf, parseDocument, readStyleOf } from '../json-text.ts';
import type { Layout, Reader } from '../layout.ts';
import { spreader, typeOf } from '../rows.ts';
import { lenientText } from '../scalars.ts';
import { EnvelopeOpener } from './envelope.ts';
import { logicalTypeOf } from './logical-types.ts';
import { retyping } from './retyping.ts';
import { payloadStyle } from './schema.ts';

/** Replaces the values in a payload that cannot be understood without its schema by the JSON that SQL's own format has for them. */
type Rewrite = (json: JsonNode) => JsonNode;

const ENVELOPE_NAMES = ['SCHEMA', 'PAYLOAD'];
const TIME_KINDS: readonly SqlType['kind'][] = ['DATE', 'TIME', 'TIMESTAMP'];
const READS_DECIMALS: readonly SqlType['kind'][] = ['INTEGER', 'BIGINT', 'DOUBLE', 'DECIMAL', 'NUMERIC', 'STRING'];

/**
 * Wraps the reader of declared JSON columns. The envelope's schema gives a decimal its scale, and a time its unit. Columns that are meant
 * for the envelope itself still get the whole record.
 */
export function withDeclaredPayloads(read: Reader['read'], layout: Layout): Reader['read'] {
  const type = typeOf(layout);
  const readTree = jsonReaderOf(type, readStyleOf(layout));
  const spread = spreader(layout);
  return withPayloads(read, layout, (stored) => {
    if (!meansPayload(type, layout.part, stored)) return undefined;
    const rewrite = stored && rewriteOf(stored, type);
    if (rewrite === undefined) return read;
    return (payload, row, at) => spread(readTree(rewrite(parseDocument(lenientText(payload)))), row, at);
  });
}

/**
 * Returns the reader for guessed columns. `readerOf` returns the reader of records that have a schema, or that have none if it gets
 * undefined. A plan whose columns were guessed from envelopes without their schemas goes on reading them in that way.
 */
export function guessedPayloadReader(layout: Layout, readerOf: (layout: Layout, stored?: StoredType) => Reader['read']): Reader['read'] {
  const { format, columns } = layout;
  const read = readerOf(layout);
  const namesEnvelope = columns.some(({ name }) => ENVELOPE_NAMES.includes(name.toUpperCase()));
  if (format.hasEnvelope ? !format.usesSchemas : namesEnvelope) return read;
  const bare: Layout = { ...layout, format: { name: 'JSON' } };
  return withPayloads(read, bare, (stored) => readerOf(bare, stored));
}

/** `payloadReaderOf` returns the reader for the payloads of a schema, or undefined if `read` is to get the whole envelope. */
function withPayloads(
  read: Reader['read'],
  { format }: Layout,
  payloadReaderOf: (stored: StoredType | undefined) => Reader['read'] | undefined,
): Reader['read'] {
  if (format.hasEnvelope) return read;
  const envelopes = new EnvelopeOpener(payloadReaderOf);
  return (bytes, row, at) => {
    const envelope = envelopes.open(bytes);
    return envelope?.compiled === undefined ? read(bytes, row, at) : envelope.compiled(envelope.payload, row, at);
  };
}

/** Whether a declared type is meant for the payload of an envelope with this schema, and not for the envelope itself. */
function meansPayload(declared: SqlType, part: Layout['part'], stored: StoredType | undefined): boolean {
  // These types can hold a whole envelope, and queries take it apart with JSON functions. A key that is only a string is not used that way.
  if (declared.kind === 'STRING') return part === 'key' && stored?.kind === 'STRING';
  if (declared.kind === 'JSON' || declared.kind === 'MAP') return false;
  if (declared.kind !== 'STRUCT') return true;
  const clashing = declared.fields.filter(({ name }) => ENVELOPE_NAMES.includes(name.toUpperCase()));
  if (clashing.length === 0) return true;
  // The rows of an outbox table have a column `payload` of their own, beside others.
  if (clashing.length === declared.fields.length || stored?.kind !== 'STRUCT') return false;
  const find = fieldFinder(stored.fields);
  return clashing.every(({ name }) => find(name) !== undefined);
}

/** Returns undefined if the payload can be read as it is. */
function rewriteOf(stored: StoredType, declared: SqlType): Rewrite | undefined {
  if (stored.kind === 'STRUCT' && declared.kind === 'STRUCT') return structRewriteOf(stored, declared);
  if (stored.kind === 'ARRAY' && declared.kind === 'ARRAY') {
    const rewrite = rewriteOf(stored.element, declared.element);
    return rewrite && ((json) => (Array.isArray(json) ? mapItems(json, rewrite) : json));
  }
  if (stored.kind === 'MAP' && declared.kind === 'MAP') {
    const rewrite = rewriteOf(stored.value, declared.value);
    return rewrite && ((json) => (json instanceof Map ? new Map(mapItems(json, ([key, item]) => [key, rewrite(item)] as const)) : json));
  }
  return scalarRewriteOf(stored, declared);
}

function structRewriteOf(stored: StructType, declared: StructType): Rewrite | undefined {
  const find = fieldFinder(stored.fields);
  const members = declared.fields.flatMap(({ name, type }) => {
    const field = find(name);
    const rewrite = field && rewriteOf(field.type, type);
    return field === undefined || rewrite === undefined ? [] : { name: field.name, rewrite };
  });
  if (members.length === 0) return undefined;
  return (json) => {
    if (!(json instanceof Map)) return json;
    const rewritten = new Map(json);
    for (const { name, rewrite } of members) {
      try {
        rewritten.set(name, rewrite(json.get(name) ?? null));
      } catch (error) {
        throw within(name, error);
      }
    }
    return rewritten;
  };
}

function scalarRewriteOf(stored: StoredType, declared: SqlType): Rewrite | undefined {
  const { type, convert } = logicalTypeOf(stored);
  const isDecimal = type.kind === 'NUMERIC' && READS_DECIMALS.includes(declared.kind);
  const isTime = TIME_KINDS.includes((heldTime(type) ?? durationTypeOf(type) ?? type).kind) && TIME_KINDS.includes(declared.kind);
  if (!isDecimal && !isTime) return undefined;
  const read = jsonReaderOf(stored, payloadStyle);
  const retype = isTime ? retyping(type, declared) : undefined;
  return (json) => {
    if (json === null) return null;
    const value = convert(read(json));
    // Whoever declares a TIME or a TIMESTAMP asks for milliseconds.
    const coarse = typeof value === 'string' ? value.replace(/(?<=\.\d{3})\d+/, '') : value;
    return new JsonNumber(numericText((retype?.(coarse) ?? coarse) as Numeric));
  };
}
