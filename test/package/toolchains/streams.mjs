// Counts two records, with the state in LevelDB. The arguments are a broker's address and a new name.
import { argv } from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, defineTopic, string } from 'flotilla/client';
import { defineStreams } from 'flotilla/streams';

async function main(bootstrap, name) {
  const words = defineTopic(name, { key: string(), value: string() });
  const client = await connect({ bootstrap });
  await client.admin.createTopic({ name, partitions: 1 });
  for (const value of ['x', 'y']) await client.producer().send(words, { key: 'a', value });
  const running = await defineStreams(name, (from) => ({ counts: from.stream(words).groupByKey().count('counts') })).start(client);
  while ((await running.stores.counts.get('a')) !== 2) await sleep(50);
  await running.close();
  await client.close();
  console.log('streams: 2');
}

main(...argv.slice(2));
