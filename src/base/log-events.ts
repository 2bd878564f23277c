/**
 * Every event that Flotilla logs, with its level. An event has several levels if its call chooses between them.
 *
 * docs/reference/log-events.md is generated from the comments here, so their links start at that page. test/log-events.test.ts compares
 * the names and levels with the calls that log. The audit log's events are not listed here.
 */

/** Maps each event's name to the log levels at which it can be logged. */
export type LogEvents = Readonly<Record<string, readonly ('debug' | 'info' | 'warn' | 'error')[]>>;

/** The events of brokers and their supervisor. */
const BROKER_EVENTS: LogEvents = {
  /**
   * A stored ACL seems to have no effect, and `advice` says why. `count` is the number of such ACLs, of which ten are logged at a time.
   * `flotilla acl list` shows them all.
   */
  /**
   * The controller is not at the address that the metadata records, because the brokers moved or this is a copy. It forgot all broker
   * addresses, and learns each one again when that broker registers.
   */
  'addresses.forgotten': ['warn'],
  /**
   * The audit log file could not be written. Its lines are lost and counted until a write succeeds. Check the file's disk and permissions.
   */
  'audit-file.failed': ['error'],
  /** Writing to the audit log file works again after a failure. */
  'audit-file.written-again': ['info'],
  /** The controller has deleted old backups and unused packs. `backups` and `packs` are their numbers. */
  'backup.expired': ['info'],
  /**
   * No [backup](../operations/backups.md) could be made. It is retried, and only the first failure in a row is logged. Fix the cause in
   * `error`.
   */
  'backup.failed': ['warn'],
  /** A backup is in the store. `stale` is the number of partitions that it could not capture. */
  'backup.finished': ['info'],
  /** The store lacks objects of the newest backup. The brokers upload again what their disks have, and health names the rest. */
  'backup.incomplete': ['error'],
  /** Old backups could not be deleted. It is retried. Check that the store's login may delete. */
  'backup.not-expired': ['warn'],
  /** The check of the newest backup could not finish. It is retried. Fix the cause in `error`. */
  'backup.not-verified': ['warn'],
  /**
   * Objects of the newest backup are missing, such as `key`. The next backup writes their content again. Check the store's lifecycle rules.
   */
  'backup.packs-lost': ['error'],
  /** The newest backup is damaged or its key is missing, so the next one uses nothing of it. Find out what changes objects in the store. */
  'backup.unreadable': ['error'],
  /**
   * The controller refused the registration as an invalid configuration, typically because another broker has this address. Follow the
   * advice in `reason`. The broker keeps retrying.
   */
  'broker.address-taken': ['error'],
  /** The controller is removing a decommissioning broker from the cluster because it no longer holds any replicas. */
  'broker.decommissioned': ['info'],
  /** A draining broker finished a round of leadership transfers. `left` is the number of partitions that it still leads. */
  'broker.drained': ['info'],
  /**
   * The controller refused the registration because another process is registered with this `node.id`. Stop that process, or change
   * `node.id`. The broker keeps retrying.
   */
  'broker.duplicate': ['error'],
  /**
   * The broker hit an error that it cannot recover from, and exits with 1. Fix the cause given in `reason` or `error`, and start it again.
   */
  'broker.failed': ['error'],
  /**
   * The controller fenced a broker that sent no heartbeat within `broker.session.timeout.ms`, or five times that if it is known to be busy.
   * Check that the broker is running and can reach the controller.
   */
  'broker.fenced': ['warn'],
  /** The broker finished transferring leadership during shutdown. `left` is the number of partitions that it still leads. */
  'broker.handed-over': ['info'],
  /**
   * This broker refused a caller that could not prove that it is a broker. If the caller is one of your brokers, follow the advice in
   * `reason`.
   */
  'broker.not-accepted': ['warn'],
  /** The broker has joined its cluster and serves requests. The fields list its addresses and process id. */
  'broker.ready': ['info'],
  /** A call to another broker failed because the two brokers could not authenticate each other. Follow the advice in `reason`. */
  'broker.refused': ['warn'],
  /** The controller accepted this broker's registration. */
  'broker.registered': ['info'],
  /** The broker was decommissioned, perhaps while it was offline. It exits with 0. */
  'broker.removed': ['info'],
  /** The broker has opened its storage and knows its cluster. It serves clients once it has registered and caught up. */
  'broker.started': ['info'],
  /** An operator changed this broker's state, for example to drain it. `state` is the new state. */
  'broker.state': ['info'],
  /** The shutdown has finished. */
  'broker.stopped': ['info'],
  /** A clean shutdown has begun. */
  'broker.stopping': ['info'],
  /** A gRPC handler threw an unexpected error. This is a defect, so please report it with the stack field. */
  'call.failed': ['error'],
  /** A gRPC call or stream ended with an ordinary error, which was returned to the caller. */
  'call.refused': ['debug'],
  /** Entries for a lagging follower could not be read from segments. The read is retried; check the disk if this repeats. */
  'catch-up.read-failed': ['warn'],
  /**
   * A listener started with a certificate, or an authority in its chain, that has expired or is not valid yet. Renew it, or correct the
   * machine's clock.
   */
  'certificate.not-valid': ['warn'],
  /** A listener loaded its changed keystore or truststore files. */
  'certificates.loaded': ['info'],
  /**
   * A listener could not load its changed keystore or truststore files, or found that they would be rejected. It keeps its previous
   * certificates. Correct the files as `problem` describes.
   */
  'certificates.not-loaded': ['warn'],
  /** A state machine's checkpoint does not match its checksum, so the state is rebuilt from the log. Check the disk. */
  'checkpoint.damaged': ['error'],
  /** Compaction could not remove the files of a segment that it did not finish. The next start removes them. */
  'cleaning.output-not-removed': ['warn'],
  /** Compaction could not remove the segments that it replaced. The next start removes them. */
  'cleaning.sources-not-removed': ['warn'],
  /** This broker's clock is over 30 minutes ahead of the other brokers', so it deletes no records by age. Correct the wrong clock. */
  'clock.ahead': ['error'],
  /** The system clock jumped by more than 30 minutes, so nothing is deleted by age for the next hour. Check that the clock is correct. */
  'clock.jumped': ['error'],
  /**
   * Closing a Raft group or stopping the Raft host did not finish in time, and the broker continued without waiting. The disk or a peer may
   * not be responding.
   */
  'close.timed-out': ['warn'],
  /** This broker formed a new cluster with the listed voters. */
  'cluster.formed': ['info'],
  /** The metadata of `backup` is copied, and the brokers are filling the partitions. `notes` says what differs from the backup. */
  'cluster.restored': ['info'],
  /** The data directory is empty and the broker cannot form or join a cluster yet. The reason field says what it is waiting for. */
  'cluster.waiting': ['warn'],
  /** A log was not compacted because one segment has more keys than fit in memory. Raise `log.cleaner.dedupe.buffer.size`. */
  'compaction.buffer-too-small': ['warn'],
  /** A log could not be compacted. No data is lost, and the broker retries after a minute. */
  'compaction.failed': ['warn'],
  /** A log was compacted up to offset `to`. `before` and `after` are the sizes in bytes of the rewritten data. */
  'compaction.finished': ['info'],
  /**
   * Compaction stops at an unfinished job, which a duplicate could replace. Let the queues finish, or set the topic's
   * `flotilla.job.id.window.ms=0`.
   */
  'compaction.waiting-for-jobs': ['warn'],
  /** Dynamic settings changed on this broker. Each field is a key with its new value and source. */
  'config.changed': ['info'],
  /** The configuration contains Kafka settings that have no effect in Flotilla. `reason` lists them with their replacements. */
  'config.kafka-settings': ['warn'],
  /**
   * A listener has no host, so it is reachable only from this machine. Set a host in listeners and `advertised.listeners` if other machines
   * need access.
   */
  'config.loopback-only': ['warn'],
  /** Some settings have values that Kafka accepts and Flotilla cannot use. `reason` lists the nearest values, which apply instead. */
  'config.nearest-values': ['warn'],
  /** The retention time is 0, so records are deleted as soon as their segment ends. Set it to -1 for no limit, or to 1 or more. */
  'config.no-retention': ['warn'],
  /**
   * The broker ignores a dynamic setting that conflicts with its file or that this release does not support. Correct or remove the setting.
   */
  'config.not-obeyed': ['warn'],
  /**
   * The name of the data directory includes the quotes from `FLOTILLA_LOG_DIRS` or `FLOTILLA_LOG_DIR`. Stop the broker and move the
   * directory with the command in `reason`.
   */
  'config.quoted-directory': ['warn'],
  /** Some `FLOTILLA_` environment variables are not settings and are ignored. `reason` lists them with suggestions. */
  'config.unknown-variables': ['warn'],
  /**
   * A new connection was closed because its address is over its connection rate quota, and the delay would exceed 30 seconds or too many
   * connections are already waiting.
   */
  'connection.dropped': ['debug'],
  /** A connection ended with a socket error, such as a reset by the client. No action is needed. */
  'connection.failed': ['debug'],
  /**
   * A client was refused because of the limit that `limit` names. `flotilla cluster health` shows which clients have the connections.
   * Logged once a minute for each limit.
   */
  'connection.over-limit': ['warn'],
  /**
   * A connection used none of the listener's protocols and was closed; `seems` and `begins` describe what it sent. Check the client's port
   * and TLS settings. Logged at most once per minute for each kind, with the number of suppressed lines in `suppressed`.
   */
  'connection.refused': ['warn'],
  /**
   * A new connection was closed before it identified its protocol. It sent nothing for `connections.max.idle.ms`, or too little in the 4
   * seconds after its first byte, or a newer connection needed its place.
   */
  'connection.silent': ['debug'],
  /**
   * A host name in `max.connections.per.ip.overrides` could not be looked up, so its limit does not apply. Correct the name, or use an
   * address.
   */
  'connection.unknown-host': ['warn'],
  /** This broker became the active controller. */
  'controller.activated': ['info'],
  /** The broker could not open or remove its replica of the metadata log. It retries every second. */
  'controller.change-failed': ['error'],
  /** A decision that the controller started itself failed, for example because it lost leadership. The active controller tries again. */
  'controller.decision-failed': ['info'],
  /** The metadata quorum was recovered without this broker. The broker deletes its old replica and follows the new quorum. */
  'controller.left-behind': ['warn'],
  /** The controller migrated the metadata of an earlier release. `fromLevel` is the feature level that it found. */
  'controller.migrated': ['info'],
  /** This broker opened its replica of the metadata log. */
  'controller.opened': ['info'],
  /** This broker left the metadata quorum and deleted its replica of the metadata log. */
  'controller.removed': ['info'],
  /**
   * A quarantined or damaged replica of the metadata log is being rebuilt from the other controllers. `left` is the number of attempts that
   * remain. Check the disk if this repeats.
   */
  'controller.returns': ['warn'],
  /** The broker is a controller, but `process.roles` lacks controller. It stays a controller until you run `controller remove`. */
  'controller.role-missing': ['warn'],
  /** The leader of the metadata quorum proposed the next step of a change of controllers. */
  'controllers.changing': ['info'],
  /** The next step of a change of controllers must wait, usually for a new controller to catch up. */
  'controllers.waiting': ['debug'],
  /** The broker is creating an internal topic on first use, such as `__consumer_offsets` or `__transaction_state`. */
  'coordinator-topic.creating': ['info'],
  /** The broker is adding replicas to an internal topic, because more machines are available now. */
  'coordinator-topic.widening': ['info'],
  /** Replicas could not be added to an internal topic. The broker checks again in 10 seconds. */
  'coordinator-topic.widening-failed': ['info'],
  /**
   * A copy of a cluster with a new cluster id cannot start until all configured voters answer with that id. The reason field says what to
   * do.
   */
  'copy.waiting': ['warn'],
  /**
   * The data directory is an older copy of one that the cluster has seen. Its replicas are rebuilt from other brokers, and partitions
   * without other replicas continue with the data in this copy.
   */
  'directory.outdated': ['warn'],
  /** A founding voter is joining with a new data directory. Its replicas are rebuilt from the other replicas, if enough of them remain. */
  'directory.replaced': ['warn'],
  /** The broker could not record that its data directory is up to date, so the next start checks its replicas again. Check the disk. */
  'directory.stays-outdated': ['warn'],
  /** The data directory was an outdated copy, and all its replicas are now open or replaced. */
  'directory.up-to-date': ['info'],
  /** The broker could not read the free space of its data directory. It retries every second. */
  'disk.check-failed': ['warn'],
  /** The disk is full and the broker has released its reserve. It rejects records and replicated entries until you free some disk space. */
  'disk.full': ['error'],
  /** Free space is below the watermark, so the broker rejects records and transfers leadership. Free some disk space. */
  'disk.nearly-full': ['error'],
  /** The broker could not write the file that reserves space for a full disk. Check the disk's free space. */
  'disk.reserve-not-written': ['warn'],
  /** The disk is full, and the broker deleted its reserve file if it had one. Free some space, and service resumes automatically. */
  'disk.reserve-released': ['error'],
  /** There is enough free space again, and the broker accepts records. */
  'disk.space-recovered': ['info'],
  /** Corrupt entries in a segment were rewritten with copies from another replica. */
  'entries.repaired': ['info'],
  /**
   * A segment contains corrupt data at the given file and position. The broker tries to repair it from the other replicas; check the disk.
   */
  'entry.damaged': ['error'],
  /** The controller could not collect the findings for its metrics. The next scrape tries again. */
  'findings.survey-failed': ['warn'],
  /** The losses of groups could not be written to `__flotilla_findings`. The broker keeps trying. */
  'findings.write-failed': ['warn'],
  /** Data from a peer was damaged, malformed or unsupported, and was dropped. The peer sends it again. See `error`. */
  'frame.dropped': ['warn'],
  /** This broker became the coordinator for a partition of `__consumer_offsets`. */
  'group-coordinator.activated': ['debug'],
  /** The coordinator could not update the assignments of some groups. It retries after a second if it is still the coordinator. */
  'group.assignment-failed': ['info'],
  /**
   * The assignment of this group takes more than 32 MiB, so its members get no new partitions. Split the group, or shorten its id and those
   * of its members.
   */
  'group.assignment-too-large': ['error'],
  /**
   * A client-side assignor returned no valid assignment in time, so the coordinator used the uniform assignor. In a group that shares
   * tasks, it asks another member instead. `why` has the cause.
   */
  'group.client-assignor-failed': ['warn'],
  /** The members of a group that uses Kafka's classic protocol have joined a new generation. */
  'group.generation-started': ['info'],
  /** The coordinator could not write the removal of an expired member. It retries while it is still the coordinator. */
  'group.member-removal-failed': ['info'],
  /**
   * A member was removed from its group because its session timed out, or because it did not release the tasks of a streams group in time.
   */
  'group.member-removed': ['info'],
  /** The offsets from `from` up to `to` were deleted before the group had committed them. */
  'group.overtaken': ['info'],
  /** A group that uses Kafka's classic protocol started a rebalance. `why` has the cause. */
  'group.rebalancing': ['info'],
  /**
   * An internal topic of a streams group could not be created, so no task runs. `reason` says why. The members' heartbeats make the
   * coordinator try again.
   */
  'group.topic-creation-failed': ['warn'],
  /** An incoming HTTP/2 connection broke or violated the protocol. */
  'grpc.session-failed': ['debug'],
  /**
   * The leadership of a partition could not be transferred to another broker. The broker retries if there is time. Otherwise an election
   * chooses the next leader.
   */
  'hand-over.failed': ['warn'],
  /** A registration or heartbeat request to the controller failed. The broker retries after `retryMs`. */
  'heartbeat.failed': ['debug'],
  /**
   * The broker could not load its HTTP code for a new connection and closed that connection. If the program's files were replaced while it
   * runs, restart the broker.
   */
  'http.load-failed': ['warn'],
  /** A broker did not answer an identity request while the cluster was forming. */
  'identify.failed': ['debug'],
  /** The users in `flotilla.initial.users` could not be added. The broker retries every second. */
  'initial-users.failed': ['warn'],
  /**
   * The broker closed a Kafka client's connection, for example after a malformed or unsupported request, a missing or expired login, or a
   * refused batch with `acks=0`. See `why`.
   */
  'kafka-connection.refused': ['warn'],
  /** A partition's leadership could not be returned to its preferred leader. The controller tries again after a minute. */
  'leadership.rebalance-failed': ['info'],
  /**
   * This broker asked others to lead `count` of its partitions. `why` is `disk` (stalled or full), `loop` (its event loop is late) or
   * `damage` (corrupt segments).
   */
  'leaderships.handed-over': ['warn'],
  /** Topics accept no more writes, and follow the source of `link` from now on. `topics` is their number. */
  'link.reversed': ['info'],
  /** A failover could not read the mirror of `_schemas`, so it skips schema ids from the last ones that the link has saved. */
  'link.schema-ids-unread': ['warn'],
  /** Mirrors of `link` are about to accept writes. `topics` is their number, and `isFailover` says whether records may be missing. */
  'link.switched': ['info'],
  /**
   * The controller cannot copy `what` for `link`. It keeps trying, and logs this again only after a success. `flotilla link describe NAME`
   * shows whether it lasts.
   */
  'link.sync-failed': ['warn'],
  /**
   * Other machines can reach a listener that does not require both TLS and a login. Keep the network trusted, or secure the cluster with
   * `flotilla security init`.
   */
  'listener.exposed': ['warn'],
  /**
   * A listening socket reported an error, for example while accepting a connection. See `error` for the cause, such as the open file limit.
   */
  'listener.failed': ['warn'],
  /** The records before offset `to` are in the store, and the partition's replicas drop them from their disks. */
  'local-retention.applied': ['info'],
  /** A replica's log was deleted. It stays in quarantine until it is purged. */
  'log.deleted': ['info'],
  /** All broker processes of this machine are ready. */
  'machine.ready': ['info'],
  /** The supervisor is starting the broker processes of this machine. */
  'machine.starting': ['info'],
  /** All broker processes of this machine have stopped cleanly. */
  'machine.stopped': ['info'],
  /** The other brokers' addresses could not be stored for the next start. */
  'metadata.addresses-not-stored': ['debug'],
  /** Old segments of the metadata log were deleted because a checkpoint covers them. */
  'metadata.log-cut': ['info'],
  /** Old segments of the metadata log could not be deleted. The broker retries. */
  'metadata.log-not-cut': ['warn'],
  /** Streaming the metadata log to another broker failed. That broker reconnects. */
  'metadata.stream-failed': ['warn'],
  /**
   * This broker's metadata stream ended or went silent, and it is trying the next controller. Further consecutive failures are logged at
   * debug level.
   */
  'metadata.stream-reconnecting': ['debug', 'info'],
  /** A broker from another cluster asked for the metadata log. Correct the addresses in its `controller.quorum.voters`. */
  'metadata.stream-refused': ['warn'],
  /** `link` has created `topic` as a mirror. */
  'mirror.created': ['info'],
  /** `link` has deleted `topic`, which held the state of a SQL query that the source has terminated. */
  'mirror.deleted': ['info'],
  /**
   * A partition cannot follow its source any more, and keeps its records. See `reason`. This cluster may have [their only
   * copy](../operations/broken-mirror.md).
   */
  'mirror.stopped': ['error'],
  /**
   * `sasl.oauthbearer.expected.audience` is empty, so any token of the issuer logs in. Prefer `flotilla.oauthbearer.audience.claim.name`.
   */
  'oauth.audience-not-checked': ['warn'],
  /**
   * The cluster cannot remember the groups of a user's newest token, so they do not limit what that user owns. `reason` says what to do.
   */
  'oauth.claim-not-stored': ['warn'],
  /** The broker could not fetch the token issuer's keys, and keeps any that it already has. Check `sasl.oauthbearer.jwks.endpoint.url`. */
  'oauth.keys-not-fetched': ['warn'],
  /** The committed offsets of a deleted topic could not be removed. They are removed when they expire. */
  'offsets.cleanup-failed': ['info'],
  /** A group coordinator could not delete expired offsets. It tries again in the next round. */
  'offsets.expiry-failed': ['info'],
  /** The controller committed an operator's request, such as draining a broker or adding partitions. */
  'operation.decided': ['info'],
  /** Rows of a file in `owners/` are damaged. Their replicas are replaced from the others. Check the disk. */
  'owners.damaged': ['error'],
  /**
   * A replica could not be opened or removed. A damaged replica is reported for replacement, and other failures are retried; check the
   * disk. Damage is logged at info until the broker's metadata is current, because a crash may only have interrupted the replica's
   * deletion.
   */
  'partition.change-failed': ['info', 'error'],
  /** A replica was assigned by metadata that was lost when the metadata quorum was recovered. Its data is kept and takes up space. */
  'partition.forgotten': ['warn'],
  /** The leader proposed new voters or learners for a partition, as one step of a reassignment. */
  'partition.members': ['info'],
  /**
   * A reassignment cannot take its next step yet, usually because a new replica is still catching up. The level is warn if the cause is not
   * a retriable error.
   */
  'partition.members-wait': ['debug', 'warn'],
  /** A partition replica was opened. */
  'partition.opened': ['debug'],
  /**
   * The data directory holds replicas of partitions that are no longer in the metadata. They are not deleted automatically, and their
   * directories under groups/ only take up space.
   */
  'partition.orphans': ['warn'],
  /** A partition that lost its majority continues from this broker's replica. Any records from `endOffset` on are lost. */
  'partition.recovered': ['warn'],
  /** A local replica is being removed, because its topic was deleted or the partition moved to other brokers. */
  'partition.removed': ['info'],
  /** A partition that lost all its replicas continues with an empty one on this broker. New records begin at `startOffset`. */
  'partition.restarted': ['warn'],
  /**
   * A partition was recovered from another replica or restarted empty, so this broker abandoned its own. If `kept` is true, the replica has
   * records that may be lost elsewhere, and stays in quarantine until you remove it.
   */
  'partition.superseded': ['warn'],
  /** Another broker stopped sending heartbeats, disconnected or restarted. The groups that it led elect new leaders. */
  'peer.down': ['info'],
  /** This broker and another disagreed on which of their groups are quiesced. The groups wake and compare their state. */
  'peer.groups-woken': ['info'],
  /** A Raft stream to another broker ended or could not be opened. The broker reconnects automatically. */
  'peer.lost': ['info'],
  /** Another broker reported a new address while its known address did not respond. This broker now uses the new address. */
  'peer.moved': ['info'],
  /**
   * This broker refused a Raft stream, because the caller's cluster id, broker id or data directory is wrong, or another process of that
   * broker is still running. The error field has the cause.
   */
  'peer.not-accepted': ['warn'],
  /**
   * Another broker refused this broker's Raft stream, for example because of a different cluster id, broker id or data directory. This
   * lasts until you fix the cause in the error field.
   */
  'peer.refused': ['warn'],
  /**
   * The TLS handshake with another broker failed. Fix the certificate or the truststore; the broker keeps retrying and logs this once a
   * minute for each address.
   */
  'peer.tls-failed': ['warn'],
  /**
   * The pod's id could not be written to the data directory. If the broker is decommissioned, its pod may join again. Free some disk space.
   */
  'pod.not-recorded': ['warn'],
  /**
   * A new pod has deleted the data of a decommissioned broker, and [joins as a new
   * broker](../../deploy/kubernetes/README.md#fewer-brokers).
   */
  'pod.volume-emptied': ['info'],
  /** Leadership was uneven, so the controller chose new preferred leaders for some partitions. */
  'preferred-leaders.changed': ['info'],
  /** A replica finished its probation, but the mark that its log is damaged could not be cleared. Check the disk. */
  'probation.end-failed': ['warn'],
  /** A replica on probation has caught up and takes part in its group again. */
  'probation.ended': ['info'],
  /**
   * A replica of the metadata log could not read its log or prove it intact. It starts with an empty log and does not vote until it has
   * caught up; check the disk.
   */
  'probation.started': ['error'],
  /**
   * A broker process exited, and the supervisor restarts it after `restartInMs`. After six consecutive failures, the supervisor stops all
   * brokers of the machine.
   */
  'process.ended': ['warn'],
  /** A broker process sent nothing to its supervisor for 60 seconds. The supervisor kills and restarts it. */
  'process.hung': ['error'],
  /**
   * The supervisor could not write the file that records a broker's removal. The cluster rejects that broker's directory again at the next
   * start.
   */
  'process.removal-not-noted': ['warn'],
  /** The cluster has removed one of the brokers that `broker.processes` asks for, so it does not run. */
  'processes.left-out': ['warn'],
  /**
   * A broker beyond the number in `broker.processes` has data on this machine, so it runs too. To remove it, run `broker decommission ID
   * --wait`.
   */
  'processes.surplus': ['warn'],
  /** A deleted log could not be removed from quarantine. The broker tries again after its next start. */
  'quarantine.purge-failed': ['warn'],
  /** A deleted log was permanently removed from quarantine. */
  'quarantine.purged': ['info'],
  /** A queue cannot decode the batch at `offset`. It skips the batch, and lists it as one dead letter. */
  'queue.batch-unreadable': ['error'],
  /**
   * A queue cannot write to its dead letter topic, and keeps trying. Fix the cause in `reason`. The waiting dead letters count against the
   * queue's locks.
   */
  'queue.dead-letters-failed': ['warn'],
  /**
   * A queue has had no worker since `idleSince`, and has [expired](../queues/expiry.md). `topic` is empty for a group that had no topic
   * left.
   */
  'queue.expired': ['info'],
  /**
   * A group coordinator could not check or expire an abandoned queue, for example because a partition has no leader. It tries again in the
   * next round.
   */
  'queue.expiry-failed': ['info'],
  /** A leader could not bring an expired queue back for a new job, or start a queue in a new partition. It tries again. */
  'queue.check-failed': ['info'],
  /** Records left the log before the group had finished them. Add workers, or raise the topic's limits on bytes. */
  'queue.records-lost': ['warn'],
  /**
   * The schema registry skipped an unknown or malformed record in `_schemas`; `offset` and `reason` identify it. Only the first is a
   * warning, and later ones are logged at debug level.
   */
  'registry.record-skipped': ['debug', 'warn'],
  /**
   * A partition's `job` at the store has failed: `upload`, `upkeep` for deletions and audits, or `copy` after a restore. It is retried, and
   * only the first failure in a row is logged. Fix the cause in `error`.
   */
  'remote.failed': ['warn'],
  /** An operator has given up the records of a lost object. Readers skip the offsets from `from` up to, but not including, `to`. */
  'remote.loss-accepted': ['warn'],
  /** The object `key` is [missing or damaged](../troubleshooting/store-fails.md#objects-are-missing-or-damaged). */
  'remote.object-lost': ['error'],
  /** The store works again. */
  'remote.recovered': ['info'],
  /**
   * The records of a lost object were still on the disks, so the partition is uploaded again from offset `to`. Find out what changes
   * objects in the store.
   */
  'remote.rewound': ['warn'],
  /** The topic [turned tiering off](../operations/tiers.md#turning-it-off), so the records below the offset `to` were deleted. */
  'remote.turned-off': ['info'],
  /**
   * The store [fails, or another broker does not use it](../troubleshooting/store-fails.md), or a copy of the cluster does. `error` has the
   * cause.
   */
  'remote.unusable': ['error'],
  /** Entries that another replica requested for a repair could not be read here. Check this broker's disk. */
  'repair.read-failed': ['warn'],
  /** Entries fetched for a repair could not be written to the segment. The repair is retried. */
  'repair.write-failed': ['warn'],
  /**
   * A new replica found the data of an earlier replica of the same group. That data moves to quarantine, and the new replica starts empty.
   */
  'replica.data-replaced': ['warn'],
  /**
   * A replica stopped taking part because its log differs from the majority's, lost its end or cannot be repaired. It is replaced or
   * rebuilt if a majority remains; check the disk.
   */
  'replica.quarantined': ['error'],
  /** The [balancer](balancer.md) is moving a partition. `reason` says why. */
  'replicas.balancing': ['info'],
  /** The controller is moving replicas off brokers that are leaving or have been offline for longer than `broker.replace.after.ms`. */
  'replicas.evacuating': ['info'],
  /**
   * Replicas cannot move off leaving or offline brokers, because no live broker has room for them or too few replicas are intact. `flotilla
   * balancer status` says what they need.
   */
  'replicas.evacuation-blocked': ['warn'],
  /** The balancer cancelled a move, because the new replica's disk has filled up since it began. */
  'replicas.move-cancelled': ['warn'],
  /** The controller accepted a request to reassign partitions or cancel their reassignment. */
  'replicas.reassigned': ['info'],
  /** Lost replicas cannot be replaced because no majority of their voters is intact and live. Start the offline brokers. */
  'replicas.replace-blocked': ['error'],
  /** Replicas were lost, and the controller is creating new ones on the same brokers. */
  'replicas.replacing': ['warn'],
  /** A report about moved or failed replicas did not reach the controller. The broker retries. */
  'replicas.report-failed': ['debug'],
  /** A request failed with an unexpected error, which is a bug in Flotilla. Please report it with the `stack` field. */
  'request.defect': ['error'],
  /** A restored partition no longer needs the objects in these `folders`. */
  'restore.copied': ['info'],
  /** A replica has built its log from a backup. */
  'restore.seeded': ['debug'],
  /** A replica could not build its log from a backup, and keeps trying. See `error`. */
  'restore.seeding-failed': ['warn'],
  /** Retention is moving the start of a partition's log from offset `from` to offset `to`. */
  'retention.applied': ['info'],
  /** The retention check of a topic or partition failed. The next check tries again. */
  'retention.failed': ['warn'],
  /** A change of a log's start offset did not commit. The next retention check repeats it. */
  'retention.undecided': ['debug'],
  /**
   * The controller did not record a new schema id in time. The schema is stored, and the id is recorded with the next one or before
   * `_schemas` is deleted.
   */
  'schema-id.not-saved': ['info'],
  /**
   * A scrub pass finished. The level is warn if it found damage, which is repaired from other replicas. Run `flotilla log scrub` for
   * details.
   */
  'scrub.done': ['info', 'warn'],
  /** The scrubber could not check a segment or snapshot. It continues with the next one. */
  'scrub.failed': ['warn'],
  /** The deleted beginning of a segment could not be freed. No data is lost, and the broker tries again at the next retention check. */
  'segment.not-split': ['warn'],
  /** An attempt to check or repair a segment failed. It is retried with backoff. */
  'segment.repair-failed': ['warn'],
  /** A corrupt segment is intact again. */
  'segment.repaired': ['info'],
  /** A segment could not be written or synced, so the broker stops. Check the disk, then restart. */
  'segment.write-failed': ['error'],
  /** A replica's segments lack data that had been synced, so it cannot vote or campaign with this log. Check the disk. */
  'segments.incomplete': ['error'],
  /** Segments below the start of a log could not be removed. No data is lost, and the broker tries again later. */
  'segments.not-dropped': ['warn'],
  /** The files of an incoming snapshot could not be closed. Check the disk. */
  'snapshot.close-failed': ['warn'],
  /** A verified snapshot from a leader was damaged before its installation finished, and is discarded. Check the disk. */
  'snapshot.damaged-at-install': ['error'],
  /** A replica finished catching up from a snapshot. */
  'snapshot.installed': ['info'],
  /** This broker offered a snapshot to a replica that needs entries from before the start of the log. */
  'snapshot.offered': ['info'],
  /** A snapshot for another replica could not be opened. It is retried while the replica needs it. */
  'snapshot.open-failed': ['warn'],
  /** A snapshot could not be read while it was being sent, and the transfer was abandoned. Check the disk if this repeats. */
  'snapshot.read-failed': ['warn'],
  /** An incoming snapshot could not be stored or verified. The leader offers it again. */
  'snapshot.receive-failed': ['warn'],
  /** A replica started receiving a snapshot. */
  'snapshot.receiving': ['info'],
  /** A snapshot was installed but its state could not be loaded, so the replica was closed. See the error field. */
  'snapshot.restore-failed': ['error'],
  /**
   * A replicated state machine stopped because of an unknown or corrupt record or a storage failure. See the error field; an unknown record
   * means that this broker needs an upgrade.
   */
  'state-machine.stopped': ['error'],
  /**
   * The state store could not be read, or an earlier process exited while reading it. It is moved to quarantine and rebuilt from the log,
   * so nothing is lost.
   */
  'state.damaged': ['error'],
  /** One step of the shutdown, named in `what`, failed or timed out. The remaining steps still run. */
  'stop.step-failed': ['warn'],
  /** A storage operation failed. `error` has the cause. Check the disk. */
  'storage.failed': ['error'],
  /** The header or a row of a file in `tails/` is damaged. Check the disk. */
  'tails.damaged': ['error'],
  /** Entries of a replica are missing from the files in `tails/`. The replica is replaced from the others. Check the disk. */
  'tails.incomplete': ['error'],
  /**
   * A TLS listener refused a client because it sent plain text, its handshake failed, or its certificate was not accepted. `why` gives the
   * reason. Logged at most once per minute for each reason, with the number of suppressed lines in `suppressed`.
   */
  'tls.refused': ['warn'],
  /** The controller removed expired delegation tokens from the metadata. */
  'tokens.expired': ['info'],
  /** The controller could not remove expired delegation tokens. It tries again in a minute, and logins refuse those tokens anyway. */
  'tokens.sweep-failed': ['info'],
  /** All replicas of a partition have been compacted for long enough, so tombstones below offset `to` may now be removed. */
  'tombstone-floor.raised': ['info'],
  /** The leader could not raise the offset below which tombstones may be removed. It retries later. */
  'tombstone-floor.undecided': ['debug'],
  /** A topic was created because a client used it and `auto.create.topics.enable` is set. */
  'topic.auto-created': ['info'],
  /**
   * This broker ignores a topic setting, because it does not know the key or cannot apply the value. See `reason`, then change the setting
   * or upgrade the broker.
   */
  'topic.config-not-obeyed': ['warn'],
  /** A new topic's name differs from an existing one only in '.' versus '_', so the two collide in metrics. */
  'topic.name-collided': ['warn'],
  /** The objects of a deleted topic could not be deleted. The controller tries again. */
  'topic.purge-failed': ['warn'],
  /** The objects of a deleted topic are deleted. `foldersLeft` belong to clusters that were not handed over. */
  'topic.purged': ['info'],
  /** A deleted topic was created again from `backup`. */
  'topic.restored': ['info'],
  /** The coordinator aborted a transaction. `cause` is timeout, fenced (a new producer took over the id) or operator. */
  'transaction.aborted': ['info'],
  /**
   * A commit or abort marker is still not written after 50 attempts, so `read_committed` consumers of the partition are waiting. The
   * coordinator keeps trying; check that the partition has a leader.
   */
  'transaction.marker-delayed': ['warn'],
  /** A partition leader aborted an open transaction that no coordinator knows. This happens only after a recovery without a majority. */
  'transaction.orphan-aborted': ['warn'],
  /** A transaction coordinator could not delete expired transactional ids. It tries again in the next round. */
  'transactional-ids.not-expired': ['info'],
  /** A partition leader could not finish its check for orphaned transactions. It tries again in 3 seconds. */
  'transactions.not-checked': ['debug'],
  /** A different broker answers at a configured voter's address. Correct `controller.quorum.voters`. */
  'voter.address-mismatched': ['error'],
  /** Recovery could not read an entry in a damaged frame of the write-ahead log. Check the disk. */
  'wal.entry-damaged': ['error'],
  /** The write-ahead log could not be written or synced, so the broker stops. Check the disk, then restart. */
  'wal.failed': ['error'],
  /** Recovery found a frame of the write-ahead log that does not match its checksum. Check the disk. */
  'wal.frame-damaged': ['error'],
  /** Recovery found that frames of the write-ahead log are missing, so any group may have lost records. Check the disk. */
  'wal.frames-lost': ['error'],
  /** The write-ahead log cannot prove that it has all records of a group. The replica will not vote or campaign with this log. */
  'wal.group-incomplete': ['error'],
};

/** The events of workers. */
const WORKER_EVENTS: LogEvents = {
  /** A connector threw, or took more than 3 seconds, while it released its resources. */
  'connect.close-failed': ['debug'],
  /** A connector or a task has failed. Fix what `trace` says, and run `flotilla connect restart NAME`. */
  'connect.failed': ['error'],
  /** `principal` has changed the log level of this worker or of all, as `scope` says. */
  'connect.log-level-set': ['warn'],
  /** `connector` and another busy one filled their thread, so it continues in another. */
  'connect.moved': ['info'],
  /** `principal` has given `connector` to `owner`. */
  'connect.owner-set': ['info'],
  /** A bad record was skipped. Without `errors.log.enable`, only a task's first one is logged. */
  'connect.record-skipped': ['warn'],
  /** One of the workers' topics has a record of a newer release, or one that no worker wrote. It is ignored. Upgrade this worker. */
  'connect.record-unreadable': ['error'],
  /** `principal` has sent the signal `id` of this `type` to `connector`. */
  'connect.signal-sent': ['info'],
  /** A task's status could not be stored. The worker tries again. */
  'connect.status-unwritten': ['debug'],
  /** A sink has removed the stale rows of `topic` after the resync `resync`. */
  'connect.swept': ['info'],
  /** The worker cannot follow one of its topics, and keeps trying. Check the brokers and the worker's rights. */
  'connect.topic-unreadable': ['warn'],
  /** The plugin of a connector from before grants failed while the worker looked for its paths. They are claimed only once it runs. */
  'connect.uses-unknown': ['warn'],
  /** The comparison of `table` of `connector` with its copies has ended with `outcome`. */
  'connect.verify-ended': ['info'],
  /** `principal` has begun to [compare](../connect/verify.md) `table` of `connector` with its copies. */
  'connect.verify-started': ['info'],
  /** A task is waiting for the end of an outage or for a new secret, and `reason` says which. */
  'connect.waiting': ['warn'],
  /** A running connector has a problem, which `warning` describes. Its status shows the warning for as long as the problem lasts. */
  'connect.warning': ['warn'],
  /** A task did not stop within `waitedMs`, so its connector's thread was ended. The thread's other tasks continue in a new one. */
  'job.terminated': ['warn'],
  /** The client library of a shipped connector is now in `directory`. */
  'library.installed': ['info'],
  /** The worker is installing the client library of a shipped connector, because `flotilla.connect.auto.install` is on. */
  'library.installing': ['info'],
  /** npm failed, and `reason` has its output. The next call that names the connector tries again. */
  'library.not-installed': ['error'],
  /** A plugin logged more than 2,000 lines a second. `dropped` is the number of lines that were left out. */
  'plugin.lines-dropped': ['warn'],
  /** A module in `plugin.path` cannot be loaded. Correct what `reason` says. The other plugins work. */
  'plugin.not-loaded': ['warn'],
  /** A plugin printed `text` on stdout (info) or on stderr (warn). */
  'plugin.printed': ['info', 'warn'],
  /**
   * A thread that `connectors` shared has failed with `reason`. They start again in several threads, until [the faulty one fails
   * alone](connect/workers.md#when-a-connector-misbehaves).
   */
  'thread.split': ['warn'],
  /** The worker cannot continue, and exits with 1. Fix the cause given in `reason` or `error`, and start it again. */
  'worker.failed': ['error'],
  /** The worker has opened its port. It answers 503 until it is ready. */
  'worker.listening': ['info'],
  /** The worker has read the connectors' definitions, and answers calls. */
  'worker.ready': ['info'],
  /** Some of the worker's keys or variables have no effect, and `reason` says why. Remove or correct them. */
  'worker.settings-ignored': ['warn'],
  /** The worker has stopped its tasks and left the group. */
  'worker.stopped': ['info'],
  /** The worker was told to stop, and is finishing its current work. */
  'worker.stopping': ['info'],
  /** The worker is waiting for the cluster, and `reason` says why. It keeps trying. */
  'worker.waiting': ['warn'],
};

/** The events of the shipped connectors. */
const CONNECTOR_EVENTS: LogEvents = {
  /** No file has the bytes that the file source had read, so it starts at the beginning of the current one. */
  'connect.file-replaced': ['warn'],
  /** The file's last line has had no line end for 5 seconds. It is stored once it has one. */
  'connect.half-line': ['warn'],
  /** The HTTP source's first answer has nothing at `pointer`. Check `http.response.data.json.pointer`. */
  'connect.no-data': ['warn'],
  /**
   * The documents of some records had higher versions in Elasticsearch. The sink writes them anyway, unless the versions come from a
   * header.
   */
  'connect.version-conflict': ['warn'],
  /** The resync `id` has finished. `rows` is the number of rows that it read, and `deleted` the number of deleted keys. */
  'debezium.resync-completed': ['info'],
  /** A resync has failed, and `failure` says why. Fix that, and ask for the resync again. */
  'debezium.resync-failed': ['warn'],
  /** The resync `id` has taken the mark of `topic`, and begins to read `table`. */
  'debezium.resync-started': ['info'],
  /** The source has received the signal `id`. For a signal of the type `log`, the event includes its `message`. */
  'debezium.signal-received': ['info'],
  /** An incremental snapshot has read all of `table`. */
  'debezium.snapshot-completed': ['info'],
  /** `table` was replaced or published anew, or its key has changed, so its incremental snapshot begins again. */
  'debezium.snapshot-restarted': ['info'],
  /** The copies of `table` may differ from it, and `reason` says why. [Resync](../connect/resync.md) it. */
  'debezium.table-stale': ['warn'],
  /** The name of `table` is ambiguous as a topic, and the source has [given it](connect/topic-names.md) `topic`. */
  'debezium.topic-assigned': ['info'],
  /**
   * A file has changed after some of its records were stored, so it is read from its beginning. Rename files into the folder when they are
   * complete.
   */
  'folder.file-changed': ['warn'],
  /** A bad file was moved to `error.path`, and `reason` says why. Correct it, and drop it again. */
  'folder.file-refused': ['warn'],
  /** The sink has rewritten a table's files to give `column` another type, or to copy a key into it. */
  'iceberg.column-rewritten': ['info'],
  /** The sink has merged files of a table. */
  'iceberg.compacted': ['debug'],
  /** The records' key has changed, so `columns` identify the table's rows now. */
  'iceberg.key-changed': ['info'],
  /** The sink has deleted files of its own that no snapshot has. */
  'iceberg.orphans-deleted': ['debug'],
  /** The sink has added, widened or relaxed columns of a table. */
  'iceberg.schema-evolved': ['info'],
  /** The sink has removed the rows of a table that `resync` has not written again. */
  'iceberg.swept': ['info'],
  /** The sink has created a table. */
  'iceberg.table-created': ['info'],
  /** The sink has widened `column` of `table` to `type`. Without a type, the column now allows null. */
  'jdbc.column-changed': ['info'],
  /** The sink has added columns to a table, because `auto.evolve` is on. */
  'jdbc.columns-added': ['info'],
  /** The sink has given `table` the records' new `key`. */
  'jdbc.key-changed': ['info'],
  /** A table in MySQL has rows with `0000-00-00` as their timestamp. The query source reads them only in its first poll. */
  'jdbc.rows-without-time': ['warn'],
  /** The query source reads a standby, where it cannot see open transactions. Rows that commit late may be missed. */
  'jdbc.standby-read': ['warn'],
  /** The sink has created a table, because `auto.create` is on. */
  'jdbc.table-created': ['info'],
  /** The sink has swept `table`, in which it found `candidates` rows that the resync had not written. */
  'jdbc.table-swept': ['info'],
  /** Some of the configured tables were not found. Check their names and their letter case. */
  'jdbc.tables-missing': ['warn'],
  /** An open transaction holds back new rows. End it, or set `late.commit.wait.ms`. */
  'jdbc.transaction-awaited': ['warn'],
  /** The source no longer waits for an open transaction. The rows that it commits may be missed. */
  'jdbc.transaction-passed': ['warn'],
  /** A partition of the other cluster has no leader. The others are copied meanwhile. */
  'kafka.partition-offline': ['warn'],
  /** The other cluster has deleted the records between `from` and `to` before they were copied. Raise its retention, or `tasks.max`. */
  'kafka.records-gone': ['warn'],
  /** Flotilla refuses a setting of a mirrored topic, and `reason` says why. The other settings are copied. */
  'kafka.setting-refused': ['warn'],
  /** The first copy is complete, and the changes follow. */
  'mongodb.copied': ['info'],
  /** MongoDB no longer has the moment at which the copy began. The rest is copied as it is now, so a change can show twice. */
  'mongodb.snapshot-expired': ['warn'],
  /** The connector had no definition of `table` that fits the binlog, and has asked the server. */
  'mysql.definition-read': ['info'],
  /** The snapshot has read all tables. */
  'mysql.snapshot-completed': ['info'],
  /** The snapshot begins. `tables` is the number of tables that it reads. */
  'mysql.snapshot-started': ['info'],
  /** The connector reads the binlog from `file` and `pos` on. */
  'mysql.stream-started': ['info'],
  /** The user may not take the global read lock, so the snapshot locks the tables for a moment. `tables` is their number. */
  'mysql.tables-locked': ['info'],
  /** The slot cannot deliver the changes since the offset, so `snapshot.mode=when_needed` takes a new snapshot. */
  'postgresql.changes-lost': ['warn'],
  /** The slot is past the offset or the server's history has changed, and `offset.mismatch.strategy` allows the source to continue. */
  'postgresql.changes-skipped': ['warn'],
  /** The records lack a column of an unknown type, because of `include.unknown.datatypes=false`. */
  'postgresql.column-left-out': ['warn'],
  /** The server is creating a replication slot. It first waits for the transactions that are writing. */
  'postgresql.creating-slot': ['info'],
  /** A table's replica identity lacks a column of the records' key, so deletes have no whole key. Follow `advice`. */
  'postgresql.key-outside-replica-identity': ['warn'],
  /** No table matches the lists. Check `table.include.list`. */
  'postgresql.no-tables': ['warn'],
  /** The snapshot has read all tables. */
  'postgresql.snapshot-completed': ['info'],
  /** The snapshot begins. `tables` is the number of tables that it reads. */
  'postgresql.snapshot-started': ['info'],
  /** PostgreSQL refuses updates and deletes on these published tables. Give them a key, or take them out of the publication. */
  'postgresql.table-without-key': ['warn'],
  /** A value does not fit its column's schema, and `reason` says which. Only a column's first one is logged. */
  'postgresql.value-dropped': ['warn'],
  /** Salesforce no longer has the last event that was read, so later ones may be lost. Read the records again with a query source. */
  'salesforce.events-expired': ['warn'],
  /** Snowflake has left out rows that do not fit their table. Look in its error table. */
  'snowflake.rows-rejected': ['warn'],
  /** The sink has created a missing table. */
  'snowflake.table-created': ['info'],
  /** SQS did not delete messages that are stored, so they will come again. Raise the queue's visibility timeout. */
  'sqs.not-deleted': ['warn'],
  /** A source for S3 or HDFS cannot read the rest of a file, and `reason` says why. Store a correct file under another name. */
  'storage.file-skipped': ['warn'],
};

/** The events of SQL. */
const SQL_EVENTS: LogEvents = {
  /** A link's copy of the catalog was promoted, and its `queries` now run here. `dropped` lists entries that were not valid. */
  'sql.catalog-adopted': ['info'],
  /** `principal` has run a statement that changed a stream, a table, a type or a query. */
  'sql.catalog-changed': ['info'],
  /** The worker cannot take over a promoted catalog yet, so its queries wait. It tries again every 2 seconds. Fix what `error` says. */
  'sql.catalog-unadopted': ['warn'],
  /** A query's failure could not be stored for the other workers. The worker tries again. */
  'sql.failure-unwritten': ['debug'],
  /** Entries of the processing log were dropped. Check the worker's rights to create and write `topic`. */
  'sql.processing-log-unwritten': ['warn'],
  /** A persistent query has stopped on this worker, and is tried again within 10 seconds. Fix what `error` says, or terminate it. */
  'sql.query-failed': ['error'],
  /** The topics, groups and local state of an ended query were deleted. */
  'sql.query-swept': ['debug'],
  /** The cluster has persistent queries, but SQL cannot start on this worker. It tries again in 10 seconds. Fix what `reason` says. */
  'sql.start-failed': ['error'],
  /** This worker has loaded SQL, and keeps its local state in `directory`. */
  'sql.started': ['info'],
  /** The worker could not delete what ended queries have left, or renew the offsets of paused ones. It tries again. Check its rights. */
  'sql.upkeep-failed': ['warn'],
  /** A new or replacing materialized view has caught up with its inputs. A replacement now answers, and corrects the view's topic. */
  'sql.view-built': ['info'],
  /** An input of a materialized view has changed its columns, so the new `query` computes the view again. It then replaces the old one. */
  'sql.view-rebuilding': ['info'],
};

/** The events of streams applications. */
const STREAMS_EVENTS: LogEvents = {
  /**
   * The inputs' `max.compaction.lag.ms` could not be [passed on](../operations/compaction.md#erase-a-persons-data) to the changelogs. Grant
   * `describe-configs` on the inputs, and `alter-configs` on the changelogs.
   */
  'streams.erasure-delayed': ['warn'],
  /**
   * The application cannot use `topic`, so health has no causes, and a restart loses the counts. Grant `create`, `read` and `write` on it.
   */
  'streams.incidents-unwritten': ['warn'],
  /**
   * The offsets `from` to `to` of an input were deleted before the task read them, and `onError` lets it continue without them. Keep the
   * topic longer.
   */
  'streams.input-lost': ['warn'],
  /** The instance has stopped, and its `ended` rejects with `error`. */
  'streams.instance-failed': ['error'],
  /** Another instance runs an edited topology, so this one gets no tasks. Replace it. */
  'streams.instance-outdated': ['warn'],
  /**
   * A topic has changed, a key was in another partition than its state, another instance has deployed, or a global table could not be read.
   * The instance plans its tasks anew.
   */
  'streams.instance-restarting': ['warn'],
  /**
   * A key is not in its state's partition, so its topic is [copied](streams.md#partitions-and-keys) from now on. If the state is
   * from an older release and an unknown partitioner, joins may miss instead, until a reset.
   */
  'streams.key-misplaced': ['warn'],
  /**
   * The application may not read the settings of these `topics`. A record that one of them refuses may stop the instance in spite of
   * `onError`. Grant `describe-configs`.
   */
  'streams.limits-unknown': ['warn'],
  /** A bad record was skipped or became a dead letter. `count` is the task's total. */
  'streams.record-failed': ['warn'],
  /** A late record was skipped or became a dead letter. `recordTimestamp` is its timestamp. Raise the grace if there are many. */
  'streams.record-late': ['warn'],
  /** The instance's status could not be written. It tries again. */
  'streams.report-failed': ['debug'],
  /** A table's row came after one with a later time, so [look-ups may have missed it](streams.md#limits-of-event-time). */
  'streams.row-out-of-order': ['warn'],
  /** A local store cannot be brought up to date, so it is restored from the beginning. */
  'streams.store-discarded': ['info'],
  /** A task lost a commit or was fenced. It starts again from what is committed. */
  'streams.task-interrupted': ['warn'],
  /** A task runs, after `durationMs` (also named `ms`) in which it read `restored` offsets of its changelogs. */
  'streams.task-started': ['info'],
  /** The topology was edited. The steps in `added` start empty, and the topics of those in `removed` can be deleted. */
  'streams.topology-changed': ['warn'],
  /** Processed records of a repartition topic could not be deleted. Check the right `delete` on it. */
  'streams.trim-failed': ['warn'],
  /**
   * A close has cut off `calls` async calls of a task, or its commit if `isCommitted` is false. The task's next owner does that work again.
   * Raise `deadlineMs` if calls need more time.
   */
  'streams.work-abandoned': ['warn'],
};

/** The events of the SDK. */
const SDK_EVENTS: LogEvents = {
  /**
   * The custom assignor threw an error, returned a topic that was not in its input, or returned too much data. The coordinator computes the
   * assignment instead.
   */
  'assignor.failed': ['error'],
  /** A reader with `skipUnreadable` stepped over a batch whose records cannot be decoded. Find the producer that wrote it. */
  'batch.skipped': ['warn'],
  /** A broker of another cluster answers at this address, so the client uses the other addresses. Check the bootstrap list. */
  'broker.of-another-cluster': ['warn'],
  /**
   * A running broker advertises an address that this client cannot reach. Set `advertised.listeners` on that broker to an address that
   * clients can reach.
   */
  'broker.unreachable': ['warn'],
  /**
   * A dead letter did not fit its topic even when compressed, so its `dead-letter.*` headers were shortened or left out. Raise that topic's
   * `max.message.bytes`.
   */
  'dead-letter.shortened': ['warn'],
  /** An option in milliseconds is so small that it was probably meant as seconds. If so, multiply it by 1,000. */
  'duration.questioned': ['warn'],
  /**
   * An error has ended the run of a [NestJS handler](../sdk/nestjs.md#failures), which gets no more records. The process exits, unless it
   * has `onRunFailure`.
   */
  'handler.ended': ['error'],
  /**
   * Handlers or loops' bodies were still running at the deadline of `close`. A group delivers their records again. Raise `deadlineMs`, or
   * call `stop` first.
   */
  'handlers.abandoned': ['warn'],
  /** Handlers are running, but none has finished for a minute. Check that each handler resolves. */
  'handlers.stalled': ['warn'],
  /** Another process still holds this `instanceId`. The member joins when that process has left, so stop it or use a different id. */
  'instance-id.awaited': ['warn'],
  /**
   * A record has both a key and a `jobId`, and its topic has several partitions. Send an id with the same key each time, or the job may run
   * twice.
   */
  'job-id.keyed': ['warn'],
  /**
   * The application's function that provides the password or token failed. The client uses the previous credential until it expires, so fix
   * the function before then.
   */
  'login.refresh-failed': ['warn'],
  /**
   * This member has no partitions because other members have them all. With a pattern it is logged at warn, because the pattern may match
   * no topic.
   */
  'member.idle': ['info', 'warn'],
  /** The stalled operations have succeeded or are no longer needed. */
  'operation.resumed': ['info'],
  /**
   * An operation, such as writing to a partition, reading one or joining a group, has been failing for 5 seconds. The client keeps
   * retrying, and the error field has the cause.
   */
  'operation.stalled': ['warn'],
  /** A call received an unknown option, which has no effect. Correct or remove it. */
  'option.ignored': ['warn'],
  /** The group assigned these partitions to this member. */
  'partitions.assigned': ['info'],
  /**
   * This member lost its partitions because its session expired or it was removed, or because a transaction of `process` failed.
   * Uncommitted records are delivered again.
   */
  'partitions.lost': ['warn'],
  /** These partitions are moving to another member. Pending records can be finished and acknowledged for `graceMs`. */
  'partitions.revoking': ['info'],
  /** A queue's handler threw after it had ended its record with `ack`, `release`, `postpone` or `reject`. That outcome stands. */
  'queue.error-ignored': ['warn'],
  /** A group without a queue was paused. Check that the name is the group's, and not the topic's. */
  'queue.group-unknown': ['warn'],
  /** A queue's handler threw. The record is retried, or becomes a dead letter. */
  'queue.handler-failed': ['warn'],
  /** A worker lost the lock of a record, which may be delivered again. `advice` says why. */
  'queue.lock-lost': ['warn'],
  /** Brokers are throttling this client's reads or writes, because it has exceeded a quota. Run `flotilla quota list` to see the limits. */
  'quota.exceeded': ['warn'],
  /** `onRebalance` has not finished after 5 seconds. The assigned partitions deliver no records until it does. */
  'rebalance-listener.stalled': ['warn'],
  /** A handler failed on a record. `outcome` is `retry` (logged at info), `skip`, `dead-letter` or `stop` (logged at warn). */
  'record.failed': ['info', 'warn'],
  /** A producer closed without delivering enqueued records. The error field has their number and the first reason. */
  'records.undelivered': ['error'],
  /** A member cannot join or stay in the group that shares its tasks. It stops them, and its `ended` rejects with `error`. */
  'task-group.failed': ['error'],
  /**
   * The runner of a shared task did not end within `graceMs` after its signal fired, or before the deadline of `close`. The task may now
   * run twice. Make the runner obey its signal.
   */
  'task.abandoned': ['warn'],
  /** The runner of a shared task threw `error`. It is called again after a second. */
  'task.failed': ['error'],
  /** This member's session ended, so it stops its shared tasks and joins again. Check for a blocked event loop or a network fault. */
  'tasks.lost': ['warn'],
  /** A subscribed topic does not exist, and the member is waiting for it. Create the topic or correct its name. */
  'topic.awaited': ['warn'],
  /** A transaction of `process` failed. The records that it did not commit are handled again. */
  'transaction.failed': ['warn'],
};

/** All events, by the heading of their section in the reference. */
export const LOG_EVENTS: Readonly<Record<string, LogEvents>> = {
  Brokers: BROKER_EVENTS,
  Workers: WORKER_EVENTS,
  Connectors: CONNECTOR_EVENTS,
  SQL: SQL_EVENTS,
  Streams: STREAMS_EVENTS,
  SDK: SDK_EVENTS,
};
