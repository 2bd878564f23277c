import { assert } from '../../base/assert.ts';
import { printJson } from '../../base/json/tree.ts';
import { normalizedJson, parseJson } from '../json-text.ts';
import type { CompareOptions, Difference, ParsedSchema, SchemaCodec, SchemaSource } from '../types.ts';
import { jsonCodec } from './codec.ts';
import { jsonDifferences } from './compare/comparison.ts';
import { Documents } from './documents.ts';
import type { Schema } from './model.ts';
import { parseSchema } from './parse.ts';
import { type LoadRe2, Patterns } from './pattern.ts';

export class ParsedJsonSchema implements ParsedSchema {
  readonly type = 'JSON';
  readonly canonical: string;
  readonly flaw: string | undefined;
  readonly root: Schema;
  readonly #patterns: Patterns;
  #normalized: string | undefined;
  #codec: SchemaCodec | undefined;

  constructor(source: SchemaSource, re2: LoadRe2) {
    this.#patterns = new Patterns(re2);
    const documents = new Documents(source);
    this.root = parseSchema(documents, this.#patterns);
    this.canonical = printJson(documents.root);
    this.flaw = this.#patterns.flaw();
  }

  get normalized(): string {
    this.#normalized ??= printJson(normalizedJson(parseJson(this.canonical)));
    return this.#normalized;
  }

  formatted(): undefined {
    return undefined;
  }

  differences(writer: ParsedSchema, options?: CompareOptions): readonly Difference[] {
    assert(writer instanceof ParsedJsonSchema, 'a JSON Schema is compared with a JSON Schema', writer.type);
    return jsonDifferences(this.root, writer.root, options?.isLenient ? 'lenient' : 'strict');
  }

  codec(): SchemaCodec {
    if (this.#codec === undefined) this.#patterns.requireRunnable();
    this.#codec ??= jsonCodec(this.root);
    return this.#codec;
  }
}
