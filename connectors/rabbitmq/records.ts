/** Turns a message into a record. */
import { createHash } from 'node:crypto';
import type { ConsumeMessage } from 'amqplib';
import { ConnectorError, Decimal, type Header, type Schema, type SourceRecord, type Value } from 'flotilla/connect';
import type { SourceConfig } from './settings.ts';

const STRING: Schema = { type: 'string', optional: true };
const BYTES: Schema = { type: 'bytes' };
/**
 * Pairs each AMQP message property with the name of the record header that carries it, such as `contentType` with `rabbitmq.content.type`.
 */
const PROPERTIES = ['contentType', 'contentEncoding', 'deliveryMode', 'priority', 'correlationId', 'replyTo', 'expiration']
  .concat('messageId', 'timestamp', 'type', 'userId', 'appId')
  .map((name) => [name, `rabbitmq.${name.replace(/[A-Z]/, (letter) => `.${letter.toLowerCase()}`)}`] as const);
const MAX_DEPTH = 32;

/** Hashes a message, to recognize it when it is delivered again. Offsets store the result, so it must never change. */
export function digestOf({ content, properties: { messageId, correlationId, timestamp } }: ConsumeMessage): string {
  const identity = JSON.stringify([messageId, correlationId, timestamp]);
  return createHash('sha256').update(identity).update(content).digest('hex').slice(0, 32);
}

/** Converts a message to a record. @throws ConnectorError if a header has an integer beyond 2^53, which amqplib may have rounded */
export function recordOf(config: SourceConfig, { content, fields, properties }: ConsumeMessage): SourceRecord {
  const headers: Header[] = [
    { key: 'rabbitmq.exchange', value: fields.exchange },
    { key: 'rabbitmq.routing.key', value: fields.routingKey },
    { key: 'rabbitmq.redeliver', value: fields.redelivered },
  ];
  for (const [name, key] of PROPERTIES) {
    const value = properties[name as keyof typeof properties];
    if (value !== undefined) headers.push({ key, value });
  }
  for (const [key, field] of Object.entries(properties.headers ?? {})) {
    const value = fieldValue(field, 0);
    if (mayBeRounded(value) && !config['rabbitmq.round.headers'])
      throw new ConnectorError(
        `The header ${key} of a message has an integer beyond 2^53, which cannot be read exactly. Publish it as a string. ` +
          'To go on with rounded numbers, set rabbitmq.round.headers=true.',
      );
    headers.push({ key, value });
  }
  return {
    topic: config['kafka.topic'],
    keySchema: STRING,
    key: properties.correlationId ?? null,
    valueSchema: BYTES,
    value: content,
    headers,
  };
}

/** The library reads a 64-bit integer as a number, and does not say whether a number was one. */
function mayBeRounded(value: Value): boolean {
  if (Array.isArray(value) || value instanceof Map) return [...value.values()].some(mayBeRounded);
  return typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER && Math.abs(value) <= 2 ** 64;
}

/** Converts a header's value. The library marks AMQP types that JavaScript lacks with a member `!`. */
function fieldValue(field: unknown, depth: number): Value {
  if (typeof field !== 'object' || field === null || field instanceof Uint8Array) return field as Value;
  if (depth > MAX_DEPTH) return null;
  if (Array.isArray(field)) return field.map((item) => fieldValue(item, depth + 1));
  const { '!': type, value } = field as { readonly '!'?: string; readonly value: never };
  if (type === 'timestamp') return value;
  if (type === 'decimal') return new Decimal(BigInt(value['digits']), value['places']);
  return new Map(Object.entries(type === 'table' ? value : field).map(([name, item]) => [name, fieldValue(item, depth + 1)]));
}
