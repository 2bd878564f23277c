/** The Admin RPC Scrub, which reports the progress of this broker's check of its stored data, and the corruption that it has found. */

import { create } from '@bufbuild/protobuf';
import { formatGroupName, METADATA_NAME } from '../../base/group-name.ts';
import { decodeGroupKey, formatGroupKey, type GroupKey, METADATA_GROUP } from '../../base/ids.ts';
import { Admin } from '../../gen/flotilla/v1/admin_pb.ts';
import { ScrubFindingSchema } from '../../gen/flotilla/v1/raft_groups_pb.ts';
import type { RaftHost } from '../../raft/types.ts';
import type { UnaryHandler } from '../../rpc/types.ts';
import type { Scrubber } from '../maintenance/scrubber.ts';
import type { BrokerContext } from '../operations/context.ts';
import { operationHandler } from './operation-handler.ts';

export function scrubHandler(context: BrokerContext, scrubber: Scrubber, host: Pick<RaftHost, 'repairs'>): [string, UnaryHandler] {
  return operationHandler(context, Admin.method.scrub, ({ now }, { caller }) => {
    context.authorizer.require(caller, now ? 'start-scrub' : 'describe-health');
    const isVisible = (group: GroupKey) =>
      group === METADATA_GROUP || context.authorizer.allows(caller, 'describe-topic', decodeGroupKey(group));
    if (now) scrubber.scrubNow();
    const { pass, running, segments, segmentsDone, bytesDone, findings } = scrubber.status;
    const { found, repaired } = host.repairs;
    return {
      pass,
      running,
      segments,
      segmentsDone,
      bytesDone: BigInt(bytesDone),
      findings: findings
        .filter(({ group }) => isVisible(group))
        .map(({ group, position, ...finding }) =>
          create(ScrubFindingSchema, { ...finding, group: nameOf(context, group), position: BigInt(position) }),
        ),
      entriesDamaged: BigInt(found),
      entriesRepaired: BigInt(repaired),
    };
  });
}

function nameOf({ metadata }: BrokerContext, group: GroupKey): string {
  if (group === METADATA_GROUP) return formatGroupName(METADATA_NAME);
  const { topicId, partition } = decodeGroupKey(group);
  const topic = metadata.image.topics.get(topicId)?.name;
  return topic === undefined ? formatGroupKey(group) : formatGroupName({ topic, partition });
}
