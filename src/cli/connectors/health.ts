/** Adds the findings about components, such as connectors, to a cluster's health. */
import { allUnknown, type HealthReport, LOOK_MS, withFindings } from '../../admin/flows/report.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import type { Client, ClusterHealth } from '../../client/index.ts';
import type { Session } from '../session.ts';

export async function withComponents(health: ClusterHealth, client: Client, session: Session): Promise<HealthReport> {
  const found = await client.admin.flows.findings({ signal: session.signal, timeoutMs: LOOK_MS }).catch((error: unknown) => {
    if (!(error instanceof FlotillaError)) throw error;
    return allUnknown(sentenceOf(error));
  });
  return session.signal.aborted ? health : withFindings(health, found);
}
