/** What the rules of compatibility share. */
import type { Schema } from '../model.ts';
import type { Writer } from './writer.ts';

/** `strict` and `lenient` are Confluent's. `proven` allows none of its unsafe changes, and is used where a mistake would be turned round. */
export type Policy = 'lenient' | 'strict' | 'proven';

/** `step` leads from the reader's schema to the place, such as `/properties/total`. */
export type Finding =
  | { readonly step: string; readonly kind: string; readonly reason: string }
  | { readonly step: string; readonly below: Verdict };

/** One for each pair that is compared, shared by all paths that lead to it. */
export interface Verdict {
  findings: readonly Finding[];
}

export interface Judge {
  readonly policy: Policy;
  /** The same comparison under the policy `proven`. */
  readonly prover: Judge;
  /** Empty: the reader takes all that the writer writes, as far as is known. If that proves wrong, the caller is run again. */
  check(reader: Schema, writer: Writer, step?: string): Finding[];
  /** The writer of the values that fit all these schemas. */
  writerOf(schemas: readonly (Schema | undefined)[]): Writer;
  areSame(a: Schema, b: Schema): boolean;
  /** Equal for schemas that are the same in their first levels. */
  sketchOf(schema: Schema): number;
  /** Runs work that may call itself, within the bound of the stack. */
  nested<T>(work: () => T): T;
  readonly spend: (steps: number) => void;
}
