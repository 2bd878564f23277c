/** Tests which batches leave the event loop, and that none overtakes another. */
import { randomBytes } from 'node:crypto';
import { beforeEach, expect, it } from 'vitest';
import type { Compute } from '../../../src/base/compute.ts';
import { FlotillaError } from '../../../src/base/errors.ts';
import {
  BatchValidator,
  INLINE_COMPRESSED_BYTES,
  INLINE_DECOMPRESSED_BYTES,
  INLINE_MS,
  INLINE_RECORDS,
} from '../../../src/broker/operations/produce/batch-validator.ts';
import type { Partition } from '../../../src/broker/partition/partition.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { decodeBatch } from '../../../src/record/batch.ts';
import { inlineCompute } from '../../../src/record/cleaning.ts';
import { buildBatch, compression, text } from '../../record/fixtures.ts';
import { oddBatches, VALUES } from '../../record/odd-batches.ts';
import { batch, defaults, openPartition, outcome } from '../batches.ts';
import { FakeReplica } from '../fake-replica.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

const options = { acks: 'none', leaderEpoch: 0, deadlineMs: 1_000 } as const;
const codecs = { compression, crc32c };

let environment: ManualEnvironment;
let fake: FakeReplica;
let partition: Partition;
let recordChecks: { refusalOf: (partition: Partition) => Promise<undefined> };
let validator: BatchValidator;
/** The inspections that the mock worker has been asked for. Each runs when its promise is resolved. */
let asked: PromiseWithResolvers<void>[];

beforeEach(async () => {
  environment = new ManualEnvironment();
  fake = new FakeReplica();
  partition = await openPartition(fake, environment);
  asked = [];
  const inspect: Compute['inspect'] = async (bytes, rules) => {
    const turn = Promise.withResolvers<void>();
    asked.push(turn);
    await turn.promise;
    return inlineCompute(codecs).inspect(bytes, rules);
  };
  recordChecks = { refusalOf: async () => undefined };
  validator = new BatchValidator({ environment, ...codecs, compute: { inspect }, recordChecks: { value: recordChecks } });
});

const gzipped = (key: string, value: Uint8Array = text('v')) =>
  buildBatch([{ key: text(key), value, headers: [], timestamp: 1_000_000 }], { compression: compression.get('gzip') });
const large = (key: string) => gzipped(key, randomBytes(INLINE_COMPRESSED_BYTES));
const send = (bytes: Uint8Array, to = partition) => outcome(validator.produce(to, bytes, options));
const recordsIn = ({ entries }: FakeReplica) => entries.flatMap(({ payload }) => decodeBatch(payload, { ...codecs, maxBytes: 1 << 20 }));
const keys = (replica = fake) => recordsIn(replica).map(({ key }) => Buffer.from(key ?? []).toString());

it('appends small batches before it returns, compressed or not', () => {
  void send(gzipped('a'));
  void send(batch(1));
  expect(keys()).toEqual(['a', '']);
  expect(asked).toEqual([]);
});

it.each([
  ['many compressed bytes', () => large('a')],
  ['few bytes that decompress to many', () => gzipped('a', new Uint8Array(INLINE_DECOMPRESSED_BYTES))],
  ['very many records', () => batch(INLINE_RECORDS + 1)],
])('gives the worker a batch with %s', async (_, make) => {
  expect(await send(make())).toBe('pending');
  expect(fake.entries).toHaveLength(0);
  asked[0]!.resolve();
  await settled();
  expect(fake.entries).toHaveLength(1);
});

it('gives the worker the rest of a turn that has taken long, and starts anew in the next turn', async () => {
  void send(gzipped('a'));
  environment.advance(INLINE_MS);
  void send(gzipped('b'));
  expect(asked).toHaveLength(1);
  asked[0]!.resolve();
  await settled();
  void send(gzipped('c'));
  expect(keys()).toEqual(['a', 'b', 'c']);
});

it('keeps the order of a partition when inspections end out of order or fail, and holds up no other partition', async () => {
  const other = new FakeReplica();
  const otherPartition = await openPartition(other, environment);
  const sent = [large('a'), large('failed'), gzipped('b'), large('c')].map((bytes) => validator.produce(partition, bytes, options));
  const failure = sent[1]!.catch((error: FlotillaError) => error.code);
  void send(gzipped('other'), otherPartition);
  expect(keys(other)).toEqual(['other']);
  asked[2]!.resolve();
  asked[1]!.reject(new FlotillaError('REQUEST_TIMED_OUT', 'The worker failed.'));
  await settled();
  expect(keys()).toEqual([]);
  asked[0]!.resolve();
  await settled();
  expect(await failure).toBe('REQUEST_TIMED_OUT');
  void send(gzipped('d'));
  expect(keys()).toEqual(['a', 'b', 'c', 'd']);
});

it('lets no batch overtake one whose schemas are being checked, when validation is turned off meanwhile', async () => {
  partition.configure({ ...defaults, schemaValidation: 'id' });
  const checked = Promise.withResolvers<undefined>();
  recordChecks.refusalOf = async ({ schemaValidation }) => (schemaValidation === 'off' ? undefined : checked.promise);
  await send(gzipped('a'));
  partition.configure(defaults);
  await send(gzipped('b'));
  expect(keys()).toEqual([]);
  checked.resolve(undefined);
  await settled();
  expect(keys()).toEqual(['a', 'b']);
});

it('refuses a large batch without keys for a compacted topic', async () => {
  partition.configure({ ...defaults, compacts: true });
  const sent = validator.produce(partition, batch(INLINE_RECORDS + 1), options);
  asked[0]!.resolve();
  await expect(sent).rejects.toMatchObject({ code: 'INVALID_RECORD', records: expect.arrayContaining([0, 1]) });
});

it('refuses a compressed record above max.decompressed.message.bytes', async () => {
  // Such a record has 8 bytes besides its value.
  partition.configure({ ...defaults, maxDecompressedMessageBytes: 108 });
  expect(await send(gzipped('b', new Uint8Array(101)))).toBe('INVALID_RECORD');
  void send(gzipped('a', new Uint8Array(100)));
  void send(batch(1, { value: 'v'.repeat(200) }));
  expect(keys()).toEqual(['a', '']);
});

it('stores every odd batch that it takes so that each record has its own offset and its time', async () => {
  const odd = oddBatches(1_000_000);
  const produce = async (bytes: Uint8Array) => validator.produce(partition, bytes, options);
  for (const { what, bytes, isTaken } of odd) expect((await outcome(produce(bytes))) === 'INVALID_RECORD', what).toBe(!isTaken);
  const expected = odd.filter(({ isTaken }) => isTaken).flatMap(() => VALUES.map((value, at) => [value, 1_000_000 + at]));
  const read = recordsIn(fake);
  expect(read.map(({ value, timestamp }) => [Buffer.from(value ?? []).toString(), timestamp])).toEqual(expected);
  expect(read.map(({ offset }) => offset)).toEqual([...expected.keys()]);
});
