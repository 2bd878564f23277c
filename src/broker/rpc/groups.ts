/** The Groups service, which serves consumer groups to clients and operators. */

import { Groups } from '../../gen/flotilla/v1/group_pb.ts';
import { type StreamHandler, streamHandler, type UnaryHandler } from '../../rpc/types.ts';
import type { Caller } from '../access/caller.ts';
import type { BrokerContext } from '../operations/context.ts';
import type { MemberProtocol } from '../operations/groups/group-member.ts';
import { positionsOf } from '../operations/groups/group-positions.ts';
import type { GroupOperations } from '../operations/groups/groups.ts';
import { problemOf } from '../operations/groups/streams-members.ts';
import { keysFromWire, listingToWire, memberToWire, offsetsFromWire, offsetToWire } from './group-wire.ts';
import { MemberStream } from './member-stream.ts';
import { operationHandler } from './operation-handler.ts';
import { producerFromWire } from './transactions.ts';
import { callerOf, errorForClient } from './wire.ts';

const { method } = Groups;

export function groupHandlers(
  context: BrokerContext,
  groups: GroupOperations,
): {
  readonly unary: [string, UnaryHandler][];
  readonly streams: [string, StreamHandler][];
} {
  const stream = {
    image: () => context.metadata.image,
    errorForClient: (error: unknown, { listener }: Caller) => errorForClient(context, listener, error),
  };
  const member = streamHandler(method.member, (responder, call) => {
    const open = (protocol: MemberProtocol) => groups.member(callerOf(call), call.peer, protocol);
    return new MemberStream({ ...stream, open }, responder);
  });
  return { unary: [...handlersOfGroups(context, groups), ...handlersOfOffsets(context, groups)], streams: [member] };
}

function handlersOfGroups(context: BrokerContext, groups: GroupOperations): [string, UnaryHandler][] {
  return [
    operationHandler(context, method.findCoordinator, async ({ groupId }, call) => ({
      coordinator: await groups.findCoordinator(groupId, call),
    })),
    operationHandler(context, method.listGroups, async ({ includePositions, recentOnly }, call) => {
      const { groups: listed, coverage, omitted } = await groups.listGroups(call, includePositions || recentOnly ? 'recent' : 'all');
      const positions = positionsOf(context, call.caller, includePositions ? listed : []);
      return {
        coverage: { ...coverage, partitions: [...coverage.partitions] },
        omitted: omitted > 0 && context.authorizer.allows(call.caller, 'describe-health') ? omitted : 0,
        groups: listed.map((each, at) => ({
          ...listingToWire(each, problemOf(context, call.caller, each.group)),
          ...(positions[at] && { positions: positions[at] }),
        })),
      };
    }),
    operationHandler(context, method.describeGroup, async ({ groupId }, call) => {
      const described = await groups.describeGroup(groupId, call);
      const { image } = context.metadata;
      const { epoch, assignmentEpoch, assignor, offsets } = described.group;
      return {
        group: listingToWire(described, problemOf(context, call.caller, described.group)),
        groupEpoch: epoch,
        assignmentEpoch,
        assignor,
        members: described.members.map((each) => memberToWire(each, image)),
        offsets: [...offsets].map((each) => offsetToWire(each, image)),
        coordinator: context.config.nodeId,
        hasHiddenOffsets: described.hidesOffsets === true,
      };
    }),
    operationHandler(context, method.deleteGroup, async ({ groupId }, call) => {
      await groups.deleteGroup(groupId, call);
      return {};
    }),
  ];
}

function handlersOfOffsets(context: BrokerContext, groups: GroupOperations): [string, UnaryHandler][] {
  return [
    operationHandler(
      context,
      method.commitOffsets,
      async ({ groupId, memberId, memberEpoch, offsets, transaction: producer, isStart }, call) => {
        const transaction = producer && !isStart ? { ...producerFromWire(producer), adds: true } : undefined;
        const commit = { groupId, memberId, memberEpoch, offsets: offsetsFromWire(offsets), transaction, isStart };
        const outcomes = await groups.commitOffsets(commit, call);
        const results = outcomes.map((outcome) =>
          'error' in outcome
            ? { offset: -1n, error: errorForClient(context, call.caller.listener, outcome.error) }
            : { offset: BigInt(outcome.offset) },
        );
        return { results };
      },
    ),
    operationHandler(context, method.fetchOffsets, async ({ groupId, partitions, requireStable }, call) => {
      const args = [groupId, keysFromWire(partitions), call] as const;
      const offsets = requireStable ? await groups.fetchStableOffsets(...args) : (await groups.fetchOffsets(...args)).committed;
      return { offsets: offsets.map((each) => offsetToWire(each, context.metadata.image)) };
    }),
    operationHandler(context, method.resetOffsets, async ({ groupId, offsets, evictMembers: evict }, call) => {
      await groups.resetOffsets({ groupId, offsets: offsetsFromWire(offsets), evict }, call);
      return {};
    }),
    operationHandler(context, method.deleteOffsets, async ({ groupId, partitions }, call) => {
      await groups.deleteOffsets(groupId, keysFromWire(partitions), call);
      return {};
    }),
  ];
}
