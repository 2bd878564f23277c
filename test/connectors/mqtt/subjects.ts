import { connectAsync, type IClientOptions } from 'mqtt';
import { onTestFinished } from 'vitest';
import { mqttSink, mqttSource } from '../../../connectors/mqtt/index.ts';
import { type Row, type SinkSubject, type SourceSubject, WRONG_PASSWORD } from '../faults.ts';
import { withServer } from '../with-server.ts';
import { DEVICE, LOGIN, MAX_PACKET, runMosquitto } from './server.ts';

export const loginAt = (through: number) => ({
  'mqtt.server.uri': `tcp://127.0.0.1:${through}`,
  'mqtt.username': LOGIN.username,
  'mqtt.password': LOGIN.password,
});
const wrongLogin = { config: () => ({ 'mqtt.password': WRONG_PASSWORD }), key: 'mqtt.password' };

/** Runs Mosquitto for the tests of a file. */
export function withMosquitto() {
  const server = withServer(runMosquitto);
  const port = () => server().port;
  let names = 0;

  async function open(options: IClientOptions = {}) {
    const client = await connectAsync(`mqtt://127.0.0.1:${port()}`, { ...LOGIN, username: DEVICE, reconnectPeriod: 0, ...options });
    onTestFinished(() => client.endAsync(true));
    return client;
  }

  async function listen(filter: string): Promise<{ topic: string; payload: Buffer }[]> {
    const messages: { topic: string; payload: Buffer }[] = [];
    const client = await open();
    await client.on('message', (topic, payload) => messages.push({ topic, payload })).subscribeAsync(filter, { qos: 1 });
    return messages;
  }

  /** The broker keeps no message for a client that has never subscribed, so the source's session is made first. */
  async function prepareSource(through = port()) {
    const name = `devices-${++names}`;
    const first = await open({ clientId: name, clean: false });
    await first.subscribeAsync(name, { qos: 1 });
    await first.endAsync();
    const device = await open();
    const add = async (rows: readonly Row[]) => {
      for (let at = 0; at < rows.length; at += 20)
        await Promise.all(rows.slice(at, at + 20).map((row) => device.publishAsync(name, JSON.stringify(row), { qos: 1 })));
    };
    const config = {
      'connector.class': 'mqtt-source',
      ...loginAt(through),
      'mqtt.topics': name,
      'mqtt.client.id': name,
      'value.converter': 'ByteArrayConverter',
    };
    return { config, topic: 'mqtt', add, device, name };
  }

  async function prepareSink(through = port(), topic = 'records') {
    const messages = await listen(topic);
    const routing = {
      transforms: 'r',
      'transforms.r.type': 'RegexRouter',
      'transforms.r.regex': 'records',
      'transforms.r.replacement': topic,
    };
    const config = { ...loginAt(through), 'mqtt.retained.enabled': false, ...routing };
    return { config, written: async () => messages.map(({ payload }) => JSON.parse(String(payload))) };
  }

  const login = () => ({
    key: 'mqtt.password',
    async change() {
      await server().changeUser({ password: 'next-password' });
      onTestFinished(() => server().changeUser());
      return 'next-password';
    },
  });

  const source: SourceSubject = {
    source: mqttSource,
    port,
    place: 'The MQTT broker at',
    wrongLogin,
    prepare: prepareSource,
    backlog: { rows: 8_000, bytes: 8_000, config: { 'mqtt.qos': 0 } },
    questions: {
      proof: { after: { 'mqtt.protocol.version': '3.1.1' } },
      refusal: {
        async begin() {
          await server().changeUser({ password: 'locked' });
          return () => server().changeUser();
        },
        fails: /Check mqtt.username/,
      },
      history:
        'The source has no position. A broker that loses the session keeps no rows to read, and mqtt.long.test.ts tests the warning.',
      neighbour: () => prepareSource(),
      values: {},
      login,
    },
  };

  const sink: SinkSubject = {
    sink: mqttSink,
    port,
    place: 'The MQTT broker at',
    wrongLogin,
    badRecords: [{ value: JSON.stringify({ id: -1, more: 'x'.repeat(MAX_PACKET) }) }],
    prepare: prepareSink,
    questions: {
      proof: { after: { 'mqtt.qos': 2 }, sameKey: 'all' },
      refusal: {
        async begin() {
          await server().changeUser({ closed: 'records' });
          return () => server().changeUser();
        },
        fails: /Not authorized.*Check the user's rights/,
      },
      history: true,
      neighbour: () => prepareSink(port(), 'second'),
      values: {},
      login,
    },
  };

  return { source, sink, server, port, open, listen, prepareSource };
}
