/** Derives SQL columns from the shape of sampled JSON records. */
import { arrayOf, BOOLEAN, type Column, ISO_DATE, mapOf, NUMERIC, type SqlType, STRING, structOf } from '../types.ts';
import { logicalTypeOf, needsSchema } from './connect/logical-types.ts';
import { inUpperCase, RESERVED_NAMES, withSpelling } from './infer-columns.ts';
import { pathTo } from './json-guessed.ts';
import { JsonShape } from './json-shape.ts';

/** How a query uses names, as far as its text shows. All names are in upper case. */
export interface NameUsage {
  readonly names: ReadonlySet<string>;
  /** The names that the query uses as whole values, such as `A` in `SELECT a`, but not in `SELECT a.b`. */
  readonly whole: ReadonlySet<string>;
  /** The names whose fields the query reads, such as `A` in `a.b`. */
  readonly parents: ReadonlySet<string>;
  /** The names that are passed to a JSON operator or function. */
  readonly json: ReadonlySet<string>;
  readonly hasStar: boolean;
  /** The SELECT aliases that GROUP BY refers to. If the records had a field of the same name, GROUP BY would mean that field instead. */
  readonly groupedAliases: readonly string[];
}

export const NO_USAGE: NameUsage = {
  names: new Set(),
  whole: new Set(),
  parents: new Set(),
  json: new Set(),
  hasStar: false,
  groupedAliases: [],
};

/** A sampled JSON object whose fields a query may name. */
export interface FieldOwner {
  readonly shape: JsonShape;
  /**
   * True if the query may name a field of this object that no sampled record has. That is allowed only where the reader can notice the
   * field when it appears later.
   */
  readonly isOpen: boolean;
}

/** Where in the records a value is found. */
interface FieldLocation {
  /** The field's name in upper case. */
  readonly name: string;
  readonly path: string;
  readonly isOpen: boolean;
}

/** Derives the columns for sampled JSON records, given the names that one query uses. The constructor computes all public fields. */
export class JsonColumns {
  readonly columns: readonly Column[];
  /** Maps the field list of each inferred struct to the sampled JSON object that it came from. Lists are compared by identity. */
  readonly owners = new Map<readonly Column[], FieldOwner>();
  /** The paths of the fields that the query names, but no sampled record has. */
  readonly unseen: string[] = [];
  /** True if the query uses a field whose type is unknown, because the sample had no value for it other than null. */
  usesUntyped = false;
  /** Whether the query uses all fields of some struct. */
  usesWholeStruct = false;
  readonly #usage: NameUsage;

  constructor(root: JsonShape, usage: NameUsage) {
    this.#usage = usage;
    this.columns = this.#fields(root, '', true, RESERVED_NAMES).filter(({ name }) => !RESERVED_NAMES.includes(name));
  }

  #fields({ members }: JsonShape, parent: string, isOpen: boolean, reserved: readonly string[] = []): Column[] {
    const fields = Array.from(members, ([name, shape]) => {
      const path = pathTo(parent, name);
      if (shape.isUnseen && shape.members.size === 0) this.unseen.push(path);
      return withSpelling({ name, type: this.#type(shape, { name: name.toUpperCase(), path, isOpen }) });
    });
    return inUpperCase(fields, reserved);
  }

  #type(shape: JsonShape, at: FieldLocation): SqlType {
    const { names, whole, parents, json } = this.#usage;
    const { stored } = shape;
    const isOnlyNull = stored?.kind === 'BYTES' && shape.kinds.size === 0;
    if (stored !== undefined && needsSchema(stored) && !isOnlyNull) return logicalTypeOf(stored).type;
    const [kind = shape.members.size > 0 ? 'object' : undefined, other] = shape.kinds;
    if (kind === undefined) {
      this.usesUntyped ||= names.has(at.name);
      return this.#json(shape, at);
    }
    const isText = other !== undefined && !json.has(at.name) && !parents.has(at.name);
    if (isText) return { kind: 'JSON', isGuessed: true, isMixed: true };
    if (other !== undefined || (json.has(at.name) && staysJson(shape))) return this.#json(shape, { ...at, isOpen: false });
    if (kind === 'array') return arrayOf(this.#type(shape.element as JsonShape, at));
    if (kind !== 'object') return kind === 'boolean' ? BOOLEAN : kind === 'number' ? numberType(shape) : stringType(shape);
    if (shape.isMap && !parents.has(at.name)) {
      const values = JsonShape.union([...shape.members.values(), shape.others ?? new JsonShape()]);
      return mapOf(STRING, this.#type(values, { ...at, isOpen: false }));
    }
    this.usesWholeStruct ||= whole.has(at.name);
    const type = structOf(this.#fields(shape, at.path, at.isOpen));
    this.owners.set(type.fields, { shape, isOpen: at.isOpen });
    return type;
  }

  #json(shape: JsonShape, { path, isOpen }: FieldLocation): SqlType {
    const members = this.#fields(shape, path, false);
    this.owners.set(members, { shape, isOpen });
    return { kind: 'JSON', isGuessed: true, members };
  }
}

/** Whether converting to a SQL type would lose something that JSON operators can see, such as the difference between null and missing. */
function staysJson({ kinds, element }: JsonShape): boolean {
  return kinds.size > 1 || kinds.has('object') || (kinds.has('array') && staysJson(element as JsonShape));
}

function numberType({ counts }: JsonShape): SqlType {
  const sampled = (['fractions', 'huge', 'long'] as const).find((kind) => counts[kind] > 0);
  return sampled === undefined ? NUMERIC : { kind: 'NUMERIC', sampled };
}

/**
 * Chooses the type for a field of strings. It holds times if most strings are times, so that one empty string does not make them all
 * compare as text.
 */
function stringType({ counts: { strings, empty, numerals, dates, timestamps, zoned, microseconds } }: JsonShape): SqlType {
  if (numerals > 0 && numerals + empty === strings) return { kind: 'STRING', hasNumbers: true };
  if (2 * (dates + timestamps) <= strings) return STRING;
  if (timestamps === 0) return ISO_DATE;
  return { kind: 'STRING', holds: 'TIMESTAMP', ...(zoned === 0 && { isLocal: true }), ...(microseconds > 0 && { hasMicroseconds: true }) };
}
