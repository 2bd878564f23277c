/**
 * Finds the documents whose `_id` has a twin: another document's `_id` of another type that is spelled in the same way, such as 1 and "1",
 * or an ObjectId and its hexadecimal text. A table would store both in one row. Only the source can know, because it can ask the server.
 */
import type { Document } from 'mongodb';
import type { DocumentFields } from '../bson.ts';
import { namespaceOf } from '../capture/watch.ts';
import type { Connection } from '../connection.ts';

/** The field that {@link TwinIds.mark} adds to an event. */
export const HAS_TWIN = 'hasTwinId';

/** The types of ids that a row spells as a number or as text, by their names in `$type`. */
const KINDS = ['number', 'string', 'objectId'] as const;
type Kind = (typeof KINDS)[number];

const NUMBERS = new Set<unknown>(['Int32', 'Long', 'Double', 'Decimal128']);
const NUMERIC_TEXT = /^-?\d{1,24}(?:\.\d{1,10})?$/;
const OBJECT_ID_TEXT = /^[\da-f]{24}$/;
/** The cache is cleared at this size, because applications may create a collection for each day or customer. */
const MAX_REMEMBERED = 10_000;

const idOf = (event: DocumentFields) => (event.get('documentKey') as DocumentFields | undefined)?.get('_id');

function kindOf(id: unknown): Kind | undefined {
  if (typeof id === 'string') return 'string';
  const type = (id as Document | undefined)?.['_bsontype'];
  if (type === 'ObjectId') return 'objectId';
  return NUMBERS.has(type) ? 'number' : undefined;
}

/** Marks the events of documents with a twin. It searches only in collections whose ids have several types, which few have. */
export class TwinIds {
  readonly #connection: Connection;
  readonly #captures: (namespace: string) => boolean;
  /** The kinds of ids that each collection may have: those that it had at its first event, and those of its events since. */
  readonly #kinds = new Map<string, Set<Kind>>();

  constructor(connection: Connection, captures: (namespace: string) => boolean) {
    this.#connection = connection;
    this.#captures = captures;
  }

  /** Adds {@link HAS_TWIN} to each event whose document has a twin now. */
  async mark(events: readonly DocumentFields[]): Promise<void> {
    for (const [namespace, own] of Map.groupBy(events, (event) => namespaceOf(event.get('ns')))) {
      if (namespace === undefined || !this.#captures(namespace)) continue;
      const kinds = await this.#kindsOf(namespace);
      for (const event of own) {
        const kind = kindOf(idOf(event));
        if (kind !== undefined) kinds.add(kind);
      }
      if (kinds.size > 1) await this.#markIn(namespace, own);
    }
  }

  /** Returns those of the collections whose ids have several types. */
  async findMixed(namespaces: readonly string[]): Promise<string[]> {
    const mixed: string[] = [];
    for (const namespace of namespaces) if ((await this.#kindsOf(namespace)).size > 1) mixed.push(namespace);
    return mixed;
  }

  async #kindsOf(namespace: string): Promise<Set<Kind>> {
    const known = this.#kinds.get(namespace);
    if (known !== undefined) return known;
    const kinds = new Set<Kind>();
    for (const kind of KINDS) if ((await this.#findIds(namespace, { $type: kind }, 1)).length > 0) kinds.add(kind);
    if (this.#kinds.size >= MAX_REMEMBERED) this.#kinds.clear();
    this.#kinds.set(namespace, kinds);
    return kinds;
  }

  async #markIn(namespace: string, events: readonly DocumentFields[]): Promise<void> {
    const candidates = events.flatMap((event) => this.#twinsOf(idOf(event)));
    if (candidates.length === 0) return;
    const found = Map.groupBy(await this.#findIds(namespace, { $in: candidates }, candidates.length), String);
    for (const event of events) {
      const id = idOf(event);
      const kind = kindOf(id);
      if (kind !== undefined && found.get(String(id))?.some((other) => kindOf(other) !== kind)) event.set(HAS_TWIN, true);
    }
  }

  /** Returns the ids of other kinds that are spelled as this one. */
  #twinsOf(id: unknown): unknown[] {
    const { Decimal128, ObjectId } = this.#connection.library;
    if (typeof id !== 'string') return kindOf(id) === undefined ? [] : [String(id)];
    const twins: unknown[] = [];
    if (NUMERIC_TEXT.test(id)) twins.push(Decimal128.fromString(id), Number(id));
    if (OBJECT_ID_TEXT.test(id)) twins.push(new ObjectId(id));
    return twins;
  }

  async #findIds(namespace: string, condition: Document, limit: number): Promise<unknown[]> {
    const [database, collection = ''] = namespace.split(/\.(.*)/s);
    const options = { projection: { _id: 1 }, limit, promoteValues: false };
    const cursor = this.#connection.client.db(database).collection(collection).find({ _id: condition }, options);
    const documents = await this.#connection.answer(cursor.toArray());
    return documents.map(({ _id }) => _id);
  }
}
