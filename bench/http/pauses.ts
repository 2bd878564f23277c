/** `node bench/http/pauses.ts` measures how long large schemas and bodies hold a broker's event loop, in ms of CPU time. */
import { startRecordsRig } from '../../test/http/api/records-rig.ts';
import { Figures } from '../figures.ts';

const figures = new Figures(process.argv.includes('--json'));
const times = <Item>(length: number, item: (at: number) => Item) => Array.from({ length }, (_, at) => item(at));
const LARGE = {
  AVRO: JSON.stringify({ type: 'record', name: 'R', fields: times(20_000, (at) => ({ name: `f${at}`, type: 'int', default: 0 })) }),
  JSON: JSON.stringify({ type: 'object', properties: Object.fromEntries(times(28_000, (at) => [`f${at}`, { type: 'integer' }])) }),
  PROTOBUF: `syntax="proto3";${times(400, (n) => `message M${n}{${times(100, (at) => `int32 field${at}=${at + 1};`).join('')}}`).join('')}`,
};
const LIST = 'syntax="proto3"; message R { repeated I a = 1; } message I { int32 n = 1; string s = 2; }';

await using rig = await startRecordsRig();

/** The broker runs in this process, so the client only counts the bytes of a response. */
async function measure(name: string, path: string, json?: unknown): Promise<void> {
  const request = json === undefined ? {} : { method: 'POST', body: Buffer.from(JSON.stringify(json)) };
  const cpuMs = () => (process.threadCpuUsage().user + process.threadCpuUsage().system) / 1_000;
  let last = cpuMs();
  let longest = 0;
  const sample = () => {
    longest = Math.max(longest, cpuMs() - last);
    last = cpuMs();
  };
  const timer = setInterval(sample, 1);
  const response = await rig.api.fetch(path, { ...request, headers: { 'content-type': 'application/json' } });
  if (!response.ok) throw new Error(await response.text());
  await response.arrayBuffer();
  sample();
  clearInterval(timer);
  figures.note(`longest pause, ms: ${name}`, longest);
}

async function topicWith(type: keyof typeof LARGE, schema: string): Promise<string> {
  const { name, path } = await rig.topic(1, { 'flotilla.schema.validation': 'payload', 'max.message.bytes': '8000000' });
  await rig.client.admin.schemas.register(`${name}-value`, { type, schema });
  return path;
}

const plain = await rig.topic();
await plain.send({ value: 'loads the modules' });
await plain.read();
for (const type of ['AVRO', 'JSON', 'PROTOBUF'] as const) {
  const path = await topicWith(type, LARGE[type]);
  await measure(`large ${type}, first produce`, `${path}?valueSchema=latest`, { value: {} });
  if (type !== 'JSON') await measure(`large ${type}, inline`, `${plain.path}/search`, { valueSchema: { type, schema: LARGE[type] } });
}
await measure(
  '50,000 records',
  plain.path,
  times(50_000, (n) => ({ key: `k${n}`, value: { n, s: 'abcd'.repeat(6), x: 1.5 } })),
);
const path = await topicWith('PROTOBUF', LIST);
await measure('4 MiB value, produce', `${path}?valueSchema=latest`, { value: { a: times(170_000, (n) => ({ n, s: 'abcd' })) } });
await measure('4 MiB value, read', `${path}?from=beginning`);
figures.end();
