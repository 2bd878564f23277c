/**
 * Stops the connectors of a restored cluster. The records that stop them are appended to the restored log, so that no worker ever sees them
 * as running. Pausing would not be enough, because a paused connector still connects to its external system.
 */

import type { BatchBytes } from '../../../bucket/segment.ts';
import { type StoppableDefinition, stop } from '../../../contracts/connect-state.ts';
import { AbortedRanges, packAborted } from '../../../record/aborted-ranges.ts';
import { decodeBatch, isControlBatch, isTransactionalBatch, producerIdOf, splitBatches } from '../../../record/batch.ts';
import { BatchBuilder } from '../../../record/builder.ts';
import { MAX_INSPECTED_BYTES } from '../../../record/cleaning.ts';
import type { CompressionTable } from '../../../record/compression.ts';
import type { Crc32c } from '../../../record/types.ts';
import { batchBaseOffsetAt } from '../../../storage/payload.ts';
import type { RestoredLogEnd } from './log-end.ts';

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export interface RecordCodecs {
  readonly compression: CompressionTable;
  readonly crc32c: Crc32c;
}

/** Reads the connectors' committed definitions, by name. The log's transactions must have ended. */
export async function readConnectors(
  runs: AsyncIterable<BatchBytes>,
  end: RestoredLogEnd,
  codecs: RecordCodecs,
): Promise<Map<string, StoppableDefinition>> {
  const { transactions, nextOffset } = end.producers;
  const { compression, crc32c } = codecs;
  const aborted = new AbortedRanges(packAborted(transactions?.aborted.between(0, nextOffset) ?? []));
  const isAborted = (batch: Uint8Array) => isTransactionalBatch(batch) && aborted.has(producerIdOf(batch), batchBaseOffsetAt(batch, 0));
  const connectors = new Map<string, StoppableDefinition>();
  for await (const { bytes } of runs) {
    const batches = splitBatches(bytes).filter((batch) => !isControlBatch(batch) && !isAborted(batch));
    for (const { key, value } of batches.flatMap((batch) => decodeBatch(batch, { compression, crc32c, maxBytes: MAX_INSPECTED_BYTES }))) {
      const name = decoder.decode(key ?? undefined);
      const definition = value && parseDefinition(value);
      if (definition === null) connectors.delete(name);
      else if (definition !== undefined) connectors.set(name, definition);
    }
  }
  return connectors;
}

export function stopConnectors(
  connectors: ReadonlyMap<string, StoppableDefinition>,
  end: RestoredLogEnd,
  atMs: number,
  crc32c: Crc32c,
): void {
  const builder = new BatchBuilder({ crc32c });
  for (const [name, definition] of connectors) {
    if (definition.state === 'STOPPED') continue;
    builder.append(encoder.encode(name), encoder.encode(JSON.stringify(stop(definition, end.producers.nextOffset + 1))), [], atMs);
    end.append(builder.build());
  }
}

/** Parses a connector's definition. Returns undefined for an unreadable record, which workers also skip, and report. */
function parseDefinition(value: Uint8Array): StoppableDefinition | undefined {
  try {
    const definition = JSON.parse(decoder.decode(value));
    return definition.version === 1 ? definition : undefined;
  } catch {
    return undefined;
  }
}
