/** TransferLeader of the Admin service. */
import { create } from '@bufbuild/protobuf';
import type { BrokerId } from '../../base/ids.ts';
import { Admin, TransferLeaderResponseSchema } from '../../gen/flotilla/v1/admin_pb.ts';
import { type UnaryHandler, unaryHandler } from '../../rpc/types.ts';
import { transferLeadership } from '../operations/cluster/transfer-leadership.ts';
import type { ClusterContext } from '../operations/other-brokers.ts';
import { callOf } from './call.ts';
import { errorForClient } from './wire.ts';

export function transferLeaderHandler(cluster: ClusterContext): [string, UnaryHandler] {
  return unaryHandler(Admin.method.transferLeader, async (request, call) => {
    const { topic, partition, toBroker } = request;
    const response = create(TransferLeaderResponseSchema);
    try {
      await transferLeadership(cluster, callOf(call, request), { topic, partition, to: toBroker as BrokerId });
    } catch (error) {
      response.error = errorForClient(cluster.broker, call.listener, error);
    }
    return response;
  });
}
