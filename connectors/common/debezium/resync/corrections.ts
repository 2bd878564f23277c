/**
 * Finds the tables whose rows an earlier release has written wrongly, so that each is resynced once. The offset of the partition
 * `{"server": PREFIX, "records": "revision"}` is `{"version": 1, "revision": N}`: the revision of the code whose corrections have been
 * applied. A connector that has other offsets and lacks this one has the revision 0, as after a takeover from Debezium.
 */
import { isDeepStrictEqual } from 'node:util';
import type { SourceBatch, SourceContext, Struct } from 'flotilla/connect';
import { retired } from '../settings.ts';
import { type OffsetChange, refuseOffset } from './stale-tables.ts';

/** Raise it in each release that adds a {@link Correction}. */
const REVISION = 1;

/** A change of the records that a source writes, which makes some earlier records wrong. */
export interface Correction {
  /** The first revision that writes these records rightly. */
  readonly revision: typeof REVISION;
  /** Why the tables are stale, as a fixed sentence. */
  readonly reason: string;
  /** Returns the captured tables that earlier revisions may have written wrongly, named as in `SnapshotDatabase.tables`. */
  affectedTables(): Promise<readonly string[]>;
}

type Context = Pick<SourceContext<{ readonly 'topic.prefix': string }>, 'config' | 'offset' | 'offsets'>;

export const NULL_DEFAULTS_KEYS = { 'nullable.defaults.enabled': retired() } as const;

/** Whether the revision 0 has put the defaults of nullable columns into this connector's schemas, so that they replaced NULL. */
export function wroteNullDefaults(config: { readonly 'nullable.defaults.enabled': string | undefined }): boolean {
  return config['nullable.defaults.enabled']?.toLowerCase() !== 'false';
}

/** The correction for a takeover from Debezium in the middle of an incremental snapshot, whose progress only Debezium can continue. */
export function unfinishedSnapshot(context: Context, listTables: () => Promise<readonly string[]>): Correction {
  return {
    revision: 1,
    reason: 'Debezium had not finished its incremental snapshot.',
    async affectedTables() {
      // Debezium's releases have written this list as names with commas, and as JSON.
      const list = context.offset({ server: context.config['topic.prefix'] })?.['incremental_snapshot_collections'];
      if (typeof list !== 'string') return [];
      const ids = list.split(/[",]/);
      return (await listTables()).filter((table) => ids.some((id) => id === table || id.endsWith(`.${table}`)));
    },
  };
}

const partitionOf = (server: string) => ({ server, records: 'revision' });

export function isRevisionPartition(partition: Struct, server: string): boolean {
  return isDeepStrictEqual({ ...partition }, partitionOf(server));
}

/** Returns the revision in a stored offset, or undefined if the offset has an unknown form. */
export function parseRevision({ version, revision }: Struct): number | undefined {
  return version === 1 && Number.isSafeInteger(revision) ? Number(revision) : undefined;
}

function currentRevision({ config }: Context): OffsetChange {
  return { partition: partitionOf(config['topic.prefix']), offset: { version: 1, revision: REVISION } };
}

/** Passes on a source's batches. A new connector stores the revision with its first one, so that no correction ever applies to it. */
export async function* withRevision(context: Context, batches: AsyncIterable<SourceBatch>): AsyncGenerator<SourceBatch> {
  let isDue = context.offsets().length === 0;
  for await (const batch of batches) {
    yield isDue ? { ...batch, otherOffsets: [...(batch.otherOffsets ?? []), currentRevision(context)] } : batch;
    isDue = false;
  }
}

/**
 * Returns the revision whose corrections the connector had had when the task began. A new connector needs none.
 * @throws ConnectorError if the stored revision has an unknown form
 */
export function storedRevision(context: Context): number {
  if (context.offsets().length === 0) return REVISION;
  const partition = partitionOf(context.config['topic.prefix']);
  const offset = context.offset(partition);
  return offset === undefined ? 0 : (parseRevision(offset) ?? refuseOffset(partition));
}

/**
 * Marks the tables of the corrections that the connector has not had yet. Returns the offsets to store together with those marks.
 * @throws ConnectorError if the stored revision has an unknown form
 */
export async function applyCorrections(
  context: Context,
  corrections: readonly Correction[],
  markStale: (table: string, reason: string) => void,
): Promise<OffsetChange[]> {
  const stored = storedRevision(context);
  if (stored >= REVISION) return [];
  for (const correction of corrections.filter(({ revision }) => revision > stored))
    for (const table of await correction.affectedTables()) markStale(table, correction.reason);
  return [currentRevision(context)];
}
