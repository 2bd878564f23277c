/** Confluent's RabbitMQSourceConnector. */
import type { ConsumeMessage } from 'amqplib';
import {
  Decimal,
  defineSource,
  type Header,
  Inbox,
  OutageError,
  type Schema,
  type Settings,
  type SourceRecord,
  TOPIC_SETTING,
  type Value,
} from 'flotilla/connect';
import { Connection, checkOn } from './connection.ts';
import { nameProblem, SHARED } from './settings.ts';

const PREFETCH = 1_000;

const SETTINGS = {
  'rabbitmq.queue': {
    type: 'list',
    check: (queues) => (queues.length === 0 ? 'Name a queue.' : queues.map(nameProblem).find(Boolean)),
    doc: 'The queues to consume. They must exist.',
  },
  'kafka.topic': TOPIC_SETTING,
  'rabbitmq.prefetch.count': {
    type: 'int',
    default: PREFETCH,
    min: 0,
    max: 65_535,
    doc: 'The most messages of a queue that a task holds before they are stored. 0 stands for the default.',
  },
  'rabbitmq.prefetch.global': { type: 'ignored', doc: 'The count is for each queue, because quorum queues allow no other.' },
  ...SHARED,
} as const satisfies Settings;

const STRING: Schema = { type: 'string', optional: true };
const BYTES: Schema = { type: 'bytes' };
/** The header of each of a message's properties, such as `rabbitmq.content.type`. */
const PROPERTIES = ['contentType', 'contentEncoding', 'deliveryMode', 'priority', 'correlationId', 'replyTo', 'expiration']
  .concat('messageId', 'timestamp', 'type', 'userId', 'appId')
  .map((name) => [name, `rabbitmq.${name.replace(/[A-Z]/, (letter) => `.${letter.toLowerCase()}`)}`] as const);
const MAX_DEPTH = 32;

export const rabbitmqSource = defineSource({
  name: 'rabbitmq-source',
  classes: ['io.confluent.connect.rabbitmq.RabbitMQSourceConnector'],
  doc: "Writes the messages of RabbitMQ's queues to a topic, and acknowledges each once it is stored.",
  config: SETTINGS,
  validate: (context) =>
    checkOn(context, 'rabbitmq.queue', async (channel) => {
      for (const queue of context.config['rabbitmq.queue']) await channel.checkQueue(queue);
    }),
  tasks: (_, maxTasks) => Array(maxTasks).fill({}),
  async *read(context) {
    const { 'rabbitmq.queue': queues, 'rabbitmq.prefetch.count': prefetch, 'kafka.topic': topic } = context.config;
    const connection = await Connection.open(context, 'rabbitmq.queue');
    try {
      const inbox = new Inbox<ConsumeMessage>();
      connection.onLost((error) => inbox.end(error));
      await connection.ask((channel) => channel.prefetch(prefetch || PREFETCH));
      for (const queue of queues) {
        const cancelled = () => new OutageError(`${connection.place} has cancelled the consumer of ${queue}.`);
        const receive = (message: ConsumeMessage | null) => (message ? inbox.add(message, message.content.length) : inbox.end(cancelled()));
        await connection.ask((channel) => channel.consume(queue, receive));
      }
      for await (const messages of inbox.batches(PREFETCH >> 2)) {
        // A channel numbers its deliveries in order, so the last one can stand for all. Only its number is kept.
        const last = { fields: messages.at(-1)?.fields } as ConsumeMessage;
        const onStored = () => last.fields && connection.channel?.ack(last, true);
        yield { records: messages.map((message) => recordOf(topic, message)), onStored };
      }
    } finally {
      connection.close();
    }
  },
});

function recordOf(topic: string, { content, fields, properties }: ConsumeMessage): SourceRecord {
  const headers: Header[] = [
    { key: 'rabbitmq.exchange', value: fields.exchange },
    { key: 'rabbitmq.routing.key', value: fields.routingKey },
    { key: 'rabbitmq.redeliver', value: fields.redelivered },
  ];
  for (const [name, key] of PROPERTIES) {
    const value = properties[name as keyof typeof properties];
    if (value !== undefined) headers.push({ key, value });
  }
  for (const [key, value] of Object.entries(properties.headers ?? {})) headers.push({ key, value: fieldValue(value, 0) });
  return { topic, keySchema: STRING, key: properties.correlationId ?? null, valueSchema: BYTES, value: content, headers };
}

/** The library marks the types that JavaScript lacks with a member `!`. */
function fieldValue(field: unknown, depth: number): Value {
  if (typeof field !== 'object' || field === null || field instanceof Uint8Array) return field as Value;
  if (depth > MAX_DEPTH) return null;
  if (Array.isArray(field)) return field.map((item) => fieldValue(item, depth + 1));
  const { '!': type, value } = field as { readonly '!'?: string; readonly value: never };
  if (type === 'timestamp') return value;
  if (type === 'decimal') return new Decimal(BigInt(value['digits']), value['places']);
  return new Map(Object.entries(type === 'table' ? value : field).map(([name, item]) => [name, fieldValue(item, depth + 1)]));
}
