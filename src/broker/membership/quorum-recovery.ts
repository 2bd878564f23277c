/**
 * Recovers a metadata quorum that has permanently lost its majority from one survivor, whose broker is stopped (ADR 12). All of the
 * survivor's entries count, because only the lost replicas knew which were committed. Entries that only they had are lost. New ids start
 * far above any that those entries could have allocated.
 *
 * The survivor's log is kept and gets two entries: a configuration with a single new replica on this directory, and the matching metadata
 * records. The directory is bound to the new replica first, and the log is written last. A crash in between leaves a replica that is in no
 * configuration, and running the recovery again completes it.
 */
import { must } from '../../base/assert.ts';
import type { Disk, DiskLock, Environment, Logger } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { type BrokerId, METADATA_GROUP, type ReplicaId } from '../../base/ids.ts';
import { entryOf } from '../../entry/codec.ts';
import { proposalOf } from '../../entry/configuration.ts';
import { type Entry, EntryKind } from '../../entry/entry.ts';
import type { LogPosition } from '../../entry/types.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { metadataMachine } from '../../metadata/machine.ts';
import { type MetadataRecord, metadataCodec } from '../../metadata/records.ts';
import type { Crc32c } from '../../record/types.ts';
import { decodeCheckpoint } from '../../rsm/checkpoint.ts';
import { encodeRecords } from '../../rsm/codec.ts';
import { entryRecords } from '../../rsm/runtime.ts';
import {
  bindMetadataReplica,
  type DirectoryContext,
  type DirectoryIdentity,
  metadataReplicaOf,
  readDirectory,
} from '../../storage/directory/identity.ts';
import { type BrokerStorage, openStorage } from '../../storage/storage.ts';
import type { OpenedLog } from '../../storage/types.ts';
import type { BrokerConfig } from '../config/config.ts';
import { walSettings } from '../config/raft-settings.ts';
import { metadataLogSettings } from './metadata-quorum.ts';

/** The gap that a recovery leaves in the replica ids. It exceeds the number that the lost entries can have allocated. */
const LOST_REPLICA_IDS = 1_000_000;
export const LOST_PRODUCER_IDS = 1_000_000_000;
const READ_BYTES = 1 << 20;

/** What is needed to recover the metadata quorum from the data directory of one stopped controller. */
export interface RecoveryOptions {
  readonly config: BrokerConfig;
  readonly disk: Disk;
  readonly environment: Environment;
  readonly log: Logger;
  readonly crc32: DirectoryContext['crc32'];
  readonly crc32c: Crc32c;
}

/** The state of a stopped controller's metadata log. */
export interface Survivor {
  readonly brokerId: BrokerId;
  readonly clusterId: string;
  /** The index and term of the last entry. The best survivor has the highest term, and then the highest index. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The highest index that is known to be committed. */
  readonly commitIndex: number;
  /** False if part of the write-ahead log is corrupt and the entries after it are lost. */
  readonly intact: boolean;
  readonly controllers: readonly BrokerId[];
  readonly topics: number;
}

/** The metadata log of a stopped broker, opened under its directory lock. Always close it. */
export class StoppedController {
  readonly survivor: Survivor;
  readonly #options: RecoveryOptions;
  readonly #identity: DirectoryIdentity;
  readonly #lock: DiskLock;
  readonly #storage: BrokerStorage;
  readonly #opened: OpenedLog;
  readonly #image: MetadataImage;

  /** Throws DATA_DIRECTORY, for example if the broker is running or holds no metadata log. */
  static async open(options: RecoveryOptions): Promise<StoppedController> {
    const access = accessOf(options);
    const lock = await access.disk.lock(access.path);
    let storage: BrokerStorage | undefined;
    try {
      const identity = await readDirectory(access);
      if (identity?.clusterId === undefined) throw noController(access.path, 'it does not belong to a cluster yet');
      storage = await openLogs(options);
      const held = (await storage.replicaOf(METADATA_GROUP)) ?? metadataReplicaOf(identity).replicaId;
      if (!storage.groups().includes(METADATA_GROUP) || held === 0)
        throw noController(access.path, 'it holds no replica of the metadata log');
      const opened = await storage.openLog(METADATA_GROUP, metadataLogSettings(options.config), held, true);
      return new StoppedController(options, { identity, lock, storage, opened, image: await replayMetadataLog(opened) });
    } catch (error) {
      await storage?.close();
      await lock.release();
      throw error;
    }
  }

  private constructor(
    options: RecoveryOptions,
    parts: {
      readonly identity: DirectoryIdentity;
      readonly lock: DiskLock;
      readonly storage: BrokerStorage;
      readonly opened: OpenedLog;
      readonly image: MetadataImage;
    },
  ) {
    const { identity, lock, storage, opened, image } = parts;
    this.#options = options;
    this.#identity = identity;
    this.#lock = lock;
    this.#storage = storage;
    this.#opened = opened;
    this.#image = image;
    const { index, term } = lastOf(opened);
    this.survivor = {
      brokerId: identity.brokerId,
      clusterId: must(identity.clusterId, 'the directory belongs to a cluster'),
      lastIndex: index,
      lastTerm: term,
      commitIndex: Math.max(opened.hardState.commit, opened.log.lastIndex),
      intact: opened.whole,
      controllers: (image.controllers?.voters ?? identity.controllerVoters ?? []).map(({ brokerId }) => brokerId),
      topics: image.topics.size,
    };
  }

  /**
   * Makes this broker the only controller. The change is durable when the promise resolves, and the broker can then be started. `atMs` is
   * the current time, recorded for operators. Throws DATA_DIRECTORY and changes nothing if segments lack entries, since the broker could
   * not start.
   */
  async recover(atMs: number): Promise<void> {
    if (!this.#opened.gapless) {
      throw new FlotillaError(
        'DATA_DIRECTORY',
        `${this.#options.config.dataDirectory} has lost part of the metadata log, so the cluster cannot be recovered from it. Choose another controller, or a copy of this directory.`,
      );
    }
    const { config, disk } = this.#options;
    const { brokerId, directoryId } = this.#identity;
    const access = accessOf(this.#options);
    const { nextReplicaId, nextProducerId } = this.#image;
    const generation = Math.max(this.#image.recovery?.generation ?? 0, metadataReplicaOf(this.#identity).generation) + 1;
    const replicaId = (nextReplicaId + LOST_REPLICA_IDS) as ReplicaId;
    const last = lastOf(this.#opened);
    const own = { replicaId, brokerId, directoryId };
    const records: MetadataRecord[] = [
      {
        type: 'quorumRecovered',
        generation,
        brokerId,
        lastIndex: last.index,
        lastTerm: last.term,
        atMs,
        fromReplicaId: nextReplicaId,
        toReplicaId: replicaId,
        nextProducerId: nextProducerId + LOST_PRODUCER_IDS,
      },
      { type: 'setControllers', replicas: [own] },
    ];
    const term = Math.max(this.#opened.hardState.term, last.term) + 1;
    const configuration = entryOf(proposalOf({ voters: [own], outgoing: [], learners: [] }), term, last);
    const decision = entryOf(this.#proposal(records), term, configuration);
    await this.#storage.rebind(METADATA_GROUP, replicaId);
    await bindMetadataReplica(access, { replicaId, held: true, generation });
    const hardState = { term, vote: replicaId, commit: decision.index };
    const entries: readonly Entry[] = [configuration, decision];
    await this.#storage.wal.append([{ group: METADATA_GROUP, hardState, truncateTo: undefined, entries }]);
    if (!this.#opened.whole) await this.#storage.wal.markIntact(METADATA_GROUP);
    // Delete the state store. The next start rebuilds it from the log.
    await disk.removeTree(`${config.dataDirectory}/state`);
  }

  async close(): Promise<void> {
    await this.#storage.close();
    await this.#lock.release();
  }

  #proposal(records: readonly MetadataRecord[]) {
    const payload = encodeRecords(metadataCodec, records);
    return { kind: EntryKind.batch, payload, recordCount: 0, payloadChecksum: this.#options.crc32(payload) };
  }
}

function accessOf({ config, disk, crc32 }: RecoveryOptions): DirectoryContext {
  return { disk, path: config.dataDirectory, crc32 };
}

function openLogs({ config, disk, environment, log, crc32, crc32c }: RecoveryOptions): Promise<BrokerStorage> {
  const failed = (error: Error) => log.error('storage.failed', { error: error.message });
  return openStorage({ disk, path: config.dataDirectory, environment, log, crc32, crc32c, settings: walSettings(config), failed });
}

function lastOf({ log, tail }: OpenedLog): LogPosition {
  return tail.at(-1) ?? log.initial.base;
}

/** Builds the image from all entries in the log, committed or not. */
async function replayMetadataLog({ log, tail }: OpenedLog): Promise<MetadataImage> {
  const snapshot = log.snapshot === undefined ? undefined : decodeCheckpoint(log.snapshot.state);
  let image = snapshot === undefined ? metadataMachine.empty : metadataMachine.decodeState(snapshot.state);
  const apply = (entry: Entry) => {
    image = metadataMachine.apply(image, entry.index, entryRecords(metadataMachine, entry)).state;
  };
  while (image.index < log.lastIndex) for (const entry of await log.readEntries(image.index + 1, READ_BYTES)) apply(entry);
  for (const entry of tail) apply(entry);
  return image;
}

function noController(path: string, why: string): FlotillaError {
  return new FlotillaError(
    'DATA_DIRECTORY',
    `${path} is not a controller's data directory: ${why}. Choose a broker that was a controller.`,
  );
}
