/** Aggregates the brokers' reports in one pass. The findings of an assessment are derived from the result. */

import { FlotillaError } from '../../base/errors.ts';
import type { BalancerReport } from '../../contracts/balancer-status.ts';
import { Tally } from './findings.ts';
import { metadataHealth, type PartitionHealth, type PartitionStatus, partitionHealths, type Reports, reportsOf } from './partitions.ts';
import type { BrokerReport, BrokerReportResult, ClusterReport, DiskReport } from './reports.ts';

export interface BrokerHealth {
  readonly brokerId: number;
  /** The broker's advertised address, as `host:port`. */
  readonly address: string;
  readonly rack: string | undefined;
  /** The broker's `broker.machine`. Brokers with the same value fail together. If not set, the broker counts as a machine of its own. */
  readonly machine?: string | undefined;
  /**
   * `ready`, `not ready`, `draining` or `decommissioning` if the broker responded. Otherwise `silent` if its heartbeats reach the
   * controller, and `down` if they do not.
   */
  readonly state: string;
  /** Undefined if the broker did not respond. */
  readonly release: string | undefined;
  readonly features: { readonly min: number; readonly max: number } | undefined;
  readonly disk: DiskReport | undefined;
  readonly leaders: number;
  /** The number of replicas that are assigned to the broker. */
  readonly replicas: number;
  readonly controller: boolean;
}

/** All partition statuses, the most severe first. */
export const conditions: readonly PartitionStatus[] = ['offline', 'leaderless', 'refusing', 'unknown', 'under-replicated', 'healthy'];

/**
 * Returns the balancer's report, which the active controller sends. A deposed controller may still send one too, so the report with the
 * newest metadata is used.
 */
export function newestBalancerReport(reports: Reports): BalancerReport | undefined {
  const controllers = [...reports.values()].filter((report) => report.balancer !== undefined);
  return controllers.sort((a, b) => b.metadataIndex - a.metadataIndex)[0]?.balancer;
}

/** The brokers' reports, with the counts and tallies over all partitions that the findings are derived from. */
export class HealthView {
  readonly report: ClusterReport;
  readonly reports: Reports;
  readonly metadata: PartitionHealth | undefined;
  readonly partitions: Record<PartitionStatus | 'total', number>;
  readonly leaders = new Map<number, number>();
  readonly replicas = new Map<number, number>();
  /** The highest replication factor. */
  mostReplicas = 0;
  readonly conditions = new Map<PartitionStatus, Tally>(conditions.map((condition) => [condition, new Tally()]));
  readonly notPreferred = new Tally();
  /** The partitions that have no leader, as TOPIC/PARTITION. */
  readonly leaderless = new Set<string>();
  /** The topics that have fewer replicas than min.insync.replicas and so cannot accept records, by name. */
  readonly unwritable = new Map<string, { readonly replicas: number; readonly minInsync: number }>();

  constructor(report: ClusterReport) {
    this.report = report;
    this.reports = reportsOf(report);
    this.metadata = metadataHealth(this.reports);
    this.partitions = { total: 0, healthy: 0, 'under-replicated': 0, refusing: 0, unknown: 0, leaderless: 0, offline: 0 };
    if (this.metadata !== undefined) this.#tally(this.metadata);
    const moving = new Set(report.moves.map(({ topic, partition }) => `${topic}/${partition}`));
    for (const partition of partitionHealths(report, this.reports)) {
      this.#tally(partition);
      this.partitions.total++;
      this.partitions[partition.condition]++;
      this.mostReplicas = Math.max(this.mostReplicas, partition.replicas.length);
      if (partition.leader !== 0) count(this.leaders, partition.leader);
      else this.leaderless.add(partition.group);
      for (const brokerId of partition.replicas) count(this.replicas, brokerId);
      if (!moving.has(partition.group)) this.#tallyPreferred(partition);
    }
  }

  /** All brokers but the dedicated controllers. */
  get dataBrokers(): BrokerReportResult[] {
    return this.report.brokers.filter(({ dedicatedController }) => !dedicatedController);
  }

  /** The balancer's report. `protects` is true if it spreads replicas and relieves disks by itself. */
  get balancer(): (BalancerReport & { readonly protects: boolean }) | undefined {
    const report = newestBalancerReport(this.reports);
    return report && { ...report, protects: report.mode !== 'off' };
  }

  get controllerId(): number | undefined {
    return this.metadata?.leader || undefined;
  }

  /** The cluster's feature level. It is the highest that any broker reports, because feature levels only rise. */
  get featureLevel(): number | undefined {
    const reported = [...this.reports.values()].map(({ featureLevel }) => featureLevel);
    return reported.length === 0 ? undefined : Math.max(...reported);
  }

  /** Returns the state that an operator requested for the broker, from the report with the newest metadata. */
  stateOf(brokerId: number): string {
    let newest: BrokerReport | undefined;
    for (const report of this.reports.values()) {
      if (report.metadataIndex >= (newest?.metadataIndex ?? 0)) newest = report;
    }
    return newest?.brokers.find((broker) => broker.brokerId === brokerId)?.state ?? 'active';
  }

  brokerHealth({ brokerId, address, rack, machine, alive, report: reported }: BrokerReportResult): BrokerHealth {
    const leaders = this.leaders.get(brokerId) ?? 0;
    const replicas = this.replicas.get(brokerId) ?? 0;
    const broker = {
      brokerId,
      address,
      rack,
      ...(machine !== undefined && { machine }),
      leaders,
      replicas,
      controller: brokerId === this.controllerId,
    };
    if (reported instanceof FlotillaError) {
      return { ...broker, state: alive ? 'silent' : 'down', release: undefined, features: undefined, disk: undefined };
    }
    const requestedState = this.stateOf(brokerId);
    const state = requestedState !== 'active' ? requestedState : reported.notReady.length > 0 ? 'not ready' : 'ready';
    return { ...broker, state, release: reported.release, features: reported.features, disk: reported.disk };
  }

  #tally({ group, condition, missing, leader, replicas, unreachableMinInsync: minInsync }: PartitionHealth): void {
    if (minInsync !== undefined) {
      this.unwritable.set(group.slice(0, group.lastIndexOf('/')), { replicas: replicas.length, minInsync });
      return;
    }
    this.conditions.get(condition)?.add(() => {
      if (condition === 'unknown') return `${group} (broker ${leader})`;
      return missing.length === 0 ? group : `${group} (without ${missing.join(', ')})`;
    });
  }

  #tallyPreferred({ group, leader, replicas }: PartitionHealth): void {
    const [preferred] = replicas;
    if (leader === 0 || preferred === undefined || leader === preferred) return;
    const reported = this.reports.get(preferred);
    if (reported === undefined || reported.notReady.length > 0 || this.stateOf(preferred) !== 'active') return;
    this.notPreferred.add(() => `${group} (${leader}, not ${preferred})`);
  }
}

function count(counts: Map<number, number>, key: number): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
