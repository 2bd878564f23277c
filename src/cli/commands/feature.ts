/** `flotilla feature list | upgrade [LEVEL]`: what the brokers' releases can do, and what the cluster uses of it. */
import { askFeatures } from '../../client/admin/features.ts';
import { Failure } from '../failures.ts';
import { table } from '../output/table.ts';
import type { Session } from '../session.ts';

export interface UpgradeOptions {
  readonly dryRun?: boolean;
}

export async function listFeatures(session: Session): Promise<void> {
  await using client = await session.connect();
  const features = await askFeatures(client.admin, session.call);
  if (session.json)
    return void (await session.out.json({ ...features, finalized: features.finalized ?? null, available: features.available ?? null }));
  const rows = features.brokers.map(({ brokerId, release, min, max, error }) => {
    if (error !== null) return [brokerId, '-', `not known: ${error}`];
    return [brokerId, release ?? 'an older one', min === null ? 'not known' : `${min} to ${max}`];
  });
  await session.out.line(`finalized: level ${features.finalized ?? 'not known'}\n`);
  await session.out.line(table(['BROKER', 'RELEASE', 'READS LEVELS'], rows, session.colour));
  const { finalized = 0, available } = features;
  if (available === undefined) session.note('what all brokers read is known once each of them answers, with a release that says so');
  else if (available > finalized)
    session.note(`all brokers read level ${available}: \`flotilla feature upgrade\` finalizes it; then there is no way back`);
}

/** `level`: undefined for the highest that all brokers read. */
export async function upgradeFeatures(session: Session, level: number | undefined, { dryRun = false }: UpgradeOptions): Promise<void> {
  await using client = await session.connect();
  const { finalized = 0, available, brokers } = await askFeatures(client.admin, session.call);
  const wanted = level ?? available;
  if (wanted === undefined) {
    const silent = brokers.filter(({ max }) => max === null).map(({ brokerId }) => `broker ${brokerId}`);
    throw new Failure(
      `${silent.join(', ')} did not say what it reads: upgrade and start all brokers, or give the level. \`flotilla feature list\` shows them.`,
    );
  }
  if (wanted !== finalized) await client.admin.raiseFeatureLevel(wanted, { ...session.call, validateOnly: dryRun });
  if (session.json) return void (await session.out.json({ before: finalized, finalized: dryRun ? finalized : wanted }));
  if (wanted === finalized) await session.out.line(`the cluster is at feature level ${finalized} already`);
  else if (dryRun) await session.out.line(`feature level ${wanted} can be finalized; the cluster is at ${finalized}`);
  else await session.out.line(`feature level ${wanted} is finalized; it was ${finalized}. Releases that read less can't come back.`);
}
