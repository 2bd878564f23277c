import { createClient } from '@redis/client';
import { onTestFinished } from 'vitest';
import { redisSink } from '../../../connectors/redis/index.ts';
import { type SinkSubject, WRONG_PASSWORD } from '../faults.ts';
import { withServer } from '../with-server.ts';
import { PASSWORD, startRedis } from './server.ts';

/** Runs Redis for the tests of a file. */
export function withRedis() {
  const port = withServer(startRedis);

  async function open(to = port(), options: { password?: string; database?: number } = { password: PASSWORD, database: 1 }) {
    const client = await createClient({ RESP: 2, ...options, socket: { host: '127.0.0.1', port: to, reconnectStrategy: false } }).connect();
    onTestFinished(() => client.destroy());
    return client;
  }

  async function prepare(through = port(), database = 1) {
    const redis = await open(port(), { password: PASSWORD, database });
    await redis.flushDb();
    const config = { 'connector.class': 'RedisSinkConnector', 'redis.hosts': `127.0.0.1:${through}`, 'redis.password': PASSWORD };
    const written = async () =>
      (await Promise.all((await redis.keys('*')).map((key) => redis.get(key)))).map((text) => JSON.parse(String(text)));
    return { redis, config: { ...config, topics: 'records' }, written };
  }

  const sink: SinkSubject<Awaited<ReturnType<typeof prepare>>> = {
    sink: redisSink,
    port,
    place: 'Redis at',
    prepare,
    wrongLogin: { config: () => ({ 'redis.password': WRONG_PASSWORD }), key: 'redis.password' },
    badRecords: [{ value: '{"id":-1}' }],
    questions: {
      proof: { after: { 'consumer.override.max.poll.records': 3 }, sameKey: 'last' },
      refusal: {
        async begin({ redis }) {
          await redis.configSet('maxmemory', '1');
          return () => redis.configSet('maxmemory', '0');
        },
      },
      history: true,
      async neighbour() {
        const second = await prepare(port(), 2);
        return { ...second, config: { ...second.config, 'redis.database': 2 } };
      },
      values: {},
      async login({ redis }) {
        await redis.aclSetUser('changing', ['on', `>${PASSWORD}`, '~*', '+@all']);
        const change = async () => {
          await redis.aclSetUser('changing', ['resetpass', '>next-password']);
          await redis.sendCommand(['CLIENT', 'KILL', 'USER', 'changing']);
          return 'next-password';
        };
        return { key: 'redis.password', config: { 'redis.username': 'changing' }, change };
      },
    },
  };

  return { sink, port, open, prepare };
}
