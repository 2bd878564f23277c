/** Runs a SELECT as a persistent query over the records of a {@link World}. */
import { buildTopology } from '../../../src/sql/ksql/topology/build.ts';
import { MemoryRun, type WrittenRecord } from '../../../src/streams/memory-run.ts';
import { caseOptions } from '../host.ts';
import type { World } from '../pull/world.ts';

/**
 * The query reads `orders` and writes `result`. It runs from its stored plan, and starts again from its stores after each partition.
 * Returns the number of failed rows.
 */
export async function runPersistent(world: World, kind: 'STREAM' | 'TABLE', select: string): Promise<number> {
  await world.run(`CREATE ${kind} result WITH (FORMAT = 'JSON') AS ${select};`);
  const { catalog, topics } = world.context;
  const { plan, application } = JSON.parse(JSON.stringify([...catalog.queries.values()][0]));
  let failed = 0;
  const onFailure = () => void failed++;
  const { definition } = await buildTopology(plan, { ...caseOptions, application, registry: topics.registry, onFailure });
  const logs = world.logs.get('orders') ?? [];
  const written = (record: WrittenRecord) => {
    if (record.topic === 'RESULT') world.put(record.topic, record);
  };
  const partitionsOf = (topic: string) => (world.logs.get(topic) ?? logs).length;
  const run = new MemoryRun(definition, { partitionsOf, nowMs: 0, hasClock: false, cacheBytes: 0, written });
  for (const [partition, log] of logs.entries()) {
    for (const record of log) run.process({ ...record, topic: 'orders', partition });
    run.restart();
  }
  return failed;
}
