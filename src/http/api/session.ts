/** Reports the caller's identity and this broker's features. */
import * as v from 'valibot';
import { RELEASE } from '../../base/release.ts';
import { isEncrypted } from '../../port/tls.ts';
import { endpoint } from './endpoint.ts';
import { rightsEndpoint } from './rights.ts';

export const sessionResponse = v.object({
  principal: v.string(),
  mechanism: v.pipe(v.string(), v.description('How the caller logged in: a SASL mechanism, `certificate` or `none`.')),
  brokerId: v.number(),
  release: v.string(),
  bootstrap: v.pipe(v.string(), v.description("This broker's address for the SDK, the CLI and Kafka clients.")),
  hasTls: v.pipe(v.boolean(), v.description('Whether that address needs TLS.')),
  hasAuthorizer: v.boolean(),
  hasRegistry: v.boolean(),
  hasDownloads: v.boolean(),
});

export const sessionEndpoints = [
  endpoint({
    id: 'getSession',
    method: 'GET',
    path: '/api/session',
    tag: 'Cluster',
    summary: "Show the caller's identity and this broker's features",
    response: sessionResponse,
    handle: async ({ caller, login, asCaller, broker, exchange }) => ({
      principal: caller.principal,
      mechanism: login.mechanism,
      brokerId: broker.id,
      release: RELEASE,
      bootstrap: asCaller.bootstrap(),
      hasTls: isEncrypted(exchange.request.socket),
      hasAuthorizer: broker.hasAuthorizer,
      hasRegistry: broker.hasRegistry,
      hasDownloads: broker.hasDownloads,
    }),
  }),
  rightsEndpoint,
];
