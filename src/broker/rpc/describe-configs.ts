/** DescribeConfigs of the Admin service. */

import { create } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import type { BrokerId } from '../../base/ids.ts';
import {
  Admin,
  type DescribeConfigsRequest,
  type DescribedConfig,
  DescribedConfigSchema,
  ConfigSource as WireSource,
} from '../../gen/flotilla/v1/admin_pb.ts';
import type { UnaryHandler } from '../../rpc/types.ts';
import type { DynamicConfig } from '../config/dynamic-config.ts';
import { MAX_BATCH_BYTES } from '../config/keys.ts';
import { type ConfigOwner, describeConfigs, describedElsewhere } from '../operations/configs/describe-configs.ts';
import type { ClusterContext, DescribedSetting } from '../operations/other-brokers.ts';
import { operationHandler } from './operation-handler.ts';

export function describeConfigsHandler(cluster: ClusterContext, dynamic: DynamicConfig): [string, UnaryHandler] {
  const { broker } = cluster;
  return operationHandler(broker, Admin.method.describeConfigs, async (request, call) => {
    const of = ownerFromWire(request.of);
    const settings = await describeConfigs(cluster, dynamic, call, of);
    // A topic's settings are shown on top of the defaults of the responding broker.
    const brokerId = of.type === 'broker' ? of.brokerId : of.type === 'topic' ? broker.config.nodeId : 0;
    const largestBatchBytes = of.type === 'topic' ? Math.min(broker.config.topicDefaults.largestBatchBytes, MAX_BATCH_BYTES) : 0;
    return { brokerId, largestBatchBytes, configs: settings.map(settingToWire) };
  });
}

/** Decodes whose settings are requested. Throws INVALID_REQUEST if the request names none. */
function ownerFromWire(of: DescribeConfigsRequest['of']): ConfigOwner {
  switch (of.case) {
    case 'topic':
      return { type: 'topic', topic: of.value };
    case 'cluster':
      return { type: 'cluster' };
    case 'brokerId':
      return { type: 'broker', brokerId: of.value as BrokerId };
    case undefined:
      throw new FlotillaError(
        'INVALID_REQUEST',
        'The request does not say which settings to describe. Specify a topic, a broker or the cluster.',
      );
  }
}

const wireSources: Readonly<Record<NonNullable<DescribedSetting['source']>, WireSource>> = {
  default: WireSource.DEFAULT,
  file: WireSource.FILE,
  environment: WireSource.ENVIRONMENT,
  'command line': WireSource.COMMAND_LINE,
  cluster: WireSource.CLUSTER,
  broker: WireSource.BROKER,
  // This API has no value for the settings of client metrics subscriptions, which only Kafka's protocol describes.
  subscription: WireSource.UNSPECIFIED,
  topic: WireSource.TOPIC,
  group: WireSource.GROUP,
};
const sources = Object.keys(wireSources) as NonNullable<DescribedSetting['source']>[];

export function settingToWire({
  key,
  value,
  source,
  sourceKey = '',
  dynamic,
  doc,
  problem = '',
  noEffect = '',
}: DescribedSetting): DescribedConfig {
  const wireSource = source === undefined ? WireSource.UNSPECIFIED : wireSources[source];
  return create(DescribedConfigSchema, {
    key,
    ...(value !== undefined && { value }),
    source: wireSource,
    sourceKey,
    dynamic,
    doc,
    problem,
    noEffect,
  });
}

/** Decodes a setting from another broker's response. */
export function settingFromWire({ key, value, source, sourceKey, dynamic, doc, problem, noEffect }: DescribedConfig): DescribedSetting {
  return describedElsewhere({
    key,
    value,
    source: sources.find((each) => wireSources[each] === source),
    sourceKey: sourceKey === '' ? undefined : sourceKey,
    dynamic,
    doc,
    problem: problem === '' ? undefined : problem,
    noEffect: noEffect === '' ? undefined : noEffect,
  });
}
