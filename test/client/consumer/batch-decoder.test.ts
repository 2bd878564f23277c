import { expect, it } from 'vitest';
import { type LogFields, silentLogger } from '../../../src/base/environment.ts';
import { UnreadableBatchError } from '../../../src/client/index.ts';
import { readBatchHeader, stampBatch } from '../../../src/record/batch.ts';
import { oddBatches } from '../../record/odd-batches.ts';
import { decoderWith } from './decoder.ts';

const source = { topic: 'orders', partition: 2 };

function stored(what: string) {
  const { bytes } = oddBatches(1_000).find((odd) => odd.what === what)!;
  stampBatch(bytes, 40, 1);
  return [bytes, readBatchHeader(bytes)] as const;
}

it.each([
  ['gzip: nothing is compressed', 'CORRUPT_MESSAGE'],
  ['none: all records have number 0', 'INVALID_RECORD'],
])('names the offsets of a batch that cannot be read, or skips it with a warning: %s', (what, code) => {
  const offsets = { ...source, offset: 40, nextOffset: 43 };
  const read = () => decoderWith({}).recordsFrom(0, source, ...stored(what));
  expect(read).toThrow(UnreadableBatchError);
  expect(read).toThrow(expect.objectContaining({ code, ...offsets }));
  const warnings: [string, LogFields | undefined][] = [];
  const skipping = decoderWith({ skipUnreadable: true }, { ...silentLogger, warn: (event, fields) => warnings.push([event, fields]) });
  expect(skipping.recordsFrom(0, source, ...stored(what))).toEqual([]);
  expect(warnings).toMatchObject([['batch.skipped', offsets]]);
});

it.each([true, false])('never skips a batch that was damaged after it was written (checkCrcs: %s)', (checkCrcs) => {
  const [bytes, header] = stored('gzip: the newest time is missing');
  bytes.fill(0, bytes.length - 12);
  const read = () => decoderWith({ skipUnreadable: true, checkCrcs }).recordsFrom(0, source, bytes, header);
  expect(read).toThrow(expect.objectContaining({ code: 'CORRUPT_MESSAGE' }));
  expect(read).not.toThrow(UnreadableBatchError);
});

it('never skips a batch for lack of a codec', () => {
  const read = () => decoderWith({ skipUnreadable: true }).recordsFrom(0, source, ...stored('snappy: one block without framing'));
  expect(read).toThrow(expect.objectContaining({ code: 'UNSUPPORTED_COMPRESSION_TYPE' }));
});
