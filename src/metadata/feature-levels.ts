/** What each feature level adds. A record's number is its type in the metadata log (records.ts), unless it is called a group record. */

/** From this level on, replicas can move. Adds records 12 to 15 and image format 2. */
export const MOVING_REPLICAS_LEVEL = 2;
/** From this level on, brokers can be drained, removed and reconfigured, and topics can grow. Adds records 16 to 25 and image format 3. */
export const OPERATIONS_LEVEL = 3;
/** From this level on, Kafka-protocol clients cause coordinator records that earlier releases cannot read: group records 9 to 11. */
export const KAFKA_CLIENTS_LEVEL = 4;
/** From this level on, the metadata holds users, ACLs, quotas and delegation tokens. Adds records 27 to 34 and image format 4. */
export const SECURITY_LEVEL = 5;
/** From this level on, transactions work. Adds __transaction_state, markers in partitions, and pending offsets in group logs. */
export const TRANSACTIONS_LEVEL = 6;
/**
 * From this level on, every broker serves the registry's log, checks records against schemas, and accepts calls on behalf of an HTTP
 * caller. No file format changes.
 */
export const SCHEMAS_LEVEL = 7;
/** From this level on, the metadata records each broker's machine. Adds record 35 and image format 5. */
export const MACHINES_LEVEL = 8;
/**
 * From this level on, brokers accept some requests that earlier releases refused although Kafka accepts them. docs/operations/upgrades.md
 * lists these requests.
 */
export const KAFKA_PARITY_LEVEL = 9;
/**
 * From this level on, a group's members have assignment data and may share tasks, and ACLs may name connectors. Adds group record 17,
 * groups format 5 and image format 7.
 */
export const WORKERS_LEVEL = 10;
/**
 * From this level on, a broker with many replicas stores two things in files that the replicas share: which replica owns each log, and the
 * newest few entries of each log (ADR 32).
 */
export const SHARED_FILES_LEVEL = 11;
/** From this level on, queues work. Adds entries of the kind `queue`, partition state 3, group records 18 to 21 and groups format 6. */
export const QUEUES_LEVEL = 12;
/**
 * From this level on, ACLs may name groups of users, secrets, paths and cloud identities, and the metadata records removed users and who
 * set up a queue's dead letters. Adds records 39 to 44 and image format 8.
 * Queues count their losses, with queue changes 14 and 15 and partition state 4.
 */
export const TEAMS_LEVEL = 13;
/**
 * From this level on, queues have job ids, schedules and limits, and keep each record's last error. Adds the queue changes from 16 on,
 * partition state 5, version 1 of record 1, and image format 9.
 */
export const JOBS_LEVEL = 14;
/**
 * From this level on, records and backups may go to a bucket. Adds entries of the kind `remoteTier`, version 5 of snapshots, records 45 to
 * 48 and image format 10.
 */
export const TIERS_LEVEL = 15;
/**
 * From this level on, links, streams groups and subscriptions to clients' metrics work, and topics may prefer racks for their leaders.
 * Adds group records 22 to 26 and 30, groups format 7, records 49 and 52 to 55, image format 11, and the queue changes from 50 on.
 */
export const MIGRATION_LEVEL = 16;
/**
 * From this level on, the balancer does more than restore lost replicas, the cluster remembers the placements that an operator chose,
 * partitions can restart empty, logs split segments, and abandoned queues expire. Adds records 56 to 59, image format 12, group record 60,
 * groups format 8, and the queues' changes and sections from 60 on.
 * Queues also keep the stacks of errors, and find the records that crash their workers. Manifests list their lost ranges, backups
 * have markers and version 2 of their root, and a partition can be restored alone (record 64).
 * Links have ids, and mirrors know their ancestors (version 1 of records 52 and 54). A failover returns to a consistent cut
 * (records 67 and 68, and rollback markers in logs).
 */
export const BALANCER_LEVEL = 17;
/**
 * From this level on, the coordinator decides where a new queue starts, queues remember which jobs were discarded, a topic can be
 * restored without its queues, and topics remember when they grew. Adds records 82 and 83, image format 13, and the queues' change and
 * section 70.
 */
export const SAFE_DEFAULTS_LEVEL = 18;
/** The feature level that a new cluster starts at, and the highest that this build supports. */
export const FEATURE_LEVEL = SAFE_DEFAULTS_LEVEL;
/** The lowest feature level that this build supports. */
export const MIN_FEATURE_LEVEL = 1;
