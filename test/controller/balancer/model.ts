/**
 * A model of a cluster for the balancer's tests: a real image and real usage reports, and brokers that finish each move when the test says
 * so. It has no Raft, no clock and no network, so thousands of reviews take a second.
 */
import { expect } from 'vitest';
import { domainsOf } from '../../../src/base/failure-domains.ts';
import { reportedLimits } from '../../../src/controller/balancer/capacity.ts';
import { removalRecords } from '../../../src/controller/balancer/move-records.ts';
import { UsageReports } from '../../../src/controller/balancer/usage-reports.ts';
import { isLost, wantedReplicas } from '../../../src/controller/reassignment.ts';
import { createTopicRecord } from '../../../src/controller/topics.ts';
import { applyRecords, emptyImage } from '../../../src/metadata/apply.ts';
import { FEATURE_LEVEL } from '../../../src/metadata/feature-levels.ts';
import { brokerRecord, uuid } from '../../metadata/arbitrary.ts';
import { review } from './review.ts';

export const GB = 1e9;

export interface ModelBroker {
  /** The bytes that replicas can occupy. */
  capacity: number;
  rack?: string;
  machine?: string;
  device?: string;
  maxReplicas?: number;
}

export class Model {
  image = emptyImage;
  readonly reports = new UsageReports();
  readonly brokers = new Map<number, ModelBroker>();
  readonly gone = new Set<number>();
  /** The size of each partition, by TOPIC/PARTITION. */
  readonly sizes = new Map<string, number>();
  mode = 'full';
  nowMs = 0;
  /** All moves that the balancer has started. */
  readonly moves = [];
  copiedBytes = 0;
  #isEvening = false;

  constructor(brokers: readonly ModelBroker[]) {
    this.apply([
      { type: 'featureLevel', level: FEATURE_LEVEL },
      { type: 'clusterFormed', clusterId: uuid(1), nextReplicaId: 4 },
    ]);
    for (const broker of brokers) this.join(broker);
  }

  apply(records) {
    this.image = applyRecords(this.image, this.image.index + 1, records).image;
  }

  join(broker: ModelBroker): number {
    const brokerId = this.brokers.size + 1;
    this.brokers.set(brokerId, broker);
    this.apply([brokerRecord(brokerId, 1, broker.rack)]);
    if (broker.machine !== undefined) this.apply([{ type: 'brokerMachine', brokerId, machine: broker.machine }]);
    return brokerId;
  }

  /** The broker has been down for longer than broker.replace.after.ms. */
  lose(brokerId: number): void {
    this.apply([{ type: 'fenceBroker', brokerId }]);
    this.gone.add(brokerId);
  }

  /** The broker returns, and its replicas catch up. */
  revive(brokerId: number): void {
    this.apply([{ type: 'unfenceBroker', brokerId }]);
    for (const { topicId, partitions } of this.image.topics.values()) {
      const lists = partitions.map(({ partition, lagging = [] }) => ({ partition, brokers: lagging.filter((id) => id !== brokerId) }));
      this.apply([{ type: 'laggingReplicas', topicId, lists }]);
    }
    this.gone.delete(brokerId);
  }

  /** Creates a topic with one partition for each size. */
  create(name: string, replicas: number, sizes: readonly number[], configs = {}): void {
    this.report();
    const request = { name, partitions: sizes.length, replicas, configs: new Map(Object.entries(configs)), validateOnly: false };
    const draw = { topicId: uuid(0x100 + this.image.index), seed: this.image.index, limitsOf: reportedLimits(this.image, this.reports) };
    this.apply([createTopicRecord(this.image, request, draw)]);
    for (const [partition, size] of sizes.entries()) this.sizes.set(`${name}/${partition}`, size);
  }

  get partitions() {
    return [...this.image.topics.values()].flatMap(({ name, topicId, partitions }) =>
      partitions.map((image) => ({
        name: `${name}/${image.partition}`,
        topicId,
        image,
        brokers: wantedReplicas(image).map(({ brokerId }) => brokerId),
        bytes: this.sizes.get(`${name}/${image.partition}`) ?? 0,
      })),
    );
  }

  brokersOf(name: string): number[] {
    return this.partitions.find((each) => each.name === name).brokers;
  }

  /** The intact voters on a broker. A new replica has no data until its move has finished. */
  #heldBy(brokerId: number, partitions = this.partitions) {
    return partitions.filter(({ image }) => image.replicas.some((each) => each.brokerId === brokerId && !isLost(this.image, image, each)));
  }

  usedBytes(brokerId: number): number {
    return this.#heldBy(brokerId).reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** The share of each broker's capacity that is used, by id. */
  get fills(): number[] {
    return [...this.brokers].map(([brokerId, { capacity }]) => this.usedBytes(brokerId) / capacity);
  }

  get counts(): number[] {
    return [...this.brokers.keys()].map((brokerId) => this.#heldBy(brokerId).length);
  }

  /** The number of pairs of these brokers that share a rack or a machine. */
  sharedPairs(level: 'rack' | 'machine', brokers: readonly number[]): number {
    const domains = brokers.map((brokerId) => domainsOf({ brokerId, ...this.brokers.get(brokerId) })[level]);
    return domains.reduce((pairs, domain, at) => pairs + domains.slice(at + 1).filter((other) => other === domain).length, 0);
  }

  /** Lets every live broker report. */
  report(): void {
    const { partitions } = this;
    for (const [brokerId, { capacity, machine, device = '', maxReplicas = 1e6 }] of this.brokers) {
      if (this.image.brokers.get(brokerId)?.fenced !== false) continue;
      const sharers = [...this.brokers].filter(
        ([id, other]) => id === brokerId || (device && other.device === device && other.machine === machine),
      );
      const usedBytes = sharers.flatMap(([id]) => this.#heldBy(id, partitions)).reduce((sum, { bytes }) => sum + bytes, 0);
      const topics = [...Map.groupBy(this.#heldBy(brokerId, partitions), ({ topicId }) => topicId)].map(([topicId, held]) => ({
        topicId,
        partitions: held.map(({ image }) => image.partition),
        bytes: held.map(({ bytes }) => bytes),
        endOffsets: held.map(() => 0),
      }));
      const disk = { device, freeBytes: capacity + GB - usedBytes, watermarkBytes: GB, reclaimableBytes: 0 };
      this.reports.record({ brokerId, incarnation: 1, maxReplicas, usage: { disk, topics } }, this.nowMs);
    }
  }

  /** Runs one review on fresh reports, and commits its decisions. */
  step(options = {}) {
    this.report();
    const reviewed = review(this.image, {
      reports: this.reports,
      mode: this.mode,
      gone: this.gone,
      isEvening: this.#isEvening,
      ...options,
    });
    this.#isEvening = reviewed.isEvening;
    this.apply(reviewed.records);
    this.apply(removalRecords(this.image));
    this.moves.push(...reviewed.moves);
    return reviewed;
  }

  /** Finishes the moves in progress, or those that `finishes` selects. */
  finish(finishes = () => true): void {
    for (const { topicId, image, bytes } of this.partitions) {
      const { partition, target, replicas, configuration } = image;
      if (target === undefined || !finishes()) continue;
      this.copiedBytes += bytes * target.replicas.filter(({ replicaId }) => !replicas.some((each) => each.replicaId === replicaId)).length;
      this.apply([
        { type: 'replicasCommitted', topicId, partition, term: 1, index: configuration.index + 1, replicas: target.replicas },
        { type: 'clearTarget', topicId, partition },
      ]);
    }
  }

  /** Reviews and finishes moves until nothing moves. Returns the last report. */
  converge() {
    for (let rounds = 0; rounds < 500; rounds++) {
      const { report } = this.step();
      if (this.partitions.every(({ image }) => image.target === undefined)) return report;
      this.finish();
    }
    return expect.fail(`The balancer does not stop. Its last moves: ${JSON.stringify(this.moves.slice(-6))}`);
  }
}

export const times = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));
export const rangeOf = (values: readonly number[]) => Math.max(...values) - Math.min(...values);
