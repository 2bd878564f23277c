/** All endpoints of Confluent's REST proxy v3. */
import type { Endpoint } from '../api/endpoint.ts';
import { aclEndpoints } from './acls.ts';
import { clusterEndpoints } from './clusters.ts';
import { configEndpoints } from './configs.ts';
import { groupEndpoints } from './groups.ts';
import { partitionEndpoints } from './partitions.ts';
import { recordEndpoints } from './records.ts';
import { topicEndpoints } from './topics.ts';

export const confluentEndpoints: readonly Endpoint[] = [
  ...clusterEndpoints,
  ...topicEndpoints,
  ...partitionEndpoints,
  ...configEndpoints,
  ...groupEndpoints,
  ...aclEndpoints,
  ...recordEndpoints,
];
