import * as fc from 'fast-check';
import { beforeEach, describe, expect, it } from 'vitest';
import type { TopicId } from '../../../src/base/ids.ts';
import {
  HotKeys,
  KeySketch,
  LEAST_SAMPLED_BYTES,
  LEAST_SHARE,
  MAX_COUNTED_KEYS,
  MAX_HOT_KEYS,
  MAX_KEY_BYTES,
  MAX_SKETCHES,
  SAMPLED_BYTES_PER_SECOND,
} from '../../../src/broker/partition/hot-keys.ts';
import { keyText } from '../../../src/client/health/partition-load.ts';
import { allCompressions } from '../../../src/platform/compression/all.ts';
import { nodeCompressions } from '../../../src/platform/compression/codecs.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { BatchBuilder } from '../../../src/record/builder.ts';
import { CompressionTable } from '../../../src/record/compression.ts';
import type { CompressionName } from '../../../src/record/types.ts';
import { topicId } from '../fake-replica.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (key: Uint8Array) => new TextDecoder().decode(key);
const compression = new CompressionTable(allCompressions);

function batchOf(keys: readonly (string | null)[], codec: CompressionName = 'none', value = bytes('v')): Uint8Array {
  const builder = new BatchBuilder({ crc32c, compression: codec === 'none' ? undefined : compression.get(codec) });
  for (const key of keys) builder.append(key === null ? null : bytes(key), value, [], 0);
  return builder.build();
}

describe('the sketch of keys', () => {
  it('finds every key with a large enough share, and never overstates a share', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(400), { minLength: 100, maxLength: 2000 }), fc.nat(3), (others, hot) => {
        const sketch = new KeySketch(0);
        const stream = others.flatMap((other) => [`cold-${other}`, `hot-${other % (hot + 1)}`]);
        for (const key of stream) sketch.add(bytes(key));
        const top = sketch.top();
        for (const { key, share } of top) {
          expect(share).toBeLessThanOrEqual(stream.filter((each) => each === text(key)).length / stream.length + 1e-9);
        }
        const shareOf = (key: string) => stream.filter((each) => each === key).length / stream.length;
        const mustShow = [...new Set(stream)].filter((key) => shareOf(key) > LEAST_SHARE + 1 / MAX_COUNTED_KEYS && key.startsWith('hot'));
        expect(top.map(({ key }) => text(key))).toEqual(expect.arrayContaining(mustShow.slice(0, MAX_HOT_KEYS)));
      }),
    );
  });

  it('counts records without a key in the total, and reports nothing for too few records', () => {
    const sketch = new KeySketch(0);
    for (let i = 0; i < 10; i++) sketch.add(bytes('a'));
    expect(sketch.top()).toEqual([]);
    for (let i = 0; i < 30; i++) sketch.add(null);
    expect(sketch.top()).toEqual([{ key: bytes('a'), keyBytes: 1, share: 0.25 }]);
  });

  it('distinguishes long keys with the same prefix', () => {
    const sketch = new KeySketch(0);
    const start = 'x'.repeat(MAX_KEY_BYTES);
    for (let i = 0; i < 40; i++) sketch.add(bytes(`${start}${i % 2}`));
    expect(sketch.top()).toMatchObject([{ keyBytes: MAX_KEY_BYTES + 1, share: 0.5 }, { share: 0.5 }]);
  });

  it('reports only the certain count of a late key that replaced another', () => {
    const sketch = new KeySketch(0);
    const others = MAX_COUNTED_KEYS + 10;
    for (let i = 0; i < 30 * others; i++) sketch.add(bytes(`other-${i % others}`));
    for (let i = 0; i < 1_000; i++) sketch.add(bytes('late'));
    expect(sketch.top()).toEqual([{ key: bytes('late'), keyBytes: 4, share: 1_000 / (30 * others + 1_000) }]);
  });

  it('forgets old keys', () => {
    const sketch = new KeySketch(0);
    for (let i = 0; i < 1000; i++) sketch.add(bytes('old'));
    sketch.age(10 * 60_000);
    for (let i = 0; i < 100; i++) sketch.add(bytes('new'));
    expect(sketch.top().map(({ key }) => text(key))).toEqual(['new']);
  });
});

describe('hot keys of a broker', () => {
  let environment: ManualEnvironment;
  let settings: { enabled: boolean };
  let hotKeys: HotKeys;
  const at = (partition: number) => ({ topicId, partition });

  beforeEach(() => {
    environment = new ManualEnvironment();
    settings = { enabled: true };
    hotKeys = new HotKeys({
      environment,
      compression,
      get enabled() {
        return settings.enabled;
      },
    });
  });

  it.each(['gzip', 'snappy', 'lz4', 'zstd'] as const)('are sampled from a %s batch, after the turn that appended it', async (codec) => {
    const keys = Array.from({ length: 100 }, (_, i) => (i % 4 === 0 ? `user-${i}` : 'user-7'));
    hotKeys.appended(at(0), batchOf(keys, codec));
    expect(hotKeys.of(topicId, 0)).toEqual([]);
    await settled();
    expect(hotKeys.of(topicId, 0)).toMatchObject([{ key: bytes('user-7'), share: 0.75 }]);
    expect(hotKeys.of(topicId, 1)).toEqual([]);
  });

  it('are sampled at a limited number of bytes per second', async () => {
    let looked = 0;
    const decompress = (data: Uint8Array) => {
      looked++;
      return data;
    };
    const counting = new CompressionTable([{ name: 'gzip', compress: (data) => data, decompress }]);
    const watched = new HotKeys({ environment, compression: counting, enabled: true });
    const batch = batchOf(['a'], 'gzip');
    for (let ms = 0; ms < 10_000; ms += 10) {
      for (let i = 0; i < 5; i++) watched.appended(at(i), batch);
      await settled();
      environment.advance(10);
    }
    expect(looked).toBeGreaterThan(10);
    expect(looked).toBeLessThanOrEqual((10 * SAMPLED_BYTES_PER_SECOND) / LEAST_SAMPLED_BYTES + 1);
  });

  it('count a compressed batch by its decompressed size', async () => {
    const batch = batchOf(Array(32).fill('a'), 'gzip', new Uint8Array(SAMPLED_BYTES_PER_SECOND / 64));
    for (const partition of [0, 1, 2]) {
      hotKeys.appended(at(partition), batch);
      await settled();
      environment.advance(300);
    }
    expect([0, 1, 2].map((partition) => hotKeys.of(topicId, partition).length)).toEqual([1, 0, 1]);
  });

  it('are kept only for the most recently sampled partitions', async () => {
    const batch = batchOf(Array.from({ length: 100 }, () => 'a'));
    const sample = async (partition: number) => {
      hotKeys.appended(at(partition), batch);
      await new Promise((resolve) => setImmediate(resolve));
      environment.advance(100);
    };
    for (let partition = 0; partition < MAX_SKETCHES; partition++) await sample(partition);
    await sample(0);
    await sample(MAX_SKETCHES);
    const known = [0, 1, 2, MAX_SKETCHES].map((partition) => hotKeys.of(topicId, partition).length);
    expect(known).toEqual([1, 0, 1, 1]);
  });

  it('are not sampled from a batch with a codec that the broker lacks', async () => {
    hotKeys = new HotKeys({ environment, compression: new CompressionTable(nodeCompressions), enabled: true });
    hotKeys.appended(at(0), batchOf(Array(32).fill('hot'), 'lz4'));
    await settled();
    expect(hotKeys.of(topicId, 0)).toEqual([]);
  });

  it('are not sampled from a batch that is too large when decompressed', async () => {
    hotKeys.appended(at(0), batchOf(Array(32).fill('big'), 'gzip', new Uint8Array(64 << 10)));
    await settled();
    expect(hotKeys.of(topicId, 0)).toEqual([]);
  });

  it('are neither sampled nor reported if the feature is off', async () => {
    hotKeys.appended(at(0), batchOf(Array.from({ length: 50 }, () => 'a')));
    await settled();
    expect(hotKeys.of(topicId, 0)).toHaveLength(1);
    settings.enabled = false;
    expect(hotKeys.of(topicId, 0)).toEqual([]);
    environment.advance(1000);
    hotKeys.appended(at(1), batchOf(Array.from({ length: 50 }, () => 'a')));
    await settled();
    settings.enabled = true;
    expect(hotKeys.of(topicId, 1)).toEqual([]);
    expect(hotKeys.of('f'.repeat(32) as TopicId, 0)).toEqual([]);
  });
});

describe('a key formatted for display', () => {
  it.each([
    [bytes('user-17'), 7, '"user-17"'],
    [bytes('Zoë 東京'), 11, '"Zoë 東京"'],
    [bytes('a"b\\c\n\u001b[31m\u202e'), 13, '"a\\"b\\\\c\\u000a\\u001b[31m\\u202e"'],
    [Uint8Array.of(0, 255, 16), 3, '"\\x00\\xff\\x10"'],
    [bytes('k'.repeat(50)), 50, `"${'k'.repeat(40)}"…`],
    [bytes('abc'), 900, '"abc"…'],
    [new Uint8Array(), 0, '""'],
  ])('%j', (key, keyBytes, shown) => {
    expect(keyText({ key, keyBytes })).toBe(shown);
  });
});
