/** The errors for batches of a link's source that stop a mirror. */

/** The source has a batch that this cluster cannot hold, so trying again does not help. */
export class UncopyableError extends Error {
  override readonly name = 'UncopyableError';
}

/** `what` continues the sentence "The source's batch at offset N". */
export function uncopyableError(offset: number, what: string): UncopyableError {
  return new UncopyableError(`The source's batch at offset ${offset} ${what}.`);
}

export function oversizedError(offset: number, bytes: number, largestBatchBytes: number): UncopyableError {
  return uncopyableError(offset, `has ${bytes} bytes, and this cluster takes at most ${largestBatchBytes}`);
}
