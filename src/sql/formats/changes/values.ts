/** Reads the value of a change event as the row that it sets, or as a tombstone if it deletes its row. */
import type { Capture } from '../../catalog/source.ts';
import { RowError } from '../../errors.ts';
import { STRING, type Struct, type Value } from '../../types.ts';
import { traitsOf } from '../check.ts';
import type { Codec } from '../codec.ts';
import { EnvelopeOpener } from '../connect/envelope.ts';
import { schemaIdReader } from '../framed.ts';
import { GIVE_UP, JsonInput, NO_BYTES, OPEN_OBJECT } from '../json-input.ts';
import { ObjectScanner, type Scan, scannerOf } from '../json-scanner.ts';
import { MAX_JSON_DEPTH } from '../json-text.ts';
import type { GuessContext, Layout, Reader, Registry } from '../layout.ts';
import { guardedReader } from '../row-errors.ts';
import { CapturedColumns, type RowScanner } from './columns.ts';
import { toPlainJson } from './documents.ts';
import { DELETE, eventMembersOf, isChangeEvent, rowTypeOf, setsRow, TRUNCATE } from './events.ts';

const NO_EVENT = 'The value is not a change event.';
const TRUNCATED = 'It says that the table was truncated, but not which rows it had. Skip it if its source resyncs the table.';
const NO_DOCUMENT =
  'It is an update without the document. ' +
  "Leave the connector's capture.mode and capture.mode.full.update.type at their defaults, and run `flotilla connect resync`.";
const PLANNED_TOO_EARLY =
  'It is a change event, but its topic was empty when the query began, so the query does not know the columns of the table. ' +
  'Start the query again, or use a materialized view, which finds the columns by itself.';

/** Opens the reader for the value columns of a captured table. `needed` has the positions of those that are used. */
export function changeValueReader(
  layout: Layout,
  { hasSchema, hasDocuments }: Capture,
  registry: Registry,
  needed: ReadonlySet<number>,
  guessing: GuessContext,
): Reader {
  const columns = new CapturedColumns(layout.columns, needed, guessing);
  if (traitsOf(layout.format.name).usesRegistry) return schemaIdReader(layout, registry, (codec) => registeredEventReader(codec, columns));
  const readSchemaless = hasDocuments
    ? documentEventReader(columns.guessedScanner())
    : jsonEventReader(hasSchema ? columns.untypedScanner() : columns.guessedScanner());
  const envelopes = new EnvelopeOpener((stored) => {
    const rowType = stored && rowTypeOf(stored);
    return rowType === undefined ? readSchemaless : jsonEventReader(columns.typedScanner(rowType));
  });
  const read: Reader['read'] = (bytes, row, at) => {
    const envelope = envelopes.open(bytes);
    return envelope === undefined ? readSchemaless(bytes, row, at) : envelope.compiled(envelope.payload, row, at);
  };
  return { load: undefined, read };
}

/**
 * Wraps the value reader of a query that was planned while its topic was empty, so that change events fail instead of giving nulls.
 * The first record that is no change event ends the checks, so that other topics do not pay for them.
 */
export function withoutChangeEvents({ load, read }: Reader): Reader {
  const envelopes = new EnvelopeOpener(() => undefined);
  let mayBeCaptured = true;
  return {
    load,
    read(bytes, row, at) {
      mayBeCaptured &&= eventMembersOf(envelopes.open(bytes)?.payload ?? bytes) !== undefined;
      if (mayBeCaptured) throw new RowError(PLANNED_TOO_EARLY);
      return read(bytes, row, at);
    },
  };
}

/** Returns true if the event sets its row, and false if it deletes it. @throws RowError for any other record */
function leavesRow(operation: Value | undefined, hasRow: boolean): boolean {
  if (!isChangeEvent(operation, hasRow)) throw new RowError(NO_EVENT);
  if (operation === TRUNCATE) throw new RowError(TRUNCATED);
  return operation !== DELETE;
}

function registeredEventReader(codec: Codec, columns: CapturedColumns): Reader['read'] {
  const rowType = rowTypeOf(codec.type);
  const readRow = rowType && columns.structReader(rowType);
  return (body, row, at) => {
    if (readRow === undefined) throw new RowError(NO_EVENT);
    const event = codec.read(body) as Struct | null;
    if (event === null || !leavesRow(event['op'], event['after'] !== null)) return false;
    readRow(event['after'] as Struct, row, at);
    return true;
  };
}

/** Returns a reader that scans an event once, and skips all but `op` and the needed columns of `after`. */
function jsonEventReader(scanRow: RowScanner): Reader['read'] {
  let target: Value[] = [];
  let targetAt = 0;
  const scanEvent = eventScanner((input, first) => {
    if (first === OPEN_OBJECT) scanRow(input, target, targetAt);
    else input.skip(0);
    return first === OPEN_OBJECT;
  });
  return (bytes, row, at) => {
    target = row;
    targetAt = at;
    const found = scanEvent(bytes);
    return found !== undefined && leavesRow(found[0], found[1] === true);
  };
}

/** Returns a reader for MongoDB's events. It scans the document in `after` as plain JSON. */
function documentEventReader(scanRow: RowScanner): Reader['read'] {
  const scanEvent = eventScanner(scannerOf(STRING, true));
  const input = new JsonInput(MAX_JSON_DEPTH);
  return guardedReader((bytes, row, at) => {
    const found = scanEvent(bytes);
    if (found === undefined) return false;
    const [operation, document] = found;
    if (setsRow(operation) && document === null) throw new RowError(NO_DOCUMENT);
    if (!leavesRow(operation, true)) return false;
    try {
      if (input.begin(toPlainJson(document as string)) !== OPEN_OBJECT) throw GIVE_UP;
      scanRow(input, row, at);
      input.end();
      return true;
    } catch (error) {
      throw error === GIVE_UP ? new RowError(NO_EVENT) : error;
    } finally {
      input.bytes = NO_BYTES;
    }
  });
}

/**
 * Returns a function that gives an event's `op` and what `scanAfter` makes of its `after`, or undefined for JSON's null. Each call reuses
 * the returned array. The function throws a RowError for anything but an object.
 */
function eventScanner(scanAfter: Scan): (bytes: Uint8Array) => readonly Value[] | undefined {
  const input = new JsonInput(MAX_JSON_DEPTH);
  const found: Value[] = [null, null];
  const scans = [scannerOf(STRING, true), scanAfter];
  const event = new ObjectScanner(found.length, (name) => {
    const index = ['op', 'after'].indexOf(name);
    return { index, scan: scans[index], onRepeat: 'replace' };
  });
  return (bytes) => {
    try {
      const isObject = input.begin(bytes) === OPEN_OBJECT;
      if (isObject) event.scan(input, found, 0);
      else input.word('null');
      input.end();
      return isObject ? found : undefined;
    } catch (error) {
      throw error === GIVE_UP ? new RowError(NO_EVENT) : error;
    } finally {
      input.bytes = NO_BYTES;
    }
  };
}
