/** A valid schema, and what the registry asks about it. A worker thread answers for a large one, because Raft shares the event loop. */
import { answerQuestion, type NumberedSource, type SchemaAnswer, type SchemaQuestion, type SchemaWorker } from '../../schema/questions.ts';
import type { CompareOptions, Difference, ParsedSchema, SchemaFormat, SchemaSource, SchemaType } from '../../schema/types.ts';

/** In UTF-16 code units, with all references. Parsing this much takes about 20 ms. */
export const MAX_LENGTH_ON_LOOP = 20_000;

export interface Examination {
  readonly format: SchemaFormat;
  readonly serial: number;
  readonly source: SchemaSource;
  /** Undefined if the schema is small, or if there is no worker. */
  readonly worker: Pick<SchemaWorker, 'ask'> | undefined;
  /** Runs a task on the event loop. */
  readonly work: <T>(task: () => T) => Promise<T>;
}

export class ExaminedSchema {
  readonly type: SchemaType;
  /** See {@link ParsedSchema}. Both are set by {@link of}. */
  canonical = '';
  flaw: string | undefined;
  readonly #examination: Examination;
  readonly #numbered: NumberedSource;
  /** Callers at the same time share one answer. */
  readonly #texts = new Map<string, Promise<string | undefined>>();
  #parsed: ParsedSchema | undefined;

  private constructor(examination: Examination) {
    this.type = examination.format.type;
    this.#examination = examination;
    this.#numbered = { serial: examination.serial, type: this.type, source: examination.source };
  }

  /** This and the other asynchronous methods throw the errors of `work` and of the worker. */
  static async of(examination: Examination): Promise<ExaminedSchema> {
    const schema = new ExaminedSchema(examination);
    const { text = '', flaw } = await schema.#ask({ schema: schema.#numbered, asks: 'canonical' });
    return Object.assign(schema, { canonical: text, flaw });
  }

  /** Parses a large schema again, on the event loop. Only codecs and tags need that. */
  get parsed(): ParsedSchema {
    this.#parsed ??= this.#examination.format.parse(this.#numbered.source);
    return this.#parsed;
  }

  async text(form: 'canonical' | 'normalized'): Promise<string> {
    return form === 'canonical' ? this.canonical : ((await this.#text('', { schema: this.#numbered, asks: form })) ?? '');
  }

  /** See {@link ParsedSchema.formatted}. */
  formatted(format: string): Promise<string | undefined> {
    return this.#text(`as ${format}`, { schema: this.#numbered, asks: 'formatted', format });
  }

  /** See {@link ParsedSchema.differences}. */
  async differences(writer: ExaminedSchema, options: CompareOptions): Promise<readonly Difference[]> {
    return (await this.#ask({ schema: this.#numbered, asks: 'differences', writer: writer.#numbered, options }, writer)).differences ?? [];
  }

  /** Keeps only real texts, because a caller can name any format. */
  async #text(key: string, question: SchemaQuestion): Promise<string | undefined> {
    const asked = this.#texts.get(key) ?? this.#ask(question).then(({ text }) => text);
    this.#texts.set(key, asked);
    let text: string | undefined;
    try {
      text = await asked;
      return text;
    } finally {
      if (text === undefined) this.#texts.delete(key);
    }
  }

  #ask(question: SchemaQuestion, other: ExaminedSchema = this): Promise<SchemaAnswer> {
    const worker = this.#examination.worker ?? other.#examination.worker;
    if (worker !== undefined) return worker.ask(question);
    return this.#examination.work(() => answerQuestion(question, (schema) => (schema === this.#numbered ? this : other).parsed));
  }
}
