/** Where readers stand in their logs, and what waits for them. It takes a few calls to each broker, however many readers there are. */
import { FlotillaError } from '../../base/errors.ts';
import { formatGroupName as keyOf } from '../../base/group-name.ts';
import type { Survey, SurveyedLog, SurveyedPosition, WaitingRecord } from '../../client/index.ts';
import type { NeededPosition } from '../../contracts/flows.ts';

const LOOKUPS_PER_CALL = 2_000;
const MAX_CALLS = 5;
/** A busy broker may look up only one offset in a call's time. So this few offsets may each get a call. */
const FEW_LOOKUPS = 100;
/** An offset that moved this lately, with this little of its log ahead, is in no danger. That spares a read for each busy partition. */
const MOVING_MS = 5_000;
const NEAR_END_SHARE = 0.1;

export type ReaderPosition = NeededPosition & Partial<SurveyedPosition>;

export interface Progress extends ReaderPosition {
  readonly log: SurveyedLog;
  /** The size of the whole topic. */
  readonly topicBytes: number;
  /** In offsets. 0 if only markers and aborted records follow. */
  readonly lag: number;
  /** Set if a record is known to wait. */
  readonly next: { readonly ageMs: number | undefined; readonly waitedMs: number } | undefined;
}

export interface Measured {
  readonly logs: readonly SurveyedLog[];
  /** A position whose partition has no leader is left out. */
  readonly progress: ReadonlyMap<ReaderPosition, Progress>;
  /** Set if the result is not whole. */
  readonly problem: string | undefined;
}

/** @throws FlotillaError BROKER_NOT_AVAILABLE if a live broker has not answered, so that what it alone knows would vanish */
export async function measure(survey: Survey, positions: readonly ReaderPosition[], nowMs: number): Promise<Measured> {
  const logs = new Map((await survey.logs()).map((log) => [keyOf(log), log]));
  const topicBytes = new Map<string, number>();
  for (const { topic, sizeBytes } of logs.values()) topicBytes.set(topic, (topicBytes.get(topic) ?? 0) + sizeBytes);
  const placed = positions.flatMap((position) => {
    const log = logs.get(keyOf(position));
    return log === undefined ? [] : { position, log, offset: Math.max(position.offset, log.start) };
  });
  let open = placed.filter(({ position: { stillMs = Infinity }, log: { start, end }, offset }) => {
    return offset < end && (stillMs > MOVING_MS || end - offset > NEAR_END_SHARE * (end - start));
  });
  const waiting = new Map<object, WaitingRecord>();
  const maxCalls = MAX_CALLS + (open.length <= FEW_LOOKUPS ? open.length : 0);
  for (let calls = 0; calls < maxCalls && open.length > 0 && survey.unreachable.size === 0; calls++) {
    for (const [query, record] of await survey.waiting(open.slice(0, LOOKUPS_PER_CALL))) waiting.set(query, record);
    open = open.filter((query) => !waiting.has(query));
  }
  const [silent] = survey.unreachable;
  if (silent !== undefined) throw new FlotillaError('BROKER_NOT_AVAILABLE', `Broker ${silent} has not answered.`);
  const progress = placed.map((query) => {
    const { position, log, offset } = query;
    const { time, waitedMs } = waiting.get(query) ?? {};
    const lag = time === 'none' ? 0 : Math.max(0, log.end - offset - (position.acknowledgedAbove ?? 0));
    const next = waitedMs === undefined ? undefined : { waitedMs, ageMs: typeof time === 'number' ? nowMs - time : undefined };
    return [position, { ...position, log, topicBytes: topicBytes.get(log.topic) ?? 0, lag, next }] as const;
  });
  const problem =
    open.length > 0 ? `${open.length} offsets were not checked, because so many are behind. Delete unused groups.` : undefined;
  return {
    logs: [...logs.values()],
    progress: new Map(progress),
    problem: placed.length < positions.length ? 'Some partitions have no leader.' : problem,
  };
}
