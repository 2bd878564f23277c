/** Describes the records that a task has not processed, and the error that has stopped it. */
import { FlotillaError, messageOf } from '../../base/errors.ts';
import type { Position } from '../../contracts/flows.ts';
import { type Incident, type Losses, type LossKind, MAX_INCIDENT_CHARS } from '../../contracts/incidents.ts';
import { type FailurePlace, QueryFailedError, StepFailedError } from './policy.ts';

/** How many records a task has not processed for one kind of reason, with the position and the error of the latest. */
interface LossTally {
  readonly count: number;
  readonly place: FailurePlace;
  readonly error: unknown;
}

/**
 * Counts the records that a task has not processed since the last commit, by kind. Messages are built only at a commit, because there may
 * be millions of losses.
 */
export class PendingLosses {
  readonly #noted = new Map<LossKind, LossTally>();

  get isEmpty(): boolean {
    return this.#noted.size === 0;
  }

  add(kind: LossKind, place: FailurePlace, error?: unknown, count = 1): void {
    this.#noted.set(kind, { count: count + (this.#noted.get(kind)?.count ?? 0), place, error });
  }

  /** Returns the losses and resets them. Returns undefined if there are none. */
  take(nowMs: number): Losses | undefined {
    if (this.isEmpty) return undefined;
    const losses = Array.from(this.#noted, ([kind, { count, place, error }]) => {
      const detail = error === undefined ? undefined : shortMessageOf(error);
      return [kind, { count, atMs: Math.floor(nowMs), cause: CAUSES[kind](place), detail, place: positionOf(place) }];
    });
    this.#noted.clear();
    return Object.fromEntries(losses);
  }
}

/** The error for a table's record that has no key. One instance serves all such records, because there may be millions. */
export const KEYLESS_RECORD = new FlotillaError('INVALID_RECORD', 'A record without a key cannot be a row of a table.');

const CAUSES: Readonly<Record<LossKind, (place: FailurePlace) => string>> = {
  skipped: badRecordCause,
  dead: badRecordCause,
  late: ({ step }) => `A record reached the step '${step}' after its window or its history had closed.`,
  lost: () => 'Records were deleted before they were read, so the results lack them.',
  keyless: () => KEYLESS_RECORD.message,
};

export function badRecordCause({ step }: FailurePlace): string {
  return step === 'source' ? 'A record could not be decoded, or has no valid time.' : `The step '${step}' failed on a record.`;
}

export function incidentOf(error: unknown, nowMs: number): Incident {
  const place = error instanceof StepFailedError ? error : error instanceof QueryFailedError ? error.place : undefined;
  const cause = place === undefined ? causeOf(error) : badRecordCause(place);
  return { atMs: Math.floor(nowMs), cause, detail: shortMessageOf(error), place: place && positionOf(place) };
}

/** Describes an error without revealing data. Its own message is used only for codes whose messages never quote a record. */
function causeOf(error: unknown): string {
  if (!(error instanceof FlotillaError)) return 'Its code has thrown an error.';
  const { code } = error;
  if (code.endsWith('_AUTHORIZATION_FAILED') || code === 'OWNER_REMOVED') return shortMessageOf(error);
  if (code === 'STREAMS_INVALID_TOPOLOGY') return 'Its topology does not fit its topics or its stored state.';
  return code === 'STORAGE_ERROR' ? 'The disk of its local state has failed.' : `It has stopped with the error ${code}.`;
}

export function shortMessageOf(error: unknown): string {
  try {
    return messageOf(error).slice(0, MAX_INCIDENT_CHARS);
  } catch {
    return 'A function threw a value that has no text.';
  }
}

function positionOf({ topic, partition, offset }: FailurePlace): Position | undefined {
  return offset === undefined ? undefined : { topic, partition, offset };
}
