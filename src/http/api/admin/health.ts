/** A cluster's health with its connectors, for the route and for the feed. */
import { ConnectorHealth, LOOK_MS, withFindings } from '../../../admin/connector-health.ts';
import { CONFIGS_TOPIC } from '../../../base/connect-state.ts';
import type { Client, ClusterHealth } from '../../../client/index.ts';
import type { ApiRequest } from '../endpoint.ts';

/** Each ends with its caller's client. */
const readers = new WeakMap<Client, ConnectorHealth>();

export async function healthOf(
  { client, asCaller }: Pick<ApiRequest<unknown>, 'client' | 'asCaller'>,
  call: { readonly signal: AbortSignal; readonly timeoutMs?: number },
): Promise<ClusterHealth> {
  const health = await client.admin.clusterHealth(call);
  // A refused call would count as a denial in the audit log and the metrics.
  if (health.status === 'unavailable' || !asCaller.may('fetch', CONFIGS_TOPIC)) return health;
  const reader = readers.get(client) ?? new ConnectorHealth(client);
  readers.set(client, reader);
  return withFindings(health, await reader.findings(AbortSignal.any([call.signal, AbortSignal.timeout(LOOK_MS)])));
}
