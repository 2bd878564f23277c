/** Describes the metadata quorum for operators. */
import type { QuorumStatus } from '../../../controller/quorum-status.ts';
import { type Call, withCallTimeout } from '../call.ts';
import { type ControllerContext, controllerFor } from '../decisions.ts';

/**
 * Returns every replica's progress in the metadata log, as the leader sees it. Kafka: DescribeQuorum.
 * @throws CLUSTER_AUTHORIZATION_FAILED, REQUEST_TIMED_OUT.
 */
export async function describeQuorum(context: ControllerContext, call: Call): Promise<QuorumStatus> {
  context.broker.authorizer.require(call.caller, 'describe-quorum');
  return withCallTimeout(context.broker, call, 'asking the metadata quorum', ({ signal }) =>
    controllerFor(context, call).describeQuorum(signal),
  );
}
