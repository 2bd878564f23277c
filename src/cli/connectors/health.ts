/**
 * Adds the findings about components, such as connectors, to a cluster's health.
 *
 * Brokers of an older release report no such findings. The findings about connectors are then read from the workers' internal topics, if
 * the user may read those. Otherwise they are requested from a worker, if the user may describe all connectors.
 */
import { allUnknown, type HealthReport, LOOK_MS, unknownItem, withFindings } from '../../admin/flows/report.ts';
import { silentLogger } from '../../base/environment.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import type { AccessCheck, Client, ClusterHealth, FindingItem } from '../../client/index.ts';
import { CONFIGS_TOPIC } from '../../contracts/connect-state.ts';
import { jobsOf } from '../../contracts/connect-status.ts';
import { findingsIn } from '../../contracts/flows.ts';
import { nodeEnvironment } from '../../platform/environment.ts';
import type { Session } from '../session.ts';

export async function withComponents(health: ClusterHealth, client: Client, session: Session): Promise<HealthReport> {
  const found = await client.admin.flows.findings({ signal: session.signal, timeoutMs: LOOK_MS }).catch((error: unknown) => {
    if (!(error instanceof FlotillaError)) throw error;
    return error.code === 'UNSUPPORTED_VERSION' ? ofConnectors(client, session) : allUnknown(sentenceOf(error));
  });
  return session.signal.aborted ? health : withFindings(health, found);
}

async function ofConnectors(client: Client, session: Session): Promise<FindingItem[]> {
  const signal = AbortSignal.any([session.signal, AbortSignal.timeout(LOOK_MS)]);
  try {
    const source = await sourceFor(client, session, signal);
    if (source !== 'topics') return source === undefined ? [] : await fromWorker(session, signal);
    const { ConnectorCollector } = await import('../../admin/flows/connectors.ts');
    const collector = new ConnectorCollector({ client, environment: nodeEnvironment, log: silentLogger });
    return findingsIn({ components: await collector.collect(signal) });
  } catch (error) {
    if (!(error instanceof FlotillaError)) throw error;
    return [unknownItem('connector', sentenceOf(error))];
  }
}

/** Chooses where to read the connectors' state. It checks the rights first, because a refused call would be audited as a denial. */
async function sourceFor({ admin }: Client, session: Session, signal: AbortSignal): Promise<'topics' | 'worker' | undefined> {
  const { sasl, tls } = (await session.target()).access;
  if (sasl === undefined && tls?.cert === undefined) return 'topics';
  const { principal } = await admin.whoAmI({ signal });
  const may = async (question: Omit<AccessCheck, 'principal'>) => (await admin.acls.check({ ...question, principal }, { signal })).allowed;
  if (await may({ operation: 'read', resourceType: 'topic', resourceName: CONFIGS_TOPIC })) return 'topics';
  return (await may({ operation: 'describe', resourceType: 'connector', resourceName: '*' })) ? 'worker' : undefined;
}

/**
 * Asks a worker for the connectors' health findings. If that fails, it returns no findings instead of an error, because the cluster may
 * have no workers or connectors at all.
 */
async function fromWorker(session: Session, signal: AbortSignal): Promise<FindingItem[]> {
  const { ConnectApi } = await import('./api.ts');
  const statuses = ConnectApi.of(session, {}, { signal, isPassive: true }).then((api) => api.statuses());
  const { jobFindings } = await import('../../admin/flows/connector-findings.ts');
  return (await statuses.catch(() => [])).flatMap((status) =>
    jobFindings(status.name, jobsOf(status)).map((finding) => ({
      component: { type: 'connector' as const, name: status.name },
      ...finding,
    })),
  );
}
