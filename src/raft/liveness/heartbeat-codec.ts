/**
 * The frame format of the heartbeat lane. A broker sends one frame to each peer per heartbeat interval, for itself and their shared groups.
 *
 * Layout (big-endian):
 *
 *   0  u8   magic 0xF8
 *   1  u8   version, 3
 *   2  u8   flags: 1 diskFresh, 2 wake, 4 the loop is late (loopFresh is false), 8 the disk is nearly full (hasRoom is false),
 *           16 always set, 32 hasSmallWriters
 *   3  u8   reserved, 0
 *   4  u32  number of messages
 *   8  u64  incarnation of the sending process
 *  16  u64  seq, which counts an incarnation's heartbeats to this peer from 1
 *  24  u32  number of quiesced groups that the sender leads and shares with the receiver
 *  28  u32  their hash (quiescence.ts)
 *  32  u64  heardSeq
 *  40  heartbeat and heartbeatResponse messages of active groups, laid out as in frames/codec.ts
 *
 * Version 2 has no heardSeq. The release of feature level 17 sends it until it has received a heartbeat with the flag 16.
 */
import { FlotillaError } from '../../base/errors.ts';
import { encodedBytes, FrameReader, FrameWriter, type GroupMessage } from '../frames/codec.ts';
import type { Digest } from './quiescence.ts';

const HEARTBEAT_MAGIC = 0xf8;
const HEARTBEAT_VERSION = 3;
const VERSION_WITHOUT_HEARD_SEQ = 2;
const HEADER_BYTES = 40;
const FLAG_DISK_FRESH = 1;
const FLAG_WAKE = 2;
const FLAG_LOOP_LATE = 4;
const FLAG_NO_ROOM = 8;
const FLAG_NUMBERS_FRAMES = 16;
const FLAG_SMALL_WRITERS = 32;

/** One broker's heartbeat to a peer: its own health, and the heartbeats of the groups that they share. */
export interface NodeHeartbeat {
  /** Identifies the sending process. It differs for each process that runs on a data directory. */
  readonly incarnation: number;
  readonly seq: number;
  /** True unless a flush of the write-ahead log has been waiting for long (hazard B38). */
  readonly diskFresh: boolean;
  /** True unless the sender's event loop is late. */
  readonly loopFresh: boolean;
  /** True if the sender's disk has room for records (hazard B37). */
  readonly hasRoom: boolean;
  /** Asks the receiver to wake the quiesced groups that it leads and shares with the sender, because the two disagree (hazard B39). */
  readonly wake: boolean;
  /**
   * A count and a hash of the quiesced groups that the sender leads and shares with the receiver. The receiver compares it with its own
   * view.
   */
  readonly quiesced: Digest;
  /** Set if the sender has recently taken small writes (small-writers.ts). */
  readonly hasSmallWriters?: true;
  /** The `seq` of the last heartbeat that the sender has received from the receiver, or 0 if it considers the receiver down. */
  readonly heardSeq: number;
  /** Heartbeats and their responses, at most one of each per group. */
  readonly messages: readonly GroupMessage[];
}

export function encodeHeartbeat(heartbeat: NodeHeartbeat): Uint8Array {
  const { diskFresh, loopFresh, hasRoom, wake, hasSmallWriters, heardSeq } = heartbeat;
  let size = HEADER_BYTES;
  for (const { message } of heartbeat.messages) size += encodedBytes(message);
  const writer = new FrameWriter(size);
  writer.u8(HEARTBEAT_MAGIC);
  writer.u8(HEARTBEAT_VERSION);
  const health = (diskFresh ? FLAG_DISK_FRESH : 0) | (loopFresh ? 0 : FLAG_LOOP_LATE) | (hasRoom ? 0 : FLAG_NO_ROOM);
  writer.u8(health | (wake ? FLAG_WAKE : 0) | FLAG_NUMBERS_FRAMES | (hasSmallWriters ? FLAG_SMALL_WRITERS : 0));
  writer.u8(0);
  writer.u32(heartbeat.messages.length);
  writer.u64(heartbeat.incarnation);
  writer.u64(heartbeat.seq);
  writer.u32(heartbeat.quiesced.count);
  writer.u32(heartbeat.quiesced.hash);
  writer.u64(heardSeq);
  for (const { group, message } of heartbeat.messages) writer.message(group, message);
  return writer.bytes;
}

/** Decodes a heartbeat frame. @throws FlotillaError CORRUPT_MESSAGE for bytes that no broker of this version sends. */
export function decodeHeartbeat(frame: Uint8Array): NodeHeartbeat {
  const reader = new FrameReader(frame);
  if (reader.u8() !== HEARTBEAT_MAGIC) throw corrupt('it is not a heartbeat frame');
  const version = reader.u8();
  if (version !== VERSION_WITHOUT_HEARD_SEQ && version !== HEARTBEAT_VERSION)
    throw corrupt(`its version is ${version}, but this broker supports ${VERSION_WITHOUT_HEARD_SEQ} and ${HEARTBEAT_VERSION}`);
  const flags = reader.u8();
  reader.zero(1);
  const count = reader.u32();
  const incarnation = reader.u64();
  const seq = reader.u64();
  const quiesced = { count: reader.u32(), hash: reader.u32() };
  const heardSeq = version === HEARTBEAT_VERSION ? reader.u64() : 0;
  const messages = reader.messages(count);
  reader.end();
  if (messages.some(({ message }) => message.type !== 'heartbeat' && message.type !== 'heartbeatResponse')) {
    throw corrupt('it carries messages that belong to the raft lane');
  }
  return {
    incarnation,
    seq,
    diskFresh: (flags & FLAG_DISK_FRESH) !== 0,
    loopFresh: (flags & FLAG_LOOP_LATE) === 0,
    hasRoom: (flags & FLAG_NO_ROOM) === 0,
    wake: (flags & FLAG_WAKE) !== 0,
    quiesced,
    ...((flags & FLAG_SMALL_WRITERS) !== 0 && { hasSmallWriters: true }),
    heardSeq,
    messages,
  };
}

function corrupt(what: string): FlotillaError {
  return new FlotillaError(
    'CORRUPT_MESSAGE',
    `Dropped a heartbeat from a peer: ${what}. If this repeats, check that all brokers run the same version.`,
  );
}
