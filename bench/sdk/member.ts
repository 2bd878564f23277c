/**
 * `node bench/sdk/member.ts BOOTSTRAP TOPIC GROUP SESSION_MS` runs a group member in its own process, so that it can be killed. It notifies
 * its parent when it gets its first partitions.
 */
import { connect } from '../../src/client/index.ts';

const [bootstrap = '', topic = '', group = '', sessionMs] = process.argv.slice(2);
process.on('disconnect', () => process.exit(1));
await using client = await connect({ bootstrap });
const subscription = client.subscribe(topic, {
  group,
  sessionTimeoutMs: Number(sessionMs),
  onRebalance: ({ kind }) => void process.send?.(kind),
});
for await (const _ of subscription);
