/**
 * Coordinates the groups of one partition of __consumer_offsets, on that partition's leader. Every decision is a record in the partition's
 * log. Connections and heartbeat times are soft state that each leader rebuilds, so a member loses nothing when the coordinator moves.
 */

import { must } from '../../base/assert.ts';
import type { Environment, Logger } from '../../base/environment.ts';
import { type ErrorCode, FlotillaError, messageOf } from '../../base/errors.ts';
import type { TopicId } from '../../base/ids.ts';
import { pause } from '../../base/pause.ts';
import { slicesOf } from '../../base/slices.ts';
import type { MetadataDelta, MetadataView } from '../../metadata/image.ts';
import { mirroredUntilMs } from '../../metadata/links.ts';
import type { ReplicaOwner } from '../../raft/types.ts';
import type { Marker, ProducerIdentity } from '../../record/marker.ts';
import { MAX_OPERATION_BYTES, StateMachineRuntime } from '../../rsm/runtime.ts';
import type { Operation, StateMachineReplica } from '../../rsm/types.ts';
import type { OpenTransaction, Participant } from '../transaction/participant.ts';
import { GroupActivities } from './activity.ts';
import { type Assignment, type AssignmentData, CLIENT_ASSIGNOR } from './assignors/assignment.ts';
import { assignWith } from './assignors/assignors.ts';
import { ClientAssignments } from './assignors/client-assignment.ts';
import { ClassicAdapter } from './classic/adapter.ts';
import { joinAnyRecords } from './classic/conversion.ts';
import type { ClassicGroupSettings } from './classic/group.ts';
import { ClassicGroups } from './classic/groups.ts';
import { splitIntoEntries } from './classic/records.ts';
import { sessionKey } from './members/heartbeat-sessions.ts';
import { type Join, releaseRecords, removeRecords, sharesTasks, subscribeRecords } from './members/membership.ts';
import { reconcileBatch } from './members/reconciliation.ts';
import { type MemberConnection, MemberSession } from './members/session.ts';
import type { PatternMatches } from './members/topic-pattern.ts';
import { TopicVisibility } from './members/topic-visibility.ts';
import { CommitQueue } from './offsets/commit-queue.ts';
import { expireOffsets, type RetainedRecords } from './offsets/expiry.ts';
import { OffsetsLogReader } from './offsets/log-reader.ts';
import { catchUpRecords, expireTombstones, withLogRecord } from './offsets/log-records.ts';
import { type Commit, type CommitDecision, forgetTopics } from './offsets/offsets.ts';
import { expireMarkers, orphanRecords } from './offsets/transactions.ts';
import { checkNoShareGroup, ShareCoordinator, type ShareLimits } from './share/coordinator.ts';
import type { Group, GroupsDelta, GroupsImage, Subscription } from './state/image.ts';
import { ImageWatch } from './state/image-watch.ts';
import { groupsMachine } from './state/machine.ts';
import type { PartitionKey } from './state/partition-key.ts';
import { type GroupRecord, MAX_DECISION_BYTES } from './state/records.ts';
import { StreamsCoordinator, type StreamsSettings } from './streams/coordinator.ts';

export interface GroupCoordinatorOptions {
  /** The partition of __consumer_offsets. */
  readonly partition: number;
  readonly environment: Environment;
  readonly log: Logger;
  readonly metadata: MetadataView;
  readonly patterns: PatternMatches;
  /** True if rights are enforced, so that a pattern matches only the topics that its member may see. Default: false. */
  readonly hidesTopics?: boolean;
  readonly checksum: (payload: Uint8Array) => number;
  /** The wall clock, for display and for expiry. */
  readonly wallClockMs: () => number;
  /** group.consumer.max.size. Read at each use. */
  readonly maxMembers: () => number;
  /** The settings for groups that use Kafka's classic protocol. */
  readonly classic: () => ClassicGroupSettings;
  /** The limits of a share group. Read at each use. */
  readonly shareLimits: (groupId: string) => ShareLimits;
  /** The settings of a streams group. Read at each use. */
  readonly streamsSettings: (groupId: string) => StreamsSettings;
  /** Called when the replica has failed permanently. The broker must exit and report the error. */
  readonly failed: (error: Error) => void;
}

/** The maximum number of groups that are reconciled together. */
const MAX_RECONCILED = 100;
const RETRY_MS = 1_000;

/**
 * The group coordinator on one replica of a partition of __consumer_offsets. Every replica applies the log to an image (an immutable
 * state), and only the active one, on the leader, serves requests. It hosts the classic, share and streams groups, and itself runs the
 * groups of KIP-848.
 *
 * Each decision is a function from the newest image to records ({@link run}). After a change, the group is reconciled: a new target
 * assignment is computed, and each member gets those of its target partitions that no other member still holds. A member's session learns
 * of a change only when it has committed.
 */
export class GroupCoordinator implements Participant {
  /** The groups that use Kafka's classic protocol. */
  readonly classic: ClassicGroups;
  /** The share groups, which are the groups of queues. */
  readonly share: ShareCoordinator;
  /** The groups of Kafka Streams with group.protocol=streams. */
  readonly streams: StreamsCoordinator;
  /** The partition of __consumer_offsets. */
  readonly partition: number;
  /** The compacted log of offsets that clients read from the partition. */
  readonly records = new OffsetsLogReader(() => this.#runtime);
  readonly activities: GroupActivities;
  readonly #options: GroupCoordinatorOptions;
  readonly #sessions = new Map<string, MemberSession>();
  /** The newest connection of each member whose join has not been answered yet. */
  readonly #joining = new Map<string, MemberConnection>();
  readonly #commits: CommitQueue;
  readonly #watch: ImageWatch;
  /** The transactions that the last call of `openTransactions` returned, by producer id, with the time at which each was first seen. */
  #listed = new Map<number, { readonly serial: number; readonly sinceMs: number }>();
  readonly #clientAssignments: ClientAssignments;
  readonly #visibility: TopicVisibility | undefined;
  /** The ACLs that the groups were last reconciled with. */
  #acls: unknown;
  #loaded: StateMachineRuntime<GroupsImage, GroupRecord, GroupsDelta> | undefined;
  /** Groups that have changed since they were last reconciled. */
  readonly #due = new Set<string>();
  /**
   * Groups whose target assignment was computed from newer cluster metadata than this broker has. They are reconciled again when its
   * metadata catches up.
   */
  readonly #ahead = new Set<string>();
  #isReconciling = false;
  /**
   * An abort signal that never fires. The coordinator's operations need no real one, because the state machine runtime rejects them when
   * this broker loses leadership.
   */
  readonly #signal = new AbortController().signal;
  /** Aborted on close, to end the wait before an assignment is retried. */
  readonly #closing = new AbortController();

  /** Creates a coordinator. The caller then opens the partition's Raft replica, passing the result of {@link attach} as its `owner`. */
  static async open(options: GroupCoordinatorOptions): Promise<GroupCoordinator> {
    const coordinator = new GroupCoordinator(options);
    coordinator.#loaded = await StateMachineRuntime.load({
      name: `groups-${options.partition}`,
      machine: groupsMachine,
      // No state store is needed, because the log's own snapshots hold the image. They are written at each segment roll, and when the
      // entries before them are dropped.
      store: undefined,
      environment: options.environment,
      logger: options.log,
      checksum: options.checksum,
      maxOperationBytes: MAX_DECISION_BYTES,
      notLeader: 'NOT_COORDINATOR',
      observer: {
        applied: ({ delta }) => coordinator.#applied(delta),
        restored: () => coordinator.records.advanced(),
        activeChanged: (active) => (active ? coordinator.#begin() : coordinator.#end()),
        failed: options.failed,
      },
    });
    return coordinator;
  }

  private constructor(options: GroupCoordinatorOptions) {
    this.#options = options;
    this.partition = options.partition;
    const { environment, log } = options;
    this.activities = new GroupActivities(environment);
    this.#watch = new ImageWatch(environment);
    const adapter = new ClassicAdapter({
      random: environment,
      wallClockMs: options.wallClockMs,
      metadata: () => options.metadata.image,
      refusesDowngrade: () => options.classic().refusesDowngrade === true,
      join: (join, connection) => this.join(join, connection),
      session: (groupId, memberId) => this.#sessionOf(groupId, memberId),
      decide: (groupId, decide) => this.#decide(groupId, decide),
    });
    this.classic = new ClassicGroups({
      environment,
      log,
      wallClockMs: options.wallClockMs,
      settings: options.classic,
      adapter,
      newest: () => this.#runtime.newest,
      write: (records) => this.#write(records),
      confirmed: () => this.confirmed(),
      onRebalance: (groupId) => this.#runtime.newest.groups.has(groupId) && this.activities.preparing(groupId),
    });
    this.share = new ShareCoordinator({
      environment,
      log,
      metadata: () => options.metadata.image,
      limitsOf: options.shareLimits,
      image: () => this.#runtime.state,
      run: (operation) => this.run(operation),
      isTaken: ({ groups }, groupId) => groups.has(groupId) || this.classic.size(groupId) > 0,
    });
    this.streams = new StreamsCoordinator({
      ...options,
      metadata: () => options.metadata.image,
      settingsOf: options.streamsSettings,
      newest: () => this.#runtime.newest,
      run: (operation) => this.run(operation),
      classicSize: (groupId) => this.classic.size(groupId),
    });
    const visibility = new TopicVisibility({
      sessionOf: (groupId, memberId) => this.#sessionOf(groupId, memberId),
      connectionOf: (groupId, memberId) =>
        this.#joining.get(sessionKey(groupId, memberId)) ?? this.#sessionOf(groupId, memberId)?.connection,
      rights: () => options.metadata.image.security.acls,
    });
    this.#visibility = options.hidesTopics ? visibility : undefined;
    this.#commits = new CommitQueue({ run: (operation) => this.run(operation), nowMs: options.wallClockMs, classic: this.classic });
    this.#clientAssignments = new ClientAssignments({
      scheduler: environment,
      connected: (group) => this.#assignorsOf(group),
      requestAssignment: (groupId, memberId, task) => this.#sessionOf(groupId, memberId)?.connection?.requestAssignment(task),
      decided: (groupId, reason) => {
        if (reason !== undefined) log.warn('group.client-assignor-failed', { group: groupId, why: reason });
        this.#reconcileSoon(groupId);
      },
    });
  }

  attach(replica: StateMachineReplica): ReplicaOwner {
    return this.#runtime.attach(replica);
  }

  /** Whether this replica leads and has applied everything that was committed before (hazard B21). */
  get active(): boolean {
    return this.#runtime.active;
  }

  /** The groups as applied locally. Not linearizable. */
  get groups(): Iterable<Group> {
    return this.#runtime.state.groups.values();
  }

  /** The whole state as applied locally. Not linearizable. */
  get image(): GroupsImage {
    return this.#runtime.state;
  }

  get #runtime(): StateMachineRuntime<GroupsImage, GroupRecord, GroupsDelta> {
    return must(this.#loaded, 'open() has loaded the runtime');
  }

  /**
   * Runs `operation` on the newest state, appends the records that it returns, and resolves with its response once they have committed.
   * @throws The operation's errors, NOT_COORDINATOR, THROTTLING_QUOTA_EXCEEDED or REQUEST_TIMED_OUT.
   */
  async run<Response>(operation: Operation<GroupsImage, GroupRecord, Response>): Promise<Response> {
    const { metadata, wallClockMs } = this.#options;
    const logged: typeof operation = (image) => {
      const { records, response } = operation(image);
      this.activities.decided(image, records);
      return { records: withLogRecord(image, records, metadata.image, wallClockMs), response };
    };
    return (await this.#runtime.run(logged, this.#signal)).response;
  }

  /** Runs a query on the newest image. The read is linearizable. */
  read<Answer>(query: (image: GroupsImage) => Answer): Promise<Answer> {
    return this.run((image) => ({ records: [], response: query(image) }));
  }

  /** Resolves once a majority, asked after this call, has confirmed that this broker is still the coordinator. */
  confirmed(): Promise<void> {
    return this.read(() => undefined);
  }

  /** Throws an error with `code` if the id belongs to a share group, which consumers cannot use. */
  checkNoShareGroup(groupId: string, code?: ErrorCode): void {
    checkNoShareGroup(this.#runtime.newest, groupId, code);
  }

  isConnected(groupId: string, memberId: string): boolean {
    return this.#sessionOf(groupId, memberId)?.isConnected === true;
  }

  /** Adds or reconnects a member. The connection then receives the member's assignments. For errors, see {@link joinAnyRecords}. */
  async join(join: Join, connection: MemberConnection): Promise<void> {
    const { groupId, member } = join;
    if (join.epoch > 0 && this.#sessionOf(groupId, member.memberId)?.isExpelled === true)
      throw new FlotillaError(
        'FENCED_MEMBER_EPOCH',
        `Member ${member.memberId} was evicted from group ${groupId}. Drop all partitions and join again.`,
      );
    const isConnected = (memberId: string) => this.isConnected(groupId, memberId);
    const input = { isConnected, maxMembers: this.#options.maxMembers() };
    const metadata = this.#options.metadata.image;
    const key = sessionKey(groupId, member.memberId);
    this.#joining.set(key, connection);
    let isLast = false;
    try {
      const joined = this.run((image) => {
        this.classic.checkOpen(groupId);
        checkNoShareGroup(image, groupId);
        return { records: joinAnyRecords(image, join, input, metadata), response: undefined };
      });
      this.classic.follow(groupId);
      await joined;
    } finally {
      isLast = this.#joining.get(key) === connection;
      if (isLast) this.#joining.delete(key);
    }
    // Refuse this join if the member has opened a newer stream meanwhile. Joins can finish out of order, because a join that changes the
    // group is answered sooner than one that changes nothing.
    if (!isLast)
      throw new FlotillaError('NOT_COORDINATOR', `Member ${member.memberId} has opened a newer stream, which replaces this one.`);
    const joined = this.#runtime.state.groups.get(groupId)?.members.get(member.memberId);
    const session = this.#sessionOf(groupId, member.memberId);
    // The member may have been removed in the meantime, or this broker may have lost leadership.
    if (joined === undefined || session === undefined)
      throw new FlotillaError(
        'NOT_COORDINATOR',
        "The group's coordinator changed while the member was joining. Find the coordinator and try again.",
      );
    session.connect(connection, joined);
    this.#clientAssignments.connected(groupId, member.memberId);
    this.#reconcileSoon(groupId);
  }

  /** Extends the member's session. Called for each message from the member. */
  recordHeartbeat(groupId: string, memberId: string): void {
    this.#sessionOf(groupId, memberId)?.recordHeartbeat();
  }

  disconnected(groupId: string, memberId: string, connection: MemberConnection): void {
    this.#sessionOf(groupId, memberId)?.disconnected(connection);
    // If this member was asked to compute the group's assignment, stop waiting for its answer. Keep waiting if it has already opened
    // another stream.
    if (!this.isConnected(groupId, memberId)) this.#clientAssignments.disconnected(groupId, memberId);
  }

  async subscribe(groupId: string, memberId: string, subscription: Subscription): Promise<void> {
    await this.#decide(groupId, (image) => subscribeRecords(image, groupId, memberId, subscription));
  }

  /** Releases the revoked partitions that are no longer in `held`. Called when the member has applied all or part of an assignment. */
  async holds(groupId: string, memberId: string, revision: number, held: ReadonlySet<PartitionKey>): Promise<void> {
    const released = this.#sessionOf(groupId, memberId)?.holds(revision, held);
    if (released === undefined || released.size === 0) return;
    await this.#decide(groupId, (image) => releaseRecords(image, groupId, memberId, released));
  }

  /** Accepts the assignment that a member has computed. `data` lists only the members that have assignment data. */
  computed(groupId: string, memberId: string, groupEpoch: number, assignment: Assignment, data: AssignmentData = new Map()): void {
    this.#clientAssignments.handleResponse(groupId, memberId, groupEpoch, assignment, data);
  }

  async leave(groupId: string, memberId: string): Promise<void> {
    await this.#decide(groupId, (image) => removeRecords(image, groupId, [memberId], this.#options.wallClockMs()));
  }

  /** Commits a group's offsets, batched with other commits. For errors, see {@link CommitQueue}. */
  commit(commit: Commit): Promise<CommitDecision['response']> {
    this.activities.noteProtocol(commit.groupId, commit.kafkaInstanceId === undefined);
    return this.#commits.commit(commit);
  }

  /** Returns the serial number of the transaction that this producer has open in this log, or undefined if it has none with this epoch. */
  openSerial({ producerId, epoch }: ProducerIdentity): number | undefined {
    const open = this.#runtime.newest.transactions.get(`${producerId}`);
    return open?.epoch === epoch ? open.serial : undefined;
  }

  /**
   * Writes a transaction's marker, which commits or drops its pending offsets. It takes no deadline, because the runtime bounds the wait.
   */
  async writeMarker(marker: Marker): Promise<void> {
    await this.#commits.commit(marker);
  }

  /**
   * Lists the transactions that have pending offsets here, oldest first. They have no real first offset, so `firstOffset` holds the
   * transaction's serial number. The age counts from the first call that listed the transaction, so that commits need not read the clock.
   */
  openTransactions(): readonly OpenTransaction[] {
    const now = this.#options.environment.monotonicMs();
    const open = Array.from(this.#runtime.newest.transactions.values(), ({ producerId, epoch, serial }) => {
      const listed = this.#listed.get(producerId);
      return { producerId, epoch, firstOffset: serial, ageMs: listed?.serial === serial ? now - listed.sinceMs : 0 };
    });
    this.#listed = new Map(open.map(({ producerId, firstOffset, ageMs }) => [producerId, { serial: firstOffset, sinceMs: now - ageMs }]));
    return open.sort((a, b) => b.ageMs - a.ageMs);
  }

  abortOrphan({ producerId, epoch, firstOffset: serial }: OpenTransaction): Promise<boolean> {
    return this.run((image) => {
      const records = orphanRecords(image, { producerId, epoch, serial }, this.#options.wallClockMs());
      return { records, response: records.length > 0 };
    });
  }

  untilCommitted(): Promise<void> {
    return this.confirmed();
  }

  /**
   * Resolves with the first committed image, from the current one on, that `isAwaited` accepts. Resolves with undefined on timeout, or if
   * this broker stops coordinating.
   */
  async awaited(isAwaited: (image: GroupsImage) => boolean, waitMs: number): Promise<GroupsImage | undefined> {
    const { state, active } = this.#runtime;
    if (!active) return undefined;
    return isAwaited(state) ? state : this.#watch.next(isAwaited, waitMs);
  }

  /**
   * Removes expired offsets, groups, markers and tombstones. `fetchRetained` returns the records for which a topic's offsets outlast
   * `retentionMs`, or undefined if they do not.
   */
  async expire(
    nowMs: number,
    retentionMs: number,
    fetchRetained: (topicId: TopicId) => Promise<RetainedRecords | undefined> = async () => undefined,
  ): Promise<void> {
    const { metadata, environment } = this.#options;
    const topicName = (topicId: TopicId) => metadata.image.topics.get(topicId)?.name;
    const promotedAtMs = (topicId: TopicId) => mirroredUntilMs(metadata.image.topics.get(topicId)?.mirror);
    const retained = new Map<TopicId, RetainedRecords | undefined>();
    const unknown = new Set<TopicId>();
    // A topic that was not looked up yet keeps its offsets, and is noted for the lookup.
    const retainedOf = (topicId: TopicId) => {
      if (retained.has(topicId)) return retained.get(topicId);
      unknown.add(topicId);
      return { starts: new Map(), retentionMs: -1 };
    };
    const expiredAmong = (image: GroupsImage, among: Iterable<Group>) =>
      expireOffsets(image, nowMs, retentionMs, { classic: this.classic, topicName, promotedAtMs, retainedOf, among });
    await this.#catchUp();
    for await (const slice of slicesOf(this.#runtime.newest.groups.values(), environment)) {
      if (expiredAmong(this.#runtime.newest, slice).length + unknown.size === 0) continue;
      for (const topicId of unknown) retained.set(topicId, await fetchRetained(topicId));
      unknown.clear();
      const current = ({ groups }: GroupsImage) => slice.flatMap(({ groupId }) => groups.get(groupId) ?? []);
      await this.#removeAll((image) => expiredAmong(image, current(image)));
    }
    await this.#removeAll((image) => [...expireMarkers(image, nowMs), ...expireTombstones(image, nowMs)]);
  }

  /** Repeats until nothing is left, because one entry removes a limited number. Each entry removes at least one, so the loop ends. */
  async #removeAll(expired: (image: GroupsImage) => GroupRecord[]): Promise<void> {
    while (expired(this.#runtime.newest).length > 0) await this.run((image) => ({ records: expired(image), response: undefined }));
  }

  /** Handles changes of topics, partitions and rights. */
  follow({ image: { security }, createdTopics, deletedTopics, addedPartitions }: MetadataDelta): void {
    if (this.active && this.#visibility !== undefined && security.acls !== this.#acls) this.#reconcileAll();
    this.#acls = security.acls;
    for (const groupId of this.#ahead) this.#reconcileSoon(groupId);
    this.#ahead.clear();
    if (this.active && (createdTopics.length > 0 || this.#runtime.newest.offsetsLog === undefined)) this.#catchUpSoon();
    if (!this.active || createdTopics.length + deletedTopics.length + addedPartitions.length === 0) return;
    this.#reconcileAll();
    const gone = new Set(deletedTopics.map(({ topicId }) => topicId));
    if (forgetTopics(this.#runtime.state, gone).length === 0) return;
    // Removes the offsets of deleted topics. If this fails, they are removed when they expire.
    this.run((image) => ({ records: forgetTopics(image, gone), response: undefined })).catch((error: unknown) =>
      this.#options.log.info('offsets.cleanup-failed', { reason: messageOf(error) }),
    );
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#end();
    await this.#runtime.close();
  }

  #begin(): void {
    this.activities.restart();
    this.classic.begin();
    this.share.begin();
    this.streams.begin();
    for (const group of this.#runtime.state.groups.loose())
      for (const memberId of group.members.keys()) this.#newSession(group.groupId, memberId);
    this.#options.log.debug('group-coordinator.activated', { partition: this.#options.partition, groups: this.#runtime.state.groups.size });
    this.#reconcileAll();
    this.#catchUpSoon();
  }

  /**
   * Appends the committed offsets that are missing from the offsets log (the Kafka-format view of __consumer_offsets that clients read).
   * They are missing if they predate that log, or if this broker did not know their topic's name at the time.
   */
  async #catchUp(): Promise<void> {
    const { metadata, wallClockMs } = this.#options;
    const missing = (image: GroupsImage) => catchUpRecords(image, metadata.image, wallClockMs);
    if (missing(this.#runtime.newest).length > 0)
      await this.#runtime.run((image) => ({ records: missing(image), response: undefined }), this.#signal);
  }

  /** Starts a catch-up of the offsets log in the background. If it fails, the next expiry tries again. */
  #catchUpSoon(): void {
    this.#options.environment.soon(() => void this.#catchUp().catch(ignoreRefusal));
  }

  #end(): void {
    this.activities.restart();
    this.#clientAssignments.clear();
    this.#due.clear();
    this.#ahead.clear();
    this.#watch.clear();
    const reason = new FlotillaError(
      'NOT_COORDINATOR',
      "This broker is no longer the group's coordinator. Find the coordinator and try again.",
    );
    for (const session of this.#sessions.values()) session.end(reason);
    this.#sessions.clear();
    this.classic.end(reason);
    this.share.end();
    this.streams.end();
  }

  #applied({ members }: GroupsDelta): void {
    this.records.advanced();
    if (!this.active) return;
    this.#watch.applied(this.#runtime.state);
    for (const { groupId, memberId } of members) {
      const session = this.#sessionOf(groupId, memberId);
      const member = this.#runtime.state.groups.get(groupId)?.members.get(memberId);
      if (member !== undefined) (session ?? this.#newSession(groupId, memberId)).changed(member);
      else if (session !== undefined) {
        this.#sessions.delete(sessionKey(groupId, memberId));
        this.classic.follow(groupId);
        if (!this.#runtime.newest.groups.get(groupId)?.members.size) this.#clientAssignments.forget(groupId);
        session.end(new FlotillaError('UNKNOWN_MEMBER_ID', `Member ${memberId} was removed from group ${groupId}. Join again.`));
      }
    }
  }

  #newSession(groupId: string, memberId: string): MemberSession {
    const member = must(this.#runtime.state.groups.get(groupId)?.members.get(memberId), 'a session belongs to a member', {
      groupId,
      memberId,
    });
    const onExpired = (reason: string): void => {
      // Do not remove a member while its join is in flight. The removal would commit after the join, although the join's response has just
      // granted the member a full session timeout. If the join fails, this callback runs again.
      if (this.#joining.has(sessionKey(groupId, memberId))) return;
      this.#options.log.info('group.member-removed', { group: groupId, member: memberId, client: member.clientId, why: reason });
      this.leave(groupId, memberId).catch((error: unknown) =>
        this.#options.log.info('group.member-removal-failed', { group: groupId, reason: messageOf(error) }),
      );
    };
    const session = new MemberSession({ environment: this.#options.environment, member, onExpired });
    this.#sessions.set(sessionKey(groupId, memberId), session);
    return session;
  }

  #sessionOf(groupId: string, memberId: string): MemberSession | undefined {
    return this.#sessions.get(sessionKey(groupId, memberId));
  }

  /**
   * Returns the members that can compute the assignment, in the order in which to ask them. In a group with the `tasks` assignor, the
   * member with the most recent heartbeat comes first, because it is the most likely to be alive and up to date.
   */
  #assignorsOf(group: Group): string[] {
    const { groupId, members } = group;
    const connected = [...members.keys()].filter((memberId) => this.isConnected(groupId, memberId)).sort();
    if (!sharesTasks(group)) return connected.filter((memberId) => members.get(memberId)?.subscription.assignor === CLIENT_ASSIGNOR);
    const heardMs = (memberId: string) => this.#sessionOf(groupId, memberId)?.lastHeartbeatMs ?? 0;
    return connected.sort((a, b) => heardMs(b) - heardMs(a));
  }

  async #decide(groupId: string, decide: (image: GroupsImage) => GroupRecord[]): Promise<void> {
    await this.run((image) => ({ records: decide(image), response: undefined }));
    this.#reconcileSoon(groupId);
  }

  /** Writes the records in as many consecutive entries as needed. */
  async #write(records: readonly GroupRecord[]): Promise<void> {
    const entries = splitIntoEntries(records, MAX_OPERATION_BYTES);
    await Promise.all(entries.map((entry) => this.run(() => ({ records: entry, response: undefined }))));
  }

  #reconcileAll(): void {
    for (const { groupId, members } of this.#runtime.state.groups.loose()) if (members.size > 0) this.#reconcileSoon(groupId);
  }

  #reconcileSoon(groupId: string): void {
    this.#due.add(groupId);
    if (this.#isReconciling) return;
    this.#isReconciling = true;
    // Members that join in the same event loop turn are reconciled together.
    this.#options.environment.nextTurn(() => void this.#reconcile());
  }

  async #reconcile(): Promise<void> {
    const { metadata, patterns, log, partition, environment } = this.#options;
    const assign = assignWith(this.#clientAssignments);
    while (this.#due.size > 0 && this.active) {
      const groupIds = [...this.#due].slice(0, MAX_RECONCILED);
      for (const groupId of groupIds) this.#due.delete(groupId);
      try {
        const looked = await this.run((image) => {
          const groups = groupIds.map((groupId) => image.groups.get(groupId));
          for (const group of groups) if (group !== undefined && group.metadataIndex > metadata.image.index) this.#ahead.add(group.groupId);
          return reconcileBatch(groups, { patterns, visibility: this.#visibility, assign, metadata: metadata.image }, MAX_OPERATION_BYTES);
        });
        for (const groupId of groupIds.slice(looked)) this.#due.add(groupId);
      } catch (error) {
        // The entry was too large, so skip the batch's first group and queue the others again. Only the first group is included regardless
        // of its size, and retrying it would fail until the group changes.
        if (error instanceof FlotillaError && error.code === 'INVALID_REQUEST') {
          log.error('group.assignment-too-large', { group: groupIds[0] ?? '', reason: error.message });
          for (const groupId of groupIds.slice(1)) this.#due.add(groupId);
          continue;
        }
        log.info('group.assignment-failed', { partition, reason: messageOf(error) });
        if (!this.active) break;
        // The first group may be the cause of the failure, so move it to the end.
        for (const groupId of [...groupIds.slice(1), ...groupIds.slice(0, 1)]) this.#due.add(groupId);
        await pause(environment, RETRY_MS, this.#closing.signal);
      }
    }
    this.#isReconciling = false;
  }
}

function ignoreRefusal(error: unknown): void {
  if (!(error instanceof FlotillaError)) throw error;
}
