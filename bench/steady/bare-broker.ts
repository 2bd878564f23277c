/**
 * The least that a Node process can do for a produce request of Kafka's: the floor for a broker's CPU time.
 *
 * It decodes the request, sends its batches to two peers, writes them with the same system call as the write-ahead log, and answers once
 * two of the three have synced. Each turn of the event loop makes one write to each socket, and one sync is in flight. It has no
 * checksums, offsets, terms, segments or limits, and nothing can be read back.
 * With `minimal` as its second argument, it also checks the batches and writes them to their partitions' files (partition-files.ts).
 *
 * A frame between peers is a u32 length of the batches that follow, the u32 number of the sender's last request in them, and the u32 number
 * of the last request of the receiver that the sender has synced.
 */
import type { Socket } from 'node:net';
import { pageAligned } from '../../src/base/bytes.ts';
import type { DiskFile } from '../../src/base/environment.ts';
import { produce } from '../../src/kafka/api/produce.ts';
import { encodeResponse, type Request, readRequest } from '../../src/kafka/frame.ts';
import type { Read } from '../../src/kafka/wire/codec.ts';
import { NodeDisk } from '../../src/platform/disk/disk.ts';
import { tuneHeap } from '../../src/platform/process/heap.ts';
import { borrowReads } from '../../src/port/borrowed-reads.ts';
import { sendParts } from '../../src/port/direct-sends.ts';
import { answerSetup } from './bare-protocol.ts';
import { joinMesh } from './mesh.ts';
import { PartitionFiles } from './partition-files.ts';

const PAGE_BYTES = 4_096;
const FILE_BYTES = 256 << 20;
const FRAME_BYTES = 32 << 20;
/** A majority commits without a broker whose disk lags, so that broker must stop reading before its frame is full. */
const PAUSE_AT_BYTES = FRAME_BYTES / 2;
const PEER_HEADER_BYTES = 12;

interface Peer {
  readonly socket: Socket;
  /** Numbers of the peer's requests: the last that has arrived, is synced here, and was reported to it. */
  received: number;
  synced: number;
  reported: number;
  /** The last of this broker's requests that the peer has synced. */
  matched: number;
}

/** Calls `receive` with each frame, which it must not keep. A frame begins with a u32 length that leaves out `headerBytes`. */
function readFrames(socket: Socket, headerBytes: number, receive: (frame: Buffer) => void): void {
  let held = Buffer.alloc(0);
  let count = 0;
  socket.on('error', () => socket.destroy());
  borrowReads(socket, (chunk) => {
    const keep = (bytes: Buffer) => {
      if (count + bytes.length > held.length) held = Buffer.concat([held.subarray(0, count)], 2 * (count + bytes.length));
      count += bytes.copy(held, count);
    };
    const isContinued = count > 0;
    if (isContinued) keep(chunk);
    const bytes = isContinued ? held.subarray(0, count) : chunk;
    let at = 0;
    while (at + headerBytes <= bytes.length && at + headerBytes + bytes.readUInt32BE(at) <= bytes.length) {
      const end = at + headerBytes + bytes.readUInt32BE(at);
      receive(bytes.subarray(at, end));
      at = end;
    }
    if (isContinued && at === 0) return;
    count = 0;
    keep(bytes.subarray(at));
  });
}

class BareBroker {
  readonly #file: DiskFile;
  readonly #ports: readonly number[];
  readonly #partitions: PartitionFiles | undefined;
  readonly #peers: Peer[] = [];
  /** One is filled while the other is written. */
  #frames = [pageAligned(FRAME_BYTES), pageAligned(FRAME_BYTES)] as const;
  #filled = 0;
  readonly #paused: Socket[] = [];
  #position = 0;
  #isWriting = false;
  #isTurnDue = false;
  #unsent: Uint8Array[] = [];
  readonly #waiting: { readonly socket: Socket; readonly response: Buffer }[] = [];
  #requests = 0;
  #synced = 0;
  #answered = 0;

  constructor(file: DiskFile, ports: readonly number[], partitions: PartitionFiles | undefined) {
    this.#file = file;
    this.#partitions = partitions;
    this.#ports = ports;
  }

  addPeer(socket: Socket): void {
    const peer: Peer = { socket, received: 0, synced: 0, reported: 0, matched: 0 };
    this.#peers.push(peer);
    readFrames(socket, PEER_HEADER_BYTES, (frame) => {
      const batches = frame.subarray(PEER_HEADER_BYTES);
      this.#partitions?.follow(batches);
      this.#append(batches);
      [peer.received, peer.matched] = [frame.readUInt32BE(4), frame.readUInt32BE(8)];
      this.#pauseIfFull(socket);
      this.#scheduleTurn();
    });
  }

  addClient(socket: Socket): void {
    readFrames(socket, 4, (frame) => {
      const request = readRequest(frame.subarray(4));
      const response = Buffer.concat(encodeResponse(request, this.#answerTo(request)));
      if (request.api !== produce) return void socket.write(response);
      this.#requests++;
      this.#waiting.push({ socket, response });
      this.#pauseIfFull(socket);
      this.#scheduleTurn();
    });
  }

  #answerTo(request: Request): unknown {
    if (request.api !== produce) return answerSetup(request, this.#ports);
    const responses = (request.message as Read<typeof produce.request>).topicData.map(({ name, partitionData }) => {
      for (const { index, records } of partitionData) {
        const batch = this.#append(records?.[0] as Uint8Array);
        this.#partitions?.lead(index, batch);
        this.#unsent.push(batch);
      }
      return { name, partitionResponses: partitionData.map(({ index }) => ({ index, errorCode: 0, baseOffset: 0 })) };
    });
    return { responses };
  }

  #append(bytes: Uint8Array): Uint8Array {
    this.#frames[0].set(bytes, this.#filled);
    this.#filled += bytes.length;
    return this.#frames[0].subarray(this.#filled - bytes.length, this.#filled);
  }

  #pauseIfFull(socket: Socket): void {
    if (this.#filled >= PAUSE_AT_BYTES) this.#paused.push(socket.pause());
  }

  #scheduleTurn(): void {
    if (!this.#isTurnDue) setImmediate(() => this.#turn());
    this.#isTurnDue = true;
  }

  #turn(): void {
    this.#isTurnDue = false;
    for (const peer of this.#peers) {
      if (this.#unsent.length === 0 && peer.reported === peer.synced) continue;
      const frame = Buffer.concat([Buffer.allocUnsafe(PEER_HEADER_BYTES), ...this.#unsent]);
      frame.writeUInt32BE(frame.length - PEER_HEADER_BYTES, 0);
      frame.writeUInt32BE(this.#requests, 4);
      frame.writeUInt32BE(peer.synced, 8);
      peer.reported = peer.synced;
      sendParts(peer.socket, [frame]);
    }
    this.#unsent = [];
    if (this.#filled > 0 && !this.#isWriting) void this.#write();
    const committed = [this.#synced, ...this.#peers.map(({ matched }) => matched)].sort((a, b) => a - b)[1] ?? 0;
    for (const { socket, response } of this.#waiting.splice(0, committed - this.#answered)) sendParts(socket, [response]);
    this.#answered = committed;
  }

  async #write(): Promise<void> {
    const [frame, other] = this.#frames;
    const length = Math.ceil(this.#filled / PAGE_BYTES) * PAGE_BYTES;
    const [requests, received] = [this.#requests, this.#peers.map(({ received }) => received)];
    const position = this.#position + length > FILE_BYTES ? 0 : this.#position;
    [this.#frames, this.#filled, this.#position, this.#isWriting] = [[other, frame], 0, position + length, true];
    for (const socket of this.#paused.splice(0)) socket.resume();
    await this.#file.writeSynced(position, [frame.subarray(0, length)]);
    [this.#synced, this.#isWriting] = [requests, false];
    for (const [at, peer] of this.#peers.entries()) peer.synced = received[at] ?? 0;
    this.#scheduleTurn();
  }
}

/** Tells its parent when it is connected. */
async function main(path: string, isMinimal: boolean): Promise<void> {
  tuneHeap();
  const file = await new NodeDisk().open(path, { create: true, synced: true });
  for (let at = 0, zeros = pageAligned(4 << 20); at < FILE_BYTES; at += zeros.length) await file.writeSynced(at, [zeros]);
  const { ports, peers, clients } = await joinMesh();
  const broker = new BareBroker(file, ports, isMinimal ? new PartitionFiles(path) : undefined);
  for (const socket of peers.values()) broker.addPeer(socket);
  clients.on('connection', (socket) => broker.addClient(socket));
  process.send?.([]);
}

await main(process.argv[2] as string, process.argv[3] === 'minimal');
