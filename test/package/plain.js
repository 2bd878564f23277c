import { FlotillaError } from 'flotilla/client';
import { TestCluster } from 'flotilla/testing';

const cluster = await TestCluster.start({ topics: ['greetings'] });
const client = await cluster.client();
await client.producer({ compression: 'lz4' }).send('greetings', { value: 'hello' });
const [{ value }] = await cluster.records('greetings', { count: 1 });
const error = await client.admin.deleteTopic('no-such-topic').catch((thrown) => thrown);
if (!(error instanceof FlotillaError)) throw error;
await cluster.close();
console.log(`plain: ${value}`);
