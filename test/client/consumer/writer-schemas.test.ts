import { expect, test } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import type { Cluster } from '../../../src/client/cluster/cluster.ts';
import { WriterSchemas } from '../../../src/client/consumer/writer-schemas.ts';
import type { RegistryLink } from '../../../src/client/topics/registry-link.ts';
import type { Topic } from '../../../src/client/topics/topic.ts';
import type { Record } from '../../../src/record/types.ts';
import { frame } from '../../../src/schema/framing.ts';
import { ManualEnvironment, settled } from '../../broker/manual-environment.ts';

test('each record gets the reader of its own schema after the cache has filled up several times, and a full cache starts over', async () => {
  let fetched = 0;
  // A mock of a serde whose readers return the id of their schema.
  const reader: RegistryLink['reader'] = async (_, writer) => {
    fetched++;
    return () => writer;
  };
  const cluster = { environment: new ManualEnvironment(), observer: { log: silentLogger } } as unknown as Cluster;
  const topic = { name: 't', key: {}, value: { registry: { reader } } } as unknown as Topic;
  const schemas = WriterSchemas.of(cluster, [topic], {
    closing: new AbortController().signal,
    wake() {},
    fail: expect.unreachable as never,
  })!;
  const read = async (ids: readonly number[]) => {
    const records = ids.map((id) => ({ key: null, value: frame(id, new Uint8Array()), headers: [] }) as unknown as Record);
    schemas.prepare('t', records);
    await settled();
    return schemas.prepare('t', records)?.map(({ readers }) => readers?.value?.(new Uint8Array()));
  };
  for (let round = 0; round < 3; round++) {
    const ids = [0, ...Array.from({ length: 1_200 }, (_, at) => 1 + 1_200 * round + at)];
    expect(await read(ids)).toEqual(ids);
  }
  expect(fetched).toBe(3 * 1_201);
});
