// Sends a record with each kind of schema, and reads it back in a group. The arguments are a broker's address and a new name.
// With a third argument, it also uses re2js.
import { argv } from 'node:process';
import { DurationSchema } from '@bufbuild/protobuf/wkt';
import { connect, defineTopic } from 'flotilla/client';
import { avro, jsonSchema, protobuf } from 'flotilla/client/schemas';

const record = { type: 'record', name: 'Duration', fields: [{ name: 'nanos', type: 'int' }] };
const serdes = [avro(record), jsonSchema({ type: 'object' }), protobuf(DurationSchema)];

async function main(bootstrap, name, optional) {
  if (optional) serdes.push(jsonSchema({ patternProperties: { '^n': { type: 'integer' } } }));
  const client = await connect({ bootstrap });
  const read = await Promise.all(serdes.map((value, at) => roundTrip(client, defineTopic(`${name}-${at}`, { value }), at + 1)));
  await client.close();
  console.log(`sdk: ${read}`);
}

async function roundTrip(client, topic, nanos) {
  await client.admin.createTopic({ name: topic.name, partitions: 1 });
  await client.producer().send(topic, { value: { nanos } });
  for await (const { value } of client.subscribe(topic, { group: topic.name })) return value.nanos;
}

main(...argv.slice(2));
