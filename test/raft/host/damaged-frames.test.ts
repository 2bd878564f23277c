import { expect, test } from 'vitest';
import { concat } from '../../../src/base/bytes.ts';
import type { BrokerId } from '../../../src/base/ids.ts';
import { makeEntry } from '../../../src/entry/codec.ts';
import { EntryKind } from '../../../src/entry/entry.ts';
import { crc32 } from '../../../src/platform/crc32.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { areEntriesIntact, verifyFrame, withChecksums } from '../../../src/raft/frames/checksums.ts';
import { decodeFrame, encodeFrames, PART_BYTES } from '../../../src/raft/frames/codec.ts';
import { storedCrc } from '../../../src/record/batch.ts';
import { batch } from '../../broker/batches.ts';
import { brokers, Cluster, groupKey, replicaIdOf } from './cluster.ts';

const checksums = { crc32, crc32c };

function appendOf(payload: Uint8Array) {
  const fields = { index: 1, term: 1, kind: EntryKind.batch, nextOffset: 1, recordCount: 1, previous: { chainHigh: 0, chainLow: 0 } };
  const entries = [makeEntry({ ...fields, payload, payloadChecksum: storedCrc(payload) })];
  const envelope = { from: replicaIdOf(1 as BrokerId), to: replicaIdOf(2 as BrokerId), term: 1 };
  return { group: groupKey(0), message: { type: 'append', ...envelope, prevIndex: 0, prevTerm: 0, commit: 0, entries } as const };
}

test('damage to any byte of a frame is found, in small and in large batches', () => {
  const large = batch(1, { value: 'x'.repeat(PART_BYTES) });
  const [parts] = encodeFrames([large, large, batch(1), large].map(appendOf));
  let checksum: number | undefined;
  const send = (_to: BrokerId, _lane: string, _parts: unknown, sent?: number) => {
    checksum = sent;
    return true;
  };
  withChecksums({ send }, checksums).send(2 as BrokerId, 'raft', parts!);
  const isAccepted = (frame: Uint8Array) => {
    try {
      const messages = decodeFrame(frame);
      verifyFrame(frame, messages, checksum, checksums);
      return messages.every(({ message }) => areEntriesIntact(message, checksums));
    } catch (error) {
      expect(error).toHaveProperty('code');
      return false;
    }
  };
  const frame = concat(parts!);
  expect(isAccepted(frame)).toBe(true);
  const unnoticed = [...frame.keys()].filter((at) => isAccepted(frame.with(at, frame[at]! ^ (1 << (at % 8)))));
  expect(unnoticed).toEqual([]);
});

test.each([10, PART_BYTES])('followers neither store nor acknowledge a damaged entry of %i bytes, and get it again', async (bytes) => {
  const cluster = new Cluster();
  for (const broker of brokers) cluster.boot(broker);
  for (const broker of brokers) await cluster.open(broker, 0, broker === brokers[0]);
  const leader = await cluster.elected();
  const text = 'x'.repeat(bytes);
  const stored = (broker: BrokerId) =>
    cluster.disks
      .get(broker)!
      .group(groupKey(0))
      .entries.map(({ payload }) => new TextDecoder().decode(payload));
  const holders = () => brokers.filter((broker) => stored(broker).some((each) => each.startsWith('xx')));
  cluster.network.observe = (_from, _to, lane, frame) => {
    if (lane === 'raft' && new TextDecoder().decode(frame).endsWith(text)) frame[frame.length - 1] = 0;
  };
  const { index } = cluster.propose(leader, text);
  await cluster.environment.run(200);
  expect(holders()).toEqual([leader]);
  expect(cluster.replica(leader).commitIndex).toBeLessThan(index);
  cluster.network.observe = () => {};
  await cluster.environment.run(2_000);
  expect(brokers.map((broker) => stored(broker).includes(text))).toEqual([true, true, true]);
});
