/** A valid schema, and what the registry asks about it. A worker thread answers for a large one, because Raft shares the event loop. */

import type { CompareOptions, Difference, ParsedSchema, SchemaFormat, SchemaSource, SchemaType } from '../../schema/types.ts';
import {
  handleSchemaRequest,
  MAX_RECORD_SCHEMA_ON_LOOP,
  type NumberedSource,
  type SchemaRequest,
  type SchemaResponse,
  type SchemaWorker,
  type TagChanges,
  type Tagged,
} from '../../schema/worker-requests.ts';
import { Refusal, type RefusalKind } from '../errors.ts';
import { handleTagRequest } from '../tags/tags.ts';

/** What is needed to answer questions about a valid schema, on the event loop or in a worker thread. */
export interface ValidationContext {
  readonly format: SchemaFormat;
  /** The number under which the worker thread caches the parsed schema. */
  readonly serial: number;
  readonly source: SchemaSource;
  /** The length of the schema's text, including all references. */
  readonly length: number;
  /** The worker thread that handles this schema. Undefined if the schema is small, or if there is no worker. */
  readonly worker: Pick<SchemaWorker, 'request'> | undefined;
  /** Runs a task on the event loop. */
  readonly work: <T>(task: () => T) => Promise<T>;
}

export class ValidatedSchema {
  readonly type: SchemaType;
  /**
   * The schema's canonical text, and a defect that does not prevent parsing (`flaw`). See {@link ParsedSchema}. Both are set by {@link of}.
   */
  canonical = '';
  flaw: string | undefined;
  readonly #context: ValidationContext;
  readonly #numbered: NumberedSource;
  /** Caches the schema's other text forms. Concurrent callers share one request. */
  readonly #texts = new Map<string, Promise<string | undefined>>();
  #parsed: ParsedSchema | undefined;

  private constructor(context: ValidationContext) {
    this.type = context.format.type;
    this.#context = context;
    this.#numbered = { serial: context.serial, type: this.type, source: context.source, length: context.length };
  }

  /** Parses and validates a schema. This and the other asynchronous methods throw the errors of `work` and of the worker. */
  static async of(context: ValidationContext): Promise<ValidatedSchema> {
    const schema = new ValidatedSchema(context);
    const { text = '', flaw } = await schema.#request({ schema: schema.#numbered, kind: 'canonical' });
    return Object.assign(schema, { canonical: text, flaw });
  }

  get numbered(): NumberedSource {
    return this.#numbered;
  }

  get isLarge(): boolean {
    return this.#context.worker !== undefined && this.#context.length > MAX_RECORD_SCHEMA_ON_LOOP;
  }

  /** The parsed schema. If a worker has validated it, the first access parses it again on the event loop. */
  get parsed(): ParsedSchema {
    this.#parsed ??= this.#context.format.parse(this.#numbered.source);
    return this.#parsed;
  }

  async text(form: 'canonical' | 'normalized'): Promise<string> {
    return form === 'canonical' ? this.canonical : ((await this.#text('', { schema: this.#numbered, kind: form })) ?? '');
  }

  /**
   * Returns the schema's text in another format, such as `resolved`, or undefined if it has no such format. See {@link
   * ParsedSchema.formatted}.
   */
  formatted(format: string): Promise<string | undefined> {
    return this.#text(`as ${format}`, { schema: this.#numbered, kind: 'formatted', format });
  }

  /** Returns the differences that keep this schema from reading data of the `writer` schema. See {@link ParsedSchema.differences}. */
  async differences(writer: ValidatedSchema, options: CompareOptions): Promise<readonly Difference[]> {
    return (
      (await this.#request({ schema: this.#numbered, kind: 'differences', writer: writer.#numbered, options }, writer)).differences ?? []
    );
  }

  async tags(): Promise<readonly Tagged[]> {
    return (await this.#aboutTags(undefined)).tags ?? [];
  }

  /** Returns the schema's text with the changes. */
  async retagged(changes: TagChanges): Promise<string> {
    return (await this.#aboutTags(changes)).text ?? '';
  }

  async #aboutTags(changes: TagChanges | undefined): Promise<SchemaResponse> {
    const request = { kind: 'tags', schema: this.#numbered, changes } as const;
    const response = await (this.#context.worker?.request(request) ?? handleTagRequest(this.parsed, request));
    if (response.refusal !== undefined) throw new Refusal(response.refusal.kind as RefusalKind, response.refusal.message);
    return response;
  }

  /** Returns a text form of the schema, and caches it. Unknown formats are not cached, because a caller can name any number of them. */
  async #text(key: string, request: SchemaRequest): Promise<string | undefined> {
    const pending = this.#texts.getOrInsertComputed(key, () => this.#request(request).then(({ text }) => text));
    let text: string | undefined;
    try {
      text = await pending;
      return text;
    } finally {
      if (text === undefined) this.#texts.delete(key);
    }
  }

  #request(request: SchemaRequest, other: ValidatedSchema = this): Promise<SchemaResponse> {
    const worker = this.#context.worker ?? other.#context.worker;
    if (worker !== undefined) return worker.request(request);
    return this.#context.work(() => handleSchemaRequest(request, (schema) => (schema === this.#numbered ? this : other).parsed));
  }
}
