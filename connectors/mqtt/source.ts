/** Confluent's MqttSourceConnector. */
import {
  type ConfigOf,
  ConnectorError,
  connectionError,
  defineSource,
  type Header,
  Inbox,
  type Schema,
  type Settings,
  type SourceBatch,
  type SourceContext,
  type SourceRecord,
  TOPIC_SETTING,
} from 'flotilla/connect';
import type { IPublishPacket } from 'mqtt';
import { Connection, clientIdOf, openForCheck } from './connection.ts';
import { SHARED } from './settings.ts';

/** `+` stands for one whole level, and `#` for the last. */
const FILTER = /^(?:(?:[^/+#\0]*|\+)\/)*(?:[^/+#\0]*|[+#])$/;

const SETTINGS = {
  'mqtt.topics': {
    type: 'list',
    check: (filters) =>
      filters.length > 0 && filters.every((each) => FILTER.test(each))
        ? undefined
        : 'Name a topic filter. In it, + stands for one whole level, and # for the rest.',
    doc: 'The topic filters, such as `sensors/+/temperature`.',
  },
  'kafka.topic': { ...TOPIC_SETTING, default: 'mqtt', importance: 'high' },
  'mqtt.clean.session.enabled': {
    type: 'boolean',
    default: false,
    doc: 'With `true`, the broker drops the messages that arrive while the task is not connected.',
  },
  ...SHARED,
  'records.buffer.': { type: 'ignored', doc: 'The task stops reading while too much is unstored.' },
} as const satisfies Settings;

type Config = ConfigOf<typeof SETTINGS>;

const [STRING, BYTES, INT, BOOLEAN]: readonly Schema[] = (['string', 'bytes', 'int32', 'boolean'] as const).map((type) => ({ type }));
const BATCH_SIZE = 1_000;
const PUBACK = [0x40, 2];
/** The library acknowledges a message unless its handler reports an error. */
const NOT_YET = new Error('The message is acknowledged once it is stored.');

export const mqttSource = defineSource({
  name: 'mqtt-source',
  classes: ['io.confluent.connect.mqtt.MqttSourceConnector'],
  doc: "Writes the messages of an MQTT broker to a topic. A record's key is the message's MQTT topic.",
  config: SETTINGS,
  async validate(context) {
    const { 'mqtt.qos': qos, 'mqtt.clean.session.enabled': isClean } = context.config;
    (await openForCheck(context)).close();
    const warning = (key: keyof Config) => ({ key, message: 'Messages are lost whenever the connection ends.' });
    return { warnings: [...(qos === 0 ? [warning('mqtt.qos')] : []), ...(isClean ? [warning('mqtt.clean.session.enabled')] : [])] };
  },
  // Each task would get every message of a subscription that is not shared.
  tasks: ({ config }, maxTasks) => Array(config['mqtt.topics'].every((each) => each.startsWith('$share/')) ? maxTasks : 1).fill({}),
  async *read(context) {
    const { config, task } = context;
    const clientId = clientIdOf(context, task);
    let inbox = new Inbox<IPublishPacket>();
    const prepare = (opening: Connection) => {
      inbox = receive(opening);
    };
    const connection = await Connection.open(context, { clientId, isKept: !config['mqtt.clean.session.enabled'], prepare });
    try {
      const subscribing = subscribe(context, connection, clientId);
      // The broker's answer may be behind messages that fill the inbox.
      let subscribed: SourceBatch | undefined;
      subscribing.then(
        (batch) => {
          subscribed = batch;
          inbox.wake();
        },
        (error: unknown) => inbox.end(error),
      );
      for await (const packets of inbox.batches(BATCH_SIZE)) {
        const records = packets.map((packet) => recordOf(config['kafka.topic'], packet));
        const acknowledgements = Buffer.from(
          packets.flatMap(({ qos, messageId: id = 0 }) => (qos === 1 ? [...PUBACK, id >> 8, id & 255] : [])),
        );
        const batch = {
          ...subscribed,
          records,
          onStored: () => void (connection.socket.writable && connection.socket.write(acknowledgements)),
        };
        subscribed = undefined;
        yield batch;
      }
    } finally {
      connection.close();
    }
  },
});

/**
 * The library handles no packet, not even the answer to a ping, until the handler of the last message is done. So a handler is done at
 * once, unless the inbox is full. That stops the reading too.
 */
function receive({ client, lost, place }: Connection): Inbox<IPublishPacket> {
  let goOn: (() => void) | undefined;
  const resume = () => {
    const held = goOn;
    goOn = undefined;
    held?.();
  };
  const inbox = new Inbox<IPublishPacket>({ pause() {}, resume });
  client.handleMessage = (packet, done) => {
    inbox.add(packet, packet.payload.length);
    goOn = () => done(packet.qos === 1 ? NOT_YET : undefined);
    if (!inbox.isFull) resume();
  };
  lost.catch((error: unknown) => inbox.end(connectionError(place, error)));
  return inbox;
}

/**
 * The offset lists the filters of the broker's session. So those that are no longer configured can be removed, and the others are left
 * alone: each SUBSCRIBE makes the broker send the retained messages again.
 */
async function subscribe({ config, offset }: SourceContext<Config>, connection: Connection, clientId: string): Promise<SourceBatch> {
  const { client, accepted, place } = connection;
  const partition = { clientId };
  const filters = config['mqtt.topics'];
  // With QoS 2, the library would confirm a message before it is stored.
  const qos = config['mqtt.qos'] === 0 ? 0 : 1;
  const stored = accepted?.sessionPresent ? offset(partition) : undefined;
  const known = Array.isArray(stored?.['filters']) ? stored['filters'].map(String) : [];
  const removed = known.filter((filter) => !filters.includes(filter));
  if (removed.length > 0) await connection.answer(client.unsubscribeAsync(removed).catch(() => {}));
  for (const filter of filters.filter((each) => stored?.['qos'] !== qos || !known.includes(each))) {
    const refused = (error: Error & { readonly code?: unknown }) => {
      if (typeof error.code !== 'number') throw error;
      throw new ConnectorError(`${place} refuses the filter ${filter} (${error.message}). Check the user's rights.`);
    };
    await connection.answer(client.subscribeAsync(filter, { qos }).catch(refused));
  }
  return { records: [], partition, offset: { filters, qos } };
}

function recordOf(topic: string, { topic: key, payload, messageId = 0, qos, retain, dup, properties }: IPublishPacket): SourceRecord {
  const headers: Header[] = [
    { key: 'mqtt.message.id', schema: INT, value: messageId },
    { key: 'mqtt.qos', schema: INT, value: qos },
    { key: 'mqtt.retained', schema: BOOLEAN, value: retain },
    { key: 'mqtt.duplicate', schema: BOOLEAN, value: dup },
  ];
  for (const [name, values] of Object.entries(properties?.userProperties ?? {}))
    for (const value of [values].flat()) headers.push({ key: name, schema: STRING, value });
  return { topic, keySchema: STRING, key, valueSchema: BYTES, value: payload, headers };
}
