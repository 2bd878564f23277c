import { describe, expect, it } from 'vitest';
import { until } from '../../processes.ts';
import { fresh } from '../cluster.ts';
import { createTopic, producer, Reader, using } from './client.ts';

const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => `${from + at}`);

async function send(topic: string, values: readonly string[], partition?: number): Promise<void> {
  const messages = values.map((value) => ({ topic, value, ...(partition === undefined ? { key: value } : { partition }) }));
  await using(producer(), (producer) => producer.send({ messages }));
}

const partitionsOf = ({ consumer }: Reader) => consumer.assignments?.flatMap(({ partitions }) => partitions) ?? [];

export function consumeTests(): void {
  describe.concurrent('@platformatic/kafka: consume', () => {
    it('reads from the beginning, from the end, and from given offsets', async () => {
      const topic = await createTopic();
      await send(topic, numbers(0, 5));
      await using all = await new Reader().start([topic], { mode: 'earliest' });
      await using late = await new Reader().start([topic], { mode: 'latest' });
      await using seeks = await new Reader().start([topic], { mode: 'manual', offsets: [{ topic, partition: 0, offset: 3n }] });
      await send(topic, ['after']);
      expect(await all.values(6)).toEqual([...numbers(0, 5), 'after']);
      expect(await late.values(1)).toEqual(['after']);
      expect(await seeks.values(3)).toEqual(['3', '4', 'after']);
    });

    it('pauses and resumes', async () => {
      const topic = await createTopic();
      await using reader = await new Reader().start([topic]);
      await send(topic, ['a']);
      await reader.values(1);
      reader.stream!.pause();
      await send(topic, ['b']);
      expect(await reader.values(1)).toEqual(['a']);
      reader.stream!.resume();
      expect(await reader.values(2)).toEqual(['a', 'b']);
    });

    it('resumes from a manually committed offset', async () => {
      const topic = await createTopic();
      await send(topic, numbers(0, 10));
      const groupId = fresh('group');
      const first = await new Reader({ groupId }).start([topic], { autocommit: false });
      await first.values(10);
      await first.received[3]!.commit();
      await first[Symbol.asyncDispose]();
      await using second = await new Reader({ groupId }).start([topic]);
      expect(await second.values(6)).toEqual(numbers(4, 10));
    });

    it.each(['classic', 'consumer'] as const)(
      'shares a topic between two members, and the remaining member takes over all partitions (protocol %s)',
      async (groupProtocol) => {
        const topic = await createTopic(4);
        const options = { groupId: fresh('group'), groupProtocol, ...(groupProtocol === 'classic' ? { heartbeatInterval: 200 } : {}) };
        await using stays = await new Reader(options).start([topic], { autocommit: 100 });
        await until(() => partitionsOf(stays).length === 4);
        const leaves = await new Reader(options).start([topic], { autocommit: 100 });
        await until(() => partitionsOf(stays).length === 2 && partitionsOf(leaves).length === 2);
        expect([...partitionsOf(stays), ...partitionsOf(leaves)].sort()).toEqual([0, 1, 2, 3]);
        await send(topic, numbers(0, 40));
        const values = () => new Set([...stays.received, ...leaves.received].map(({ value }) => value));
        await until(() => values().size === 40);
        await leaves[Symbol.asyncDispose]();
        await until(() => partitionsOf(stays).length === 4);
        await send(topic, numbers(40, 80));
        await until(() => values().size === 80);
      },
    );

    it('a restarted static member takes over its partitions without a rebalance', async () => {
      const topic = await createTopic(2);
      const groupId = fresh('group');
      const member = (groupInstanceId: string, heartbeatInterval = 200) => new Reader({ groupId, groupInstanceId, heartbeatInterval });
      await using other = await member('a').start([topic], { autocommit: false });
      // This member is not closed before its successor joins. The library leaves the group even for static members, but a process that dies
      // does not. Nor does it send heartbeats: after a fenced one, the library would join again and fence the successor.
      const dies = await member('b', 55_000).start([topic], { autocommit: false });
      await until(() => partitionsOf(other).length === 1 && partitionsOf(dies).length === 1);
      const partitions = partitionsOf(dies);
      let rebalances = 0;
      other.consumer.on('consumer:group:rebalance', () => rebalances++);
      await using again = await member('b').start([topic], { autocommit: false });
      expect(partitionsOf(again)).toEqual(partitions);
      await send(topic, numbers(0, 10));
      await until(() => other.received.length + again.received.length === 10);
      expect(rebalances).toBe(0);
      // A fenced consumer of this library closes without its stream, which then fetches a topic that it has forgotten.
      await dies.stream?.close().catch(() => {});
      await dies.consumer.close(true).catch(() => {});
    });
  });
}
