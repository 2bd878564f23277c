/** A broker process did not start, kept failing or did not stop cleanly. The message says which one, and why. */
export class ProcessFailure extends Error {
  override readonly name = 'ProcessFailure';
}
