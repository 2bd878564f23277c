/** The frames between brokers that number them (src/raft/frames/lanes.ts). */
import { expect } from 'vitest';
import { concat } from '../../src/base/bytes.ts';
import type { Message } from '../../src/raft/core/types.ts';
import { decodeNumberedFrame, encodeFrames, MAX_FRAME_BYTES } from '../../src/raft/frames/codec.ts';
import { decodeHeartbeat, encodeHeartbeat } from '../../src/raft/liveness/heartbeat-codec.ts';
import { beats, group, heartbeatOfV2, messages } from './examples.ts';
import type { Format } from './formats.ts';

const numbers = { frame: 2 ** 33 + 5, turn: 77, isLast: false, answeredTurn: 41, gapTurn: 12 };
const unread = [{ group, message: { ...messages[1], unread: true } as Message }];
const steady = [{ group, message: { ...beats[0], readContext: 0, quiesce: true, steady: true } as Message }];
const heartbeat = { ...heartbeatOfV2, heardSeq: 98, messages: steady } as const;

/** Returns the reader for a frame that no supported release sends. It returns the message with which the frame is refused. */
const refusalOf = (decode: (bytes: Uint8Array) => unknown) => (bytes: Uint8Array) =>
  Promise.try(decode, bytes).catch(({ message }) => message);

export const NUMBERED_FRAMES: readonly Format[] = [
  {
    name: 'raft-frame-v3',
    write: () => concat(encodeFrames(unread, MAX_FRAME_BYTES, () => numbers).flat()),
    read: decodeNumberedFrame,
    says: { messages: unread, numbers },
    uncovered: 'all',
  },
  { name: 'heartbeat-frame-v3', write: () => encodeHeartbeat(heartbeat), read: decodeHeartbeat, says: heartbeat, uncovered: 'all' },
  { name: 'raft-frame-v1', read: refusalOf(decodeNumberedFrame), says: expect.stringContaining('its version is 1'), uncovered: 'all' },
  { name: 'heartbeat-frame-v1', read: refusalOf(decodeHeartbeat), says: expect.stringContaining('its version is 1'), uncovered: 'all' },
];
