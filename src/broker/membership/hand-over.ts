/** A broker that can't serve, since it drains, stops or has yet to join: its leaderships go to voters that are in sync, so that nobody waits for an election. */
import type { Environment, Logger } from '../../base/environment.ts';
import { messageOf } from '../../base/errors.ts';
import { type BrokerId, formatGroupKey, METADATA_GROUP } from '../../base/ids.ts';
import { pause } from '../../base/pause.ts';
import type { RaftHost, Replica } from '../../raft/types.ts';
import { within } from '../time/deadline.ts';

/** Transfers under way at a time. */
export const MAX_CONCURRENT_TRANSFERS = 64;
/** What could not be handed over is tried again after so long. */
const RETRY_MS = 100;

export interface HandOverOptions {
  readonly host: Pick<RaftHost, 'replicas' | 'isAlive' | 'mayLead'>;
  readonly brokerId: BrokerId;
  readonly environment: Environment;
  readonly log: Logger;
  /** Whether a broker takes leaderships, as the metadata say. */
  readonly takes: (brokerId: BrokerId) => boolean;
  /** Whether a broker runs on this one's machine, and so may be about to stop as well. */
  readonly sharesMachine: (brokerId: BrokerId) => boolean;
}

export interface HandOverLimits {
  /** Default: all that are led here. */
  readonly wanted?: (replica: Replica) => boolean;
  /** Also to those who would rather not lead, where there is no other. */
  readonly toAnyone?: boolean;
  readonly signal?: AbortSignal;
}

/** Transfers what it can within `ms`; what is left is for an election. Resolves with the number of leaderships that are left. */
export async function handOver(options: HandOverOptions, ms: number, limits: HandOverLimits = {}): Promise<number> {
  const { host, environment, log } = options;
  const { wanted = () => true, signal: parent } = limits;
  const waiting = [...host.replicas].filter((replica) => leads(replica) && wanted(replica));
  const endMs = environment.monotonicMs() + ms;
  let turn = 0;
  const worker = async (): Promise<void> => {
    for (let replica = waiting.pop(); replica !== undefined; replica = waiting.pop()) {
      const leftMs = endMs - environment.monotonicMs();
      const targets = targetsOf(replica, options, limits);
      const target = targets[turn++ % Math.max(1, targets.length)];
      if (target === undefined || leftMs <= 0 || parent?.aborted) continue;
      const moved = replica;
      try {
        await within(environment, leftMs, parent, 'handing leadership over', (signal) =>
          moved.transferLeadership(target.replicaId, signal),
        );
      } catch (error) {
        log.warn('hand-over.failed', { group: formatGroupKey(moved.group), to: target.brokerId, error: messageOf(error) });
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(MAX_CONCURRENT_TRANSFERS, waiting.length) }, worker));
  return [...host.replicas].filter(leads).length;
}

/** For a broker that stops: again and again, as what lags may catch up, until nothing is left that anybody else could lead. */
export async function handOverAll(options: HandOverOptions, ms: number): Promise<number> {
  const { host, environment } = options;
  const endMs = environment.monotonicMs() + ms;
  for (;;) {
    const left = await handOver(options, endMs - environment.monotonicMs(), { toAnyone: true });
    const isHopeless = (replica: Replica) => !replica.configuration.voters.some((voter) => isOther(voter.brokerId, options));
    if (environment.monotonicMs() + RETRY_MS >= endMs || [...host.replicas].every((replica) => !leads(replica) || isHopeless(replica)))
      return left;
    await pause(environment, RETRY_MS, new AbortController().signal);
  }
}

/** A broker that has yet to join its cluster gets so long for it before it passes on what it is elected to lead. */
export const JOIN_PATIENCE_MS = 5_000;

/**
 * A broker that has not joined serves no clients, and is elected all the same: where it does not reach the controller, its partitions would have a leader
 * and take nothing for as long as that lasts. So it passes them on, again and again until `joined` fires. Not the metadata's: joining needs that leader.
 */
export async function passOnUntil(joined: AbortSignal, options: HandOverOptions): Promise<void> {
  const limits = { wanted: ({ group }: Replica) => group !== METADATA_GROUP, toAnyone: true, signal: joined };
  for (;;) {
    await pause(options.environment, JOIN_PATIENCE_MS, joined);
    if (joined.aborted) return;
    await handOver(options, JOIN_PATIENCE_MS, limits);
  }
}

function leads(replica: Replica): boolean {
  return replica.leadership.role === 'leader';
}

function isOther(brokerId: BrokerId, { host, brokerId: own }: HandOverOptions): boolean {
  return brokerId !== own && host.isAlive(brokerId);
}

function targetsOf(replica: Replica, options: HandOverOptions, { toAnyone }: HandOverLimits): Replica['configuration']['voters'] {
  const inSync = new Set(replica.inSync());
  const able = replica.configuration.voters.filter(({ brokerId }) => inSync.has(brokerId) && isOther(brokerId, options));
  const willing = able.filter(({ brokerId }) => options.host.mayLead(brokerId) && options.takes(brokerId));
  const targets = willing.length === 0 && toAnyone ? able : willing;
  const elsewhere = targets.filter(({ brokerId }) => !options.sharesMachine(brokerId));
  return elsewhere.length > 0 ? elsewhere : targets;
}
