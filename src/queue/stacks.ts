/**
 * The stacks of the errors that failed records had. Records with the same stack share it. All replicas must use the same bounds.
 *
 * Section 61 of the snapshot has for each group the stacks of its open, dead and uncopied records. Each list has the format of reasons.ts.
 */
import { Reasons } from './reasons.ts';

/**
 * The size limit for the distinct stack traces of a queue's unfinished records. Its dead records have a separate limit of the same size.
 */
export const STACK_BYTES = 2 << 20;
/**
 * The size limit for the stack traces of records that wait to be written to the dead letter topic. By default 2,000 records can wait, and
 * each can have a stack trace of full length.
 */
export const UNCOPIED_STACK_BYTES = 8 << 20;

/**
 * Maps offsets to stack traces. When space runs out, a new stack trace is dropped and not shortened like an error message, because its
 * first bytes only repeat the error message.
 */
export class Stacks extends Reasons {
  readonly #maxBytes: number;

  constructor(maxRecords: number, maxBytes: number) {
    super(maxRecords);
    this.#maxBytes = maxBytes;
  }

  protected override fitted(stack: string): string | undefined {
    return this.bytes < this.#maxBytes ? stack : undefined;
  }
}
