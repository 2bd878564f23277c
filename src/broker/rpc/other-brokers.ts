/** Calls other brokers, over one channel per broker that is opened on first use. */

import { create, type DescMethod, type Message, type MessageShape } from '@bufbuild/protobuf';
import { must } from '../../base/assert.ts';
import type { Environment } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { formatGroupName } from '../../base/group-name.ts';
import type { BrokerId } from '../../base/ids.ts';
import { withTimeout } from '../../base/timeout.ts';
import { Admin } from '../../gen/flotilla/v1/admin_pb.ts';
import type { Error as WireError } from '../../gen/flotilla/v1/common_pb.ts';
import { Groups } from '../../gen/flotilla/v1/group_pb.ts';
import { HealthRequestSchema } from '../../gen/flotilla/v1/health_pb.ts';
import { DescribeReplicasRequestSchema } from '../../gen/flotilla/v1/raft_groups_pb.ts';
import { type CallContext, type Connect, methodKey, type RpcChannel, type RpcService } from '../../rpc/types.ts';
import { BROKER } from '../../security/principal.ts';
import type { SchemasLeader } from '../coordinators/schemas/leader.ts';
import type { TransactionPeer } from '../coordinators/transactions/peer.ts';
import type { CallLimits } from '../operations/call.ts';
import type { OtherBrokers } from '../operations/other-brokers.ts';
import type { PeerClocksOptions } from '../time/peer-clocks.ts';
import { type CallPeer, FORWARDED_HEADER } from './call.ts';
import { settingFromWire } from './describe-configs.ts';
import { assumedToWire, partitionsFromWire } from './describe-topic.ts';
import { remoteLeader } from './schemas.ts';
import { TransactionLink } from './transaction-link.ts';
import { fromWireError } from './wire.ts';

export interface BrokerChannelsOptions {
  /** This broker's id, which is sent with forwarded calls. */
  readonly brokerId: BrokerId;
  readonly connect: Connect;
  /** Serves the calls that this broker makes to itself. */
  readonly ownService: Pick<RpcService, 'unary'>;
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
    return remoteLeader(this.callPeer, broker);
  }

  close(): void {
    for (const { link } of this.#links.values()) link.close('This broker is stopping.');
    for (const channel of this.#channels.values()) channel.close();
    this.#channels.clear();
  }

  describeTopic: OtherBrokers['describeTopic'] = async (broker, { name, includeSegments, assumed }, limits) => {
    const request = { name, includeSegments, timeoutMs: limits.timeoutMs, ...(assumed && { assumed: assumedToWire(assumed) }) };
    const { partitions } = await this.callPeer(broker, Admin.method.describeTopic, request, limits);
    return partitionsFromWire(partitions);
  };

  deleteRecords: OtherBrokers['deleteRecords'] = async (broker, { topic, partition, beforeOffset }, limits) => {
    const request = { topic, partition, beforeOffset: BigInt(beforeOffset), timeoutMs: limits.timeoutMs };
    const { logStartOffset } = await this.callPeer(broker, Admin.method.deleteRecords, request, limits);
    return Number(logStartOffset);
  };

  transferLeadership: OtherBrokers['transferLeadership'] = async (broker, { topic, partition, to }, limits) => {
    await this.callPeer(broker, Admin.method.transferLeader, { topic, partition, toBroker: to, timeoutMs: limits.timeoutMs }, limits);
  };

  connectedClients: OtherBrokers['connectedClients'] = async (broker, groupId, limits) => {
    const { members } = await this.callPeer(broker, Groups.method.describeGroup, { groupId }, limits);
    return members.filter(({ connected }) => connected).map(({ clientId }) => clientId);
  };

  groupOffsets: OtherBrokers['groupOffsets'] = async (broker, limits) => {
    const { groups } = await this.callPeer(broker, Groups.method.listGroups, { includePositions: true }, limits);
    return groups.map(({ groupId, positions }) => ({ group: groupId, topics: positions?.topics ?? [] }));
  };

  recordTimes: OtherBrokers['recordTimes'] = (broker, positions, limits) => {
    const topics = positions.map(({ topic }) => topic);
    const partitions = positions.map(({ partition }) => partition);
    const offsets = positions.map(({ offset }) => offset);
    return this.callPeer(broker, Admin.method.recordTimes, { topics, partitions, offsets, skipAborted: true }, limits);
  };

  describeConfigs: OtherBrokers['describeConfigs'] = async (broker, limits) => {
    const of = { case: 'brokerId', value: broker } as const;
    const { configs } = await this.callPeer(broker, Admin.method.describeConfigs, { of, timeoutMs: limits.timeoutMs }, limits);
    return configs.map(settingFromWire);
  };

  clockOf: PeerClocksOptions['clockOf'] = async (broker, limits) => {
    const { clockMs } = await this.#channelTo(broker).unary(Admin.method.health, create(HealthRequestSchema), limits);
    return Number(clockMs);
  };

  settledTo: OtherBrokers['settledTo'] = async (broker, { topic, partition, replicaId }, limits) => {
    const request = create(DescribeReplicasRequestSchema, { group: formatGroupName({ topic, partition }) });
    const { replicas } = await this.#channelTo(broker).unary(Admin.method.describeReplicas, request, limits);
    const replica = replicas.find((each) => each.replicaId === BigInt(replicaId) && each.notOpen === '' && each.quarantined === '');
    return Number(replica?.settledTo ?? 0n);
  };

  callPeer: CallPeer = async (broker, method, fields, limits) => {
    const { brokerId } = this.#options;
    const request = create(method.input, fields);
    const headers = { [FORWARDED_HEADER]: String(brokerId) };
    const response = await (broker === brokerId
      ? this.#callHere(method, request, headers, limits)
      : this.#channelTo(broker).unary<DescMethod>(method, request, { ...limits, headers }));
    const { error } = response as { readonly error?: WireError };
    if (error !== undefined) throw fromWireError(error);
    return response as MessageShape<(typeof method)['output']>;
  };

  /** Runs this broker's own handler, without a connection. */
  #callHere(method: DescMethod, request: Message, headers: CallContext['headers'], limits: CallLimits): Promise<unknown> {
    const { environment, ownService } = this.#options;
    const { handle } = must(ownService.unary.get(methodKey(method)), 'a broker knows every method', method.name);
    const login = { principal: BROKER, byDelegationToken: false };
    return withTimeout(environment, limits.timeoutMs, limits.signal, method.name, (signal) =>
      handle(request as never, { listener: '', peer: '', headers, login, signal }),
    );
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

  #channelTo(broker: BrokerId): RpcChannel {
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
