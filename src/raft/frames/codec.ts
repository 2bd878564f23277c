/**
 * The frame format of the raft lane. A frame holds the Raft messages of many groups for one broker. The host sends one per turn of its
 * loop.
 *
 * Layout (big-endian):
 *
 *   0  u8   magic 0xF7
 *   1  u8   version, 3
 *   2  u8   flags: 1 more frames of this turn follow
 *   3  u8   reserved, 0
 *   4  u32  number of messages
 *   8  u64  frame, u64 turn, u64 answeredTurn, u64 gapTurn ({@link FrameNumbers})
 *  40  messages, back to back, with nothing after the last
 *
 * Version 2 has no flags and no numbers, and its messages begin at byte 8. A peer gets it while it counts as down.
 *
 * A message is a 48-byte envelope followed by a body:
 *
 *   0  24   Raft group (topic id, partition, group generation)
 *  24  u8   type, {@link MessageType}
 *  25  u8   flags: 1 pre, 2 granted, 4 rejected, 8 transfer, 16 quiesce, 32 check, 64 verdict, 128 awake. In a heartbeat, 1 is over
 *           and 2 is steady. In an appendResponse, 1 is unread.
 *  26  u16  reserved, 0
 *  28  u32  term
 *  32  u64  from (replica id)
 *  40  u64  to (replica id)
 *
 *   append             u64 prevIndex, u64 commit, u32 prevTerm, u32 number of entries, then the entries. Each is byte for byte
 *                      as in the write-ahead log (src/entry/entry.ts): a 48-byte header and the payload.
 *   appendResponse     u64 matchIndex, u64 rejectedIndex, u64 hintIndex, u32 hintTerm, u32 probation
 *   vote               u64 lastIndex, u32 lastTerm, u32 reserved
 *   voteResponse       u64 lastIndex, u32 lastTerm, u32 reserved
 *   heartbeat          u64 commit, u64 readContext
 *   heartbeatResponse  u64 readContext
 *                      both, with flag check: u64 index, u32 chainHigh, u32 chainLow
 *                      heartbeat, with flag over: u32 over, u32 reserved
 *   timeoutNow         nothing
 *   pull               u64 prevIndex, u32 prevTerm, u32 reserved
 *   pullResponse       u64 prevIndex, u64 lastIndex, u32 prevTerm, u32 lastTerm, u32 number of entries, u32 reserved, then the entries
 *
 * Encoding copies small payloads. A large payload is not copied but becomes a separate part, and must not change until the frame is sent.
 * Decoding copies nothing. The headers and payloads of decoded entries are views into the frame, so the frame must never change once it has
 * been handed over (hazard B42).
 *
 * The transport delivers complete frames. The decoder checks every field, in case of a fault or a peer with another version. Damage
 * that leaves a frame well-formed is found by checksums.ts.
 */
import { assert, unreachable } from '../../base/assert.ts';
import { fromWords, readUint32, writeInt32, writeInt64 } from '../../base/big-endian.ts';
import { FlotillaError } from '../../base/errors.ts';
import { GROUP_KEY_BYTES, type GroupKey, type ReplicaId, readGroupKey, writeGroupKey } from '../../base/ids.ts';
import { appended, NONE } from '../../base/lists.ts';
import { transientBytes } from '../../base/slab.ts';
import { decodeEntry, entrySize } from '../../entry/codec.ts';
import { ENTRY_HEADER_BYTES, type Entry } from '../../entry/entry.ts';
import type { AppendRequest, AppendResponse, HeartbeatRequest, LogCheck, Message, PullResponse } from '../core/types.ts';

/**
 * The messages that are sent to one peer together are split over several frames if they exceed this size. A single message is never split.
 */
export const MAX_FRAME_BYTES = 1024 * 1024;
export const FRAME_HEADER_BYTES = 8;
export const ENVELOPE_BYTES = 48;
/**
 * A payload of this size or more is not copied into the frame's buffer, but sent as a separate chunk. Sending one more chunk costs about as
 * much as copying this many bytes.
 */
export const PART_BYTES = 2048;

const FRAME_MAGIC = 0xf7;
const FRAME_VERSION = 3;
const UNNUMBERED_VERSION = 2;
const NUMBERS_BYTES = 32;
const FLAG_MORE = 1;
const MAX_TERM = 2 ** 31 - 1;

export const MessageType = {
  append: 0,
  appendResponse: 1,
  vote: 2,
  voteResponse: 3,
  heartbeat: 4,
  heartbeatResponse: 5,
  timeoutNow: 6,
  pull: 7,
  pullResponse: 8,
} as const satisfies Record<Message['type'], number>;

const bodyBytes = [24, 32, 16, 16, 16, 8, 0, 16, 32] as const;

const Flag = {
  pre: 1,
  over: 1,
  unread: 1,
  granted: 2,
  steady: 2,
  rejected: 4,
  transfer: 8,
  quiesce: 16,
  check: 32,
  verdict: 64,
  awake: 128,
} as const;
const CHECK_BYTES = 16;
const OVER_BYTES = 8;

/** A message and the group that it belongs to. */
export interface GroupMessage {
  readonly group: GroupKey;
  readonly message: Message;
}

/** The sequence numbers in a frame's header, by which two brokers tell a late answer from a lost one (lanes.ts). */
export interface FrameNumbers {
  /** Counts the sender's numbered frames to this peer from 1. */
  readonly frame: number;
  readonly turn: number;
  /** True for the last frame of its turn, which is the batch of messages that the sender's loop sends to this peer at one time. */
  readonly isLast: boolean;
  /**
   * Acknowledges the receiver's own turns (numbered batches of messages). `answeredTurn` is the last one that the sender has answered, and
   * `gapTurn` the last at which it noticed a missing frame. See LaneState.
   */
  readonly answeredTurn: number;
  readonly gapTurn: number;
}

export function encodedBytes(message: Message): number {
  let bytes = ENVELOPE_BYTES + (bodyBytes[MessageType[message.type]] ?? 0);
  for (const entry of entriesOf(message)) bytes += entrySize(entry);
  if ((message.type === 'heartbeat' || message.type === 'heartbeatResponse') && message.check !== undefined) bytes += CHECK_BYTES;
  if (message.type === 'heartbeat' && message.over > 0) bytes += OVER_BYTES;
  return bytes;
}

export function entriesOf(message: Message): readonly Entry[] {
  return message.type === 'append' || message.type === 'pullResponse' ? message.entries : NONE;
}

/** The parts of a frame, which are sent back to back. */
export type EncodedFrame = readonly Uint8Array[];

/**
 * Encodes the messages in order. Each frame has at most `maxBytes`, unless a single message is longer. If `numbersOf` is given, it supplies
 * each frame's sequence numbers, and one frame is returned even if there are no messages.
 */
export function encodeFrames(
  messages: readonly GroupMessage[],
  maxBytes: number = MAX_FRAME_BYTES,
  numbersOf?: (isLast: boolean) => FrameNumbers,
): EncodedFrame[] {
  const frames: EncodedFrame[] = [];
  const headerBytes = FRAME_HEADER_BYTES + (numbersOf === undefined ? 0 : NUMBERS_BYTES);
  let from = 0;
  let bytes = headerBytes;
  messages.forEach(({ message }, at) => {
    const size = encodedBytes(message);
    if (at > from && bytes + size > maxBytes) {
      frames.push(encodeFrame(messages, from, at, bytes, numbersOf?.(false)));
      from = at;
      bytes = headerBytes;
    }
    bytes += size;
  });
  if (messages.length === 0 && numbersOf === undefined) return frames;
  return appended(frames, encodeFrame(messages, from, messages.length, bytes, numbersOf?.(true)));
}

function encodeFrame(messages: readonly GroupMessage[], from: number, to: number, bytes: number, numbers?: FrameNumbers): EncodedFrame {
  const writer = new FrameWriter(bytes - partBytes(messages, from, to));
  writer.u8(FRAME_MAGIC);
  writer.u8(numbers === undefined ? UNNUMBERED_VERSION : FRAME_VERSION);
  writer.u8(numbers?.isLast === false ? FLAG_MORE : 0);
  writer.u8(0);
  writer.u32(to - from);
  if (numbers !== undefined) for (const number of [numbers.frame, numbers.turn, numbers.answeredTurn, numbers.gapTurn]) writer.u64(number);
  for (let at = from; at < to; at++) {
    const item = messages[at];
    if (item !== undefined) writer.message(item.group, item.message);
  }
  return writer.parts();
}

/** Returns the total size of the payloads that are not copied. */
function partBytes(messages: readonly GroupMessage[], from: number, to: number): number {
  let bytes = 0;
  for (let at = from; at < to; at++) {
    const message = messages[at]?.message;
    if (message === undefined) continue;
    for (const { payload } of entriesOf(message)) if (payload.length >= PART_BYTES) bytes += payload.length;
  }
  return bytes;
}

/**
 * Decodes the messages of a frame. The entries are views into the frame.
 * @throws FlotillaError CORRUPT_MESSAGE, or UNSUPPORTED_VERSION for an entry from a newer release. The whole frame is then discarded.
 */
export function decodeFrame(frame: Uint8Array): GroupMessage[] {
  return decodeNumberedFrame(frame).messages;
}

/**
 * Decodes a frame as {@link decodeFrame} does, and also returns its sequence numbers. They are undefined for a frame of version 2.
 */
export function decodeNumberedFrame(frame: Uint8Array): { readonly messages: GroupMessage[]; readonly numbers: FrameNumbers | undefined } {
  const reader = new FrameReader(frame);
  if (reader.u8() !== FRAME_MAGIC) throw corrupt('it is not a raft frame');
  const version = reader.u8();
  if (version !== UNNUMBERED_VERSION && version !== FRAME_VERSION)
    throw corrupt(`its version is ${version}, but this broker supports ${UNNUMBERED_VERSION} and ${FRAME_VERSION}`);
  const flags = reader.u8();
  if (flags > (version === FRAME_VERSION ? FLAG_MORE : 0)) throw corrupt('reserved bytes in it are set');
  reader.zero(1);
  const count = reader.u32();
  const numbers =
    version === FRAME_VERSION
      ? { frame: reader.u64(), turn: reader.u64(), isLast: flags === 0, answeredTurn: reader.u64(), gapTurn: reader.u64() }
      : undefined;
  const messages = reader.messages(count);
  reader.end();
  return { messages, numbers };
}

/** Writes a frame's fields into a buffer that has room for all but the large payloads, which become separate parts. */
export class FrameWriter {
  readonly bytes: Uint8Array;
  #at = 0;
  readonly #parts: Uint8Array[] = [];
  /** The bytes before this offset are already in `#parts`. */
  #parted = 0;

  constructor(size: number) {
    this.bytes = transientBytes(size);
  }

  u8(value: number): void {
    this.bytes[this.#at++] = value;
  }

  u16(value: number): void {
    this.u8(value >>> 8);
    this.u8(value);
  }

  u32(value: number): void {
    writeInt32(this.bytes, this.#at, value);
    this.#at += 4;
  }

  u64(value: number): void {
    writeInt64(this.bytes, this.#at, value);
    this.#at += 8;
  }

  message(group: GroupKey, message: Message): void {
    writeGroupKey(this.bytes, this.#at, group);
    this.#at += GROUP_KEY_BYTES;
    this.u8(MessageType[message.type]);
    this.u8(flagsOf(message));
    this.u16(0);
    this.u32(message.term);
    this.u64(message.from);
    this.u64(message.to);
    this.#body(message);
  }

  /** Returns everything that was written, in order. */
  parts(): readonly Uint8Array[] {
    assert(this.#at <= this.bytes.length, 'a frame fits its buffer', this.#at);
    if (this.#parts.length === 0 && this.#at === this.bytes.length) return [this.bytes];
    this.#closePart();
    return this.#parts;
  }

  #payload(payload: Uint8Array): void {
    if (payload.length < PART_BYTES) {
      this.bytes.set(payload, this.#at);
      this.#at += payload.length;
      return;
    }
    this.#closePart();
    this.#parts.push(payload);
  }

  #closePart(): void {
    if (this.#at > this.#parted) this.#parts.push(this.bytes.subarray(this.#parted, this.#at));
    this.#parted = this.#at;
  }

  #body(message: Message): void {
    switch (message.type) {
      case 'append':
        this.#append(message);
        break;
      case 'appendResponse':
        this.u64(message.matchIndex);
        this.u64(message.rejectedIndex);
        this.u64(message.hintIndex);
        this.u32(message.hintTerm);
        this.u32(message.probation);
        break;
      case 'vote':
        this.u64(message.lastIndex);
        this.u32(message.lastTerm);
        this.u32(0);
        break;
      case 'heartbeat':
        this.u64(message.commit);
        this.u64(message.readContext);
        this.#check(message.check);
        if (message.over > 0) {
          this.u32(message.over);
          this.u32(0);
        }
        break;
      case 'heartbeatResponse':
        this.u64(message.readContext);
        this.#check(message.check);
        break;
      case 'voteResponse':
        this.u64(message.lastIndex);
        this.u32(message.lastTerm);
        this.u32(0);
        break;
      case 'pull':
        this.u64(message.prevIndex);
        this.u32(message.prevTerm);
        this.u32(0);
        break;
      case 'pullResponse':
        this.#pullResponse(message);
        break;
      case 'timeoutNow':
        break;
      default:
        unreachable(message);
    }
  }

  #check(check: LogCheck | undefined): void {
    if (check === undefined) return;
    this.u64(check.index);
    this.u32(check.chainHigh);
    this.u32(check.chainLow);
  }

  #append(message: AppendRequest): void {
    this.u64(message.prevIndex);
    this.u64(message.commit);
    this.u32(message.prevTerm);
    this.u32(message.entries.length);
    this.#entries(message.entries);
  }

  #pullResponse(message: PullResponse): void {
    this.u64(message.prevIndex);
    this.u64(message.lastIndex);
    this.u32(message.prevTerm);
    this.u32(message.lastTerm);
    this.u32(message.entries.length);
    this.u32(0);
    this.#entries(message.entries);
  }

  #entries(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.bytes.set(entry.header, this.#at);
      this.#at += ENTRY_HEADER_BYTES;
      this.#payload(entry.payload);
    }
  }
}

function flagsOf(message: Message): number {
  switch (message.type) {
    case 'vote':
      return (message.pre ? Flag.pre : 0) | (message.transfer ? Flag.transfer : 0);
    case 'voteResponse':
      return (message.pre ? Flag.pre : 0) | (message.granted ? Flag.granted : 0);
    case 'appendResponse':
      return (message.rejected ? Flag.rejected : 0) | (message.unread ? Flag.unread : 0);
    case 'heartbeat':
      return (
        (message.quiesce ? Flag.quiesce : 0) |
        (message.steady ? Flag.steady : 0) |
        (message.verdict ? Flag.verdict : 0) |
        (message.check === undefined ? 0 : Flag.check) |
        (message.over === 0 ? 0 : Flag.over)
      );
    case 'heartbeatResponse':
      return (message.awake ? Flag.awake : 0) | (message.check === undefined ? 0 : Flag.check);
    default:
      return 0;
  }
}

/** Reads the fields that {@link FrameWriter} writes. Every read is checked against the end of the frame. */
export class FrameReader {
  readonly #frame: Uint8Array;
  #at = 0;

  constructor(frame: Uint8Array) {
    this.#frame = frame;
  }

  get remaining(): number {
    return this.#frame.length - this.#at;
  }

  u8(): number {
    return this.#frame[this.#take(1)] as number;
  }

  u32(): number {
    return readUint32(this.#frame, this.#take(4));
  }

  u64(): number {
    const at = this.#take(8);
    const high = readUint32(this.#frame, at);
    if (high >= 2 ** 21) throw corrupt('a number in it is above 2^53 - 1');
    return fromWords(high, readUint32(this.#frame, at + 4));
  }

  term(): number {
    const term = this.u32();
    if (term > MAX_TERM) throw corrupt('a term in it is above 2^31 - 1');
    return term;
  }

  /** Checks that reserved bytes are zero, so that a later version can give them a meaning. */
  zero(count: number): void {
    for (let i = 0; i < count; i++) if (this.u8() !== 0) throw corrupt('reserved bytes in it are set');
  }

  end(): void {
    if (this.remaining !== 0) throw corrupt(`${this.remaining} bytes follow its last message`);
  }

  messages(count: number): GroupMessage[] {
    if (count * ENVELOPE_BYTES > this.remaining) throw corrupt(`it claims ${count} messages in ${this.remaining} bytes`);
    let messages: GroupMessage[] = [];
    for (let i = 0; i < count; i++) {
      const group = readGroupKey(this.#frame, this.#take(GROUP_KEY_BYTES));
      messages = appended(messages, { group, message: this.#message() });
    }
    return messages;
  }

  #message(): Message {
    const type = this.u8();
    const flags = this.u8();
    this.zero(2);
    const term = this.term();
    const from = this.u64() as ReplicaId;
    const to = this.u64() as ReplicaId;
    if (from === 0 || to === 0) throw corrupt('a message in it has no sender or receiver');
    const pre = (flags & Flag.pre) !== 0;
    switch (type) {
      case MessageType.append:
        return this.#append(from, to, term);
      case MessageType.appendResponse:
        return this.#appendResponse(from, to, term, flags);
      case MessageType.vote: {
        return { type: 'vote', from, to, term, pre, ...this.#logEnd(), transfer: (flags & Flag.transfer) !== 0 };
      }
      case MessageType.voteResponse: {
        const end = this.#logEnd();
        return { type: 'voteResponse', from, to, term, pre, granted: (flags & Flag.granted) !== 0, ...end };
      }
      case MessageType.heartbeat:
        return this.#heartbeat(from, to, term, flags);
      case MessageType.heartbeatResponse:
        return {
          type: 'heartbeatResponse',
          from,
          to,
          term,
          readContext: this.u64(),
          awake: (flags & Flag.awake) !== 0,
          check: this.#check(flags),
        };
      case MessageType.timeoutNow:
        return { type: 'timeoutNow', from, to, term };
      case MessageType.pull: {
        const prevIndex = this.u64();
        const prevTerm = this.term();
        this.zero(4);
        return { type: 'pull', from, to, term, prevIndex, prevTerm };
      }
      case MessageType.pullResponse:
        return this.#pullResponse(from, to, term);
      default:
        throw corrupt(`it has a message of unknown type ${type}`);
    }
  }

  #appendResponse(from: ReplicaId, to: ReplicaId, term: number, flags: number): AppendResponse {
    const rejected = (flags & Flag.rejected) !== 0;
    const matchIndex = this.u64();
    const rejectedIndex = this.u64();
    const hintIndex = this.u64();
    const hintTerm = this.term();
    const probation = this.u32();
    const type = 'appendResponse';
    return (flags & Flag.unread) === 0
      ? { type, from, to, term, rejected, matchIndex, rejectedIndex, hintIndex, hintTerm, probation }
      : { type, from, to, term, rejected, matchIndex, rejectedIndex, hintIndex, hintTerm, probation, unread: true };
  }

  #heartbeat(from: ReplicaId, to: ReplicaId, term: number, flags: number): HeartbeatRequest {
    const commit = this.u64();
    const readContext = this.u64();
    const check = this.#check(flags);
    const over = this.#over(flags);
    const quiesce = (flags & Flag.quiesce) !== 0;
    const verdict = (flags & Flag.verdict) !== 0;
    const heartbeat: HeartbeatRequest = { type: 'heartbeat', from, to, term, commit, readContext, quiesce, check, verdict, over };
    return (flags & Flag.steady) === 0 ? heartbeat : { ...heartbeat, steady: true };
  }

  #check(flags: number): LogCheck | undefined {
    return (flags & Flag.check) === 0 ? undefined : { index: this.u64(), chainHigh: this.u32(), chainLow: this.u32() };
  }

  #over(flags: number): number {
    if ((flags & Flag.over) === 0) return 0;
    const over = this.u32();
    this.zero(4);
    return over;
  }

  #logEnd(): { readonly lastIndex: number; readonly lastTerm: number } {
    const lastIndex = this.u64();
    const lastTerm = this.term();
    this.zero(4);
    return { lastIndex, lastTerm };
  }

  #append(from: ReplicaId, to: ReplicaId, term: number): AppendRequest {
    const prevIndex = this.u64();
    const commit = this.u64();
    const prevTerm = this.term();
    const entries = this.#entries(prevIndex, prevTerm, term, this.u32());
    return { type: 'append', from, to, term, prevIndex, prevTerm, commit, entries };
  }

  #pullResponse(from: ReplicaId, to: ReplicaId, term: number): PullResponse {
    const prevIndex = this.u64();
    const lastIndex = this.u64();
    const prevTerm = this.term();
    const lastTerm = this.term();
    const count = this.u32();
    this.zero(4);
    const entries = this.#entries(prevIndex, prevTerm, term, count);
    return { type: 'pullResponse', from, to, term, prevIndex, prevTerm, entries, lastIndex, lastTerm };
  }

  #entries(prevIndex: number, prevTerm: number, term: number, count: number): Entry[] {
    if (prevTerm > term) throw corrupt('an append in it follows an entry of a later term');
    if (count * ENTRY_HEADER_BYTES > this.remaining) throw corrupt(`it claims ${count} entries in ${this.remaining} bytes`);
    let entries: Entry[] = [];
    let previousTerm = prevTerm;
    for (let i = 1; i <= count; i++) {
      const entry = this.#entry();
      if (entry.index !== prevIndex + i || entry.term < previousTerm || entry.term > term) {
        throw corrupt('the entries of an append in it do not follow each other');
      }
      previousTerm = entry.term;
      entries = appended(entries, entry);
    }
    return entries;
  }

  #entry(): Entry {
    const entry = decodeEntry(this.#frame, this.#at);
    this.#take(ENTRY_HEADER_BYTES + entry.payload.length);
    return entry;
  }

  #take(bytes: number): number {
    const at = this.#at;
    if (bytes > this.remaining) throw corrupt(`it ends ${bytes - this.remaining} bytes early`);
    this.#at = at + bytes;
    return at;
  }
}

function corrupt(what: string): FlotillaError {
  return new FlotillaError(
    'CORRUPT_MESSAGE',
    `Dropped a frame from a peer: ${what}. If this repeats, check that all brokers run the same version.`,
  );
}
