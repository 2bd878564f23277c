/** What the registry stands on, and what it offers. */
import type { FlotillaError } from '../base/errors.ts';
import type { SchemaName } from '../schema/framing.ts';
import type { ParsedSchema } from '../schema/types.ts';

export interface LogRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
}

/** A place in `_schemas`. The id tells a topic from one that was deleted and made again. */
export interface LogPosition {
  /** Empty: there is no topic. */
  readonly topicId: string;
  readonly offset: number;
}

export const NO_LOG: LogPosition = { topicId: '', offset: 0 };

export interface LogPage {
  /** In order, from the position that was asked for. If `next` has another topic id, they start at that topic's beginning. */
  readonly records: readonly (LogRecord & { readonly offset: number; readonly timestamp: number })[];
  readonly next: LogPosition;
  /** `next` covers everything that was committed before the call. */
  readonly isEnd: boolean;
}

/** The one partition of `_schemas`, wherever it is led. Both calls retry until the signal aborts, and throw FlotillaErrors. */
export interface SchemaLog {
  read(from: LogPosition, signal: AbortSignal): Promise<LogPage>;
  /**
   * Appends the records as one batch, if the log ends at `end`. It creates the topic if there is none. True: they are committed.
   * False: read on and decide again. The records may be among those that are read then, if an answer was lost.
   */
  append(end: LogPosition, records: readonly LogRecord[], signal: AbortSignal): Promise<boolean>;
}

/** A request of Confluent's API, as HTTP and gRPC both carry it. */
export interface RegistryRequest {
  /** In upper case. */
  readonly method: string;
  /** The path with its query, percent-encoded: `/subjects/a%2Fb/versions?normalize=true`. */
  readonly url: string;
  /** JSON, or empty. */
  readonly body: string;
  /** The header `Confluent-Accept-Unknown-Properties`. */
  readonly acceptsUnknownProperties: boolean;
}

export interface RegistryAnswer {
  readonly status: number;
  /** Empty with status 204. */
  readonly body: string;
}

/** `read`: see schemas and settings. `register`: add a version. `alter`: delete, or change a level or a mode. */
export type SubjectRight = 'read' | 'register' | 'alter';

/** What one caller may do. An undefined subject stands for the settings of the registry or of a context. */
export interface RegistryAccess {
  /** For lists, which leave out what the caller may not see. */
  allows(right: SubjectRight, subject: string | undefined): boolean;
  /** Undefined: the caller may. The decision is audited. */
  refusal(right: SubjectRight, subject: string | undefined): FlotillaError | undefined;
}

export interface FoundSchema {
  readonly id: number;
  readonly parsed: ParsedSchema;
  /** Its versions in the context of the subject that was given, without soft-deleted ones. */
  readonly versions: readonly { readonly subject: string; readonly version: number }[];
}

export interface SchemaRegistry {
  /** Never rejects for what a caller sent: a refusal is an answer in Confluent's form. */
  handle(request: RegistryRequest, access: RegistryAccess, signal: AbortSignal): Promise<RegistryAnswer>;
  /**
   * The schema that a record names. `subject` chooses the context. It reads the log to its end first if it knows no such schema, or if
   * `isFresh`. Undefined: there is none. Errors: those of the log, INVALID_SCHEMA.
   */
  find(name: SchemaName, subject: string, options: FindOptions): Promise<FoundSchema | undefined>;
}

export interface FindOptions {
  readonly signal: AbortSignal;
  readonly isFresh?: boolean;
}
