/** The two ways to take lost objects out of a manifest: upload their records again, or accept that the records are gone. */
import { type ManifestRow, objectKeyOf } from '../../bucket/manifest.ts';
import { replaceLeaves, rowsBefore } from '../../bucket/row-tree.ts';
import { writeSegment } from '../../bucket/segment.ts';
import { rewind } from './audit.ts';
import type { ManifestWriter } from './manifest-writer.ts';

/**
 * Finds the first lost object whose records are all still on the disks, and removes it and all later ones from the manifest, so that they
 * are uploaded again. Resolves with the offset at which the manifest now ends, or with undefined if there was no such object.
 * @throws The errors of ManifestWriter.commit.
 */
export async function rewindToLost(writer: ManifestWriter, lost: readonly ManifestRow[]): Promise<number | undefined> {
  const { topic, partition, log, tiered } = writer.partition;
  const first = lost.find(({ baseOffset }) => Math.max(baseOffset, log.logStartOffset) >= log.localStartOffset);
  if (first === undefined) return undefined;
  await rewind(writer, await rowsBefore(writer.manifest.rows, first.baseOffset, writer.readPage));
  for (const object of tiered.damage.from(first.baseOffset)) tiered.damage.forget(object);
  writer.context.log.warn('remote.rewound', { topic, partition, to: first.baseOffset });
  return first.baseOffset;
}

/**
 * Replaces lost objects with segments that have no batches. Readers then skip their offsets, as they do after a compaction. If the last of
 * them also covers records that the disks have, the manifest is cut there, so that those are uploaded again.
 * @throws The errors of ManifestWriter.commit.
 */
export async function replaceWithGaps(writer: ManifestWriter, lost: readonly ManifestRow[]): Promise<void> {
  const { topic, partition, log, tiered } = writer.partition;
  const { localStartOffset } = log;
  const gaps = new Map<string, ManifestRow>();
  for (const row of lost) gaps.set(objectKeyOf(row), await storeGap(writer, row, Math.min(row.nextOffset, localStartOffset)));
  const reachesDisks = lost.some(({ nextOffset }) => nextOffset > localStartOffset);
  const { rows } = writer.manifest;
  const kept = reachesDisks ? await rowsBefore(rows, localStartOffset, writer.readPage) : rows;
  await rewind(writer, await replaceLeaves(kept, gaps, writer.readPage, writer.writePage));
  for (const [key, { baseOffset, nextOffset }] of gaps) {
    tiered.damage.forget({ key });
    writer.context.log.warn('remote.loss-accepted', { topic, partition, from: baseOffset, to: nextOffset, key });
  }
}

async function storeGap(writer: ManifestWriter, { baseOffset, maxTimestamp }: ManifestRow, nextOffset: number): Promise<ManifestRow> {
  const { buckets, signal } = writer.context;
  const { object, ...location } = writer.newObject('segment', nextOffset);
  const written = writeSegment(object, [{ bytes: new Uint8Array(), nextOffset }], []);
  await buckets.own.put(object, signal);
  // The row keeps the lost records' timestamp, so that retention removes it when it would have removed them.
  return { level: 0, ...location, baseOffset, nextOffset, ...written, maxTimestamp };
}
