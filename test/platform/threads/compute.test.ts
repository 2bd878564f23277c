import { compressSync as rawSnappy } from 'snappy';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { concat } from '../../../src/base/bytes.ts';
import type { Compute } from '../../../src/base/compute.ts';
import { FlotillaError } from '../../../src/base/errors.ts';
import { allCompressions } from '../../../src/platform/compression/all.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { WorkerCompute } from '../../../src/platform/threads/compute.ts';
import { transferable } from '../../../src/platform/threads/compute-messages.ts';
import { packAborted } from '../../../src/record/aborted-ranges.ts';
import { BATCH_HEADER_BYTES, splitBatches, stampBatch, validateBatch } from '../../../src/record/batch.ts';
import { BatchBuilder, compressedBatch } from '../../../src/record/builder.ts';
import { oddBatches } from '../../record/odd-batches.ts';
import { TransactionalLog } from '../../record/transactional-log.ts';

let compute: Compute | undefined;
afterEach(() => compute?.close());

const options = { mapBytes: 10_000, tombstoneFloor: 0 };

function batch(key: string, offset: number): Uint8Array {
  const builder = new BatchBuilder({ crc32c });
  builder.append(new TextEncoder().encode(key), new TextEncoder().encode('v'.repeat(5_000)), [], 1);
  const bytes = builder.build();
  stampBatch(bytes, offset, 1);
  return bytes;
}

describe('compute in a worker thread', () => {
  it('inspects a batch, passes on a refusal, and asks for a retry once it is closed', async () => {
    compute = new WorkerCompute();
    const inspect = (what: string) =>
      compute!.inspect(oddBatches(1_000).find((odd) => odd.what === what)!.bytes, { maxBytes: 1_000, needsKeys: true });
    const { rewritten, ...found } = await inspect('zstd: two frames');
    expect(found).toMatchObject({ newestTimestamp: 1_002, keyless: [0, 1, 2] });
    expect(validateBatch(rewritten!, { maxBytes: 1_000, crc32c })).toMatchObject({ compression: 'zstd', recordCount: 3 });
    await expect(inspect('lz4: linked blocks')).rejects.toMatchObject({ code: 'INVALID_RECORD', retriable: false });
    await compute.close();
    await expect(inspect('zstd: two frames')).rejects.toMatchObject({ code: 'REQUEST_TIMED_OUT', retriable: true });
  });

  it.each([...allCompressions, { name: 'snappy', compress: rawSnappy } as const])(
    'decompresses $name, whatever kind of buffer its library returns',
    async ({ name, compress }) => {
      compute = new WorkerCompute();
      for (const length of [1, 5_000, 20_000, 40_000, 1 << 20]) {
        const plain = batch('k'.repeat(length), 0);
        const records = plain.subarray(BATCH_HEADER_BYTES);
        const decompressed = await compute.decompress(compressedBatch(plain, name, compress(records)));
        expect(Buffer.compare(decompressed, records)).toBe(0);
      }
    },
  );

  it('notes and cleans like inline compute, and transfers the buffers', async () => {
    compute = new WorkerCompute();
    const cleaning = compute.beginCleaning(options);
    const run = concat([batch('a', 0), batch('b', 1), batch('a', 2)]);
    expect(await cleaning.note(run.slice())).toEqual({ full: false, unreadable: 0 });
    const given = run.slice();
    const left = cleaning.clean(given);
    expect(given.length).toBe(0);
    expect(splitBatches(await left)).toEqual([batch('b', 1), batch('a', 2)]);
    cleaning.end();
    // The keys that the earlier cleaning noted are gone.
    const next = compute.beginCleaning(options);
    expect(await next.clean(run.slice())).toEqual(run);
    next.end();
    const log = new TransactionalLog();
    log.add({ producerId: 1, writes: [{ key: 'a', deletes: false }] });
    const marker = log.add({ producerId: 1, outcome: 'abort' });
    const transactions = { aborted: packAborted(log.aborted), markerFloor: 1 };
    expect(await compute.beginCleaning({ ...options, transactions }).clean(concat(log.batches))).toEqual(marker);
  });

  it('passes errors on with their type and code, and keeps working', async () => {
    compute = new WorkerCompute();
    const cleaning = compute.beginCleaning(options);
    const rotten = batch('a', 0);
    rotten[80] = 0;
    const again = rotten.slice();
    await expect(cleaning.note(rotten)).rejects.toMatchObject({ code: 'CORRUPT_MESSAGE' });
    await expect(cleaning.note(again)).rejects.toBeInstanceOf(FlotillaError);
    expect(await cleaning.note(batch('a', 0))).toEqual({ full: false, unreadable: 0 });
  });

  it('a request that cannot be sent does not disturb later requests', async () => {
    compute = new WorkerCompute();
    const cleaning = compute.beginCleaning(options);
    const gone = batch('a', 0);
    structuredClone(gone.buffer, { transfer: [gone.buffer as ArrayBuffer] });
    await expect(cleaning.clean(gone)).rejects.toThrow(TypeError);
    const run = batch('b', 0);
    expect(await cleaning.clean(run.slice())).toEqual(run);
  });

  it('a worker that dies fails the pass, and the next pass gets a new worker', async () => {
    compute = new WorkerCompute(new URL('./dying-worker.ts', import.meta.url));
    for (let life = 0; life < 2; life++) {
      const cleaning = compute.beginCleaning(options);
      expect(await cleaning.note(batch('a', 0))).toEqual({ full: true, unreadable: 0 });
      await expect(cleaning.clean(batch('a', 0))).rejects.toThrow('dies here');
      await expect(cleaning.note(batch('a', 0))).rejects.toThrow('has ended');
      cleaning.end();
    }
  });

  it('a hung worker is abandoned, but a responsive or idle one is not', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    try {
      compute = new WorkerCompute(new URL('./silent-worker.ts', import.meta.url));
      const cleaning = compute.beginCleaning(options);
      for (let minute = 0; minute < 5; minute++) {
        expect(await cleaning.note(batch('a', 0))).toEqual({ full: false, unreadable: 0 });
        vi.advanceTimersByTime(59_999);
      }
      const both = [cleaning.clean(batch('a', 0)), cleaning.clean(batch('a', 0))].map((call) =>
        expect(call).rejects.toThrow('did not answer'),
      );
      vi.advanceTimersByTime(60_000);
      await Promise.all(both);
      await expect(cleaning.note(batch('a', 0))).rejects.toThrow('has ended');
      expect(await compute.beginCleaning(options).note(batch('a', 0))).toEqual({ full: false, unreadable: 0 });
    } finally {
      vi.useRealTimers();
    }
  });

  it('closes while a request is in flight', async () => {
    compute = new WorkerCompute();
    const cleaning = compute.beginCleaning(options);
    const noted = cleaning.note(batch('a', 0)).catch((error: unknown) => error);
    await compute.close();
    expect(await noted).toMatchObject({ code: 'CLOSED' });
    expect(() => compute?.beginCleaning(options)).toThrow();
  });

  it('transfers whole buffers, and copies small views of shared ones', () => {
    const whole = new Uint8Array(1_000);
    expect(transferable(whole)).toBe(whole);
    const most = new Uint8Array(whole.buffer, 0, 900);
    expect(transferable(most)).toBe(most);
    const part = whole.subarray(10, 20);
    expect(transferable(part)).not.toBe(part);
    expect(transferable(part).buffer.byteLength).toBe(10);
    expect(transferable(Buffer.from('pooled')).buffer.byteLength).toBe(6);
  });

  it("copies a native codec's output, which Node refuses to transfer", () => {
    const native = rawSnappy('x'.repeat(100_000));
    const bytes = transferable(native);
    expect(structuredClone(bytes, { transfer: [bytes.buffer] })).toEqual(new Uint8Array(native));
  });
});
