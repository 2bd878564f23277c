/** Random logs in which a failover rolls back some transactions. Each kind of client must then see exactly those that stay committed. */
import { expect, it } from 'vitest';
import { ProducerState } from '../../../src/broker/partition/producer-state.ts';
import { abortedInBoth, withAborted } from '../../../src/broker/partition/transactional-run.ts';
import { AbortedFilter } from '../../../src/client/consumer/aborted-filter.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { AbortedRanges, packAborted } from '../../../src/record/aborted-ranges.ts';
import { checkCrc, readBatchHeader, splitBatches, stampBatch } from '../../../src/record/batch.ts';
import { BatchBuilder } from '../../../src/record/builder.ts';
import { type Marker, MarkerBuilder, readMarker } from '../../../src/record/marker.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { seeds } from '../../seeds.ts';

const PRODUCERS = [1, 2, 3];

/** A log in which each batch takes one offset. */
class Log {
  readonly batches: Uint8Array[] = [];
  readonly state = new ProducerState(0);
  /** The offsets of the records that are committed, each with the offset of its marker. */
  readonly committed = new Map<number, { producerId: number; markerOffset: number }>();
  readonly open = new Map<number, number[]>();

  write(producerId: number): void {
    const builder = new BatchBuilder({ crc32c, isTransactional: true });
    builder.append(null, Uint8Array.of(1), [], 1);
    builder.setProducer(producerId, 0, 0);
    const baseOffset = this.#add(builder.build());
    this.state.append(
      { producerId, epoch: 0, firstSequence: 0, lastSequence: 0, baseOffset, nextOffset: baseOffset + 1, index: 0 } as never,
      true,
    );
    this.open.set(producerId, [...(this.open.get(producerId) ?? []), baseOffset]);
  }

  end(producerId: number, outcome: Marker['outcome'], reach?: number): void {
    const batch = new MarkerBuilder(crc32c).build({ producerId, epoch: 0, serial: 0, outcome, ...(reach !== undefined && { reach }) }, 1);
    const markerOffset = this.#add(batch);
    this.state.appendMarker(readMarker(batch), markerOffset + 1);
    this.state.committed(markerOffset + 1);
    if (outcome === 'commit')
      for (const offset of this.open.get(producerId) ?? []) this.committed.set(offset, { producerId, markerOffset });
    this.open.delete(producerId);
  }

  transact(random: SeededRandom, steps: number): void {
    for (let left = steps; left > 0; left--) {
      const producerId = 1 + random.below(PRODUCERS.length);
      if (random.chance(0.6)) this.write(producerId);
      else this.end(producerId, random.chance(0.7) ? 'commit' : 'abort');
    }
  }

  rollBack(cutEnd: number): void {
    for (const producerId of PRODUCERS) {
      const beyond = [...this.committed].filter(([, each]) => each.producerId === producerId && each.markerOffset >= cutEnd);
      for (const [offset] of beyond) this.committed.delete(offset);
      const first = beyond[0]?.[0];
      this.end(producerId, 'abort', first === undefined ? undefined : this.batches.length - first);
    }
  }

  /** Answers a fetch as the broker does, from several reads. */
  fetch(from: number, readLengths: readonly number[]) {
    let answer = { batches: [] as Uint8Array[], aborted: [] as ReturnType<typeof abortedInBoth> };
    let offset = from;
    for (const length of readLengths) {
      const nextOffset = Math.min(this.batches.length, offset + length);
      const chunk = new Uint8Array(Buffer.concat(this.batches.slice(offset, nextOffset)));
      const run = withAborted(this.state.transactions!.aborted, offset, { chunks: [chunk], bytes: chunk.length, nextOffset }, crc32c);
      answer = { batches: [...answer.batches, ...run.chunks.flatMap(splitBatches)], aborted: abortedInBoth(answer.aborted, run.aborted!) };
      offset = nextOffset;
    }
    return answer;
  }

  #add(batch: Uint8Array): number {
    stampBatch(batch, this.batches.length, 0);
    return this.batches.push(batch) - 1;
  }
}

type Answer = ReturnType<Log['fetch']>;

/** Models of how clients filter a fetch response. Each returns the offsets that its application gets. */
const clients: Record<string, (answer: Answer) => number[]> = {
  'the SDK, for which any marker ends a transaction': ({ batches, aborted }) => {
    const filter = new AbortedFilter(aborted as never);
    const headers = batches.map((batch) => readBatchHeader(batch));
    return headers.filter((header) => !filter.isAborted(header) && !header.isControl).map(({ baseOffset }) => baseOffset);
  },
  "Java's, which keeps a set of producers": ({ batches, aborted }) => {
    const ahead = [...aborted];
    const aborting = new Set<number>();
    return batches.flatMap((batch) => {
      const { baseOffset, producerId, isControl } = readBatchHeader(batch);
      while ((ahead[0]?.firstOffset ?? Number.POSITIVE_INFINITY) <= baseOffset) aborting.add(ahead.shift()!.producerId);
      if (isControl && readMarker(batch).outcome === 'abort') aborting.delete(producerId);
      return isControl || aborting.has(producerId) ? [] : [baseOffset];
    });
  },
  'librdkafka, which takes one entry for each abort marker': ({ batches, aborted }) => {
    const starts = Map.groupBy(aborted, ({ producerId }) => producerId);
    return batches.flatMap((batch) => {
      const { baseOffset, producerId, isControl } = readBatchHeader(batch);
      const isCovered = (starts.get(producerId)?.[0]?.firstOffset ?? Number.POSITIVE_INFINITY) <= baseOffset;
      if (isControl && isCovered && readMarker(batch).outcome === 'abort') starts.get(producerId)!.shift();
      return isControl || isCovered ? [] : [baseOffset];
    });
  },
};

it.each(seeds([], 60))('seed %i: readers, links and the cleaner see rolled-back transactions as aborted ones', (seed) => {
  const random = new SeededRandom(seed);
  const log = new Log();
  log.transact(random, 60);
  log.rollBack(random.below(60));
  log.transact(random, 20);
  for (const producerId of PRODUCERS) log.end(producerId, 'commit');
  const stored = Buffer.concat(log.batches);
  const expected = [...log.committed.keys()].sort((a, b) => a - b);

  for (const [name, read] of Object.entries(clients)) {
    const seen: number[] = [];
    for (let offset = 0; offset < log.batches.length;) {
      const answer = log.fetch(
        offset,
        Array.from({ length: 1 + random.below(4) }, () => 1 + random.below(12)),
      );
      seen.push(...read(answer));
      offset += answer.batches.length;
    }
    expect(seen, name).toEqual(expected);
  }

  // A link ignores the list, and goes by the markers.
  const copy = new Log();
  for (const batch of log.fetch(0, [log.batches.length]).batches) {
    const header = readBatchHeader(batch);
    checkCrc(batch, header, crc32c);
    if (header.isControl) copy.end(header.producerId, readMarker(batch).outcome, readMarker(batch).reach);
    else copy.write(header.producerId);
  }
  expect([...copy.committed.keys()].sort((a, b) => a - b)).toEqual(expected);

  for (const { state } of [log, copy]) {
    const ranges = new AbortedRanges(packAborted(state.transactions!.aborted.between(0, log.batches.length)));
    const kept = log.batches
      .map((batch) => readBatchHeader(batch))
      .filter((each) => !each.isControl && !ranges.has(each.producerId, each.baseOffset));
    expect(kept.map(({ baseOffset }) => baseOffset)).toEqual(expected);
  }
  expect(Buffer.concat(log.batches).equals(stored)).toBe(true);
});
