/**
 * Adds the connectors' problems to a cluster's health. Whoever may read the workers' topics gets them from there, which needs no worker.
 * Whoever may only describe all connectors asks a worker. Anybody else learns nothing.
 */
import { ConnectorHealth, findingsOf, LOOK_MS, withFindings } from '../../admin/connector-health.ts';
import { CONFIGS_TOPIC } from '../../base/connect-state.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { AccessCheck, Client, ClusterHealth, HealthFinding } from '../../client/index.ts';
import type { Session } from '../session.ts';

export async function withConnectors(health: ClusterHealth, client: Client, session: Session): Promise<ClusterHealth> {
  const signal = AbortSignal.any([session.signal, AbortSignal.timeout(LOOK_MS)]);
  const source = await sourceFor(client, session, signal).catch((error: unknown) => {
    if (!(error instanceof FlotillaError)) throw error;
  });
  if (source === undefined) return health;
  const found = await (source === 'topics' ? new ConnectorHealth(client).findings(signal) : fromWorker(session, signal));
  return session.signal.aborted ? health : withFindings(health, found);
}

/** It asks for the rights first, because a refused call would count as a denial in the audit log and the metrics. */
async function sourceFor({ admin }: Client, session: Session, signal: AbortSignal): Promise<'topics' | 'worker' | undefined> {
  const { sasl, tls } = (await session.target()).access;
  if (sasl === undefined && tls?.cert === undefined) return 'topics';
  const { principal } = await admin.whoAmI({ signal });
  const may = async (question: Omit<AccessCheck, 'principal'>) => (await admin.acls.check({ ...question, principal }, { signal })).allowed;
  if (await may({ operation: 'read', resourceType: 'topic', resourceName: CONFIGS_TOPIC })) return 'topics';
  return (await may({ operation: 'describe', resourceType: 'connector', resourceName: '*' })) ? 'worker' : undefined;
}

/** A failure gives no finding, because this caller cannot tell whether the cluster has connectors at all. */
async function fromWorker(session: Session, signal: AbortSignal): Promise<HealthFinding[]> {
  const { ConnectApi } = await import('./api.ts');
  const statuses = ConnectApi.of(session, {}, { signal, isPassive: true }).then((api) => api.statuses());
  return findingsOf(await statuses.catch(() => []));
}
