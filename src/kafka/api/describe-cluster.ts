/** DescribeCluster: the brokers, and the broker that clients should send changes to. */
import { defineApi, type KafkaCall } from '../api.ts';
import { AUTHORIZED_OPERATIONS_OMITTED, clusterOperations } from '../authorized-operations.ts';
import { controllerNode, registeredNode } from '../brokers.ts';
import { boolean, int8, int16, int32, string } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

/** Endpoint types. In Kafka, brokers serve clients and controllers serve each other. */
const BROKERS = 1;
const CONTROLLERS = 2;

const MISMATCHED_ENDPOINT_TYPE = 114;
const UNSUPPORTED_ENDPOINT_TYPE = 115;

export const describeCluster = defineApi({
  key: 60,
  name: 'DescribeCluster',
  versions: [0, 2],
  flexibleSince: 0,
  request: struct({
    includeClusterAuthorizedOperations: boolean,
    endpointType: from(1, int8, BROKERS),
    includeFencedBrokers: from(2, boolean),
  }),
  response: struct({
    throttleTimeMs: from(0, int32),
    errorCode: int16,
    errorMessage: from(0, nullable(string), null),
    endpointType: from(1, int8, BROKERS),
    clusterId: string,
    controllerId: from(0, int32, -1),
    brokers: array(struct({ brokerId: int32, host: string, port: int32, rack: nullable(string), isFenced: from(2, boolean) })),
    clusterAuthorizedOperations: from(0, int32, AUTHORIZED_OPERATIONS_OMITTED),
  }),
  handle: ({ endpointType, includeFencedBrokers, includeClusterAuthorizedOperations }, call) => {
    if (endpointType !== BROKERS) {
      const errorCode = endpointType === CONTROLLERS ? MISMATCHED_ENDPOINT_TYPE : UNSUPPORTED_ENDPOINT_TYPE;
      return { errorCode, errorMessage: 'This is a broker endpoint. Use --bootstrap-server.', clusterId: '', brokers: [] };
    }
    return {
      errorCode: 0,
      clusterId: call.operations.broker.metadata.image.clusterId ?? '',
      controllerId: controllerNode(call),
      brokers: knownBrokers(call, includeFencedBrokers),
      clusterAuthorizedOperations: includeClusterAuthorizedOperations ? clusterOperations(call) : AUTHORIZED_OPERATIONS_OMITTED,
    };
  },
  refuse: ({ errorCode, errorMessage }) => ({ errorCode, errorMessage, clusterId: '', brokers: [] }),
});

function knownBrokers({ operations, caller }: KafkaCall, includeFenced: boolean) {
  const { image } = operations.broker.metadata;
  return [...image.brokers.values()].flatMap(({ brokerId, fenced }) => {
    const node = fenced && !includeFenced ? undefined : registeredNode(image, caller.listener, brokerId);
    return node === undefined ? [] : [{ brokerId, host: node.host, port: node.port, rack: node.rack, isFenced: fenced }];
  });
}
