/**
 * Lists the kinds and fields that the first stored format of plans and sources has. A worker of that format would ignore any other field,
 * and compute a wrong result. The lists describe old workers, so they must never change.
 */

const wordsIn = (text: string): ReadonlySet<unknown> => new Set(text.trim().split(/\s+/));

const KINDS = wordsIn(`
  source filter project explode rekey aggregate join rank STREAM TABLE TUMBLING HOPPING SESSION
  column literal call lambda parameter and or not = <> < <= > >= distinct between in isNull like + - * / % || minus cast coerce
  subscript field case match array map struct
  NULL BOOLEAN INTEGER BIGINT DOUBLE DECIMAL STRING BYTES DATE TIME TIMESTAMP ARRAY MAP STRUCT`);

const FIELDS = wordsIn(`
  kind name source needed isPlaced input condition items calls keys isWindowed oldKey window moves
  sizeMs advanceMs graceMs keepMs isFinal left right width isOnKey isForeign within beforeMs afterMs isEager
  orderBy expression isDescending areNullsFirst limit expiry isPerWindow
  type index value signature args parameterCount isTime precision scale element key fields
  topic columns role header timestamp column isReadOnly owner declarer principal host stamp statement
  format isWrapped delimiter schemaId schemaFullName nullableRepresentation hasEnvelope isSampled`);

export function isOfFirstFormat(json: unknown): boolean {
  const isKnown = ([name, value]: [string, unknown]) => value === undefined || (name === 'kind' ? KINDS.has(value) : FIELDS.has(name));
  return objectsIn(json).every((object) => Object.entries(object).every(isKnown));
}

/** Returns all objects in a JSON value, at any depth. Arrays are searched but not returned. */
export function objectsIn(json: unknown): object[] {
  const found = new Set<object>([[json]]);
  // A set's iterator also visits what is added meanwhile.
  for (const each of found) for (const part of Object.values(each)) if (typeof part === 'object' && part !== null) found.add(part);
  return [...found].filter((each) => !Array.isArray(each));
}
