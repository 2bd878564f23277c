/**
 * Copies the offsets of consumer, classic and streams groups. Each round reads all of them, and the coordinators here write what has
 * changed (coordinator/group/offsets/copies.ts).
 */
import { FlotillaError } from '../../../base/errors.ts';
import { pause } from '../../../base/pause.ts';
import type { LinkFinding, MirrorTopic } from '../../../contracts/links.ts';
import type { SourceGroup, SourceOffset } from '../mirrors/source.ts';
import { type AcknowledgedRanges, fetchSourceRanges } from './acknowledged-ranges.ts';
import { describeTopics } from './describe.ts';
import { finding, findingAbout, unmatchedText } from './findings.ts';
import { sendOffsets } from './offset-calls.ts';
import type { GroupCopy, OffsetCopy } from './offset-writes.ts';
import { copiesGroup } from './selection.ts';
import { findMirrorPairs, type LinkSync, type MirrorPair, type SyncRound } from './sync.ts';

/**
 * How many attempts are made to copy the groups' offsets: in a `regular` periodic run, in a `check`, and in the `final` run before a
 * promotion. The attempts are meant to outlast an election in either cluster.
 */
const TRIES = { regular: 3, check: 3, final: 15 } as const;
const RETRY_MS = 1_000;
/** The kinds of group that have no offsets to copy. Connect's groups commit none, and a share group's state is in its partitions. */
export const WITHOUT_OFFSETS = ['connect', 'share'];

/** A group whose offsets are read from the link's source. Its coordinator is unknown if the source did not list the group. */
type GroupToCopy = Pick<SourceGroup, 'groupId' | 'hasMembers'> & Partial<SourceGroup>;

export const offsetsSync: LinkSync = {
  name: "groups' offsets",
  intervalMs: ({ copiesGroups, groupsIntervalMs }, { isSwitched }) => (copiesGroups && !isSwitched ? groupsIntervalMs : undefined),
  async run(round) {
    for (let tries = 1; ; tries++) {
      const attempt = new OffsetCopyAttempt(round);
      await attempt.copy();
      if (!attempt.mayImprove || tries === TRIES[round.purpose]) return attempt.findings();
      await pause(round.context.broker.environment, RETRY_MS, round.signal);
    }
  },
};

/** One attempt to copy all groups' offsets. Call {@link copy} once, and then {@link findings} for what could not be copied. */
class OffsetCopyAttempt {
  /** True if something failed that may succeed in another attempt. */
  mayImprove = false;
  readonly #round: SyncRound;
  readonly #readAtMs: number;
  readonly #pairs: readonly MirrorPair[];
  /** Maps the source's name of each mirrored topic to its index in `#pairs`. */
  readonly #indexes: ReadonlyMap<string, number>;
  /** The ids of the groups that failed, by error message. */
  readonly #failed = new Map<string, string[]>();
  readonly #noted = {
    moved: new Set<string>(),
    behind: new Set<string>(),
    hidden: new Set<string>(),
    active: new Set<string>(),
    beyond: new Set<string>(),
    pending: new Set<string>(),
  };
  #isFiltered = false;
  #unmatched: readonly string[] = [];

  constructor(round: SyncRound) {
    this.#round = round;
    this.#readAtMs = Math.max(0, Math.floor(round.context.broker.environment.wallMs()));
    this.#pairs = findMirrorPairs(round);
    this.#indexes = new Map(this.#pairs.map(({ original }, at) => [original.name, at]));
  }

  /** @throws The errors of LinkSource, COORDINATOR_NOT_AVAILABLE. */
  async copy(): Promise<void> {
    const { context, source, settings, purpose, signal } = this.#round;
    if (this.#pairs.length === 0 && purpose !== 'check') return;
    const isCopied = (groupId: string) => copiesGroup(this.#round, groupId);
    const { groups, failure, isFiltered } = await source.groups(signal);
    this.#isFiltered = isFiltered;
    if (failure !== undefined) this.#fail(failure, []);
    // A group that moves between coordinators can be listed twice.
    const listed = new Map(groups.map((group) => [group.groupId, group]));
    if (failure === undefined) this.#unmatched = settings.groups.unmatched([...listed.keys()]);
    const wanted = [...listed.values()].filter(({ groupId, protocolType }) => isCopied(groupId) && !WITHOUT_OFFSETS.includes(protocolType));
    const read = await this.#read(wanted);
    if (this.#pairs.length === 0) return;
    // Read the mirrors' end offsets after the groups' offsets. A copied offset is capped at the mirror's end, so more recent ends cap fewer
    // offsets.
    const mirrors = await describeTopics(
      context,
      this.#pairs.map(({ topic }) => topic),
      signal,
    );
    const others = await this.#send(
      mirrors,
      read.filter(({ offsets }) => offsets.length > 0),
      true,
    );
    // For each group that was copied before but that the source no longer lists, ask the source for its offsets directly. Delete the local
    // offsets only on that answer, because a list can omit an existing group if a right is missing or a coordinator is moving.
    const unlisted = others.filter((groupId) => isCopied(groupId) && !listed.has(groupId));
    const isOther = new Set(others);
    const emptied = read.filter(({ groupId, offsets }) => offsets.length === 0 && isOther.has(groupId));
    const rest = [...emptied, ...(await this.#read(unlisted.map((groupId) => ({ groupId, hasMembers: false }))))];
    if (rest.length > 0) await this.#send(mirrors, rest, false);
  }

  findings(): LinkFinding[] {
    const { purpose } = this.#round;
    const { moved, behind, hidden, active, beyond, pending } = this.#noted;
    const failed = [...this.#failed].flatMap(([why, groupIds]) => {
      const message = `Offsets of groups cannot follow. ${why}`;
      return groupIds.length > 0 ? findingAbout(groupIds, 'error', 'groups-failed', message) : [finding('error', 'groups-failed', message)];
    });
    const filter = 'leave them out by consumer.offset.group.filters';
    const inBoth = `These groups are in use here, so the link leaves their own offsets alone, but the source has later offsets. Let them catch up, stop and delete them here, or ${filter}.`;
    const noRight = `The source does not show these groups' offsets. Grant describe on them, or ${filter}.`;
    const unlisted =
      "The link's user may not describe the source cluster, so it sees only the groups that it may describe. Grant that right.";
    const repeats = 'These groups still have members at the source. What those process from now on is processed again here. Stop them.';
    const lowered = "These groups have offsets beyond their partitions' ends. They continue from the ends.";
    const trial =
      'These groups are in use here, and keep their own offsets. If that was only a trial, delete them here, or they skip what it has read.';
    const unstable = `Open transactions have written offsets of these groups (UNSTABLE_OFFSET_COMMIT). Wait until they commit or time out. If they never do, ${filter}, and set their offsets here after the promotion.`;
    return [
      ...failed,
      ...findingAbout(pending, 'error', 'offsets-pending', unstable),
      ...findingAbout(hidden, 'error', 'groups-hidden', noRight),
      ...findingAbout(behind, purpose === 'regular' ? 'warning' : 'error', 'groups-in-both', inBoth),
      ...(this.#isFiltered ? [finding('warning', 'groups-unlisted', unlisted)] : []),
      ...findingAbout(purpose === 'regular' ? [] : active, 'warning', 'groups-active', repeats),
      ...findingAbout(purpose === 'final' ? beyond : [], 'warning', 'offsets-beyond-end', lowered),
      ...findingAbout(this.#unmatched, 'warning', 'no-such-group', unmatchedText('group')),
      ...findingAbout(moved, purpose === 'regular' ? 'info' : 'warning', 'groups-moved', trial),
    ];
  }

  /** Fetches the groups' offsets from the source. Groups that fail are recorded, and left out of the result. */
  async #read(groups: readonly GroupToCopy[]): Promise<GroupCopy[]> {
    if (groups.length === 0) return [];
    const { source, purpose, signal } = this.#round;
    const outcomes = await source.groupOffsets(groups, purpose !== 'regular', signal);
    const ranges = await this.#readRanges(groups);
    return groups.flatMap(({ groupId, hasMembers }, at) => {
      const outcome = outcomes[at] ?? [];
      const offsets = outcome instanceof FlotillaError ? outcome : this.#convertOffsets(outcome, ranges.get(groupId) ?? []);
      if (offsets instanceof FlotillaError) {
        this.#fail(offsets, [groupId]);
        return [];
      }
      if (hasMembers && offsets.length > 0) this.#noted.active.add(groupId);
      return [{ groupId, hasMembers, offsets }];
    });
  }

  async #readRanges(groups: readonly GroupToCopy[]): Promise<ReadonlyMap<string, readonly AcknowledgedRanges[]>> {
    const brokers = new Set(groups.flatMap(({ coordinator }) => coordinator ?? []));
    const answers = Array.from(brokers, (broker) =>
      fetchSourceRanges(this.#round, broker).catch((error: unknown) => {
        if (this.#round.signal.aborted || !(error instanceof FlotillaError)) throw error;
        this.#fail(error, []);
        return [];
      }),
    );
    return Map.groupBy((await Promise.all(answers)).flat(), ({ groupId }) => groupId);
  }

  /**
   * Converts a group's offsets for the coordinator. If one has an error, the whole group fails, since a missing offset would count as
   * deleted.
   */
  #convertOffsets(all: readonly SourceOffset[], ranges: readonly AcknowledgedRanges[]) {
    const rangesByOffset = new Map(ranges.map((each) => [`${each.topicId} ${each.partition} ${each.offset}`, each.acknowledged]));
    const offsets: OffsetCopy[] = [];
    for (const { topic: name, partition, offset, metadata } of all) {
      const topic = this.#indexes.get(name) ?? -1;
      const original = this.#pairs[topic]?.original;
      if (original === undefined || partition >= original.partitions.length) continue;
      if (offset instanceof FlotillaError) return offset;
      const acknowledged = rangesByOffset.get(`${original.topicId} ${partition} ${offset}`) ?? [];
      offsets.push({ topic, partition, offset: BigInt(offset), metadata, acknowledged });
    }
    return offsets;
  }

  /**
   * Sends the groups' offsets to their coordinators. With `listsOthers`, resolves with the other groups that have offsets from this link.
   */
  async #send(mirrors: readonly MirrorTopic[], groups: readonly GroupCopy[], listsOthers: boolean): Promise<string[]> {
    const topics = this.#pairs.map(({ topic: { topicId, mirror } }, at) => {
      const endOffsets = (mirrors[at]?.partitions ?? []).map(({ state, endOffset }) => (state === 'copying' ? endOffset : -1));
      return { topicId, generation: mirror.generation, endOffsets };
    });
    for (const { groupId, offsets } of this.#round.purpose === 'final' ? groups : []) {
      for (const { topic, partition, offset } of offsets) {
        const end = topics[topic]?.endOffsets[partition] ?? -1;
        if (end < 0)
          this.#fail(retriableError(`${mirrors[topic]?.name}/${partition} is not copying. See flotilla link describe.`), [groupId]);
        else if (offset > end) this.#noted.beyond.add(groupId);
      }
    }
    const { uncopied, others, failures } = await sendOffsets(this.#round, { readAtMs: this.#readAtMs, topics, groups, listsOthers });
    for (const { error, groupIds } of failures) this.#fail(error, groupIds);
    for (const { groupId, reason, message } of uncopied) {
      if (reason === 'moved' || reason === 'behind') this.#noted[reason].add(groupId);
      else if (reason === 'late')
        this.#fail(retriableError("An earlier controller's clock was ahead of this one's. Check the clocks."), [groupId]);
      else this.#fail(new FlotillaError('INVALID_REQUEST', message), [groupId]);
    }
    return others;
  }

  #fail({ code, message }: FlotillaError, groupIds: readonly string[]): void {
    if (code === 'GROUP_AUTHORIZATION_FAILED') {
      for (const groupId of groupIds) this.#noted.hidden.add(groupId);
      return;
    }
    if (code === 'UNSTABLE_OFFSET_COMMIT') {
      for (const groupId of groupIds) this.#noted.pending.add(groupId);
      this.mayImprove ||= this.#round.purpose === 'final';
      return;
    }
    if (code !== 'INVALID_REQUEST') this.mayImprove = true;
    const failed = this.#failed.get(message) ?? [];
    for (const groupId of groupIds) failed.push(groupId);
    this.#failed.set(message, failed);
  }
}

function retriableError(why: string): FlotillaError {
  return new FlotillaError('COORDINATOR_NOT_AVAILABLE', why);
}
