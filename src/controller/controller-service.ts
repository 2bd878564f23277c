/**
 * The Controller service, which every broker serves. Only the leader of the metadata quorum handles registrations and heartbeats. Any
 * broker with a replica of the metadata log streams that log to brokers without one. A broker without a replica sends its current image,
 * which names the controllers, and ends the stream.
 */
import { create } from '@bufbuild/protobuf';
import type { Environment, Logger, Timer } from '../base/environment.ts';
import { FlotillaError, messageOf } from '../base/errors.ts';
import { type BrokerId, type ClusterId, type DirectoryId, type ReplicaId, topicIdFromBytes } from '../base/ids.ts';
import { type Entry, EntryKind } from '../entry/entry.ts';
import {
  type BrokerHeartbeatRequest,
  BrokerHeartbeatResponseSchema,
  DescribeQuorumResponseSchema,
  type FollowMetadataRequest,
  type FollowMetadataResponse,
  FollowMetadataResponseSchema,
  type RegisterBrokerRequest,
  RegisterBrokerResponseSchema,
  type ReportReplicasRequest,
  ReportReplicasResponseSchema,
  Controller as Service,
} from '../gen/flotilla/v1/controller_pb.ts';
import { encodeImage } from '../metadata/checkpoint.ts';
import { ALL_ROLES, type MetadataView } from '../metadata/image.ts';
import { metadataMachine } from '../metadata/machine.ts';
import { metadataCodec } from '../metadata/records.ts';
import { type RpcService, type RpcStream, type StreamReceiver, streamHandler, unaryHandler } from '../rpc/types.ts';
import { encodeRecords } from '../rsm/codec.ts';
import { entryRecords } from '../rsm/runtime.ts';
import type { CommittedLog } from '../rsm/types.ts';
import type { Controller, ControllerHint, ReplicaReport } from './types.ts';
import { errorToWire, quorumToWire, replicaFromWire, usageFromWire } from './wire.ts';

export interface ControllerServiceOptions {
  readonly clusterId: ClusterId;
  /** Returns this broker's controller, which throws NOT_CONTROLLER unless it leads. Throws NOT_CONTROLLER if the broker has none. */
  readonly controller: () => Controller;
  /** Returns the leader, to redirect callers. Undefined if the leader is unknown, in which case this voter may be cut off. */
  readonly leader: () => ControllerHint | undefined;
  readonly metadata: MetadataView;
  /** Returns this broker's replica of the metadata log (Raft group 0), or undefined if it has none. */
  readonly replica: () => { readonly log: CommittedLog } | undefined;
  readonly environment: Environment;
  readonly logger: Logger;
}

/** A follower that lags by this many entries gets a checkpoint instead of entries. */
export const CHECKPOINT_LAG = 10_000;
/** The limit on entry bytes per message. */
export const FOLLOW_MESSAGE_BYTES = 256 << 10;
/** The keepalive interval of an idle stream. Keepalives are sent only while this voter knows a leader. */
export const FOLLOW_KEEPALIVE_MS = 2_000;

export function controllerService(options: ControllerServiceOptions): RpcService {
  const { controller, leader } = options;
  return {
    unary: new Map([
      unaryHandler(Service.method.registerBroker, async (request, { signal }) => {
        try {
          const refusal = otherCluster(options, request);
          if (refusal !== undefined) throw refusal;
          await controller().registerBroker(registrationFromWire(request), signal);
          return create(RegisterBrokerResponseSchema);
        } catch (error) {
          return create(RegisterBrokerResponseSchema, { error: errorToWire(error, leader()) });
        }
      }),
      unaryHandler(Service.method.brokerHeartbeat, async (request, { signal }) => {
        try {
          await controller().heartbeat(heartbeatFromWire(request), signal);
          return create(BrokerHeartbeatResponseSchema);
        } catch (error) {
          return create(BrokerHeartbeatResponseSchema, { error: errorToWire(error, leader()) });
        }
      }),
      unaryHandler(Service.method.reportReplicas, async (request, { signal }) => {
        try {
          const { index } = await controller().reportReplicas(reportFromWire(request), signal);
          return create(ReportReplicasResponseSchema, { metadataIndex: BigInt(index) });
        } catch (error) {
          return create(ReportReplicasResponseSchema, { error: errorToWire(error, leader()) });
        }
      }),
      unaryHandler(Service.method.describeQuorum, async (_request, { signal }) => {
        try {
          return quorumToWire(await controller().describeQuorum(signal));
        } catch (error) {
          return create(DescribeQuorumResponseSchema, { error: errorToWire(error, leader()) });
        }
      }),
    ]),
    streams: new Map([streamHandler(Service.method.followMetadata, (responder) => new MetadataStream(options, responder))]),
  };
}

/** Rejects callers from another cluster. A copied cluster with a new id may still know addresses of the original, and vice versa. */
function otherCluster(
  { clusterId }: ControllerServiceOptions,
  caller: { readonly brokerId: number; readonly clusterId: string },
): FlotillaError | undefined {
  if (caller.clusterId === clusterId) return undefined;
  const what = `Broker ${caller.brokerId} belongs to cluster ${caller.clusterId}, but this broker belongs to ${clusterId}`;
  return new FlotillaError('INCONSISTENT_CLUSTER_ID', `${what}. Correct the addresses in controller.quorum.voters.`);
}

function registrationFromWire(request: RegisterBrokerRequest) {
  return {
    brokerId: request.brokerId as BrokerId,
    directoryId: request.directoryId as DirectoryId,
    incarnation: Number(request.incarnation),
    earlier: request.earlier.length === 0 ? undefined : request.earlier.map(Number),
    rack: request.rack === '' ? undefined : request.rack,
    machine: request.machine === '' ? undefined : request.machine,
    listeners: new Map(request.listeners.map(({ name, address }) => [name, address])),
    peerAddress: request.peerAddress,
    roles:
      request.roles.length === 0
        ? ALL_ROLES
        : { broker: request.roles.includes('broker'), controller: request.roles.includes('controller') },
  };
}

function reportFromWire(request: ReportReplicasRequest): ReplicaReport {
  return {
    brokerId: request.brokerId as BrokerId,
    incarnation: Number(request.incarnation),
    committed: request.committed.map(({ topicId, partition, leaderEpoch, index, targetEpoch, voters }) => ({
      topicId: topicIdFromBytes(topicId),
      partition,
      leaderEpoch,
      index: Number(index),
      targetEpoch: Number(targetEpoch),
      voters: voters.map(replicaFromWire),
    })),
    lagging: request.lagging.map(({ topicId, partition, leaderEpoch, brokers }) => ({
      topicId: topicIdFromBytes(topicId),
      partition,
      leaderEpoch,
      brokers: brokers as BrokerId[],
    })),
    failed: request.failed.map(({ topicId, partition, replicaId, generation }) => ({
      topicId: topicIdFromBytes(topicId),
      partition,
      generation,
      replicaId: Number(replicaId) as ReplicaId,
    })),
  };
}

function heartbeatFromWire(request: BrokerHeartbeatRequest) {
  return {
    brokerId: request.brokerId as BrokerId,
    incarnation: Number(request.incarnation),
    leaders: request.leaders.map((report) => ({
      topicId: topicIdFromBytes(report.topicId),
      partition: report.partition,
      leader: report.leader as BrokerId,
      leaderEpoch: report.leaderEpoch,
    })),
    stopping: request.stopping,
    metadataIndex: Number(request.metadataIndex),
    maxFeatureLevel: request.maxFeatureLevel,
    load: request.load && {
      weight: request.load.weight,
      partitions: request.load.partitions,
      heaviest: request.load.heaviest.map(({ topicId, partition, weight }) => ({ topicId: topicIdFromBytes(topicId), partition, weight })),
    },
    maxReplicas: request.maxReplicas === 0 ? undefined : request.maxReplicas,
    usage: request.usage && usageFromWire(request.usage),
  };
}

/** Returns a batch entry's payload unchanged, and encodes a configuration entry as records. */
function payloadOf(entry: Entry): Uint8Array {
  if (entry.kind === EntryKind.batch) return entry.payload;
  const records = entryRecords(metadataMachine, entry);
  return records.length === 0 ? new Uint8Array() : encodeRecords(metadataCodec, records);
}

/** Streams the metadata log to one broker. Sends only applied entries and respects the stream's backpressure. */
class MetadataStream implements StreamReceiver<FollowMetadataRequest> {
  readonly #options: ControllerServiceOptions;
  readonly #responder: RpcStream<FollowMetadataResponse>;
  #next = 0;
  #started = false;
  #sending = false;
  #full = false;
  #ended = false;
  #unsubscribe: (() => void) | undefined;
  #keepalive: Timer | undefined;

  constructor(options: ControllerServiceOptions, responder: RpcStream<FollowMetadataResponse>) {
    this.#options = options;
    this.#responder = responder;
  }

  message(request: FollowMetadataRequest): void {
    if (this.#started || this.#ended) return;
    this.#started = true;
    const refusal = otherCluster(this.#options, request);
    if (refusal !== undefined) {
      this.#options.logger.warn('metadata.stream-refused', { reason: refusal.message });
      this.#end();
      return;
    }
    this.#next = Math.max(1, Number(request.fromIndex));
    const { recovery } = this.#options.metadata.image;
    const { generation = 0, lastIndex = 0 } = recovery ?? {};
    // End the stream if the two metadata histories have diverged, which a recovery of the quorum can cause. If the follower has entries
    // that the recovery discarded, tell it so first. If the follower has seen a later recovery (a higher generation), this broker is the
    // outdated one.
    const isLost = request.quorumGeneration < generation && this.#next > lastIndex + 1;
    if (isLost) this.#send(create(FollowMetadataResponseSchema, { diverged: true }));
    if (isLost || request.quorumGeneration > generation) {
      this.#end();
      return;
    }
    this.#unsubscribe = this.#options.metadata.subscribe(() => void this.#pump());
    // subscribe() calls the listener at once, which may have ended the stream because there was nothing to send.
    if (this.#ended) this.#unsubscribe();
    else this.#keepAlive();
  }

  drained(): void {
    this.#full = false;
    void this.#pump();
  }

  closed(): void {
    this.#ended = true;
    this.#unsubscribe?.();
    this.#keepalive?.cancel();
  }

  async #pump(): Promise<void> {
    if (this.#sending) return;
    this.#sending = true;
    try {
      while (!this.#ended && !this.#full && this.#next <= this.#options.metadata.image.index) {
        const message = await this.#nextMessage();
        if (!this.#ended) this.#send(message);
      }
      if (this.#options.replica() === undefined && !this.#full) this.#end();
    } catch (error) {
      this.#options.logger.warn('metadata.stream-failed', { error: messageOf(error) });
      this.#end();
    } finally {
      this.#sending = false;
    }
  }

  async #nextMessage(): Promise<FollowMetadataResponse> {
    const { metadata, replica } = this.#options;
    const log = replica()?.log;
    if (log === undefined || metadata.image.index - this.#next >= CHECKPOINT_LAG || this.#next < log.firstReplicableIndex)
      return this.#checkpoint();
    // The log of an old cluster begins below the floor. An old release that is started by mistake could replay that part and open its
    // partitions, whereas it refuses a checkpoint at once.
    if (this.#next === 1 && metadata.image.clusterId !== undefined && !metadata.image.isFormedWithBalancer) return this.#checkpoint();
    const read = await log.readEntries(this.#next, FOLLOW_MESSAGE_BYTES);
    if (read[0]?.index !== this.#next) return this.#checkpoint();
    const { index: commit } = metadata.image;
    const entries = read.filter(({ index }) => index <= commit).map((entry) => ({ index: BigInt(entry.index), payload: payloadOf(entry) }));
    this.#next += entries.length;
    return create(FollowMetadataResponseSchema, {
      entries: entries.map((entry) => ({ $typeName: 'flotilla.v1.MetadataEntry' as const, ...entry })),
      commitIndex: BigInt(commit),
    });
  }

  #checkpoint(): FollowMetadataResponse {
    const { image } = this.#options.metadata;
    this.#next = image.index + 1;
    const index = BigInt(image.index);
    return create(FollowMetadataResponseSchema, { checkpoint: encodeImage(image), checkpointIndex: index, commitIndex: index });
  }

  #send(message: FollowMetadataResponse): void {
    if (!this.#responder.send(message)) this.#full = true;
  }

  #keepAlive(): void {
    const { environment, leader, metadata } = this.#options;
    this.#keepalive = environment.after(FOLLOW_KEEPALIVE_MS, () => {
      if (this.#ended) return;
      if (!this.#full && !this.#sending && leader() !== undefined) {
        this.#send(create(FollowMetadataResponseSchema, { commitIndex: BigInt(metadata.image.index) }));
      }
      this.#keepAlive();
    });
  }

  #end(): void {
    this.closed();
    this.#responder.end();
  }
}
