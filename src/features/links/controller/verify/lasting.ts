/** Tells lasting differences from changes that the link has not copied yet. */
import { FlotillaError } from '../../../../base/errors.ts';
import { pause } from '../../../../base/pause.ts';
import { finding } from '../findings.ts';
import type { RunningLink } from '../running-link.ts';
import type { LinkSync, SyncRound } from '../sync.ts';
import { NOT_COMPARED } from './report.ts';
import type { ComparedItems } from './state.ts';

/** How many rounds of the link a difference must survive. One may fail during an election. */
const ROUNDS = 2;
/** The wait after a round, in which its changes reach the brokers. */
const SETTLE_MS = 250;

/** One thing that differs, such as a setting of a topic, with each side's value in words. */
export interface Mismatch {
  readonly subject: string;
  readonly source: string;
  readonly mirror: string;
}

/** One reading of both sides. */
export interface Reading {
  readonly mismatches: readonly Mismatch[];
}

/** A link, and one round of it that reads the source. */
export interface VerifyRound {
  readonly running: RunningLink;
  readonly round: SyncRound;
}

/**
 * Reads both sides. If they differ, it runs the link's next round of `sync` at once and reads them again. A mismatch lasts if one of its
 * sides has kept its value. If both have changed, the link is following a value that moves. A paused link runs no round.
 * @throws The errors of `read`.
 */
export async function readLasting<R extends Reading>(
  { running, round }: VerifyRound,
  sync: LinkSync,
  read: (round: SyncRound) => Promise<R>,
): Promise<R & { readonly moving: readonly string[] }> {
  const { context, settings, only, signal } = round;
  let reading = await read(round);
  const moving: string[] = [];
  for (let rounds = 0; rounds < ROUNDS && reading.mismatches.length > 0 && !settings.isPaused; rounds++) {
    await running.run(sync, { purpose: 'regular', signal }).catch((error: unknown) => {
      if (signal.aborted || !(error instanceof FlotillaError)) throw error;
    });
    await pause(context.broker.environment, SETTLE_MS, signal);
    const earlier = new Map(reading.mismatches.map((mismatch) => [mismatch.subject, mismatch]));
    const later = await read(await running.round({ purpose: 'check', only, signal }));
    const mismatches = later.mismatches.filter(({ subject, source, mirror }) => {
      const before = earlier.get(subject);
      const lasts = before?.source === source || before?.mirror === mirror;
      if (before !== undefined && !lasts) moving.push(subject);
      return lasts;
    });
    reading = { ...later, mismatches };
  }
  return { ...reading, moving };
}

export function mismatchTexts({ mismatches }: Reading): string[] {
  return mismatches.map(({ subject, source, mirror }) => `${subject} (${source} at the source, ${mirror} here)`);
}

/** Runs a comparison, and turns its failure into a finding, so that the other comparisons are still reported. @throws ABORTED. */
export async function orNotCompared(what: string, signal: AbortSignal, compare: () => Promise<ComparedItems>): Promise<ComparedItems> {
  try {
    return await compare();
  } catch (error) {
    // After NOT_CONTROLLER, the caller repeats its request at the new controller.
    if (signal.aborted || !(error instanceof FlotillaError) || error.code === 'NOT_CONTROLLER') throw error;
    return { count: undefined, findings: [finding('error', NOT_COMPARED, `The ${what} could not be compared. ${error.message}`)] };
  }
}
