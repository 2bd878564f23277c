import type { SoftState } from './types.ts';

/** The role, term and leader that were last reported to the host. */
export class SoftStateTracker {
  #reported: SoftState;

  constructor({ role, term, leader }: SoftState) {
    this.#reported = { role, term, leader };
  }

  hasChanged({ role, term, leader }: SoftState): boolean {
    return role !== this.#reported.role || term !== this.#reported.term || leader !== this.#reported.leader;
  }

  /** Returns the state to report to the host, or undefined if it has not changed. */
  take(present: SoftState): SoftState | undefined {
    if (!this.hasChanged(present)) return undefined;
    const { role, term, leader } = present;
    this.#reported = { role, term, leader };
    return this.#reported;
  }
}
