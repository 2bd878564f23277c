/**
 * Which message of a .proto file a record holds, as Confluent's serializers write it between the schema's id and the message.
 *
 * The indexes are the message's position in its file, then in each enclosing message. They are written as zigzag varints after their
 * count. `[0]`, the first message, is written as the single byte 0.
 */
import type { DescMessage } from '@bufbuild/protobuf';
import type { DescriptorProto } from '@bufbuild/protobuf/wkt';
import { MAX_DEPTH } from '../types.ts';

export interface MessageIndexes {
  readonly indexes: readonly number[];
  /** The length of the indexes in bytes. The message follows them. */
  readonly length: number;
}

const MAX_VARINT_BYTES = 5;

/**
 * Returns positions in the descriptor. The entry type of a map field counts too, as in Confluent's Java and Python clients. A normalized
 * schema has those types last, so they do not count for it.
 */
export function indexesOf(message: DescMessage, isNormalized = false): number[] {
  const { parent, file } = message;
  if (parent === undefined) return [file.messages.indexOf(message)];
  const index = isNormalized ? parent.nestedMessages.indexOf(message) : parent.proto.nestedType.indexOf(message.proto);
  return [...indexesOf(parent, isNormalized), index];
}

/** Confluent's JavaScript client does not count map entries, so an index that points at one is interpreted that client's way. */
export function nestedAt({ nestedType }: DescriptorProto, index: number): DescriptorProto | undefined {
  const nested = nestedType[index];
  return nested?.options?.mapEntry ? nestedType.filter(({ options }) => !options?.mapEntry)[index] : nested;
}

export function writeIndexes(indexes: readonly number[]): Uint8Array {
  if (indexes.length === 1 && indexes[0] === 0) return Uint8Array.of(0);
  const bytes: number[] = [];
  for (const value of [indexes.length, ...indexes]) {
    let rest = value * 2;
    for (; rest > 0x7f; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
    bytes.push(rest);
  }
  return Uint8Array.from(bytes);
}

/** Returns undefined if the indexes are truncated, negative, or more than `MAX_DEPTH` in number. */
export function readIndexes(body: Uint8Array): MessageIndexes | undefined {
  let length = 0;
  const next = (): number | undefined => {
    for (let taken = 0, value = 0; taken < MAX_VARINT_BYTES; taken++) {
      const byte = body[length++];
      if (byte === undefined) break;
      value += (byte & 0x7f) * 2 ** (7 * taken);
      if (byte < 0x80) return value % 2 === 0 ? value / 2 : undefined;
    }
    return undefined;
  };
  const count = next();
  if (count === undefined || count > MAX_DEPTH) return undefined;
  const indexes = count === 0 ? [0] : [];
  while (indexes.length < count) {
    const index = next();
    if (index === undefined) return undefined;
    indexes.push(index);
  }
  return { indexes, length };
}
