/** Creates a replica's Raft core (the protocol's state machine, without I/O) from its log and the host's settings. */
import type { Random } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { type BrokerId, type DirectoryId, formatGroupKey, METADATA_GROUP } from '../../base/ids.ts';
import { membersOf } from '../../entry/configuration.ts';
import type { OpenedLog } from '../../storage/types.ts';
import type { LaneState } from '../core/lane.ts';
import { RaftCore } from '../core/raft.ts';
import type { RaftOptions } from '../core/types.ts';
import type { RaftHostSettings } from '../settings.ts';
import type { CoreOptions, MakeCore } from '../types.ts';
import { UnprovenLogError } from './unproven-log.ts';

/**
 * The upper bound of probation numbers (see RaftOptions.probation), which are u32 on the wire. A probation, during which a replica that
 * lost its log does not count, needs a new number each time. So each process start (incarnation) gets its own range of numbers.
 */
const MAX_PROBATION = 2 ** 31;
const PROBATIONS_PER_INCARNATION = 1024;

/** The subset of RaftHostOptions that creating a core needs. */
export interface CoreFactoryOptions {
  readonly environment: Random;
  readonly brokerId: BrokerId;
  readonly directoryId: DirectoryId;
  readonly incarnation: number;
  readonly settings: RaftHostSettings;
  readonly makeCore?: MakeCore | undefined;
}

export class CoreFactory {
  readonly #options: CoreFactoryOptions;
  /** The number of the newest probation on this broker. */
  #probation: number;
  /** The source of random numbers. One closure is shared by all cores. */
  readonly #uint32 = () => this.#options.environment.uint32();
  readonly #isAway: (broker: BrokerId) => boolean;
  readonly #laneTo: (broker: BrokerId) => LaneState;

  constructor(options: CoreFactoryOptions, isAway: (broker: BrokerId) => boolean, laneTo: (broker: BrokerId) => LaneState) {
    this.#options = options;
    this.#isAway = isAway;
    this.#laneTo = laneTo;
    this.#probation = (options.incarnation * PROBATIONS_PER_INCARNATION) % MAX_PROBATION;
  }

  /**
   * Advances to a new probation number. If one were reused, a leader that missed the end of the last probation would count entries that the
   * replica has lost.
   */
  beginProbation(): void {
    this.#probation++;
  }

  /**
   * Creates the core for an opened log.
   * @throws FlotillaError STORAGE_ERROR if the log cannot be proved intact and the replica may not return without it.
   * @throws FlotillaError DATA_DIRECTORY if the replica belongs to another broker or directory (hazard B14).
   */
  create(options: CoreOptions, opened: OpenedLog): RaftCore {
    const { log, tail, hardState, whole } = opened;
    const { group, replicaId, mayReturn = false } = options;
    if (!whole && !mayReturn) throw new UnprovenLogError(group, opened);
    const { brokerId, directoryId } = this.#options;
    // Pass the last configuration before the log's tail (the entries that are only in the write-ahead log). The core reads those in the
    // tail itself, because they may still be truncated.
    const { configuration, index: configurationIndex } = log.configuration ?? { configuration: options.configuration, index: 0 };
    const self = membersOf(configuration).find((member) => member.replicaId === replicaId);
    if (self !== undefined && (self.brokerId !== brokerId || self.directoryId !== directoryId)) {
      throw new FlotillaError(
        'DATA_DIRECTORY',
        `Replica ${replicaId} of ${formatGroupKey(group)} belongs to directory ${self.directoryId} of broker ${self.brokerId}, not to this one. ` +
          'Restore that directory, or have the replica replaced.',
      );
    }
    const { settings, makeCore = (given: RaftOptions) => new RaftCore(given) } = this.#options;
    const core: RaftOptions = {
      id: replicaId,
      hardState,
      configuration,
      configurationIndex,
      log: { ...log.initial, tail },
      electionTicks: settings.electionTicks,
      heartbeatTicks: Math.max(1, Math.round(settings.heartbeatMs / settings.tickMs)),
      quiesceTicks: Math.ceil(settings.quiesceAfterMs / settings.tickMs),
      probation: whole ? 0 : this.#probation,
      uint32: this.#uint32,
      isAway: this.#isAway,
      laneTo: this.#laneTo,
      // Metadata commits are never delayed, because all brokers act on them.
      tellsCommitsLate: group !== METADATA_GROUP && settings.lateCommitMs > 0,
      maxAppendBytes: settings.maxAppendBytes,
      maxInflightBytes: settings.maxInflightBytes,
      maxInflightMessages: settings.maxInflightMessages,
      maxUncommittedBytes: settings.maxUncommittedBytes,
      maxWindowBytes: settings.maxWindowBytes,
    };
    return makeCore(core, options.group);
  }
}
