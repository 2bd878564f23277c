/** Compiled and run in a project that has installed the package. It needs the types of `flotilla/streams`, and LevelDB. */
import { defineTopic, json, string } from 'flotilla/client';
import { defineStreams } from 'flotilla/streams';
import { TestCluster } from 'flotilla/testing';

const words = defineTopic('words', { key: string(), value: json<number>() });
const application = defineStreams('sums', (from) => ({
  sums: from
    .stream(words)
    .groupByKey()
    .reduce('sums', (a, b) => a + b),
}));

const cluster = await TestCluster.start({ topics: ['words'] });
const client = await cluster.client();
for (const value of [1, 2]) await client.producer().send(words, { key: 'a', value });
const running = await application.start(client);
await cluster.until(async () => (await running.stores.sums.get('a')) === 3);
for await (const { key, value } of running.stores.sums.range()) console.log(`streams: ${key.toUpperCase()} ${value.toFixed(1)}`);
await running.close();
await cluster.close();
