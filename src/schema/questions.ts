/** What a registry asks about a schema, as plain data, so that another thread can answer. */
import type { CompareOptions, Difference, ParsedSchema, SchemaSource, SchemaType } from './types.ts';

export interface NumberedSource {
  /** Equal numbers mean equal schemas, so the answering side can keep what it has parsed. */
  readonly serial: number;
  readonly type: SchemaType;
  readonly source: SchemaSource;
}

export type SchemaQuestion = { readonly schema: NumberedSource } & (
  | { readonly asks: 'canonical' | 'normalized' }
  | { readonly asks: 'formatted'; readonly format: string }
  | { readonly asks: 'differences'; readonly writer: NumberedSource; readonly options: CompareOptions }
);

export interface SchemaAnswer {
  readonly text?: string | undefined;
  /** With the canonical text. See {@link ParsedSchema.flaw}. */
  readonly flaw?: string | undefined;
  readonly differences?: readonly Difference[];
}

export interface SchemaWorker {
  /** Errors: INVALID_SCHEMA, THROTTLING_QUOTA_EXCEEDED if too many questions wait, BROKER_NOT_AVAILABLE if the worker failed. */
  ask(question: SchemaQuestion): Promise<SchemaAnswer>;
  close(): Promise<void>;
}

/** Throws INVALID_SCHEMA. `parsed` returns a schema that the question names. */
export function answerQuestion(question: SchemaQuestion, parsed: (schema: NumberedSource) => ParsedSchema): SchemaAnswer {
  const schema = parsed(question.schema);
  if (question.asks === 'differences') return { differences: schema.differences(parsed(question.writer), question.options) };
  if (question.asks === 'formatted') return { text: schema.formatted(question.format) };
  return { text: schema[question.asks], flaw: schema.flaw };
}
