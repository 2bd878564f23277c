/** The gRPC service Jobs, with the operations on a queue's individual jobs. */

import { operationHandler } from '../../../broker/rpc/operation-handler.ts';
import { Jobs } from '../../../gen/flotilla/v1/jobs_pb.ts';
import type { UnaryHandler } from '../../../rpc/types.ts';
import type { QueueOperations } from '../operations/served.ts';

export function jobHandlers({ broker, jobs }: QueueOperations): [string, UnaryHandler][] {
  const { method } = Jobs;
  return [
    operationHandler(broker, method.describeJob, async (request, call) => {
      const job = await jobs.describe(request, call);
      return job === undefined ? {} : { job };
    }),
    operationHandler(broker, method.cancelJob, (request, call) => jobs.cancel(request, call)),
    operationHandler(broker, method.rescheduleJob, (request, call) => jobs.reschedule(request, request.dueMs, call)),
    operationHandler(broker, method.listDelayedJobs, (request, call) => jobs.list('delayed', request, call)),
    operationHandler(broker, method.listWaitingJobs, (request, call) => jobs.list('waiting', request, call)),
    operationHandler(broker, method.listRunningJobs, (request, call) => jobs.list('running', request, call)),
  ];
}
