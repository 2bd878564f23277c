/**
 * `flotilla feature list | upgrade [LEVEL]`: shows the feature levels that the brokers support, and raises the level that the cluster uses.
 */
import { upgradeFeatureLevel } from '../../admin/feature-upgrade.ts';
import { table } from '../output/table.ts';
import type { Session } from '../session.ts';

export interface UpgradeOptions {
  readonly dryRun?: boolean;
}

export async function listFeatures(session: Session): Promise<void> {
  await using client = await session.connect();
  const features = await client.admin.describeFeatures(session.call);
  if (session.json)
    return void (await session.out.json({ ...features, finalized: features.finalized ?? null, available: features.available ?? null }));
  const rows = features.brokers.map(({ brokerId, release, min, max, error }) => {
    if (error !== null) return [brokerId, '-', `not known: ${error}`];
    return [brokerId, release ?? '-', `${min} to ${max}`];
  });
  await session.out.line(`finalized: level ${features.finalized ?? 'not known'}\n`);
  await session.out.line(table(['BROKER', 'RELEASE', 'READS LEVELS'], rows, session.colour));
  const { finalized = 0, available } = features;
  const older = features.brokers.filter(({ max }) => max === available);
  if (available === undefined) session.note('The highest common level is unknown until every broker answers.');
  else if (older.length < features.brokers.length)
    session.note(`Upgrade ${older.map(({ brokerId }) => `broker ${brokerId}`).join(', ')} before you run \`flotilla feature upgrade\`.`);
  else if (available > finalized)
    session.note(`All brokers support level ${available}. Run \`flotilla feature upgrade\` to finalize it. This cannot be undone.`);
}

/** Raises the cluster's feature level. If `level` is undefined, it uses the highest of the newest broker. */
export async function upgradeFeatures(session: Session, level: number | undefined, { dryRun = false }: UpgradeOptions): Promise<void> {
  await using client = await session.connect();
  const { before: finalized, wanted } = await upgradeFeatureLevel(client.admin, level, { ...session.call, validateOnly: dryRun });
  if (session.json) return void (await session.out.json({ before: finalized, finalized: dryRun ? finalized : wanted }));
  if (wanted === finalized) await session.out.line(`the cluster is already at feature level ${finalized}; nothing was changed`);
  else if (dryRun) await session.out.line(`feature level ${wanted} can be finalized; the cluster is at ${finalized}`);
  else
    await session.out.line(
      `feature level ${wanted} is finalized; it was ${finalized}. Releases that do not support it can no longer join.`,
    );
}
