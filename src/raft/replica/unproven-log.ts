import { FlotillaError } from '../../base/errors.ts';
import { formatGroupKey, type GroupKey } from '../../base/ids.ts';
import type { OpenedLog } from '../../storage/types.ts';

/** The end of a log. All fields are 0 for an empty log. */
export interface LogEnd {
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly nextOffset: number;
}

/** Thrown for a replica that may have forgotten a vote or an acknowledgement. Such a replica is not opened (hazards B03, B22). */
export class UnprovenLogError extends FlotillaError {
  /**
   * The end of the remaining log, for an operator who has no better replica. Undefined if nothing remains that a group could continue from.
   */
  readonly end: LogEnd | undefined;

  constructor(group: GroupKey, { log, tail, gapless }: Pick<OpenedLog, 'log' | 'tail' | 'gapless'>) {
    super(
      'STORAGE_ERROR',
      `The write-ahead log cannot prove that ${formatGroupKey(group)} is intact on this broker, so this replica neither votes nor serves. Replace it.`,
    );
    const last = tail.at(-1);
    const { lastIndex, nextOffset, terms } = log;
    if (!gapless) this.end = undefined;
    else if (last !== undefined) this.end = { lastIndex: last.index, lastTerm: last.term, nextOffset: last.nextOffset };
    else this.end = { lastIndex, lastTerm: terms.at(-1)?.term ?? 0, nextOffset };
  }
}
