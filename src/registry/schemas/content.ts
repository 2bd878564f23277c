/** The content that an id identifies: a schema's text with its references, metadata and rules. */
import { concat } from '../../base/bytes.ts';
import type { Fields } from '../fields.ts';
import { type Metadata, readMetadata } from './metadata.ts';
import { type Rule, type RuleSet, readRuleSet, rulesOf } from './rules.ts';

export type Md5 = (bytes: Uint8Array) => Uint8Array;

/** The version number that stands for the latest. */
export const LATEST = -1;

export interface Reference {
  readonly name: string;
  /** The referenced subject. If it names no context, it is in the context of the referring schema. */
  readonly subject: string;
  readonly version: number;
}

/** What a schema id stands for: the schema's text with its references, metadata and rules. */
export interface Content {
  /** The schema's format. It is any string, because a copied `_schemas` may hold types that Flotilla cannot parse. */
  readonly schemaType: string;
  readonly references: readonly Reference[];
  readonly metadata: Metadata | undefined;
  readonly ruleSet: RuleSet | undefined;
  readonly schema: string;
}

const encoder = new TextEncoder();

export function readContent(fields: Fields): Content {
  return {
    schemaType: fields.text('schemaType') || 'AVRO',
    references: fields.objects('references').map((reference) => ({
      name: reference.text('name') ?? reference.missing('name', 'INVALID_SCHEMA'),
      subject: reference.text('subject') ?? reference.missing('subject', 'INVALID_SCHEMA'),
      version: reference.integer('version') ?? reference.missing('version', 'INVALID_SCHEMA'),
    })),
    metadata: readMetadata(fields.object('metadata')),
    ruleSet: readRuleSet(fields.object('ruleSet')),
    schema: fields.text('schema') ?? '',
  };
}

/** Returns the fields in the format of records and responses. */
export function contentFields({ schemaType, references, metadata, ruleSet, schema }: Content): object {
  return { schemaType, references: references.length > 0 ? references : undefined, metadata, ruleSet, schema };
}

export function isSameJson(one: unknown, other: unknown): boolean {
  return one === other || JSON.stringify(one) === JSON.stringify(other);
}

export function isSameContent(one: Content, other: Content): boolean {
  return one.schema === other.schema && isSameJson(contentFields({ ...one, schema: '' }), contentFields({ ...other, schema: '' }));
}

/**
 * Confluent's GUID: the MD5 of these, with nothing between them. Texts are UTF-8, and maps and sets are sorted.
 *
 *   the schema
 *   of each reference   name, subject, i32 version (big-endian)
 *   with metadata       u8 1, each path with its tags, each property with its value, the sensitive names
 *   with a rule set     u8 1, each rule, enableAt
 */
export function computeGuid({ schema, references, metadata, ruleSet }: Content, md5: Md5): string {
  const parts = [encoder.encode(schema)];
  for (const { name, subject, version } of references)
    parts.push(encoder.encode(name + subject), Uint8Array.of(version >> 24, version >> 16, version >> 8, version));
  if (metadata !== undefined)
    parts.push(encoder.encode(['\x01', flat(metadata.tags), flat(metadata.properties), metadata.sensitive].flat().join('')));
  if (ruleSet !== undefined) parts.push(encoder.encode(['\x01', ...rulesOf(ruleSet).map(flatRule), ruleSet.enableAt].join('')));
  return uuidOf(md5(concat(parts)).toHex());
}

/** 32 hexadecimal digits as a UUID. */
export function uuidOf(digits: string): string {
  return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

function flatRule({ name, doc, kind, mode, type, tags, params, expr, onSuccess, onFailure, disabled }: Rule): string {
  return [name, doc, kind, mode, type, tags, flat(params), expr, onSuccess, onFailure, disabled ? '\x01' : ''].flat().join('');
}

function flat(map: Readonly<Record<string, string | readonly string[]>> = {}): string {
  const keys = Object.keys(map).sort();
  return keys.map((key) => [key, map[key]].flat().join('')).join('');
}
