/** The sizes of the balancer's benchmarks. */
export interface Scale {
  /** `join`: the number of clusters, the size of the largest partitions, and how long the producer is measured without moves. */
  readonly rounds: number;
  readonly largestPartitionBytes: number;
  readonly baselineSeconds: number;
  /** `day`: the simulated time. */
  readonly hours: number;
  /** `pauses`: the cluster, and how long each situation lasts. */
  readonly brokers: number;
  readonly partitions: number;
  readonly situationSeconds: number;
}

export const FULL: Scale = {
  rounds: 3,
  largestPartitionBytes: 60e6,
  baselineSeconds: 20,
  hours: 24,
  brokers: 200,
  partitions: 100_000,
  situationSeconds: 30,
};

export const SMOKE: Scale = {
  rounds: 1,
  largestPartitionBytes: 1e6,
  baselineSeconds: 1,
  hours: 0.05,
  brokers: 20,
  partitions: 2_000,
  situationSeconds: 4,
};
