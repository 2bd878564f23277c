/** Lists the reasons why a reader with one schema cannot read data written with another. Fields are paired by their numbers. */
import { type DescField, type DescFile, type DescMessage, type DescOneof, ScalarType } from '@bufbuild/protobuf';
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt';
import type { Difference } from '../types.ts';
import { invalidSchema } from './proto-file.ts';
import { nameOfType } from './scalars.ts';

/** The work limit for one comparison. Imported types with one name in many packages can form far more pairs than there are types. */
const MAX_FIELDS_COMPARED = 1_000_000;

/** Groups of scalar types that are compatible on the wire. Enums belong to the first group, the varints. */
const ENCODINGS: readonly (readonly ScalarType[])[] = [
  [ScalarType.INT32, ScalarType.INT64, ScalarType.UINT32, ScalarType.UINT64, ScalarType.BOOL],
  [ScalarType.SINT32, ScalarType.SINT64],
  [ScalarType.STRING, ScalarType.BYTES],
  [ScalarType.FIXED32, ScalarType.SFIXED32],
  [ScalarType.FIXED64, ScalarType.SFIXED64],
];

/** A reader's message and the writer's message that it is compared with. */
interface MessagePair {
  readonly reader: DescMessage;
  readonly writer: DescMessage;
  readonly path: string;
  /**
   * For imported messages, the fields that have them as their type. An incompatibility between the messages is also reported for these
   * fields.
   */
  readonly uses: { readonly owner: MessagePair; readonly field: DescField }[];
}

/** Compares the messages of two files. Throws INVALID_SCHEMA if the work limit is exceeded. */
export function differencesOf(reader: DescFile, writer: DescFile): Difference[] {
  return new Comparison(reader, writer).run();
}

class Comparison {
  readonly #reader: DescFile;
  readonly #writer: DescFile;
  readonly #found: Difference[] = [];
  /** The pairs to compare, by the full names of both messages. Each is compared once, which ends recursion. */
  readonly #pairs = new Map<string, MessagePair>();
  readonly #broken = new Set<MessagePair>();

  constructor(reader: DescFile, writer: DescFile) {
    this.#reader = reader;
    this.#writer = writer;
  }

  run(): Difference[] {
    const [now, before] = [this.#reader, this.#writer].map(({ proto }) =>
      proto.package === '' ? 'no package' : `the package ${proto.package}`,
    );
    if (now !== before) {
      const reason = `The reader has ${now} and the writer ${before}, so every message has a different full name. Keep the package.`;
      this.#found.push({ kind: 'PACKAGE_CHANGED', path: '#/', reason });
    }
    this.#pairByName(this.#reader.messages, this.#writer.messages, '#');
    let work = 0;
    for (const pair of this.#pairs.values()) {
      work += 1 + pair.reader.fields.length + pair.writer.fields.length;
      if (work > MAX_FIELDS_COMPARED) throw invalidSchema(`the comparison takes more than ${MAX_FIELDS_COMPARED} fields`);
      this.#messages(pair);
    }
    for (const { uses, reader } of this.#broken) {
      for (const { owner, field } of uses) {
        const reason = `The reader's ${reader.typeName}, the type of ${named(field)}, cannot read the writer's. Refer to a compatible version of it.`;
        this.#add(owner, 'FIELD_NAMED_TYPE_CHANGED', placeOf(field), reason);
      }
    }
    return this.#found;
  }

  #pairByName(readers: readonly DescMessage[], writers: readonly DescMessage[], within: string): void {
    const byName = new Map(readers.map((message) => [message.name, message]));
    for (const writer of writers) {
      const reader = byName.get(writer.name);
      const path = `${within}/${writer.name}`;
      if (reader === undefined) {
        const reason = `The reader lacks the message ${writer.typeName}, which the writer may have written. Keep it, even if it is unused.`;
        this.#found.push({ kind: 'MESSAGE_REMOVED', path, reason });
        continue;
      }
      this.#pair(reader, writer, path);
      this.#pairByName(reader.nestedMessages, writer.nestedMessages, path);
    }
  }

  #pair(reader: DescMessage, writer: DescMessage, path: string): MessagePair {
    const key = `${reader.typeName} ${writer.typeName}`;
    return this.#pairs.getOrInsertComputed(key, () => ({ reader, writer, path, uses: [] }));
  }

  #messages(pair: MessagePair): void {
    const readers = byNumber(pair.reader);
    const writers = byNumber(pair.writer);
    const oneofNames = new Set(pair.reader.oneofs.map(({ name }) => name));
    const surviving = new Set(
      pair.writer.oneofs.filter(({ name, fields }) => oneofNames.has(name) || fields.some(({ number }) => readers.has(number))),
    );
    for (const oneof of pair.reader.oneofs) this.#oneof(pair, oneof, writers);
    for (const writer of pair.writer.fields) {
      const reader = readers.get(writer.number);
      if (reader !== undefined) this.#fields(pair, reader, writer);
      else if (isRequired(writer)) {
        const reason = `The reader lacks ${named(writer)}, which the writer requires. Keep the field.`;
        this.#add(pair, 'REQUIRED_FIELD_REMOVED', placeOf(writer), reason);
      } else if (writer.oneof !== undefined && surviving.has(writer.oneof)) {
        const reason = `The reader lacks ${named(writer)} of the oneof ${writer.oneof.name}, and sees the oneof as unset when the writer sets that field. Keep the field.`;
        this.#add(pair, 'ONEOF_FIELD_REMOVED', placeOf(writer), reason);
      }
    }
    for (const reader of pair.reader.fields) {
      if (!isRequired(reader) || writers.has(reader.number)) continue;
      this.#add(
        pair,
        'REQUIRED_FIELD_ADDED',
        placeOf(reader),
        `The reader requires ${named(reader)}, which the writer lacks. Make it optional.`,
      );
    }
  }

  #oneof(pair: MessagePair, oneof: DescOneof, writers: ReadonlyMap<number, DescField>): void {
    const moved = oneof.fields.flatMap(({ number }) => writers.get(number) ?? []);
    const origins = [...new Map(moved.map((field) => [field.oneof ?? field, field])).values()];
    if (origins.length < 2) return;
    const kind =
      moved.filter((field) => field.oneof === undefined).length > 1 ? 'MULTIPLE_FIELDS_MOVED_TO_ONEOF' : 'FIELD_MOVED_TO_EXISTING_ONEOF';
    const examples = origins.slice(0, 2).map(named).join(' and ');
    const reason = `The writer may set both ${examples}, but the reader has them in the oneof ${oneof.name} and keeps only one. Give the oneof new fields instead.`;
    this.#add(pair, kind, oneof.name, reason);
  }

  #fields(pair: MessagePair, reader: DescField, writer: DescField): void {
    const report = (kind: string, now: string, before: string, help = 'Give the new field a new number') => {
      this.#add(pair, kind, placeOf(reader), `The reader has ${named(reader)} as ${now} and the writer as ${before}. ${help}.`);
    };
    const kind = this.#typeChange(pair, reader, writer);
    if (kind !== undefined) report(kind, typeText(reader), typeText(writer));
    else if (labelOf(reader) === labelOf(writer)) return;
    else if (reader.message === undefined && encodingOf(reader.scalar) !== encodingOf(ScalarType.STRING))
      report('FIELD_NUMERIC_LABEL_CHANGED', labelOf(reader), labelOf(writer));
    else if (isRequired(reader)) report('REQUIRED_FIELD_ADDED', labelOf(reader), labelOf(writer), 'Make it optional');
  }

  /**
   * Returns the kind of difference if the two fields' types are incompatible, or else undefined. Imported message types with the same name
   * are queued to be compared later.
   */
  #typeChange(owner: MessagePair, reader: DescField, writer: DescField): string | undefined {
    if (shapeOf(reader) !== shapeOf(writer)) return 'FIELD_KIND_CHANGED';
    if (reader.fieldKind === 'map' && writer.fieldKind === 'map' && encodingOf(reader.mapKey) !== encodingOf(writer.mapKey))
      return 'FIELD_SCALAR_KIND_CHANGED';
    if (reader.message === undefined || writer.message === undefined)
      return encodingOf(reader.scalar) === encodingOf(writer.scalar) ? undefined : 'FIELD_SCALAR_KIND_CHANGED';
    if (nameInPackage(reader.message) !== nameInPackage(writer.message)) return 'FIELD_NAMED_TYPE_CHANGED';
    if (reader.message.file !== this.#reader || writer.message.file !== this.#writer)
      this.#pair(reader.message, writer.message, `#/${reader.message.typeName}`).uses.push({ owner, field: reader });
    return undefined;
  }

  #add(pair: MessagePair, kind: string, place: string, reason: string): void {
    this.#found.push({ kind, path: `${pair.path}/${place}`, reason });
    this.#broken.add(pair);
  }
}

function byNumber(message: DescMessage): Map<number, DescField> {
  return new Map(message.fields.map((field) => [field.number, field]));
}

function placeOf({ oneof, number }: DescField): string {
  return oneof === undefined ? String(number) : `${oneof.name}/${number}`;
}

function named({ name, number }: DescField): string {
  return `field ${number} (${name})`;
}

function isRequired(field: DescField): boolean {
  return field.presence === FeatureSet_FieldPresence.LEGACY_REQUIRED;
}

function labelOf(field: DescField): string {
  return field.fieldKind === 'list' ? 'repeated' : isRequired(field) ? 'required' : 'optional';
}

function isGroup(field: DescField): boolean {
  return 'delimitedEncoding' in field && field.delimitedEncoding === true;
}

function shapeOf(field: DescField): string {
  const value = field.message === undefined ? 'scalar' : isGroup(field) ? 'group' : 'message';
  return field.fieldKind === 'map' ? `map of ${value}` : value;
}

function encodingOf(scalar = ScalarType.INT32): ScalarType {
  return ENCODINGS.find((types) => types.includes(scalar))?.[0] ?? scalar;
}

function nameInPackage({ typeName, file }: DescMessage): string {
  return file.proto.package === '' ? typeName : typeName.slice(file.proto.package.length + 1);
}

function typeText(field: DescField): string {
  const value = (field.message ?? field.enum)?.typeName ?? nameOfType(field.scalar ?? 0);
  return field.fieldKind === 'map' ? `map<${nameOfType(field.mapKey)}, ${value}>` : isGroup(field) ? `group ${value}` : value;
}
