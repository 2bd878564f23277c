import { create, type MessageShape } from '@bufbuild/protobuf';
import { beforeEach, describe, expect, test } from 'vitest';
import { concat } from '../../src/base/bytes.ts';
import { countReferences, release } from '../../src/base/counted-buffers.ts';
import { silentLogger } from '../../src/base/environment.ts';
import { FlotillaError } from '../../src/base/errors.ts';
import type { BrokerId } from '../../src/base/ids.ts';
import { PeerFrameSchema } from '../../src/gen/flotilla/v1/raft_pb.ts';
import { encodeAccept } from '../../src/rpc/peer-identity.ts';
import { MAX_BUFFERED_BYTES, PeerLane } from '../../src/rpc/peer-lane.ts';
import type { RpcChannel, StreamReceiver } from '../../src/rpc/types.ts';
import { VirtualEnvironment } from '../raft/host/virtual-environment.ts';

type Frame = MessageShape<typeof PeerFrameSchema>;

/** A stream to a peer that answers when the test says so. While it is `slow`, it accepts one frame at a time. */
class Stream {
  readonly taken: string[] = [];
  readonly sent: (() => void)[] = [];
  readonly receiver: StreamReceiver<Frame>;
  slow = false;
  ended = false;
  cancelled = false;

  constructor(receiver: StreamReceiver<Frame>) {
    this.receiver = receiver;
  }

  send(frame: Frame, sent: () => void): boolean {
    this.sent.push(sent);
    this.taken.push(new TextDecoder().decode(frame.payload));
    return !this.slow;
  }

  end(): void {
    this.ended = true;
  }

  cancel(): void {
    this.cancelled = true;
  }

  accept(incarnation = 5): void {
    this.receiver.message(create(PeerFrameSchema, { payload: encodeAccept(incarnation) }));
  }
}

let environment: VirtualEnvironment;
let streams: Stream[];
let changes: boolean[];
let lane: PeerLane;

beforeEach(() => {
  environment = new VirtualEnvironment();
  streams = [];
  changes = [];
  const channel: Pick<RpcChannel, 'stream' | 'close'> = {
    stream: (_method, receiver) => {
      const stream = new Stream(receiver as unknown as StreamReceiver<Frame>);
      streams.push(stream);
      return stream as never;
    },
    close: () => {},
  };
  lane = new PeerLane({
    peer: { brokerId: 2 as BrokerId, address: 'b2', directoryId: undefined },
    lane: 'heartbeat',
    channel: channel as RpcChannel,
    headers: {},
    environment,
    log: silentLogger,
    changed: (connected) => void changes.push(connected),
  });
  lane.open();
});

const bytes = (text: string) => [new TextEncoder().encode(text)];
const latest = () => streams.at(-1)!;
const broken = new FlotillaError('NETWORK_EXCEPTION', 'broken');

describe('a stream to a peer', () => {
  test('is replaced if it is neither accepted nor refused, and stays open once accepted even if idle', async () => {
    await environment.run(4_999);
    expect([streams.length, latest().ended]).toEqual([1, false]);
    await environment.run(1);
    expect([latest().ended, latest().cancelled]).toEqual([true, false]);
    await environment.run(1_000);
    expect([streams.length, streams[0]?.cancelled]).toEqual([2, true]);
    latest().accept();
    await environment.run(3_600_000);
    expect([streams.length, latest().ended, lane.isConnected, changes]).toEqual([2, false, true, [true]]);
  });

  test('is reopened with a growing backoff, immediately when the peer is heard from, and quickly after it has worked', async () => {
    const waits = [];
    for (let tries = 0; tries < 8; tries++) {
      const from = environment.monotonicMs();
      latest().receiver.closed(broken);
      const count = streams.length;
      await environment.until(() => streams.length > count, 'another stream');
      waits.push(environment.monotonicMs() - from);
    }
    expect(Math.max(...waits)).toBeLessThanOrEqual(1_001);
    expect(Math.min(...waits.slice(-2))).toBeGreaterThanOrEqual(500);
    latest().receiver.closed(broken);
    const count = streams.length;
    lane.reconnectNow();
    lane.reconnectNow();
    expect(streams.length).toBe(count + 1);
    latest().accept();
    latest().receiver.closed(broken);
    await environment.run(51);
    expect([streams.length, changes]).toEqual([count + 2, [true, false]]);
  });

  test('accepts no frames before it is accepted, and sends queued frames in order as it drains', () => {
    expect(lane.send(bytes('early'))).toBe(false);
    latest().accept();
    latest().slow = true;
    for (const text of ['a', 'b', 'c', 'd']) expect(lane.send(bytes(text))).toBe(true);
    expect([latest().taken, lane.pendingBytes]).toEqual([['a'], 3]);
    latest().receiver.drained();
    expect([latest().taken, lane.pendingBytes]).toEqual([['a', 'b'], 2]);
    latest().slow = false;
    latest().receiver.drained();
    lane.send(bytes('e'));
    expect([latest().taken, lane.pendingBytes]).toEqual([['a', 'b', 'c', 'd', 'e'], 0]);
  });

  test('queues a limited number of bytes, and frees the space when frames are sent or lost', () => {
    const half = [new Uint8Array(MAX_BUFFERED_BYTES.heartbeat / 2)];
    for (let round = 0; round < 4; round++) {
      latest().accept();
      latest().slow = true;
      expect([half, half, half, [new Uint8Array(1)]].map((frame) => lane.send(frame))).toEqual([true, true, true, false]);
      latest().slow = false;
      if (round % 2 === 0) latest().receiver.drained();
      else {
        latest().receiver.closed(broken);
        expect(lane.pendingBytes).toBe(0);
        lane.reconnectNow();
        // The previous stream drains, which must not send anything on the new one.
        streams.at(-2)?.receiver.drained();
        expect(latest().taken).toEqual([]);
      }
      expect(lane.pendingBytes).toBe(0);
    }
  });

  test('is ignored after it is dropped, and is not reopened after the lane closes', async () => {
    latest().accept();
    const [first] = streams as [Stream];
    lane.drop(broken);
    await environment.run(60);
    latest().accept(6);
    first.receiver.closed(broken);
    first.accept(7);
    expect([lane.peerIncarnation, changes]).toEqual([6, [true, false, true]]);
    lane.close();
    lane.reconnectNow();
    lane.open();
    latest().receiver.closed(undefined);
    await environment.run(10_000);
    expect([streams.length, latest().ended, environment.timers, changes]).toEqual([2, true, 0, [true, false, true, false]]);
  });

  test("is abandoned if the peer's response is not understood", () => {
    latest().receiver.message(create(PeerFrameSchema, { payload: concat(bytes('what?')) }));
    expect([latest().ended, lane.isConnected, changes]).toEqual([true, false, []]);
  });
});

test("a lane keeps a frame's buffer until the frame is sent, and releases that of a dropped frame", () => {
  latest().accept();
  latest().slow = true;
  const frames = [1, 2, MAX_BUFFERED_BYTES.heartbeat].map((length) => new Uint8Array(length));
  const lengths = () => frames.map(({ length }) => length);
  for (const frame of frames) {
    countReferences(frame);
    lane.send([frame]);
    release(frame);
  }
  latest().receiver.drained();
  expect(lengths()).toEqual([1, 2, 0]);
  for (const sent of latest().sent) sent();
  expect(lengths()).toEqual([0, 0, 0]);
});
