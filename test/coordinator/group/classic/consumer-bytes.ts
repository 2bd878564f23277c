/** The bytes that Kafka's consumers send in JoinGroup and receive in SyncGroup, in version 1 as kafka-clients writes it. */

export function consumerSubscription(topics: readonly string[], owned: Readonly<Record<string, readonly number[]>> = {}): Uint8Array {
  return new Uint8Array(Buffer.concat([int16(1), int32(topics.length), ...topics.map(string), int32(-1), ...partitionsOf(owned)]));
}

export function consumerAssignment(topics: Readonly<Record<string, readonly number[]>>): Uint8Array {
  return new Uint8Array(Buffer.concat([int16(1), ...partitionsOf(topics), int32(-1)]));
}

function partitionsOf(topics: Readonly<Record<string, readonly number[]>>): Buffer[] {
  const each = Object.entries(topics).map(([topic, partitions]) => [string(topic), int32(partitions.length), ...partitions.map(int32)]);
  return [int32(each.length), ...each.flat()];
}

function int16(value: number): Buffer {
  const bytes = Buffer.alloc(2);
  bytes.writeInt16BE(value);
  return bytes;
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}

function string(text: string): Buffer {
  const bytes = Buffer.from(text);
  return Buffer.concat([int16(bytes.length), bytes]);
}
