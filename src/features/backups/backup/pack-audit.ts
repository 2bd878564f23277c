/**
 * Compares the packs (data objects) that a backup needs with a listing of the bucket, and finds those that the next backup should stop
 * using.
 */
import { packsFolder, parsePackName } from '../../../bucket/keys.ts';
import type { BackupContext } from './context.ts';
import type { PackRange } from './format.ts';

const SMALL_BYTES = 256 << 10;
/**
 * If a backup needs more small packs (data objects) than this, their content is rewritten into fewer. Every backup's root object lists all
 * of its packs, and would otherwise keep growing.
 */
export const MAX_SMALL_PACKS = 100;
/**
 * The limit if packs that are younger than `flotilla.remote.segment.ms` are counted too. It is higher, because the next upload of segments
 * frees most of those packs without a rewrite.
 */
export const MAX_SMALL_PACKS_WITH_RECENT = 1_000;

/** The result of comparing a backup's packs (the objects that hold its data) with a listing of the bucket. */
export interface PackAudit {
  /** The number of objects in the listing. */
  readonly listed: number;
  /** The names of the backup's packs (data objects) that are missing from the bucket or truncated. */
  readonly lost: readonly string[];
  /**
   * The packs whose content should be written again. These are the small packs, if there are too many. They are also the old packs that are
   * partly unused, because those keep deleted data in the bucket.
   */
  readonly wasteful: readonly string[];
}

/** @throws The errors of Bucket. */
export async function auditPacks(context: BackupContext, packRanges: readonly PackRange[]): Promise<PackAudit> {
  const { clusterId, buckets, environment, config, signal } = context;
  const unseen = Map.groupBy(packRanges, ({ pack }) => pack);
  const old: string[] = [];
  const small: string[] = [];
  const recentSmall: string[] = [];
  let listed = 0;
  for await (const { key, bytes, modifiedMs } of buckets.own.objects(packsFolder(clusterId), signal)) {
    listed++;
    const name = parsePackName(key) ?? '';
    const used = unseen.get(name);
    if (used === undefined || used.some(({ position, length }) => position + length > bytes)) continue;
    unseen.delete(name);
    const hasUnused = used.reduce((sum, { length }) => sum + length, 0) < bytes;
    const ageMs = environment.wallMs() - modifiedMs;
    if (hasUnused && ageMs > config().deleteDelayMs) old.push(name);
    else if (bytes < SMALL_BYTES) (ageMs > config().segmentMs ? small : recentSmall).push(name);
  }
  const lost = [...unseen.keys()];
  if (small.length + recentSmall.length > MAX_SMALL_PACKS_WITH_RECENT)
    return { listed, lost, wasteful: [...old, ...small, ...recentSmall] };
  return { listed, lost, wasteful: small.length > MAX_SMALL_PACKS ? [...old, ...small] : old };
}
