/** Encodes the balancer's report for the Health call. */
import { create } from '@bufbuild/protobuf';
import { parseGroupName } from '../../base/group-name.ts';
import type { BalancerReport } from '../../contracts/balancer-status.ts';
import { type BalancerReport as BalancerReportOnWire, BalancerReportSchema } from '../../gen/flotilla/v1/balancer_pb.ts';

/** Encodes the report. It names only the partitions of topics for which `isVisible` is true, but the counts include all. */
export function balancerToWire(report: BalancerReport, isVisible: (topic: string) => boolean): BalancerReportOnWire {
  const { mode, isDefaultMode, state, waitingFor = '', pinnedPartitions } = report;
  const blocked = report.blocked.map(({ reason, cause, count, partitions, brokers, needs }) => ({
    reason,
    cause,
    count,
    partitions: partitions.filter((name) => isVisible(parseGroupName(name).topic ?? '')),
    brokers: [...brokers],
    needs: needs.map((need) => ({ rack: need.rack ?? '', brokers: [...need.brokers], bytes: need.bytes })),
  }));
  const brokers = report.brokers.map(({ brokerId, replicas, maxReplicas = 0, disk }) => ({
    brokerId,
    replicas,
    maxReplicas,
    ...(disk !== undefined && { disk }),
  }));
  return create(BalancerReportSchema, { mode, isDefaultMode, state, waitingFor, blocked, pinnedPartitions, brokers });
}
