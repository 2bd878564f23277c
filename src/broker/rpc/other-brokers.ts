/** Calls other brokers, over one channel per broker that is opened on first use. */

import { create, type DescMethod, type MessageInitShape, type MessageShape } from '@bufbuild/protobuf';
import type { Environment } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { formatGroupName } from '../../base/group-name.ts';
import type { BrokerId } from '../../base/ids.ts';
import {
  Admin,
  DeleteRecordsRequestSchema,
  DescribeConfigsRequestSchema,
  DescribeTopicRequestSchema,
  TransferLeaderRequestSchema,
} from '../../gen/flotilla/v1/admin_pb.ts';
import type { Error as WireError } from '../../gen/flotilla/v1/common_pb.ts';
import { DescribeGroupRequestSchema, Groups, ListGroupsRequestSchema } from '../../gen/flotilla/v1/group_pb.ts';
import { HealthRequestSchema } from '../../gen/flotilla/v1/health_pb.ts';
import { DescribeReplicasRequestSchema } from '../../gen/flotilla/v1/raft_groups_pb.ts';
import type { CallOptions, Connect, RpcChannel } from '../../rpc/types.ts';
import type { SchemasLeader } from '../coordinators/schemas/leader.ts';
import type { TransactionPeer } from '../coordinators/transactions/peer.ts';
import type { CallLimits } from '../operations/call.ts';
import type { OtherBrokers } from '../operations/other-brokers.ts';
import type { PeerClocksOptions } from '../time/peer-clocks.ts';
import { FORWARDED_HEADER } from './call.ts';
import { settingFromWire } from './describe-configs.ts';
import { assumedToWire, partitionsFromWire } from './describe-topic.ts';
import { remoteLeader } from './schemas.ts';
import { TransactionLink } from './transaction-link.ts';
import { fromWireError } from './wire.ts';

export interface BrokerChannelsOptions {
  /** This broker's id, which is sent with forwarded calls. */
  readonly brokerId: BrokerId;
  readonly connect: Connect;
  readonly environment: Environment;
  /** Returns a broker's peer address, or undefined if it is unknown. */
  readonly addressOf: (broker: BrokerId) => string | undefined;
}

export class BrokerChannels implements OtherBrokers {
  readonly #options: BrokerChannelsOptions;
  readonly #channels = new Map<string, RpcChannel>();
  readonly #links = new Map<BrokerId, { readonly address: string | undefined; readonly link: TransactionLink }>();

  constructor(options: BrokerChannelsOptions) {
    this.#options = options;
  }

  /**
   * Returns a peer for transaction calls to `broker`. The calls travel over the stream to the broker `via`, which forwards them if it is
   * not `broker` itself.
   */
  transactionPeer(broker: BrokerId, via = broker): TransactionPeer {
    return this.#linkTo(via).peer(via === broker ? undefined : broker);
  }

  schemasLeader(broker: BrokerId): SchemasLeader {
    return remoteLeader(this.channelTo(broker));
  }

  close(): void {
    for (const { link } of this.#links.values()) link.close('This broker is stopping.');
    for (const channel of this.#channels.values()) channel.close();
    this.#channels.clear();
  }

  describeTopic: OtherBrokers['describeTopic'] = async (broker, { name, includeSegments, assumed }, limits) => {
    const { timeoutMs } = limits;
    const request = create(DescribeTopicRequestSchema, {
      name,
      includeSegments,
      timeoutMs,
      ...(assumed && { assumed: assumedToWire(assumed) }),
    });
    const { partitions } = await this.#forward(broker, limits, (channel, options) =>
      channel.unary(Admin.method.describeTopic, request, options),
    );
    return partitionsFromWire(partitions);
  };

  deleteRecords: OtherBrokers['deleteRecords'] = async (broker, { topic, partition, beforeOffset }, limits) => {
    const { timeoutMs } = limits;
    const request = create(DeleteRecordsRequestSchema, { topic, partition, beforeOffset: BigInt(beforeOffset), timeoutMs });
    const { logStartOffset } = await this.#forward(broker, limits, (channel, options) =>
      channel.unary(Admin.method.deleteRecords, request, options),
    );
    return Number(logStartOffset);
  };

  transferLeadership: OtherBrokers['transferLeadership'] = async (broker, { topic, partition, to }, limits) => {
    const { timeoutMs } = limits;
    const request = create(TransferLeaderRequestSchema, { topic, partition, toBroker: to, timeoutMs });
    await this.#forward(broker, limits, (channel, options) => channel.unary(Admin.method.transferLeader, request, options));
  };

  connectedClients: OtherBrokers['connectedClients'] = async (broker, groupId, limits) => {
    const request = create(DescribeGroupRequestSchema, { groupId });
    const { members } = await this.#forward(broker, limits, (channel, options) =>
      channel.unary(Groups.method.describeGroup, request, options),
    );
    return members.filter(({ connected }) => connected).map(({ clientId }) => clientId);
  };

  groupOffsets: OtherBrokers['groupOffsets'] = async (broker, limits) => {
    const request = create(ListGroupsRequestSchema, { includePositions: true });
    const { groups } = await this.#forward(broker, limits, (channel, options) => channel.unary(Groups.method.listGroups, request, options));
    return groups.map(({ groupId, positions }) => ({ group: groupId, topics: positions?.topics ?? [] }));
  };

  recordTimes: OtherBrokers['recordTimes'] = (broker, positions, limits) => {
    const topics = positions.map(({ topic }) => topic);
    const partitions = positions.map(({ partition }) => partition);
    const offsets = positions.map(({ offset }) => offset);
    return this.callPeer(broker, Admin.method.recordTimes, { topics, partitions, offsets, skipAborted: true }, limits);
  };

  describeConfigs: OtherBrokers['describeConfigs'] = async (broker, limits) => {
    const { timeoutMs } = limits;
    const request = create(DescribeConfigsRequestSchema, { of: { case: 'brokerId', value: broker }, timeoutMs });
    const { configs } = await this.#forward(broker, limits, (channel, options) =>
      channel.unary(Admin.method.describeConfigs, request, options),
    );
    return configs.map(settingFromWire);
  };

  clockOf: PeerClocksOptions['clockOf'] = async (broker, limits) => {
    const { clockMs } = await this.channelTo(broker).unary(Admin.method.health, create(HealthRequestSchema), limits);
    return Number(clockMs);
  };

  settledTo: OtherBrokers['settledTo'] = async (broker, { topic, partition, replicaId }, limits) => {
    const request = create(DescribeReplicasRequestSchema, { group: formatGroupName({ topic, partition }) });
    const { replicas } = await this.channelTo(broker).unary(Admin.method.describeReplicas, request, limits);
    const replica = replicas.find((each) => each.replicaId === BigInt(replicaId) && each.notOpen === '' && each.quarantined === '');
    return Number(replica?.settledTo ?? 0n);
  };

  /** Calls a unary method on another broker, and throws the error in its response, if there is one. */
  callPeer = <M extends DescMethod>(broker: BrokerId, method: M, fields: MessageInitShape<M['input']>, limits: CallLimits) => {
    type Response = MessageShape<M['output']> & { readonly error?: WireError };
    const request = create<M['input']>(method.input, fields);
    return this.#forward(broker, limits, (channel, options) => channel.unary(method, request, options) as Promise<Response>);
  };

  /** Forwards a request to another broker. */
  async #forward<A extends { readonly error?: WireError | undefined }>(
    broker: BrokerId,
    limits: CallLimits,
    call: (channel: RpcChannel, options: CallOptions) => Promise<A>,
  ): Promise<A> {
    const headers = { [FORWARDED_HEADER]: String(this.#options.brokerId) };
    const response = await call(this.channelTo(broker), { ...limits, headers });
    if (response.error !== undefined) throw fromWireError(response.error);
    return response;
  }

  /**
   * Returns the transaction stream to a broker, and replaces it if the broker has moved. Another broker may take over the old address, and
   * would keep the stream open and refuse every call.
   */
  #linkTo(broker: BrokerId): TransactionLink {
    const address = this.#options.addressOf(broker);
    const known = this.#links.get(broker);
    if (known !== undefined && known.address === address) return known.link;
    known?.link.close(`Broker ${broker} has moved.`);
    const link = new TransactionLink(this.#options.environment, () => this.#channelAt(broker, address));
    this.#links.set(broker, { address, link });
    return link;
  }

  /** Returns the channel to a broker, for calls that are not forwarded ones. @throws BROKER_NOT_AVAILABLE. */
  channelTo(broker: BrokerId): RpcChannel {
    return this.#channelAt(broker, this.#options.addressOf(broker));
  }

  #channelAt(broker: BrokerId, address: string | undefined): RpcChannel {
    if (address === undefined) throw new FlotillaError('BROKER_NOT_AVAILABLE', `Broker ${broker} is not registered. Try again.`);
    let channel = this.#channels.get(address);
    if (channel === undefined) {
      channel = this.#options.connect(address);
      this.#channels.set(address, channel);
    }
    return channel;
  }
}
