import { defineSource } from 'flotilla/connect';
import { TestConnect } from 'flotilla/connect/testing';

const once = defineSource({
  name: 'once',
  doc: 'Sends one record.',
  config: {},
  async *read() {
    yield { records: [{ topic: 'numbers', value: 1 }] };
  },
});

const connect = await TestConnect.start({ plugins: [once] });
await connect.create('one', { 'connector.class': 'once' });
const records = await connect.cluster.records('numbers', { count: 1 });
await connect.close();
console.log(`connect: ${records.length}`);
