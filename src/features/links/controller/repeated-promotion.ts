/** Keeps a second `promote` from passing for the real move when the first was a rehearsal that nobody has discarded. */
import { FlotillaError } from '../../../base/errors.ts';
import { listFew } from '../../../base/format-value.ts';
import { withTimeout } from '../../../base/timeout.ts';
import type { LinkContext } from './context.ts';
import { leftoversSync } from './leftovers.ts';
import type { RunningLink } from './running-link.ts';
import type { SwitchRequest } from './switch.ts';

/** How long the source has to answer. It may be off by now, and the call must work without it. */
const SOURCE_MS = 3_000;

/**
 * Refuses a promotion of topics that are all promoted already, if the source has got records for them since.
 * @throws INVALID_REQUEST, ABORTED.
 */
export async function refuseStalePromotion(
  context: LinkContext,
  running: RunningLink,
  request: SwitchRequest,
  signal: AbortSignal,
): Promise<void> {
  const only = request.topics.length === 0 ? undefined : new Set(request.topics);
  const findings = await withTimeout(context.broker.environment, SOURCE_MS, signal, 'asking the source for its ends', (limited) =>
    running.run(leftoversSync, { purpose: 'check', only, signal: limited }),
  ).catch((error: unknown) => {
    if (signal.aborted || !(error instanceof FlotillaError)) throw error;
    return only === undefined ? running.findings : [];
  });
  const left = findings.find(({ kind }) => kind === 'left-at-source');
  if (left === undefined) return;
  throw new FlotillaError('INVALID_REQUEST', `The topics were promoted before, so they lack ${listFew(left.subjects)}. ${left.message}`);
}
