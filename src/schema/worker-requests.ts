/** What a registry asks about a schema, as plain data, so that another thread can answer. */
import type { CompareOptions, Difference, ParsedSchema, SchemaSource, SchemaType } from './types.ts';

export interface NumberedSource {
  /** Equal numbers mean equal schemas, so the answering side can keep what it has parsed. */
  readonly serial: number;
  readonly type: SchemaType;
  readonly source: SchemaSource;
}

export type SchemaRequest = { readonly schema: NumberedSource } & (
  | { readonly kind: 'canonical' | 'normalized' }
  | { readonly kind: 'formatted'; readonly format: string }
  | { readonly kind: 'differences'; readonly writer: NumberedSource; readonly options: CompareOptions }
);

export interface SchemaResponse {
  readonly text?: string | undefined;
  /** With the canonical text. See {@link ParsedSchema.flaw}. */
  readonly flaw?: string | undefined;
  readonly differences?: readonly Difference[];
}

export interface SchemaWorker {
  /** Errors: INVALID_SCHEMA, THROTTLING_QUOTA_EXCEEDED if too many questions wait, BROKER_NOT_AVAILABLE if the worker failed. */
  request(request: SchemaRequest): Promise<SchemaResponse>;
  close(): Promise<void>;
}

/** Throws INVALID_SCHEMA. `parsed` returns a schema that the question names. */
export function handleSchemaRequest(request: SchemaRequest, parsed: (schema: NumberedSource) => ParsedSchema): SchemaResponse {
  const schema = parsed(request.schema);
  if (request.kind === 'differences') return { differences: schema.differences(parsed(request.writer), request.options) };
  if (request.kind === 'formatted') return { text: schema.formatted(request.format) };
  return { text: schema[request.kind], flaw: schema.flaw };
}
