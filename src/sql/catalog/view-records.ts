/**
 * The header with which a view marks each record of its topic. Its value names the query that wrote the record, as `NUMBER_RANDOM`. The
 * number grows with each new query, so it also tells the records of a view from those of the views that it has replaced.
 */
import type { RecordHeader } from '../../client/index.ts';
import { APPLICATION_PREFIX, VIEW_HEADER } from '../../contracts/sql-state.ts';
import { binaryOf } from '../../streams/state/binary.ts';

/** Returns the header's value for the query with this application name. */
export function writerOf(application: string): string {
  return application.slice(APPLICATION_PREFIX.length);
}

/** Returns the header's value in a record, or undefined if no view wrote the record. */
export function writerIn(headers: readonly RecordHeader[]): string | undefined {
  const value = headers.find(({ key }) => key === VIEW_HEADER)?.value;
  return value ? binaryOf(value) : undefined;
}

/** Returns the number of the query that wrote a record, or NaN if no view did. */
export function generationIn(headers: readonly RecordHeader[]): number {
  return Number.parseInt(writerIn(headers) ?? '', 10);
}

/** Whether a query older than the one with the number `generation` wrote the record. The newer query overwrites or deletes it. */
export function isSuperseded(headers: readonly RecordHeader[], generation: number): boolean {
  return generationIn(headers) < generation;
}
