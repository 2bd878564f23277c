/** DeleteRecords of the Admin service. */
import { create } from '@bufbuild/protobuf';
import { Admin, DeleteRecordsResponseSchema } from '../../gen/flotilla/v1/admin_pb.ts';
import { type UnaryHandler, unaryHandler } from '../../rpc/types.ts';
import type { ClusterContext } from '../operations/other-brokers.ts';
import { deleteRecords } from '../operations/topics/delete-records.ts';
import { callOf } from './call.ts';
import { errorForClient } from './wire.ts';

export function deleteRecordsHandler(cluster: ClusterContext): [string, UnaryHandler] {
  return unaryHandler(Admin.method.deleteRecords, async (request, call) => {
    const { topic, partition, beforeOffset } = request;
    const response = create(DeleteRecordsResponseSchema, { logStartOffset: -1n });
    try {
      const records = { topic, partition, beforeOffset: Number(beforeOffset) };
      response.logStartOffset = BigInt(await deleteRecords(cluster, callOf(call, request), records));
    } catch (error) {
      response.error = errorForClient(cluster.broker, call.listener, error);
    }
    return response;
  });
}
