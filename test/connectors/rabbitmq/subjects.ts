import { connect as dial, type Options } from 'amqplib';
import { onTestFinished } from 'vitest';
import { rabbitmqSink, rabbitmqSource } from '../../../connectors/rabbitmq/index.ts';
import { type Row, type SinkSubject, type SourceSubject, WRONG_PASSWORD } from '../faults.ts';
import { withServer } from '../with-server.ts';
import { LOGIN, MAX_MESSAGE, runRabbitmq } from './server.ts';

const loginAt = (through: number) => ({
  'rabbitmq.host': '127.0.0.1',
  'rabbitmq.port': through,
  'rabbitmq.username': LOGIN.username,
  'rabbitmq.password': LOGIN.password,
});

export const STREAM = { arguments: { 'x-queue-type': 'stream', 'x-max-age': '1D' } };

/** Runs RabbitMQ for the tests of a file. */
export function withRabbitmq() {
  const server = withServer(runRabbitmq);
  const port = () => server().port;
  const evaluate = (expression: string) => server().evaluate(expression);
  const alter = (user: string, action: string, value: string) =>
    evaluate(`rabbit_auth_backend_internal:${action}(<<"${user}">>, ${value}, <<"test">>)`);
  const disconnect = (user: string) => evaluate(`rabbit_networking:close_all_user_connections(<<"${user}">>, "closed by the test")`);
  let names = 0;
  const shared = {
    port,
    place: 'RabbitMQ at',
    wrongLogin: { config: () => ({ 'rabbitmq.password': WRONG_PASSWORD }), key: 'rabbitmq.password' },
  };

  async function declare(queue = `queue-${++names}`, options: Options.AssertQueue = {}) {
    const connection = await dial({ hostname: '127.0.0.1', port: port(), ...LOGIN, username: 'test' }, { noDelay: true });
    onTestFinished(() => connection.close());
    const channel = await connection.createConfirmChannel();
    await channel.assertQueue(queue, options);
    const drain = async () => {
      const messages = [];
      for (let next = await channel.get(queue, { noAck: true }); next; next = await channel.get(queue, { noAck: true }))
        messages.push(next);
      return messages;
    };
    return { channel, queue, drain };
  }

  const sinkConfig = (queue: string, through = port()) => ({
    'connector.class': 'rabbitmq-sink',
    topics: 'records',
    ...loginAt(through),
    'rabbitmq.exchange': '',
    'rabbitmq.routing.key': queue,
  });
  const sourceConfig = (queue: string, through = port()) => ({
    'connector.class': 'rabbitmq-source',
    ...loginAt(through),
    'rabbitmq.queue': queue,
    'kafka.topic': 'messages',
    'value.converter': 'ByteArrayConverter',
  });

  async function prepareSource(through = port(), options: Options.AssertQueue = {}) {
    const { channel, queue } = await declare(undefined, options);
    const add = (rows: readonly Row[]) => {
      for (const row of rows) channel.sendToQueue(queue, Buffer.from(JSON.stringify(row)));
      return channel.waitForConfirms();
    };
    const replace = async () => {
      await channel.deleteQueue(queue);
      await channel.assertQueue(queue, options);
    };
    return { config: sourceConfig(queue, through), topic: 'messages', add, replace, channel, queue };
  }

  async function prepareSink(through = port()) {
    const { channel, queue } = await declare();
    const rows: Row[] = [];
    await channel.consume(queue, (message) => message && rows.push(JSON.parse(String(message.content))), { noAck: true });
    return { config: sinkConfig(queue, through), written: async () => rows };
  }

  const loginOf = (user: string) => () => ({
    key: 'rabbitmq.password',
    config: { 'rabbitmq.username': user },
    change() {
      alter(user, 'change_password', '<<"next-password">>');
      disconnect(user);
      return 'next-password';
    },
  });

  type Place = Awaited<ReturnType<typeof prepareSource>>;

  const source: SourceSubject<Place> = {
    source: rabbitmqSource,
    ...shared,
    prepare: prepareSource,
    questions: {
      proof: { after: { 'tasks.max': 2, 'rabbitmq.prefetch.count': 3 } },
      refusal: {
        begin() {
          alter(LOGIN.username, 'set_user_limits', '#{<<"max-connections">> => 0}');
          disconnect(LOGIN.username);
          return () => alter(LOGIN.username, 'clear_user_limits', '<<"all">>');
        },
      },
      history: { replace: (place: Place) => place.replace() },
      neighbour: () => prepareSource(),
      values: {},
      login: loginOf('source'),
    },
  };

  const streamSource: typeof source = {
    ...source,
    prepare: (through) => prepareSource(through, STREAM),
    questions: {
      ...source.questions,
      history: { replace: (place: Place) => place.replace(), fails: /created again.*reset its offsets/ },
      neighbour: (first) => ({ ...first, topic: 'second', config: { ...first.config, 'kafka.topic': 'second' } }),
    },
  };

  const sink: SinkSubject = {
    sink: rabbitmqSink,
    ...shared,
    badRecords: [{ value: JSON.stringify({ id: -1, more: 'x'.repeat(MAX_MESSAGE) }) }],
    prepare: prepareSink,
    questions: {
      proof: { after: { 'rabbitmq.publish.max.batch.size': 3 }, sameKey: 'all' },
      refusal: {
        begin() {
          evaluate('vm_memory_monitor:set_vm_memory_high_watermark(0.0)');
          return () => evaluate('vm_memory_monitor:set_vm_memory_high_watermark(0.6)');
        },
      },
      history: true,
      neighbour: () => prepareSink(),
      values: {},
      login: loginOf('sink'),
    },
  };

  return { source, streamSource, sink, port, evaluate, declare, prepareSource, sinkConfig, sourceConfig };
}
