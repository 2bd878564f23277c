/** Voters of the metadata quorum in one process. Their controllers record requests, and brokers follow their logs. */
import { create } from '@bufbuild/protobuf';
import { expect } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import type { FlotillaError } from '../../src/base/errors.ts';
import { type BrokerId, type ClusterId, type TopicId, topicIdToBytes } from '../../src/base/ids.ts';
import { controllerService } from '../../src/controller/controller-service.ts';
import { type ControllerRoute, routeController } from '../../src/controller/remote-controller.ts';
import type {
  AlterTopicConfigs,
  BrokerHeartbeat,
  Controller,
  ControllerHint,
  RegisterBroker,
  ReplicaReport,
} from '../../src/controller/types.ts';
import { configsFromWire, errorToWire, operationFromWire, optionalTopicIdFromBytes } from '../../src/controller/wire.ts';
import { EntryKind } from '../../src/entry/entry.ts';
import {
  Admin,
  AllocateProducerIdResponseSchema,
  AlterTopicConfigsResponseSchema,
  CreateTopicResponseSchema,
  DeleteTopicResponseSchema,
  OperateResponseSchema,
  ReassignPartitionsResponseSchema,
} from '../../src/gen/flotilla/v1/admin_pb.ts';
import { type MetadataRecord, metadataCodec } from '../../src/metadata/records.ts';
import { MetadataStore } from '../../src/metadata/view.ts';
import { unaryHandler } from '../../src/rpc/types.ts';
import { encodeRecords } from '../../src/rsm/codec.ts';
import { FakeGroup, ManualEnvironment } from '../rsm/fakes.ts';
import { MemoryNetwork } from './memory-rpc.ts';

export const clusterId = 'c'.repeat(32) as ClusterId;

export class RecordingController implements Controller {
  readonly seen: unknown[] = [];
  failure: FlotillaError | undefined;
  #see<T>(call: unknown, answer: T): Promise<T> {
    if (this.failure !== undefined) return Promise.reject(this.failure);
    this.seen.push(call);
    return Promise.resolve(answer);
  }
  createTopic(request: unknown) {
    return this.#see(request, { topicId: 'f'.repeat(32) as TopicId, index: 42 });
  }
  deleteTopic(request: unknown) {
    return this.#see(request, { topicId: 'f'.repeat(32) as TopicId, index: 43 });
  }
  alterTopicConfigs(change: AlterTopicConfigs) {
    return this.#see(change, { configs: change.set, index: 46 });
  }
  allocateProducerIds(count: number) {
    return this.#see(count, { first: 5, count });
  }
  registerBroker(registration: RegisterBroker) {
    return this.#see(registration, undefined);
  }
  heartbeat(heartbeat: BrokerHeartbeat) {
    return this.#see(heartbeat, undefined);
  }
  reassign(changes: unknown) {
    return this.#see(changes, { index: 44 });
  }
  operate(operation: unknown, options: unknown) {
    return this.#see([operation, options], { index: 47 });
  }
  reportReplicas(report: ReplicaReport) {
    return this.#see(report, { index: 45 });
  }
  describeQuorum() {
    const member = { brokerId: 2 as BrokerId, directoryId: undefined, logEndOffset: 8, lastFetchMs: 9, lastCaughtUpMs: -1 };
    return this.#see('describeQuorum', { leader: 2 as BrokerId, leaderEpoch: 3, highWatermark: 7, voters: [member], observers: [] });
  }
}

/** A voter with its controller, log and image. */
export class Voter {
  readonly controller = new RecordingController();
  readonly metadata = new MetadataStore();
  readonly group = new FakeGroup();
  leader: ControllerHint | undefined;
  /** If false, the node has no metadata log, and knows only the metadata that it was sent. */
  keepsLog = true;

  constructor(network: MemoryNetwork, address: string, environment: ManualEnvironment) {
    const service = controllerService({
      clusterId,
      controller: () => this.controller,
      leader: () => this.leader,
      metadata: this.metadata,
      replica: () => (this.keepsLog ? this.group : undefined),
      environment,
      logger: silentLogger,
    });
    const admin = [
      unaryHandler(Admin.method.operate, async (request) => {
        expect(request.forwarded).toBe(true);
        const { index } = await this.controller.operate(operationFromWire(request), { validateOnly: request.validateOnly });
        return create(OperateResponseSchema, { metadataIndex: BigInt(index) });
      }),
      unaryHandler(Admin.method.deleteTopic, async ({ name, topicId, forwarded }) => {
        expect(forwarded).toBe(true);
        const deleted = await this.controller.deleteTopic({ name, topicId: optionalTopicIdFromBytes(topicId) });
        return create(DeleteTopicResponseSchema, { topicId: topicIdToBytes(deleted.topicId), metadataIndex: BigInt(deleted.index) });
      }),
      unaryHandler(Admin.method.reassignPartitions, async ({ partitions, validateOnly, forwarded }) => {
        expect([validateOnly, forwarded]).toEqual([true, true]);
        const { index } = await this.controller.reassign(
          partitions.map(({ topic, topicId, partition, brokers, cancel }) => ({
            topic,
            topicId: optionalTopicIdFromBytes(topicId),
            partition,
            brokers: cancel ? undefined : brokers,
          })),
        );
        return create(ReassignPartitionsResponseSchema, { metadataIndex: BigInt(index) });
      }),
      unaryHandler(Admin.method.alterTopicConfigs, async ({ name, set, remove, validateOnly, forwarded, before }) => {
        expect(forwarded).toBe(true);
        const expected = before && configsFromWire(before.configs);
        const change = { name, set: configsFromWire(set), remove, validateOnly, before: expected };
        const { configs, index } = await this.controller.alterTopicConfigs(change);
        const entries = Array.from(configs, ([key, value]) => ({ key, value }));
        return create(AlterTopicConfigsResponseSchema, { configs: entries, metadataIndex: BigInt(index) });
      }),
      unaryHandler(Admin.method.createTopic, async (request, { signal }) => {
        const configs = new Map(request.configs.map(({ key, value }) => [key, value]));
        expect(request.forwarded).toBe(true);
        try {
          const { topicId, index } = await this.controller.createTopic({ ...request, configs });
          signal.throwIfAborted();
          return create(CreateTopicResponseSchema, { topic: { topicId: topicIdToBytes(topicId) }, metadataIndex: BigInt(index) });
        } catch (error) {
          return create(CreateTopicResponseSchema, { error: errorToWire(error, this.leader) });
        }
      }),
      unaryHandler(Admin.method.allocateProducerId, async (request) => {
        expect(request.forwarded).toBe(true);
        const { first, count } = await this.controller.allocateProducerIds(request.count);
        return create(AllocateProducerIdResponseSchema, { firstProducerId: BigInt(first), count });
      }),
    ] as const;
    network.services.set(address, { unary: new Map([...service.unary, ...admin]), streams: service.streams });
  }
  commit(...records: MetadataRecord[]): void {
    this.group.append({ kind: EntryKind.batch, payload: encodeRecords(metadataCodec, records), recordCount: 0, payloadChecksum: 0 });
    this.group.commit();
    this.metadata.applyEntry(this.group.log.committed, this.group.log.entries.at(-1)!.payload);
  }
}

export class World {
  readonly environment = new ManualEnvironment();
  readonly network = new MemoryNetwork();
  readonly voters = new Map<string, Voter>();
  constructor(...addresses: string[]) {
    for (const address of addresses) this.voters.set(address, new Voter(this.network, address, this.environment));
  }
  voter(address: string): Voter {
    return this.voters.get(address)!;
  }
  route(more: Partial<ControllerRoute> = {}) {
    return routeController({
      clusterId,
      local: () => undefined,
      leaderAddress: () => undefined,
      addresses: () => [...this.voters.keys()],
      connect: this.network.connect,
      environment: this.environment,
      ...more,
    });
  }
}
