/**
 * Identifiers. The wire and disk formats rely on these rules:
 *
 * - A Raft group is (topicId, partition, groupGeneration).
 * - Voters are replica ids. The metadata quorum assigns them and never reuses one. Each is bound to (brokerId, directoryId).
 * - A directory id is generated when a data directory is formatted, so a wiped disk cannot vote under its old identity (hazard B14).
 */
import { FlotillaError } from './errors.ts';

declare const brand: unique symbol;
/** A string or number with a compile-time tag, so that ids of different kinds cannot be mixed up. */
type Branded<T, Name extends string> = T & { readonly [brand]: Name };

/** A topic's UUID, 32 lower-case hex digits. A re-created topic gets a new one. */
export type TopicId = Branded<string, 'TopicId'>;
/** A cluster's UUID, 32 lower-case hex digits. */
export type ClusterId = Branded<string, 'ClusterId'>;
/** A data directory's UUID, 32 lower-case hex digits, generated when the directory is formatted. */
export type DirectoryId = Branded<string, 'DirectoryId'>;
/** A broker's id, chosen by the operator: 1 to 2^31 - 1. */
export type BrokerId = Branded<number, 'BrokerId'>;
/** A voter or learner of a Raft group: 1 to 2^53 - 1, never reused within a cluster. */
export type ReplicaId = Branded<number, 'ReplicaId'>;
/** The key of a Raft group in memory: the 24 bytes of its identity as a latin1 string. See {@link encodeGroupKey}. */
export type GroupKey = Branded<string, 'GroupKey'>;

/** Identifies one Raft group: a partition, and the generation of its group. */
export interface GroupIdentity {
  readonly topicId: TopicId;
  /** The partition's number, from 0 to 2^31 - 1. */
  readonly partition: number;
  /** Counts how often the partition's Raft group was replaced by an unsafe recovery. It starts at 0. */
  readonly groupGeneration: number;
}

export const GROUP_KEY_BYTES = 24;

const uuidPattern = /^[0-9a-f]{32}$/;

export function isUuid(text: string): boolean {
  return uuidPattern.test(text);
}

/** A random (version 4) UUID as 32 hex digits, from an injected source of 32-bit numbers. */
export function randomUuid(uint32: () => number): string {
  let text = '';
  for (let word = 0; word < 4; word++) text += (uint32() >>> 0).toString(16).padStart(8, '0');
  const variant = ((Number.parseInt(text.charAt(16), 16) & 0x3) | 0x8).toString(16);
  return `${text.slice(0, 12)}4${text.slice(13, 16)}${variant}${text.slice(17)}`;
}

/** The topic id of the metadata quorum's own log: group 0. */
export const METADATA_TOPIC_ID = '00000000000000000000000000000001' as TopicId;

/**
 * Returns the 24 bytes used on the wire and on disk as a latin1 string: topic id (16), partition (u32 big-endian), group generation (u32
 * big-endian).
 */
export function encodeGroupKey(identity: GroupIdentity): GroupKey {
  let key = '';
  for (let i = 0; i < 32; i += 2) key += String.fromCharCode(Number.parseInt(identity.topicId.slice(i, i + 2), 16));
  return (key + uint32Chars(identity.partition) + uint32Chars(identity.groupGeneration)) as GroupKey;
}

export function decodeGroupKey(key: GroupKey): GroupIdentity {
  let topicId = '';
  for (let i = 0; i < 16; i++) topicId += key.charCodeAt(i).toString(16).padStart(2, '0');
  return { topicId: topicId as TopicId, partition: charsUint32(key, 16), groupGeneration: charsUint32(key, 20) };
}

export function writeGroupKey(bytes: Uint8Array, at: number, group: GroupKey): void {
  for (let i = 0; i < GROUP_KEY_BYTES; i++) bytes[at + i] = group.charCodeAt(i);
}

/** A reused array for a key's character codes. Spreading a typed array instead would run an iterator for every message. */
const keyCodes = Array.from({ length: GROUP_KEY_BYTES }, () => 0);

export function readGroupKey(bytes: Uint8Array, at: number): GroupKey {
  for (let i = 0; i < GROUP_KEY_BYTES; i++) keyCodes[i] = bytes[at + i] as number;
  return String.fromCharCode.apply(null, keyCodes) as GroupKey;
}

/** Returns the part of the key that is the same for all generations of a partition. */
export function partitionKeyOf(group: GroupKey): string {
  return group.slice(0, GROUP_KEY_BYTES - 4);
}

export function generationOf(group: GroupKey): number {
  return charsUint32(group, GROUP_KEY_BYTES - 4);
}

/** Formats the key for display as `topicId-partition`, followed by `.generation` if that is not 0. */
export function formatGroupKey(key: GroupKey): string {
  const { topicId, partition, groupGeneration } = decodeGroupKey(key);
  return `${topicId}-${partition}${groupGeneration === 0 ? '' : `.${groupGeneration}`}`;
}

export const METADATA_GROUP: GroupKey = encodeGroupKey({ topicId: METADATA_TOPIC_ID, partition: 0, groupGeneration: 0 });

function uint32Chars(value: number): string {
  return String.fromCharCode((value >>> 24) & 0xff, (value >>> 16) & 0xff, (value >>> 8) & 0xff, value & 0xff);
}

function charsUint32(text: string, at: number): number {
  return ((text.charCodeAt(at) << 24) | (text.charCodeAt(at + 1) << 16) | (text.charCodeAt(at + 2) << 8) | text.charCodeAt(at + 3)) >>> 0;
}

const TOPIC_ID_BYTES = 16;

/** Decodes a topic id from its wire format. Throws INVALID_REQUEST. */
export function topicIdFromBytes(bytes: Uint8Array): TopicId {
  if (bytes.length !== TOPIC_ID_BYTES)
    throw new FlotillaError('INVALID_REQUEST', `A topic id must have 16 bytes, but this one has ${bytes.length}.`);
  return bytes.toHex() as TopicId;
}

export function topicIdToBytes(topicId: TopicId): Uint8Array {
  const bytes = new Uint8Array(TOPIC_ID_BYTES);
  bytes.setFromHex(topicId);
  return bytes;
}
