/** Audits on request: the controller asks for them after a failed verification, and an operator to see or accept what is lost. */
import { abortable } from '../../../base/abort.ts';
import type { BrokerId } from '../../../base/ids.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import type { CallPeer } from '../../../broker/rpc/call.ts';
import { describeLostRange } from '../../../bucket/lost-ranges.ts';
import type { LostRecords } from '../../../contracts/tiers.ts';
import { BackupPeers } from '../../../gen/flotilla/v1/backup_pb.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { Tiers } from '../../tiers/tiers.ts';
import { backupPartitionKey } from './format.ts';

export interface AuditRequest {
  /** The partitions to audit, by `backupPartitionKey`. Empty: all. With `accept`, only those that it names or that have a known loss. */
  readonly partitions: readonly string[];
  /** The lost records that an operator gives up. */
  readonly accept: readonly LostRecords[];
  /** The objects that the audit downloads, because a broker has met wrong bytes in them. */
  readonly damagedKeys: readonly string[];
}

export interface AuditResponse {
  readonly lost: LostRecords[];
  readonly accepted: LostRecords[];
}

/** Has the leaders on all running brokers audit their partitions. @throws The error of the first broker that fails, once all have ended. */
export async function auditAtLeaders(
  callPeer: CallPeer,
  { brokers }: MetadataImage,
  { partitions, accept, damagedKeys }: AuditRequest,
  limits: Parameters<CallPeer>[3],
): Promise<AuditResponse> {
  const request = {
    partitions: [...partitions],
    accept: [...accept],
    damagedKeys: [...damagedKeys],
    timeoutMs: Math.ceil(limits.timeoutMs),
  };
  const running: BrokerId[] = [...brokers.values()].filter(({ fenced }) => !fenced).map(({ brokerId }) => brokerId);
  const outcomes = await Promise.allSettled(running.map((broker) => callPeer(broker, BackupPeers.method.auditObjects, request, limits)));
  const responses = outcomes.map((outcome) => {
    if (outcome.status === 'rejected') throw outcome.reason;
    return outcome.value;
  });
  return { lost: responses.flatMap(({ lost }) => lost), accepted: responses.flatMap(({ accepted }) => accepted) };
}

/** Audits those of the requested partitions that this broker leads. @throws ABORTED, and the errors of Auditor.request. */
export async function auditLedPartitions(
  tiers: Pick<Tiers, 'auditorOf' | 'runNow'>,
  partitions: Iterable<Partition>,
  request: AuditRequest,
  signal: AbortSignal,
): Promise<AuditResponse> {
  const wanted = new Set(request.partitions);
  const acceptable = Map.groupBy(request.accept, ({ topicId, partition }) => `${topicId}-${partition}`);
  const response: AuditResponse = { lost: [], accepted: [] };
  const audits: Promise<void>[] = [];
  // A partition whose leadership has just begun gets its auditor here.
  tiers.runNow();
  for (const partition of partitions) {
    const id = backupPartitionKey(partition);
    const auditor = tiers.auditorOf(partition);
    if (auditor === undefined) continue;
    const isWantedByDefault = acceptable.size === 0 || acceptable.has(id) || auditor.hasLoss;
    if (!(wanted.size === 0 ? isWantedByDefault : wanted.has(id))) continue;
    const ranges = acceptable.get(id)?.map(({ startOffset, endOffset }) => ({ baseOffset: startOffset, nextOffset: endOffset }));
    const audit = auditor.request(ranges).then(({ lost, accepted }) => {
      response.lost.push(...lost.map((range) => describeLostRange(partition, range)));
      response.accepted.push(...accepted.map((range) => describeLostRange(partition, range)));
    });
    audits.push(audit);
  }
  await abortable(Promise.all(audits), signal);
  return response;
}
