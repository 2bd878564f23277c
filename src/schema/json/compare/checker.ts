/** Types shared by the compatibility rules. */
import type { Schema } from '../model.ts';
import type { Writer } from './writer.ts';

/**
 * `strict` and `lenient` are Confluent's policies. `proven` allows none of their unsafe changes. It is used where a result is inverted, as
 * under `not`.
 */
export type Policy = 'lenient' | 'strict' | 'proven';

/** `step` leads from the reader's schema to the place, such as `/properties/total`. */
export type Finding =
  | { readonly step: string; readonly kind: string; readonly reason: string }
  | { readonly step: string; readonly below: PairResult };

/** One for each pair that is compared, shared by all paths that lead to it. */
export interface PairResult {
  findings: readonly Finding[];
}

export interface Checker {
  readonly policy: Policy;
  /** The same comparison under the policy `proven`. */
  readonly prover: Checker;
  /**
   * Returns no findings if the reader accepts everything that the writer writes, as far as is known. If that proves wrong, the caller is
   * run again.
   */
  check(reader: Schema, writer: Writer, step?: string): Finding[];
  /** The writer of the values that fit all these schemas. */
  writerOf(schemas: readonly (Schema | undefined)[]): Writer;
  areSame(a: Schema, b: Schema): boolean;
  /** Equal for schemas that are the same in their first levels. */
  sketchOf(schema: Schema): number;
  /** Runs recursive work within the nesting limit. */
  nested<T>(work: () => T): T;
  readonly spend: (steps: number) => void;
}
