/** Lets a source continue although its database no longer has the stored position, as after a restore. */
import { resyncCommand, type SourceContext } from 'flotilla/connect';

type Context = Pick<SourceContext<unknown>, 'pendingSignals' | 'resyncs'>;

/**
 * Whether a source that has lost its position may continue from the database's present one. It may if resyncs make up for the gap. They
 * cannot bring back the events of an outbox, so such a source needs `flotilla connect resync CONNECTOR --all`.
 *
 * If so, the source takes the present position without a snapshot, and calls `IncrementalSnapshots.markAllStale`. The first batch with the
 * new position must carry the step of `advance`, or a crash would forget the gap. If not, the source fails with {@link lostPositionAdvice}.
 */
export async function mayContinueFromNow(context: Context): Promise<boolean> {
  return context.resyncs?.makesEvents === false || isResyncOfAllPending(context);
}

/** Whether `flotilla connect resync CONNECTOR --all` was waiting when the task started, or has been run since. */
export async function isResyncOfAllPending(context: Context): Promise<boolean> {
  const signals = await context.pendingSignals();
  return signals.some(({ type, data }) => type === 'resync' && data['all'] === true);
}

/** The sentence that ends the error of a source that has lost its position. */
export function lostPositionAdvice(connector: string): string {
  return `To continue from now and repair all copies, run \`${resyncCommand(connector, [], '--all')}\`.`;
}
