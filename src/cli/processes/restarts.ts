/** When a broker process that ended starts again, and when the machine gives up. Pure. */

const FIRST_DELAY_MS = 250;
/** So many failures in a row end the machine: the pauses between them add up to 8 s. */
export const MAX_FAILURES = 6;
/** A process that served for so long begins with no failures. */
export const STEADY_MS = 60_000;
/** At the first start, these need a person. */
const SETUP_ERRORS: readonly string[] = ['INVALID_CONFIG', 'LISTENER', 'DATA_DIRECTORY'];

export interface Ending {
  /** Somebody stopped this one process with a signal. */
  readonly isClean: boolean;
  /** The code of the error that it ended with, if it told one. */
  readonly code: string | undefined;
  /** From ready to its end. Undefined: it never was ready. */
  readonly servedMs: number | undefined;
}

/** The endings of one process. */
export class Restarts {
  #failures = 0;
  #hasServed = false;

  get failures(): number {
    return this.#failures;
  }

  /** Milliseconds until the next start. Undefined: there is none. */
  after({ isClean, code, servedMs }: Ending): number | undefined {
    this.#hasServed ||= servedMs !== undefined;
    if ((servedMs ?? 0) >= STEADY_MS) this.#failures = 0;
    if (isClean) return FIRST_DELAY_MS;
    this.#failures++;
    const isSetupWrong = !this.#hasServed && SETUP_ERRORS.includes(code ?? '');
    return isSetupWrong || this.#failures >= MAX_FAILURES ? undefined : FIRST_DELAY_MS * 2 ** (this.#failures - 1);
  }
}
