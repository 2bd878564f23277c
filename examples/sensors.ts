/**
 * Sends many small readings cheaply. Each reading is four bytes in a custom format. The producer does not wait for each one, so thousands
 * share a batch. The output has the format of a /metrics endpoint.
 *
 *   node examples/sensors.ts
 *
 * FLOTILLA_BOOTSTRAP sets the brokers (default 127.0.0.1:7101), and READINGS sets the number of readings per sensor (default 20000).
 */
import { connect, defineTopic, type Serde, string } from 'flotilla/client';

const { FLOTILLA_BOOTSTRAP: bootstrap = '127.0.0.1:7101', READINGS = '20000' } = process.env;
const readings = Number(READINGS);
const sensors = { cellar: 11, kitchen: 21, roof: 4 };

/** A 32-bit float. */
const celsius: Serde<number> = {
  encode: (degrees) => new Uint8Array(Float32Array.of(degrees).buffer),
  decode: (bytes) => new Float32Array(Uint8Array.from(bytes ?? []).buffer)[0] ?? Number.NaN,
};
const temperatures = defineTopic('temperatures', { key: string(), value: celsius });

await using client = await connect({ bootstrap });
await client.admin.createTopic({ name: temperatures.name, partitions: 3, ifNotExists: true });

const since = Date.now();
const consumer = client.consumer({ topics: [temperatures.name], from: { time: since } });

async function measure(): Promise<void> {
  const producer = client.producer();
  for (let i = 0; i < readings; i++) {
    for (const [sensor, mean] of Object.entries(sensors)) {
      // Simulate one day and night, with two degrees above and below the mean.
      const value = mean + 2 * Math.sin((2 * Math.PI * i) / readings);
      while (!producer.enqueue(temperatures, { key: sensor, value })) await producer.ready();
    }
  }
  await producer.flush();
}

const measuring = measure();
const seen = new Map<string, { count: number; sum: number; min: number; max: number }>();
let left = readings * Object.keys(sensors).length;
for await (const { key, value, timestamp } of consumer) {
  if (timestamp < since) continue; // Reading starts at a batch boundary, so the first records may be older.
  const sensor = temperatures.key.decode(key);
  const degrees = temperatures.value.decode(value);
  const { count, sum, min, max } = seen.get(sensor) ?? { count: 0, sum: 0, min: degrees, max: degrees };
  seen.set(sensor, { count: count + 1, sum: sum + degrees, min: Math.min(min, degrees), max: Math.max(max, degrees) });
  if (--left === 0) break;
}
await measuring;

for (const [sensor, { count, sum, min, max }] of [...seen].sort()) {
  console.log(`temperature_readings_total{sensor="${sensor}"} ${count}`);
  for (const [name, degrees] of Object.entries({ min, mean: sum / count, max })) {
    console.log(`temperature_celsius_${name}{sensor="${sensor}"} ${degrees.toFixed(1)}`);
  }
}
const { records, batches } = client.statistics.sent;
console.log(`# ${records} readings went out in ${batches} batches`);
