/**
 * An audit trail. An action runs only after a majority of replicas has its entry on disk. The topic has one partition, so all entries have
 * a single order, and unlimited retention, so no entry is deleted. Its offsets have no gaps, so a reader can check that the trail is
 * complete.
 *
 *   node examples/audit-trail.ts
 *
 * FLOTILLA_BOOTSTRAP sets the brokers (default 127.0.0.1:7101).
 */
import { connect, defineTopic, json, string } from 'flotilla/client';

interface Entry {
  readonly who: string;
  readonly did: string;
}

const { FLOTILLA_BOOTSTRAP: bootstrap = '127.0.0.1:7101' } = process.env;
/** The key is the target of the action. */
const trail = defineTopic('audit-trail', { key: string(), value: json<Entry>() });

await using client = await connect({ bootstrap });
const forever = { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' };
await client.admin.createTopic({ name: trail.name, partitions: 1, configs: forever, ifNotExists: true });
const producer = client.producer();

/** Records an action, then runs it. If it cannot be recorded, this throws and the action does not run. */
async function audited<T>(who: string, did: string, to: string, act: () => T): Promise<T> {
  await producer.send(trail, { key: to, value: { who, did } });
  return act();
}

const salaries = new Map([
  ['bob', 3_000],
  ['cyd', 3_500],
]);
await audited('ada', 'read', 'salary of bob', () => salaries.get('bob'));
await audited('ada', 'raised by 500', 'salary of bob', () => salaries.set('bob', 3_500));
await audited('eve', 'read', 'salary of cyd', () => salaries.get('cyd'));
await audited('eve', 'raised by 9000', 'salary of eve', () => salaries.set('eve', 9_000));

// Who accessed bob's salary, and what did eve do?
let next = 0;
for await (const { offset, key, value, timestamp } of client.consumer({ topics: [trail.name], from: 'beginning', until: 'end' })) {
  if (offset !== next++) throw new Error(`The trail has a gap before offset ${offset}.`);
  const to = trail.key.decode(key);
  const { who, did } = trail.value.decode(value);
  if (to === 'salary of bob' || who === 'eve') console.log(`${new Date(timestamp).toISOString()} #${offset} ${who} ${did}: ${to}`);
}
console.log(`${next} entries, none missing`);
