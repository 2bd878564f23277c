/** What a leader has learned from the append responses of its term. */
import type { ActionName } from './actions.ts';
import type { TraceMessage } from './trace.ts';

interface Probation {
  readonly number: number;
  /** An entry that the leader appended after it learned of the probation. */
  readonly mark: number;
  match: number;
  told: boolean;
}

export class Followers {
  /** The last index that each member is known to hold. */
  readonly match = new Map<number, number>();
  /** The members on probation. */
  readonly probations = new Map<number, Probation>();

  /** Returns the action that the response amounts to. `lastIndex` is the end of the leader's log. */
  learn({ from, rejected, matchIndex, probation }: Extract<TraceMessage, { type: 'appendResponse' }>, lastIndex: number): ActionName {
    const known = this.probations.get(from);
    if (probation > 0 && known?.number !== probation) {
      this.match.delete(from);
      this.probations.set(from, { number: probation, mark: lastIndex + 1, match: 0, told: false });
      return 'LearnProbation';
    }
    if (probation > 0 && known !== undefined) {
      // A member on probation does not count towards a majority.
      if (!rejected) known.match = Math.max(known.match, matchIndex);
      return rejected ? 'LearnRejection' : 'LearnMatch';
    }
    if (known !== undefined && !known.told) return 'IgnoreStale';
    // What it acknowledged on probation counts from now on.
    if (known !== undefined) this.match.set(from, known.match);
    this.probations.delete(from);
    if (rejected) return 'LearnRejection';
    if (matchIndex > (this.match.get(from) ?? 0)) this.match.set(from, matchIndex);
    return 'LearnMatch';
  }
}
