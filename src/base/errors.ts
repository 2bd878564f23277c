/**
 * The error codes that users and clients see. Codes below 1000 are Kafka's (protocol guide, "Error Codes"), so the Kafka listener needs no
 * table of its own. Codes from 1000 up are Flotilla's own. docs/reference/errors.md is generated from the comments here.
 */
import { recognizeCopies } from './realms.ts';

export const ErrorCodes = {
  /** An unexpected error, probably a bug in Flotilla. Look at the broker's log for that time, and report it. */
  UNKNOWN_SERVER_ERROR: { code: -1, retriable: false },
  /**
   * The offset is before the partition's start or after its end. Seek, or set `onOutOfRange`. `topic describe` shows the range.
   */
  OFFSET_OUT_OF_RANGE: { code: 1, retriable: false },
  /** The bytes do not match their checksum. The SDK sends them again. If this persists, check that machine's memory and network. */
  CORRUPT_MESSAGE: { code: 2, retriable: true },
  /** The topic or partition does not exist. The SDK does not wait for it to appear. Create it, or correct the name or number. */
  UNKNOWN_TOPIC_OR_PARTITION: { code: 3, retriable: true },
  /** The topic is being created on its first use by a Kafka client. Clients retry. */
  LEADER_NOT_AVAILABLE: { code: 5, retriable: true },
  /** The leadership has moved. The response names the new leader, and clients follow it. */
  NOT_LEADER_OR_FOLLOWER: { code: 6, retriable: true },
  /**
   * No majority answered in time. A batch may still commit, but an idempotent producer's retry cannot duplicate it. Run
   * `flotilla cluster describe` to see which brokers are up.
   */
  REQUEST_TIMED_OUT: { code: 7, retriable: true },
  /**
   * The broker is starting or stopping, or the partition has no leader. Wait. If this persists, the broker's log says what it is waiting
   * for.
   */
  BROKER_NOT_AVAILABLE: { code: 8, retriable: true },
  /** A batch exceeds the topic's limit, or a record exceeds the producer's buffer. Send smaller records, or raise `max.message.bytes`. */
  MESSAGE_TOO_LARGE: { code: 10, retriable: false },
  /** The text committed with an offset is too long. Shorten it, or raise `offset.metadata.max.bytes`. */
  OFFSET_METADATA_TOO_LARGE: { code: 12, retriable: false },
  /**
   * The connection failed. Check that the broker is up. The error is not retriable if a proxy rejects the client, or if a broker advertises
   * an unreachable address; then correct `advertised.listeners`.
   */
  NETWORK_EXCEPTION: { code: 13, retriable: true },
  /** The coordinator was just elected, or does not know a member's topic yet. Clients retry. */
  COORDINATOR_LOAD_IN_PROGRESS: { code: 14, retriable: true },
  /** There is no coordinator right now, or its internal topic is being created. The message says which. Members keep working and retry. */
  COORDINATOR_NOT_AVAILABLE: { code: 15, retriable: true },
  /** Another broker is the coordinator. The response names it, and clients follow it. */
  NOT_COORDINATOR: { code: 16, retriable: true },
  /**
   * The name is empty, longer than 249 characters, or has characters other than letters, digits, `.`, `_` and `-`. Kafka's clients also get
   * it if the name differs from another only in `.` and `_`. Choose another name.
   */
  INVALID_TOPIC_EXCEPTION: { code: 17, retriable: false },
  /** Fewer replicas are in sync than `min.insync.replicas`. Bring brokers back, or lower the setting. */
  NOT_ENOUGH_REPLICAS: { code: 19, retriable: true },
  /** Reserved. Flotilla lets the batch wait instead. */
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: { code: 20, retriable: true },
  /** Idempotence needs `acks: 'quorum'`. Use that, or turn idempotence off. */
  INVALID_REQUIRED_ACKS: { code: 21, retriable: false },
  /** A member of Kafka's classic protocol used an old generation of its group. Kafka's clients rejoin. */
  ILLEGAL_GENERATION: { code: 22, retriable: false },
  /**
   * The group's members have another type or protocol, or share no assignor with this member. Use another group, or the same
   * `partition.assignment.strategy` for all members.
   */
  INCONSISTENT_GROUP_PROTOCOL: { code: 23, retriable: false },
  /** The group's name is longer than 32,767 bytes, or is empty in a request that needs a name. Choose another name. */
  INVALID_GROUP_ID: { code: 24, retriable: false },
  /**
   * The member has left, its session timed out, or it did not release partitions in time. A non-member that commits to a group with members
   * gets it too. The SDK rejoins. If this happens often, raise the session or rebalance timeout.
   */
  UNKNOWN_MEMBER_ID: { code: 25, retriable: false },
  /**
   * The brokers do not allow this session timeout. Stay between `group.consumer.min.session.timeout.ms` and
   * `group.consumer.max.session.timeout.ms`. For Kafka's classic protocol, the keys have no `consumer.`.
   */
  INVALID_SESSION_TIMEOUT: { code: 26, retriable: false },
  /** A group of Kafka's classic protocol is rebalancing. Kafka's clients rejoin. */
  REBALANCE_IN_PROGRESS: { code: 27, retriable: false },
  /**
   * The caller lacks a right on the topic, which may or may not exist. `flotilla acl check alice read topic:orders` shows the deciding
   * rule, and `flotilla acl add alice read topic:orders` grants the right.
   */
  TOPIC_AUTHORIZATION_FAILED: { code: 29, retriable: false },
  /** The caller lacks a right on the group. Grant it, as in `flotilla acl add alice read group:billing`. */
  GROUP_AUTHORIZATION_FAILED: { code: 30, retriable: false },
  /**
   * The caller lacks a right on the cluster, or made a call that is only for brokers. Grant the right. For a broker, check
   * `flotilla.cluster.secret` or its certificate.
   */
  CLUSTER_AUTHORIZATION_FAILED: { code: 31, retriable: false },
  /** A record's timestamp is too far from the broker's clock. Correct the clock, or the topic's limits. */
  INVALID_TIMESTAMP: { code: 32, retriable: false },
  /** The listener does not accept this kind of login. Use one that the message names, or add it to `sasl.enabled.mechanisms`. */
  UNSUPPORTED_SASL_MECHANISM: { code: 33, retriable: false },
  /** A Kafka client sent a login step out of order. Check that its `security.protocol` matches the listener's. */
  ILLEGAL_SASL_STATE: { code: 34, retriable: false },
  /**
   * The client, the broker, a file or the cluster's feature level is too old or too new, or another program owns the port. Upgrade, or
   * check the address.
   */
  UNSUPPORTED_VERSION: { code: 35, retriable: false },
  /** A topic with this name exists. Use it, or choose another name. */
  TOPIC_ALREADY_EXISTS: { code: 36, retriable: false },
  /** The number of partitions must be from 1 to 100,000, and can only grow. Choose another number. */
  INVALID_PARTITIONS: { code: 37, retriable: false },
  /** The number of replicas is below 1, or too few machines exist or are live. Ask for fewer, or start or add brokers. */
  INVALID_REPLICATION_FACTOR: { code: 38, retriable: false },
  /** The assignment is empty, or names a broker that is unknown, down, drained, leaving or listed twice. Name other brokers. */
  INVALID_REPLICA_ASSIGNMENT: { code: 39, retriable: false },
  /** A key is unknown or a value is wrong. The message suggests the correction. */
  INVALID_CONFIG: { code: 40, retriable: false },
  /**
   * Another broker is the active controller, or there is none right now. Clients retry. If this persists, start the controllers that are
   * down.
   */
  NOT_CONTROLLER: { code: 41, retriable: true },
  /** The request is malformed or contradictory. The message says what to change. */
  INVALID_REQUEST: { code: 42, retriable: false },
  /** A coordinator has no room for another transactional id. Reuse ids, or lower `transactional.id.expiration.ms`. */
  POLICY_VIOLATION: { code: 44, retriable: false },
  /**
   * An earlier batch of this producer is missing. The SDK continues with a new producer id if that cannot duplicate a record. Otherwise the
   * message says which records are in doubt.
   */
  OUT_OF_ORDER_SEQUENCE_NUMBER: { code: 45, retriable: false },
  /** The batch is already stored, but its offset is no longer known. The records are safe. */
  DUPLICATE_SEQUENCE_NUMBER: { code: 46, retriable: false },
  /** A newer producer has the same id. The SDK handles it like `OUT_OF_ORDER_SEQUENCE_NUMBER`. */
  INVALID_PRODUCER_EPOCH: { code: 47, retriable: false },
  /**
   * The call does not fit the transaction's state, such as a commit with none open, an abort during a commit, or a write to a partition
   * that was not added. `flotilla txn describe ID` shows the state.
   */
  INVALID_TXN_STATE: { code: 48, retriable: false },
  /** The transactional id has expired (`transactional.id.expiration.ms`) or has another producer id. Restart the producer. */
  INVALID_PRODUCER_ID_MAPPING: { code: 49, retriable: false },
  /** The producer's timeout exceeds `transaction.max.timeout.ms`. Lower the timeout, or raise the setting. */
  INVALID_TRANSACTION_TIMEOUT: { code: 50, retriable: false },
  /**
   * This id's previous transaction is still writing its markers. Clients retry. If this persists, `flotilla txn describe ID` names the
   * partitions that it is waiting for.
   */
  CONCURRENT_TRANSACTIONS: { code: 51, retriable: true },
  /** The caller lacks a right on the transactional id. Grant it, as in `flotilla acl add alice write transactional-id:billing-1`. */
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: { code: 53, retriable: false },
  /** The broker has no authorizer, so it has no ACLs. Set `authorizer.class.name`. */
  SECURITY_DISABLED: { code: 54, retriable: false },
  /** Another part of the request failed, so this part was skipped. Fix the other part's error. */
  OPERATION_NOT_ATTEMPTED: { code: 55, retriable: false },
  /** The disk has failed, is full, or holds damaged data. Check the disk, and the file that the message names. */
  STORAGE_ERROR: { code: 56, retriable: true },
  /** The login is missing or was refused. Check the name and password, or the token. The audit log has the reason. */
  SASL_AUTHENTICATION_FAILED: { code: 58, retriable: false },
  /** A broker of an earlier release has forgotten this producer. The SDK handles it like `OUT_OF_ORDER_SEQUENCE_NUMBER`. */
  UNKNOWN_PRODUCER_ID: { code: 59, retriable: false },
  /** The partition's replicas are already changing, or its leader is new. Try again later. */
  REASSIGNMENT_IN_PROGRESS: { code: 60, retriable: true },
  /** The broker has no key for delegation tokens. Set `delegation.token.secret.key` on all brokers. */
  DELEGATION_TOKEN_AUTH_DISABLED: { code: 61, retriable: false },
  /** The token does not exist. Create another one. */
  DELEGATION_TOKEN_NOT_FOUND: { code: 62, retriable: false },
  /** The caller is not the token's owner, its requester or one of its renewers. Log in as one of them. */
  DELEGATION_TOKEN_OWNER_MISMATCH: { code: 63, retriable: false },
  /** The caller has not logged in, or logged in with a token. Log in with a password or a certificate. */
  DELEGATION_TOKEN_REQUEST_NOT_ALLOWED: { code: 64, retriable: false },
  /** The caller may not create a token for that user. Grant `create-tokens` on the user. */
  DELEGATION_TOKEN_AUTHORIZATION_FAILED: { code: 65, retriable: false },
  /** The token has expired. Create another one. */
  DELEGATION_TOKEN_EXPIRED: { code: 66, retriable: false },
  /** The owner or a renewer of a delegation token is not of the form `User:NAME`. Correct it. */
  INVALID_PRINCIPAL_TYPE: { code: 67, retriable: false },
  /** The group still has members. Stop them, or use `--evict` to reset offsets. */
  NON_EMPTY_GROUP: { code: 68, retriable: false },
  /**
   * The group never committed, was deleted, or has expired; `flotilla group list` shows the groups. A joining member gets it if the group
   * is of another kind, such as Connect's or Kafka Streams'; use another group.
   */
  GROUP_ID_NOT_FOUND: { code: 69, retriable: false },
  /** The client knows an older leader than the broker does. Clients refresh their metadata. */
  FENCED_LEADER_EPOCH: { code: 74, retriable: true },
  /** The client knows a newer leader than the broker does. Clients retry. */
  UNKNOWN_LEADER_EPOCH: { code: 75, retriable: true },
  /** The codec is unknown, or its package does not load on this machine. The message says what to do. */
  UNSUPPORTED_COMPRESSION_TYPE: { code: 76, retriable: false },
  /** The leader was just elected and does not know yet what is committed. Clients retry. */
  OFFSET_NOT_AVAILABLE: { code: 78, retriable: true },
  /** A new member of Kafka's classic protocol has been given its id. Kafka's clients rejoin with it. */
  MEMBER_ID_REQUIRED: { code: 79, retriable: false },
  /** The preferred leader is down, drained or behind. Start it, or wait. */
  PREFERRED_LEADER_NOT_AVAILABLE: { code: 80, retriable: true },
  /**
   * The group is full. Raise `group.consumer.max.size`, or `group.max.size` for Kafka's classic protocol. Members beyond the number of
   * partitions are idle anyway.
   */
  GROUP_MAX_SIZE_REACHED: { code: 81, retriable: false },
  /** Another process with the same `group.instance.id` has replaced this one. Give each instance its own id. */
  FENCED_INSTANCE_ID: { code: 82, retriable: false },
  /** Flotilla has no unclean leader election. Bring the majority back, or use `flotilla partition recover` on the partition. */
  ELIGIBLE_LEADERS_NOT_AVAILABLE: { code: 83, retriable: true },
  /** The preferred leader already leads. There is nothing to do. */
  ELECTION_NOT_NEEDED: { code: 84, retriable: false },
  /** The partition has no move to cancel. `flotilla reassign status` shows the running moves. */
  NO_REASSIGNMENT_IN_PROGRESS: { code: 85, retriable: false },
  /** You cannot delete offsets of a topic that members are consuming. Stop the members first. */
  GROUP_SUBSCRIBED_TO_TOPIC: { code: 86, retriable: false },
  /**
   * A record or batch breaks the format's rules, fails the topic's schema check, or has no key in a compacted topic. Correct the producer.
   */
  INVALID_RECORD: { code: 87, retriable: false },
  /** An open transaction holds offsets for this partition, and the consumer asked for stable ones. Clients retry until it ends. */
  UNSTABLE_OFFSET_COMMIT: { code: 88, retriable: true },
  /**
   * Too much data is in flight on the connection or waiting for the disk, or a proxy is throttling. Await `send` or `ready`, use a faster
   * disk, or add brokers.
   */
  THROTTLING_QUOTA_EXCEEDED: { code: 89, retriable: true },
  /** A newer producer has taken the transactional id. Close this producer, and give each running producer its own id. */
  PRODUCER_FENCED: { code: 90, retriable: false },
  /** The user, schedule or backup does not exist. `flotilla user list`, `schedule list` and `backup list` show them. */
  RESOURCE_NOT_FOUND: { code: 91, retriable: false },
  /** The request names a user twice. Name it once. */
  DUPLICATE_RESOURCE: { code: 92, retriable: false },
  /** The user name is empty, or the number of iterations is not from 4096 to 16384. Correct it. */
  UNACCEPTABLE_CREDENTIAL: { code: 93, retriable: false },
  /** The settings changed while this change was being prepared. Brokers retry by themselves. */
  INVALID_UPDATE_VERSION: { code: 95, retriable: false },
  /**
   * The feature level is below the current one, or a broker is down or does not support it. Start or upgrade the broker that the message
   * names.
   */
  FEATURE_UPDATE_FAILED: { code: 96, retriable: false },
  /** The topic was deleted, and perhaps created again. Clients look it up again. */
  UNKNOWN_TOPIC_ID: { code: 100, retriable: true },
  /**
   * Another live process or data directory has this `node.id`. The broker keeps trying and serves nothing. Stop one of the two, or give it
   * another id.
   */
  DUPLICATE_BROKER_REGISTRATION: { code: 101, retriable: false },
  /**
   * The controller does not know this broker. A broker that gets this registers again. If you named the broker, do not retry;
   * `flotilla broker list` shows the ids.
   */
  BROKER_ID_NOT_REGISTERED: { code: 102, retriable: true },
  /**
   * Two clusters are mixed up: check `controller.quorum.voters` and the bootstrap list. After `controller recover`, it means that the
   * broker had seen lost metadata: start it again.
   */
  INCONSISTENT_CLUSTER_ID: { code: 104, retriable: false },
  /** No producer has used this transactional id, or it has expired. `flotilla txn list --all` shows the ids. */
  TRANSACTIONAL_ID_NOT_FOUND: { code: 105, retriable: false },
  /**
   * A replica has not caught up enough to vote, and the cluster retries. A refused drain or decommission has this code too; then do not
   * retry, but follow the message.
   */
  INELIGIBLE_REPLICA: { code: 107, retriable: true },
  /** The member and its coordinator disagree about its partitions. The SDK releases them and rejoins. */
  FENCED_MEMBER_EPOCH: { code: 110, retriable: false },
  /** A live member has the same `group.instance.id`. Stop one of them, or give it another id. */
  UNRELEASED_INSTANCE_ID: { code: 111, retriable: true },
  /** The assignor does not exist. Use `uniform`, `range` or `client`. */
  UNSUPPORTED_ASSIGNOR: { code: 112, retriable: false },
  /**
   * The member no longer owns the partition, so its offset was not committed. The new owner starts at the committed offset and may repeat
   * some records.
   */
  STALE_MEMBER_EPOCH: { code: 113, retriable: false },
  /** The subscription to a Kafka client's metrics has changed. The client asks for it again. */
  UNKNOWN_SUBSCRIPTION_ID: { code: 117, retriable: false },
  /** A Kafka client has pushed more metrics than `telemetry.max.bytes` allows. Subscribe to fewer, or raise the limit. */
  TELEMETRY_TOO_LARGE: { code: 118, retriable: false },
  /** The worker no longer holds the record of a queue, usually because its lock has expired. The record may be delivered again. */
  INVALID_RECORD_STATE: { code: 121, retriable: false },
  /** The broker has no session for this share consumer. Kafka's clients open a new one. */
  SHARE_SESSION_NOT_FOUND: { code: 122, retriable: true },
  /** A share consumer and the broker disagree about their session. Kafka's clients open a new one. */
  INVALID_SHARE_SESSION_EPOCH: { code: 123, retriable: true },
  /** The topic pattern is not valid RE2 syntax. Correct it. */
  INVALID_REGULAR_EXPRESSION: { code: 128, retriable: false },
  /** A streams topology is invalid, or does not fit the application's stored state. The message says what to change. */
  STREAMS_INVALID_TOPOLOGY: { code: 130, retriable: false },
  /** Too many share consumers fetch from the broker. They retry. Raise `group.share.max.share.sessions`. */
  SHARE_SESSION_LIMIT_REACHED: { code: 133, retriable: true },
  /** The caller's own `AbortSignal` fired. */
  ABORTED: { code: 1000, retriable: false },
  /** The client, producer or consumer is closed. Open another one. */
  CLOSED: { code: 1001, retriable: false },
  /**
   * The directory is in use, damaged, or written by a newer release, or it belongs to another cluster, another broker or a removed broker.
   * Follow the message. Never delete `directory.json` to get past this error.
   */
  DATA_DIRECTORY: { code: 1002, retriable: false },
  /** The port is in use, or the address does not belong to this machine. Choose another, or stop the program that has the port. */
  LISTENER: { code: 1003, retriable: false },
  /**
   * Your handler failed for a record, and the run is set to stop. The message names the record, and `cause` is what the handler threw. Fix
   * the handler, or set `deadLetter` or `onFailure: 'skip'`.
   */
  HANDLER_FAILED: { code: 1004, retriable: false },
  /** One side rejects the other's certificate, or does not speak TLS. Check the certificate authority, the host name and the dates. */
  SSL_HANDSHAKE_FAILED: { code: 1005, retriable: false },
  /** The login of a gRPC stream has expired. The SDK opens a new stream. */
  LOGIN_EXPIRED: { code: 1006, retriable: true },
  /**
   * The method is only for brokers, and the caller has not proved that it is one. A broker keeps retrying. Check `flotilla.cluster.secret`
   * and the addresses that the broker was given.
   */
  NOT_A_BROKER: { code: 1007, retriable: true },
  /**
   * The transaction timed out, or an operator aborted it. Run it again, and raise the producer's transaction timeout if it needs longer.
   */
  TRANSACTION_ABORTED: { code: 1008, retriable: false },
  /** The SDK asked to commit and did not learn the result. Call `outcome()` on the error before you run the transaction again. */
  TRANSACTION_OUTCOME_UNKNOWN: { code: 1009, retriable: false },
  /** The schema cannot be parsed, or exceeds a limit. Fix what the message names. */
  INVALID_SCHEMA: { code: 1010, retriable: false },
  /** The schema breaks its subject's compatibility level. Change it; the message lists every difference. */
  INCOMPATIBLE_SCHEMA: { code: 1011, retriable: false },
  /** The registry has no such subject, version or schema. Register it. `flotilla schema list` shows the subjects. */
  SCHEMA_NOT_FOUND: { code: 1012, retriable: false },
  /** A system that a connector talks to is down or busy. The worker waits and tries again. If this persists, check its address. */
  SYSTEM_UNAVAILABLE: { code: 1013, retriable: true },
  /** A connector cannot continue. Fix what the message names, and run `flotilla connect restart NAME`. */
  CONNECTOR_FAILED: { code: 1014, retriable: false },
  /** The caller lacks a right on the connector. Grant it, as in `flotilla acl add alice alter connector:orders`. */
  CONNECTOR_AUTHORIZATION_FAILED: { code: 1015, retriable: false },
  /** A SQL statement is wrong, or cannot run as it stands. The message marks the place and says what to change. */
  INVALID_SQL: { code: 1016, retriable: false },
  /** A SQL query cannot continue, or has reached a limit. The message says why. */
  QUERY_FAILED: { code: 1017, retriable: false },
  /** The user in whose name a connector, a query or a queue's dead letter topic was set up has been removed. Give it a new owner. */
  OWNER_REMOVED: { code: 1018, retriable: false },
  /** A link's source cannot be reached, or refuses the link's login or request. Fix what the message names. The brokers keep trying. */
  LINK_SOURCE_FAILED: { code: 1019, retriable: false },
  /** A package with native code does not load on this machine. The message names the package, the cause and what to install. */
  NATIVE_LIBRARY: { code: 1020, retriable: false },
} as const satisfies Record<string, { code: number; retriable: boolean }>;

/** The name of an error, such as `INVALID_CONFIG`. */
export type ErrorCode = keyof typeof ErrorCodes;

const nameByNumber = new Map<number, ErrorCode>(Object.entries(ErrorCodes).map(([name, { code }]) => [code, name as ErrorCode]));

/**
 * An operating error, which a user or a client can act on. `retriable` says whether the same call may succeed later if nothing is changed.
 * `message` says what to do.
 */
export class FlotillaError extends Error {
  static {
    recognizeCopies(FlotillaError, 'FlotillaError');
  }

  override readonly name = 'FlotillaError';
  readonly code: ErrorCode;
  readonly retriable: boolean;
  constructor(code: ErrorCode, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.code = code;
    this.retriable = ErrorCodes[code].retriable;
  }

  /** The number that stands for the code in every protocol. */
  get number(): number {
    return ErrorCodes[this.code].code;
  }

  /** Creates the error for a number from a response. An unknown number keeps its message and is not retriable. */
  static fromNumber(number: number, message: string): FlotillaError {
    return new FlotillaError(nameByNumber.get(number) ?? 'UNKNOWN_SERVER_ERROR', message);
  }
}

/** The message of anything thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** The message of anything thrown, with a full stop at its end, so that another sentence can follow it. */
export function sentenceOf(error: unknown): string {
  const message = messageOf(error).trimEnd();
  return /[.?!]$/.test(message) ? message : `${message}.`;
}

/** Wraps a failure callback so that it gets only the first error, because one failure is often noticed in several places. */
export function once(failed: (error: Error) => void): (error: Error) => void {
  let reported = false;
  return (error) => {
    if (reported) return;
    reported = true;
    failed(error);
  };
}
