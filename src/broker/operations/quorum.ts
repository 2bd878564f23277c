/** The metadata quorum, for people. */
import type { QuorumStatus } from '../../controller/quorum-status.ts';
import { type Call, inTime } from './call.ts';
import { type ControllerContext, controllerFor } from './decisions.ts';

/** How far everybody is with the metadata log, as its leader says. Kafka: DescribeQuorum. Errors: CLUSTER_AUTHORIZATION_FAILED, REQUEST_TIMED_OUT, UNSUPPORTED_VERSION (an earlier release leads). */
export async function describeQuorum(context: ControllerContext, call: Call): Promise<QuorumStatus> {
  context.broker.rights.require(call.caller, 'describe-quorum');
  return inTime(context.broker, call, 'asking the metadata quorum', ({ signal }) => controllerFor(context, call).describeQuorum(signal));
}
