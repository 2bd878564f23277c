/** Checks the balancer of a simulated cluster after all faults are healed. */
import { newestMetadata } from '../../../src/testing/settled.ts';
import type { SimCluster } from '../../../src/testing/world/cluster.ts';
import { Violation } from '../invariants.ts';

/** Measures for how long the balancer has been at rest. */
export class BalancerWatch {
  /** The active controller's last report. */
  report: unknown;
  readonly #cluster: SimCluster;
  #busyAtMs: number;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#busyAtMs = cluster.time.nowMs;
  }

  /** Looks at the cluster, and returns the time since the balancer was last seen moving, waiting or blocked. Call it often. */
  restingMs(): number {
    const { machines, time } = this.#cluster;
    const report = machines.flatMap(({ broker, isUp }) => (isUp ? (broker?.balancerReport ?? []) : []))[0];
    if (report?.state !== 'balanced') this.#busyAtMs = time.nowMs;
    this.report = report;
    return time.nowMs - this.#busyAtMs;
  }
}

/** Checks that each partition that is not pinned uses as many racks as it can. */
export function checkSpread(cluster: SimCluster): void {
  const racks = new Set(cluster.machines.map(({ id }) => cluster.rackOf(id))).size;
  for (const { name, partitions } of newestMetadata(cluster)?.topics.values() ?? []) {
    for (const { partition, replicas, pinned } of partitions) {
      const used = new Set(replicas.map(({ brokerId }) => cluster.rackOf(brokerId))).size;
      if (!pinned && used < Math.min(racks, replicas.length))
        throw new Violation(`${name}-${partition} stays in ${used} of ${racks} racks`);
    }
  }
}
