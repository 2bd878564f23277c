/** All endpoints of the REST API. */
import type { Endpoint } from './endpoint.ts';
import { sessionEndpoints } from './session.ts';

export const endpoints: readonly Endpoint[] = [...sessionEndpoints];
