/**
 * Flotilla's Raft host and storage, with nothing else of a broker: the floor for any change that leaves replication and storage alone.
 *
 * It checks each batch, proposes it to the group of its partition, and answers when it has committed. It has no producer state, admission,
 * quotas, timeouts, metrics, metadata or consumers. Leaders must not change.
 *
 * Peers use one plain socket instead of gRPC. A frame between them is a u32 length, a u8 index into LANES, and the host's frame.
 */
import type { Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { must } from '../../src/base/assert.ts';
import { lengthOf } from '../../src/base/bytes.ts';
import { release, retain } from '../../src/base/counted-buffers.ts';
import { silentLogger } from '../../src/base/environment.ts';
import { type BrokerId, type DirectoryId, encodeGroupKey, type ReplicaId, type TopicId } from '../../src/base/ids.ts';
import { loadConfig } from '../../src/broker/config/config.ts';
import { DynamicConfig } from '../../src/broker/config/dynamic-config.ts';
import { raftSettings, walSettings } from '../../src/broker/config/raft-settings.ts';
import { logSettingsOf } from '../../src/broker/config/topic-config.ts';
import { type Entry, EntryKind } from '../../src/entry/entry.ts';
import { type ProduceRequest, produce } from '../../src/kafka/api/produce.ts';
import { encodeResponse, readRequest } from '../../src/kafka/frame.ts';
import { Frames } from '../../src/kafka/frames.ts';
import { MetadataStore } from '../../src/metadata/view.ts';
import { crc32, brokerCrc32c as crc32c } from '../../src/platform/crc32.ts';
import { NodeDisk } from '../../src/platform/disk/disk.ts';
import { nodeEnvironment as environment } from '../../src/platform/environment.ts';
import { tuneHeap } from '../../src/platform/process/heap.ts';
import { openFileLimit } from '../../src/platform/process/limits.ts';
import { borrowReads } from '../../src/port/borrowed-reads.ts';
import { sendParts } from '../../src/port/direct-sends.ts';
import { createRaftHost } from '../../src/raft/raft-host.ts';
import type { Lane, Leadership, PeerTransport, RaftHost, Replica, ReplicaOwner } from '../../src/raft/types.ts';
import { stampBatch, storedCrc, validateBatch } from '../../src/record/batch.ts';
import { CompressionTable, MAX_DECOMPRESSED_BYTES } from '../../src/record/compression.ts';
import { inspectBatch } from '../../src/record/inspection.ts';
import { initDirectory } from '../../src/storage/directory/identity.ts';
import { openStorage } from '../../src/storage/storage.ts';
import { DELETE_DELAY_MS } from '../peers/topics.ts';
import { joinMesh, type Mesh } from './mesh.ts';
import { answerSetup, leaderOf, NODES } from './producer-setup.ts';

const CHECKS = { maxBytes: Number.POSITIVE_INFINITY, crc32c, compression: new CompressionTable() };
const INSPECTION = { maxBytes: MAX_DECOMPRESSED_BYTES, needsKeys: false };

const LANES: readonly Lane[] = ['raft', 'heartbeat', 'bulk'];
/** Only its defaults are used. */
const CONFIG = loadConfig({ set: ['node.id=1'] });
/** Clients never learn of another leader, so no stall may cause an election. */
const FIXED_LEADERS = { electionTicks: 200, heartbeatTimeoutMs: 10_000, laneTimeoutMs: 10_000, handOverStallMs: 20_000 };
const brokerIdOf = (node: number) => (node + 1) as BrokerId;
const directoryIdOf = (node: number) => String(node + 1).padStart(32, '0') as DirectoryId;

/** Calls `receive` with each frame, which it must release. */
function readFrames(socket: Socket, receive: (frame: Buffer) => void): void {
  const frames = new Frames(CONFIG.connections.maxRequestBytes, () => {});
  const take = (frame: Buffer) => {
    receive(frame);
    return true;
  };
  socket.on('error', () => socket.destroy());
  borrowReads(socket, (chunk) => frames.add(chunk, take));
}

function transportOver({ peers }: Mesh): PeerTransport {
  const sockets = new Map([...peers].map(([node, socket]) => [brokerIdOf(node), socket]));
  return {
    start(receiver) {
      // The host is still being constructed.
      setImmediate(() => {
        for (const [broker, socket] of sockets) {
          for (const lane of LANES) receiver.connected(broker, lane);
          readFrames(socket, (frame) => receiver.frame(broker, LANES[frame[0] as number] as Lane, frame.subarray(1)));
        }
      });
    },
    send(to, lane, frame) {
      const header = Buffer.allocUnsafe(5);
      header.writeUInt32BE(1 + lengthOf(frame));
      header[4] = LANES.indexOf(lane);
      frame.forEach(retain);
      sendParts(sockets.get(to) as Socket, [header, ...frame], () => frame.forEach(release));
      return true;
    },
    setPeers() {},
    async close() {},
  };
}

class BarePartition implements ReplicaOwner {
  readonly keepsNoPayloads = true;
  readonly hasReaders = false;
  readonly replica: Replica;
  /** Resolves when this replica is ready to lead. */
  readonly elected = Promise.withResolvers<void>();
  readonly #waiting: (() => void)[] = [];
  readonly #isChosenLeader: boolean;

  constructor(replica: Replica, isChosenLeader: boolean) {
    this.replica = replica;
    this.#isChosenLeader = isChosenLeader;
  }

  /** Returns the batch's offset. */
  append(batch: Uint8Array, committed: () => void): number {
    const header = validateBatch(batch, CHECKS);
    inspectBatch(batch, header, CHECKS, INSPECTION);
    const { recordCount } = header;
    const { nextOffset, leadership } = this.replica;
    stampBatch(batch, nextOffset, leadership.term);
    // Without admission, only an urgent proposal is sure to be taken while the disk is behind.
    this.replica.propose({ kind: EntryKind.batch, payload: batch, recordCount, payloadChecksum: storedCrc(batch) }, true);
    this.#waiting.push(committed);
    return nextOffset;
  }

  apply(entries: readonly Entry[]): void {
    for (const { kind } of entries) if (kind === EntryKind.batch) this.#waiting.shift()?.();
  }

  leadershipChanged({ ready }: Leadership): void {
    if (!ready) return;
    if (!this.#isChosenLeader) fatal("A Raft broker won another broker's partition, and its clients cannot follow a new leader.");
    this.elected.resolve();
  }

  appended(): void {}
  truncated(): void {}
  progressed(): void {}
  async restored(): Promise<void> {}
}

class RaftBroker {
  readonly #host: RaftHost;
  readonly #mesh: Mesh;
  /** There is one topic at a time. */
  #partitions: readonly BarePartition[] = [];
  #topics = 0;
  #replicas = 0;

  constructor(host: RaftHost, mesh: Mesh) {
    this.#host = host;
    this.#mesh = mesh;
  }

  /** Deletes the topic, and creates one with that many partitions. */
  async replaceTopic(length: number): Promise<void> {
    await Promise.all(this.#partitions.map(({ replica }) => this.#host.remove(replica.group)));
    const topicId = String(++this.#topics).padStart(32, 'a') as TopicId;
    this.#partitions = await Promise.all(Array.from({ length }, (_, partition) => this.#open(topicId, partition)));
  }

  async #open(topicId: TopicId, partition: number): Promise<BarePartition> {
    const voters = NODES.map((node) => ({
      replicaId: ++this.#replicas as ReplicaId,
      brokerId: brokerIdOf(node),
      directoryId: directoryIdOf(node),
    }));
    const leads = leaderOf(partition) === this.#mesh.node;
    let opened!: BarePartition;
    await this.#host.open({
      group: encodeGroupKey({ topicId, partition, groupGeneration: 0 }),
      replicaId: must(voters[this.#mesh.node], 'a voter for each node').replicaId,
      configuration: { voters, outgoing: [], learners: [] },
      settings: logSettingsOf(CONFIG.topicDefaults),
      campaign: leads,
      firstLeader: leads ? undefined : brokerIdOf(leaderOf(partition)),
      owner: (replica) => {
        opened = new BarePartition(replica, leads);
        return opened;
      },
    });
    if (leads) await opened.elected.promise;
    return opened;
  }

  addClient(socket: Socket): void {
    const answers: { uncommitted: number; parts: readonly Uint8Array[] }[] = [];
    const flush = () => {
      const parts: Uint8Array[] = [];
      for (; answers[0]?.uncommitted === 0; answers.shift()) parts.push(...answers[0].parts);
      if (parts.length > 0 && socket.writable) sendParts(socket, parts);
    };
    readFrames(socket, (frame) => {
      const request = readRequest(frame);
      const answer: (typeof answers)[number] = { uncommitted: 0, parts: [] };
      const committed = () => {
        if (--answer.uncommitted > 0) return;
        // Answers that commit in the same turn share a write.
        if (answers.length === 1) flush();
        else environment.soon(flush);
      };
      const append = ({ name, partitionData }: ProduceRequest['topicData'][number]) => {
        answer.uncommitted += partitionData.length;
        const partitionResponses = partitionData.map(({ index, records }) => {
          const baseOffset = (this.#partitions[index] as BarePartition).append(records?.[0] as Uint8Array, committed);
          return { index, errorCode: 0, baseOffset };
        });
        return { name, partitionResponses };
      };
      const response =
        request.api === produce
          ? { responses: (request.message as ProduceRequest).topicData.map(append) }
          : answerSetup(request, this.#mesh.ports);
      answer.parts = encodeResponse(request, response);
      answers.push(answer);
      release(frame);
      if (answer.uncommitted === 0) flush();
    });
  }
}

function fatal(error: unknown): never {
  console.error(error);
  process.exit(1);
}

/** A replica leaves the first election to the chosen leader only if it has had a heartbeat from that broker. */
async function untilPeersAreAlive(host: RaftHost, { peers }: Mesh, signal: AbortSignal): Promise<void> {
  for (const node of peers.keys()) while (!host.isAlive(brokerIdOf(node))) await pause(10, undefined, { signal });
}

/** The parent sends the number of partitions for each new topic. It gets a message after the start, and when a topic is ready. */
async function main(path: string): Promise<void> {
  tuneHeap();
  const mesh = await joinMesh();
  const brokerId = brokerIdOf(mesh.node);
  const directoryId = directoryIdOf(mesh.node);
  const common = { disk: new NodeDisk(openFileLimit()), path, crc32, crc32c, environment, log: silentLogger };
  await initDirectory(common, { brokerId, random: environment });
  const storage = await openStorage({
    ...common,
    settings: { ...walSettings(CONFIG), deleteDelayMs: DELETE_DELAY_MS },
    failed: fatal,
  });
  const identity = { brokerId, directoryId, incarnation: storage.incarnation };
  const settings = { ...raftSettings(new DynamicConfig(CONFIG, new MetadataStore(), silentLogger)), ...FIXED_LEADERS };
  const host = createRaftHost({ ...common, ...identity, storage, transport: transportOver(mesh), settings, fatal });
  host.setPeers(NODES.map((node) => ({ brokerId: brokerIdOf(node), directoryId: directoryIdOf(node), address: '' })));
  await untilPeersAreAlive(host, mesh, AbortSignal.timeout(60_000));
  const broker = new RaftBroker(host, mesh);
  mesh.clients.on('connection', (socket) => broker.addClient(socket));
  process.on('message', (partitions: number) => void broker.replaceTopic(partitions).then(() => process.send?.([])));
  process.send?.([]);
}

await main(process.argv[2] as string);
