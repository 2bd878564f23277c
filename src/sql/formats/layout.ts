/** How the columns of a record's key or value lie in its bytes. */
import type { SchemaAdmin } from '../../client/index.ts';
import type { Column, Value } from '../types.ts';

export const FORMAT_NAMES = ['NONE', 'KAFKA', 'DELIMITED', 'JSON', 'JSON_SR', 'AVRO', 'PROTOBUF', 'PROTOBUF_NOSR'] as const;
export type FormatName = (typeof FORMAT_NAMES)[number];

/** A format with the options of WITH. A query's result inherits it, except for `schemaId` and the name of an Avro record. */
export interface FormatChoice {
  readonly name: FormatName;
  /** One character. Default: a comma. */
  readonly delimiter?: string | undefined;
  readonly schemaId?: number | undefined;
  readonly schemaFullName?: string | undefined;
  readonly nullableRepresentation?: 'OPTIONAL' | 'WRAPPER' | undefined;
  /** JSON only: the document is the `payload` of Connect's envelope. No option of WITH sets it. Default: false. */
  readonly hasEnvelope?: boolean | undefined;
  /** JSON only: the types come from a sample, so a number that does not fit its whole type fails instead of losing digits. */
  readonly isSampled?: boolean | undefined;
}

/** It is plain JSON, and the catalog and plans store it. */
export interface Layout {
  readonly topic: string;
  readonly part: 'key' | 'value';
  /** The stream's or the table's name. */
  readonly source: string;
  readonly format: FormatChoice;
  readonly columns: readonly Column[];
  /** False if the only column stands bare, and not in a record. */
  readonly isWrapped: boolean;
}

export type Registry = Pick<SchemaAdmin, 'register' | 'lookUp' | 'get' | 'byId'>;

export interface Reader {
  /**
   * Set if records name their schemas. It returns a promise if this record's must be fetched before `read`. A schema that does not exist
   * makes `read` fail. The promise rejects only if the registry cannot answer.
   */
  readonly load: ((bytes: Uint8Array, signal: AbortSignal) => Promise<void> | undefined) | undefined;
  /**
   * Puts the columns into `row`, from `at` on. Returns false, and leaves the row alone, if the bytes stand for null, as JSON's `null` does.
   * @throws RowError
   */
  read(bytes: Uint8Array, row: Value[], at: number): boolean;
}

/**
 * Takes one value for each column. A string stands for its UTF-8. A bare null gives null, but an empty line as a DELIMITED value.
 * @throws RowError
 */
export type Writer = (values: readonly Value[]) => Uint8Array | string | null;
