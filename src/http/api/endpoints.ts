/** All endpoints of the REST API. */

import { confluentEndpoints } from '../confluent/endpoints.ts';
import { adminEndpoints } from './admin/endpoints.ts';
import { consumeEndpoints } from './consume/endpoints.ts';
import type { Endpoint } from './endpoint.ts';
import { liveEndpoints } from './live/endpoints.ts';
import { openApiEndpoint } from './openapi.ts';
import { queueEndpoints } from './queues/endpoints.ts';
import { scheduleEndpoints } from './queues/schedules.ts';
import { recordEndpoints } from './records/endpoints.ts';
import { sessionEndpoints } from './session.ts';

export const endpoints: readonly Endpoint[] = [
  ...adminEndpoints,
  ...sessionEndpoints,
  ...recordEndpoints,
  ...consumeEndpoints,
  ...queueEndpoints,
  ...scheduleEndpoints,
  openApiEndpoint(() => endpoints),
  ...liveEndpoints,
  ...confluentEndpoints,
];
