/** Summarizes sampled JSON records, so that columns can be guessed from them. */

import { parseInteger } from '../../java/numbers.ts';
import { nanosecondsIn, parseIsoTime } from '../expressions/iso-times.ts';
import type { StoredType } from './codec.ts';
import { EnvelopeOpener } from './connect/envelope.ts';
import { needsSchema } from './connect/logical-types.ts';
import { seekPayload } from './json-guessed.ts';
import { CLOSE_ARRAY, CLOSE_OBJECT, COLON, GIVE_UP, JsonInput, LETTER_N, OPEN_ARRAY, OPEN_OBJECT, QUOTE } from './json-input.ts';
import { MAX_JSON_DEPTH } from './json-text.ts';
import type { FormatChoice } from './layout.ts';

export type JsonKind = 'boolean' | 'number' | 'string' | 'array' | 'object';

const MAX_COLUMNS = 1_000;
/** The most members that are tracked for a nested object. One with more different names is treated as a map. */
const MAX_FIELDS = 100;
/** The deepest level that is analysed. Deeper values stay JSON. */
const MAX_LEVELS = 20;
/** Limits for the whole sample: the members at all levels, and the total length of their names. */
const MAX_MEMBERS = 20_000;
const MAX_NAME_CHARS = 1 << 20;
const DAY = /^\d{4}-\d\d-\d\d/;
const DAY_CHARS = 10;
const ZONE = /[a-z+-]/i;
/** Matches a string that holds a number. One with a leading zero does not match, because it is probably a code. */
const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?$/;

/**
 * A summary of the JSON values seen at one path of a topic's records: their kinds, counts that help to choose a type, and the summaries of
 * their members and items. After {@link settle}, the kinds and counts no longer change, so that the inferred type is stable.
 */
export class JsonShape {
  /** The kinds of value seen here, not counting null. */
  readonly kinds = new Set<JsonKind>();
  readonly counts = {
    strings: 0,
    empty: 0,
    numerals: 0,
    dates: 0,
    timestamps: 0,
    zoned: 0,
    microseconds: 0,
    fractions: 0,
    long: 0,
    huge: 0,
  };
  /** The shapes of an object's members, in the order in which they first appeared. */
  readonly members = new Map<string, JsonShape>();
  /** One summary for the values of all members that are not tracked by name, because a limit on members was reached. */
  others: JsonShape | undefined;
  element: JsonShape | undefined;
  /** Set once {@link settle} has fixed the type, with whether objects here are read as maps. Later records may still add members. */
  settled: { readonly isMap: boolean } | undefined;
  /** True if a query names this field, but no record has it. */
  isUnseen = false;
  /** The type that the first of Connect's schemas with this field has given it. */
  stored: StoredType | undefined;

  get isMap(): boolean {
    return this.settled?.isMap ?? (this.members.size === 0 || this.others !== undefined);
  }

  /** Returns the member that has this name in any letter case. */
  member(name: string): JsonShape | undefined {
    const folded = name.toUpperCase();
    return [...this.members].find(([own]) => own.toUpperCase() === folded)?.[1];
  }

  settle(): void {
    if (this.kinds.size > 0) this.settled = { isMap: this.isMap };
    for (const inner of [...this.members.values(), this.others, this.element]) inner?.settle();
  }

  /** Merges several summaries into one that covers all their values. */
  static union(all: readonly JsonShape[]): JsonShape {
    const union = new JsonShape();
    const settled = all.filter((shape) => shape.settled !== undefined);
    for (const { kinds, counts } of settled.length > 0 ? settled : all) {
      for (const kind of kinds) union.kinds.add(kind);
      for (const name of Object.keys(counts) as (keyof typeof counts)[]) union.counts[name] += counts[name];
    }
    const others = all.flatMap((shape) => shape.others ?? []);
    const members = all.flatMap((shape) => [...shape.members]);
    for (const [name, namesakes] of Map.groupBy(members, ([name]) => name)) {
      const member = JsonShape.union(namesakes.map(([, shape]) => shape));
      if (union.members.size < MAX_FIELDS) union.members.set(name, member);
      else others.push(member);
    }
    const elements = all.flatMap((shape) => shape.element ?? []);
    if (others.length > 0) union.others = JsonShape.union(others);
    if (elements.length > 0) union.element = JsonShape.union(elements);
    return union;
  }
}

/** Builds the {@link JsonShape} of a topic's JSON records, one record at a time, within limits on the number of members. */
export class Survey {
  readonly root = new JsonShape();
  readonly format: FormatChoice;
  readonly #input = new JsonInput(MAX_JSON_DEPTH);
  readonly #names: ReadonlySet<string>;
  readonly #envelopes = new EnvelopeOpener((stored) => stored && this.#describe(this.root, stored, 0));
  #members = 0;
  #nameChars = 0;

  /** `names` are the query's names in upper case. Members with such a name are tracked even in an object that has reached its limit. */
  constructor(hasEnvelope: boolean, names: ReadonlySet<string>) {
    this.format = { name: 'JSON', ...(hasEnvelope && { hasEnvelope, usesSchemas: true }) };
    this.#names = names;
  }

  /** Notes the types in an envelope's schema, for the fields that have none yet. So the newest records should come first. */
  addSchema(bytes: Uint8Array): void {
    if (this.format.hasEnvelope) this.#envelopes.open(bytes);
  }

  #describe(shape: JsonShape, stored: StoredType, level: number): void {
    // A schema that was inferred from a document has bytes for a null.
    if (shape.stored === undefined || (shape.stored.kind === 'BYTES' && shape.settled === undefined)) shape.stored = stored;
    if (level >= MAX_LEVELS || needsSchema(stored)) return;
    if (stored.kind === 'ARRAY') {
      shape.element ??= new JsonShape();
      this.#describe(shape.element, stored.element, level + 1);
    }
    for (const { name, type } of stored.kind === 'STRUCT' ? stored.fields : []) {
      const member = shape.members.get(name) ?? this.#newMember(shape, name, level);
      if (member !== undefined && member !== shape.others) this.#describe(member, type, level + 1);
    }
  }

  /** Adds a record's value to the shape. A value that is not a JSON object is ignored. */
  add(bytes: Uint8Array): void {
    this.addSchema(bytes);
    const input = this.#input;
    try {
      if (input.begin(bytes) !== OPEN_OBJECT) return;
      if (this.format.hasEnvelope) seekPayload(input);
      else {
        input.skip(0);
        input.end();
        input.begin(bytes);
      }
    } catch (error) {
      if (error === GIVE_UP) return;
      throw error;
    }
    if (input.peek() === OPEN_OBJECT) this.#object(this.root, 0);
  }

  #value(shape: JsonShape, level: number): void {
    const input = this.#input;
    const kind = level > MAX_LEVELS ? undefined : kindOf(input.peek());
    const isOpen = kind !== undefined && shape.settled === undefined;
    if (isOpen) shape.kinds.add(kind);
    if (kind === 'object') this.#object(shape, level);
    else if (kind === 'array') {
      shape.element ??= new JsonShape();
      for (let hasMore = input.open(CLOSE_ARRAY); hasMore; hasMore = input.next(CLOSE_ARRAY)) this.#value(shape.element, level + 1);
    } else if (isOpen && kind === 'string') countString(shape, input.string());
    else if (isOpen && kind === 'number') countNumber(shape, input);
    else input.skip(0);
  }

  #object(shape: JsonShape, level: number): void {
    const input = this.#input;
    for (let hasMore = input.open(CLOSE_OBJECT); hasMore; hasMore = input.next(CLOSE_OBJECT)) {
      const name = input.string();
      input.expect(COLON);
      const member = shape.members.get(name) ?? this.#newMember(shape, name, level);
      if (member === undefined) input.skip(0);
      else this.#value(member, level + 1);
    }
  }

  #newMember(shape: JsonShape, name: string, level: number): JsonShape | undefined {
    const isNamed = this.#names.has(name.toUpperCase());
    const factor = isNamed ? 2 : 1;
    if (this.#members >= factor * MAX_MEMBERS || this.#nameChars >= factor * MAX_NAME_CHARS) return shape.others;
    const isKept = isNamed || shape.members.size < (level === 0 ? MAX_COLUMNS : MAX_FIELDS);
    if (!isKept && shape.others !== undefined) return shape.others;
    const member = new JsonShape();
    this.#members++;
    this.#nameChars += name.length;
    if (isKept) shape.members.set(name, member);
    else shape.others = member;
    return member;
  }
}

function kindOf(first: number): JsonKind | undefined {
  if (first === QUOTE) return 'string';
  if (first === OPEN_OBJECT) return 'object';
  if (first === OPEN_ARRAY) return 'array';
  return first === LETTER_N ? undefined : first > OPEN_ARRAY ? 'boolean' : 'number';
}

function countString({ counts }: JsonShape, text: string): void {
  counts.strings++;
  if (text === '') counts.empty++;
  if (NUMBER.test(text)) counts.numerals++;
  if (!DAY.test(text) || parseIsoTime(text) === undefined) return;
  counts[text.length === DAY_CHARS ? 'dates' : 'timestamps']++;
  if (ZONE.test(text.slice(DAY_CHARS + 1))) counts.zoned++;
  if (nanosecondsIn(text) > 0) counts.microseconds++;
}

function countNumber({ counts }: JsonShape, input: JsonInput): void {
  const start = input.at;
  input.number();
  if (input.isShortWhole) return;
  const text = input.text(start, input.at);
  if (/[.eE]/.test(text)) counts.fractions++;
  else if (!Number.isSafeInteger(Number(text))) counts[parseInteger(text, 64) === undefined ? 'huge' : 'long']++;
}
