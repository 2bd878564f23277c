/** The application of the streams workload. Run as a program, with a bootstrap list and a directory, it is one instance. */
import { readFileSync } from 'node:fs';
import { connect, defineTopic, json, string } from '../../../src/client/index.ts';
import { defineStreams, tumbling } from '../../../src/streams/index.ts';

export const events = defineTopic('events', { key: string(), value: json<number>() });
export const users = defineTopic('users', { key: string(), value: json<number>() });
export const results = defineTopic('results', { key: string(), value: json() });

/** Each key of the results has its records in an order that no timing changes. */
export const application = defineStreams('app', (from) => {
  const stream = from.stream(events);
  const byKey = stream.groupByKey();
  const counts = byKey.count('counts').toStream();
  counts.selectKey((_, key) => `count ${key}`).to(results);
  const sums = byKey.window(tumbling(1_000, { grace: 200 })).reduce('sums', (a, b) => a + b, { emit: 'final' });
  sums
    .toStream()
    .map((sum, { key, start }) => ({ key: `window ${key}`, value: [start, sum] }))
    .to(results);
  const regrouped = stream.groupBy((value) => value % 7).count('regrouped');
  regrouped
    .toStream()
    .selectKey((_, group) => `regrouped ${group}`)
    .to(results);
  stream
    .join('joined', from.table(users), (value, user) => [value, user])
    .selectKey((_, key) => `joined ${key}`)
    .to(results);
});

if (import.meta.main) {
  const [bootstrap = '', directory] = process.argv.slice(2);
  const { FLOTILLA_CA: ca, FLOTILLA_USER: username = '', FLOTILLA_PASSWORD: password = '' } = process.env;
  const write = (event: string, fields?: object) => console.log(new Date().toISOString(), event, JSON.stringify(fields));
  const logger = { debug() {}, info: write, warn: write, error: write };
  const login = ca === undefined ? {} : { tls: { ca: readFileSync(ca, 'utf8') }, sasl: { username, password } };
  process.once('disconnect', () => process.exit());
  const client = await connect({ bootstrap, logger, connectTimeoutMs: 600_000, ...login });
  // A start may fall into an outage of the cluster.
  const start = (): ReturnType<typeof application.start> =>
    application.start(client, { directory }).catch((error) => (error.retriable ? start() : Promise.reject(error)));
  await (await start()).ended;
}
