/**
 * The paths, requests and responses of ksqlDB's HTTP API. They are defined here so that brokers, the command line and the console can use
 * them without loading the SQL engine. Parts that ksqlDB does not have are marked as Flotilla's extensions. docs/sql/http.md has examples.
 */
import type { ErrorCode } from '../base/errors.ts';

/** The media type of all responses, except those of the two paths that stream lines. */
export const KSQL_TYPE = 'application/vnd.ksql.v1+json';
/**
 * The media type with one JSON value per line. `/query-stream` and `/inserts-stream` answer with it unless `Accept` asks for
 * `application/json`.
 */
export const DELIMITED_TYPE = 'application/vnd.ksqlapi.delimited.v1';
/** The media type that makes `/query` and `/query-stream` return each row as a Protobuf message. */
export const PROTOBUF_TYPE = 'application/vnd.ksql.v1+protobuf';

/** A request property. If it is `true`, `/query-stream` sends each deletion of a table's row as a {@link Tombstone}. */
export const TOMBSTONES_PROPERTY = 'flotilla.sql.tombstones';
/** A request property. If it is `true`, `/query-stream` adds details to the {@link QueryHeader}, and ends with a {@link QuerySummary}. */
export const DETAILS_PROPERTY = 'flotilla.sql.details';

/**
 * Marks a response whose lines must each be sent in their own HTTP/2 frame. ksqlDB does so, and some of its clients parse frames, not
 * lines.
 */
export const BY_LINE_HEADER = 'flotilla-by-line';

/** The HTTP trailer that ends a streamed response if the query has warnings. Its value is the list of warnings as JSON. */
export const WARNINGS_TRAILER = 'flotilla-warnings';

/** The time limit for a worker to run one statement or to open a query. ASSERT and DELETE have no limit. */
export const SQL_CALL_MS = 90_000;
/**
 * How long a query's client may stop reading results, as it does while its output waits in a pager. The limit is generous, because a
 * stalled client holds up only its own query.
 */
export const SQL_STALL_MS = 600_000;

/**
 * The path at which workers ask each other for a query's state, followed by the application's name. The calls are signed and need no login.
 */
export const STATE_PATH = '/ksql/state/';

const PATHS =
  /^\/(?:(?:ksql(?:\/catalog|\/terminate|\/queries\/[^/]+\/owner)?|query|query-stream|close-query|inserts-stream|ws\/query|info|healthcheck|clusterStatus|status)\/?$|(?:status|is_valid_property)\/.)/;

/** Whether a path belongs to SQL's HTTP API. `path` must not include the query string. */
export function isSqlPath(path: string): boolean {
  return PATHS.test(path);
}

/** Settings or variables by name. A number or a boolean is treated as its text. */
export type SettingValues = Readonly<Record<string, string | number | boolean>>;

/** The request body of `POST /ksql` and `POST /query`. `/ksql` answers with one {@link Entity} for each statement that has a result. */
export interface KsqlRequest {
  readonly ksql: string;
  readonly streamsProperties?: SettingValues | undefined;
  readonly sessionVariables?: SettingValues | undefined;
  /** If set, the statements wait until this worker has seen the command with that number. */
  readonly commandSequenceNumber?: number | undefined;
}

/** The request body of `POST /query-stream`, which runs SELECT and PRINT. The response to PRINT is lines of text, without a header. */
export interface QueryRequest {
  readonly sql: string;
  readonly properties?: SettingValues | undefined;
  readonly sessionVariables?: SettingValues | undefined;
}

/** The outcome for one row that was sent to `/inserts-stream`. `seq` is the row's number in the request. */
export type InsertAck = { readonly status: 'ok'; readonly seq: number } | ({ readonly status: 'error'; readonly seq: number } & SqlFailure);

/** The body of every error response. If a query fails after its header was sent, this is the last line of the response. */
export interface SqlFailure {
  readonly '@type': 'generic_error' | 'statement_error';
  /** The first three digits are the HTTP status. 40001 is a bad statement, and 40002 a query that was sent to `/ksql`. */
  readonly error_code: number;
  /** If the failure has a `place`, the message also quotes that line and marks the mistake. */
  readonly message: string;
  readonly statementText?: string | undefined;
  /** The results of the statements that ran before the failed one. */
  readonly entities?: readonly Entity[] | undefined;
  /** Flotilla's error code. ksqlDB lacks this field. */
  readonly code: ErrorCode;
  /** Flotilla's extension: the range of the mistake in the request's SQL text, in UTF-16 code units. */
  readonly place?: { readonly start: number; readonly end: number } | undefined;
}

export function sqlFailure({ code, message }: Pick<SqlFailure, 'code' | 'message'>, status: number): SqlFailure {
  // ksqlDB has a separate error code, ending in 01, for access to a topic that the cluster's ACLs deny.
  return { '@type': 'generic_error', error_code: status * 100 + Number(code === 'TOPIC_AUTHORIZATION_FAILED'), message, code };
}

/**
 * The values of one result row, as JSON. BIGINT, DECIMAL and NUMERIC are numbers with all their digits, so do not read them with a plain
 * `JSON.parse`. BYTES are base64. DATE, TIME and TIMESTAMP are ISO strings in UTC without a zone. An INTERVAL, and a DOUBLE that is not
 * finite, are strings. A MAP and a STRUCT are objects. A value of type JSON is embedded unchanged.
 */
export type RowValues = readonly unknown[];

/** Flotilla's extension: a reason why a query's result may be wrong or incomplete. */
export interface QueryWarning {
  /**
   * - stopped: a persistent query that feeds a source is paused, has failed, or was terminated.
   * - incomplete: a persistent query that feeds a source has skipped or lost records or values.
   * - unknown-field: the query names a field that no record has had so far.
   * - mixed-field: the query names a field whose values have several types, and so sort as text.
   * - ambiguous: PostgreSQL may give another answer for an expression. The message says how to write it clearly.
   * - omitted-field: the query selects all fields, and a record has one that was not known when the query started.
   */
  readonly kind: 'stopped' | 'incomplete' | 'unknown-field' | 'omitted-field' | 'mixed-field' | 'ambiguous';
  readonly message: string;
}

/** The first line of a `/query-stream` response, which describes the result's columns. */
export interface QueryHeader {
  /** The query's id, which `/close-query` takes. */
  readonly queryId: string;
  readonly columnNames: readonly string[];
  /**
   * The SQL type of each column, such as `DECIMAL(4, 2)` or ``STRUCT<`A` INTEGER>``. Only types that ksqlDB knows are used: NUMERIC is
   * reported as DECIMAL, and INTERVAL and JSON as STRING.
   */
  readonly columnTypes: readonly string[];
  /**
   * Flotilla's extension, sent with {@link DETAILS_PROPERTY}: the names of the columns that identify a table's row, including a window's
   * bounds. Absent if the query does not select all of them. Empty for a table that has one row and no key.
   */
  readonly keyColumns?: readonly string[] | undefined;
  /** Flotilla's extension, sent with {@link DETAILS_PROPERTY}: true if each row replaces the earlier row with the same key. */
  readonly isTable?: boolean | undefined;
  /** Flotilla's extension, sent with {@link DETAILS_PROPERTY}: true for a push query, which is one with EMIT. */
  readonly isPush?: boolean | undefined;
  /** Flotilla's extension: the warnings that are known when the query starts. Absent if there are none. */
  readonly warnings?: readonly QueryWarning[] | undefined;
}

/** The deletion of a table's row (Flotilla's extension). The row has its key columns, and the others are null. */
export interface Tombstone {
  readonly tombstone: RowValues;
}

/**
 * The last line of a query that has not failed (Flotilla's extension). A push query also sends it whenever the summary changes, and after
 * 15 seconds without output.
 */
export interface QuerySummary {
  /** How many rows could not be read, or had an expression that failed. */
  readonly failedRows: number;
  readonly firstFailure: string | null;
  /** All current warnings, which replace those sent earlier. Absent if there are none. */
  readonly warnings?: readonly QueryWarning[] | undefined;
}

/** An SQL type, as ksqlDB describes it in JSON. */
export interface TypeSchema {
  /** The type's name without its parameters or element types, such as `DECIMAL` or `ARRAY`. */
  readonly type: string;
  readonly fields: readonly Field[] | null;
  /** The type of an array's items or of a map's values. Null for other types. */
  readonly memberSchema: TypeSchema | null;
  readonly parameters?: { readonly precision: number; readonly scale: number } | undefined;
}

/** A column, or a field of a struct. */
export interface Field {
  readonly name: string;
  readonly schema: TypeSchema;
  /** Whether the column comes from the record's key or from its headers. Absent for a value column. */
  readonly type?: 'KEY' | 'HEADER' | undefined;
  readonly headerKey?: string | undefined;
  /** Flotilla's extension: the complete type in SQL syntax. Absent for the fields of a struct. */
  readonly typeText?: string | undefined;
  /**
   * Flotilla's extension: set for a STRING column whose values were inferred to be dates or timestamps. The column then compares, sorts and
   * casts as this type.
   */
  readonly holds?: 'DATE' | 'TIMESTAMP' | 'TIMESTAMPTZ' | undefined;
}

/** The type of a column, for people to read. */
export function shownTypeOf({ typeText, schema, holds }: Field): string {
  return holds === undefined ? (typeText ?? schema.type) : `${holds} (as STRING)`;
}

/** A stream or a table, as SHOW STREAMS and SHOW TABLES list it. */
export interface SourceInfo {
  readonly type: 'STREAM' | 'TABLE';
  readonly name: string;
  readonly topic: string;
  readonly keyFormat: string;
  readonly valueFormat: string;
  /** The same as `valueFormat`. */
  readonly format: string;
  readonly isWindowed: boolean;
  /** True for a materialized view, whose `type` is TABLE. */
  readonly isView?: true | undefined;
}

export type QueryState = 'RUNNING' | 'PAUSED' | 'ERROR' | 'UNRESPONSIVE';

/** A running query, as SHOW QUERIES lists it. `sinks` are the streams or tables that it writes, and `sinkKafkaTopics` their topics. */
export interface QueryInfo {
  readonly id: string;
  readonly queryString: string;
  readonly sinks: readonly string[];
  readonly sinkKafkaTopics: readonly string[];
  readonly queryType: 'PERSISTENT' | 'PUSH';
  readonly state: QueryState;
  /** How many workers have the query in each state. */
  readonly statusCount: Readonly<Partial<Record<QueryState, number>>>;
}

export interface QueryDescription {
  /** The query's id. Empty if EXPLAIN was given a statement that is not running as a query. */
  readonly id: string;
  readonly statementText: string;
  readonly queryType: 'PERSISTENT' | 'PUSH' | 'PULL';
  readonly windowType: string | null;
  readonly fields: readonly Field[];
  readonly sources: readonly string[];
  readonly sinks: readonly string[];
  /** The query's plan as text, with one step on each line. */
  readonly executionPlan: string;
  /** The query's topology as text: the topics that it reads and writes, and its state stores. */
  readonly topology: string;
  readonly overriddenProperties: Readonly<Record<string, string>>;
  readonly state: QueryState | null;
  /** The query's state on each worker, by the worker's `host:port`. */
  readonly ksqlHostQueryStatus: Readonly<Record<string, QueryState>>;
  readonly queryErrors: readonly { readonly errorMessage: string; readonly timestamp: number; readonly type: string }[];
  /** The running tasks of a persistent query. ksqlDB lacks this. */
  readonly tasks?: readonly QueryTask[];
  /** For the query of a view, the same as in {@link ViewInfo}. */
  readonly lag?: number | null;
  readonly stateBytes?: number | null;
}

/** The query of a materialized view, as SHOW MATERIALIZED VIEWS lists it. The figures are up to 5 seconds old. */
export interface ViewInfo {
  readonly name: string;
  readonly topic: string;
  /** The columns that identify a row, or null if the view has none. */
  readonly key: readonly string[] | null;
  readonly queryId: string;
  /** A new view is BUILDING until it has caught up with its inputs. REPLACING is the new query of CREATE OR REPLACE, before the switch. */
  readonly state: QueryState | 'BUILDING' | 'REPLACING';
  /** How many records of its inputs and its internal topics the query has yet to read. Null while none of its tasks runs. */
  readonly lag: number | null;
  /** About how many bytes the query's state has. Null while none of its tasks runs. */
  readonly stateBytes: number | null;
}

/** One running task of a persistent query. The fields mean the same as in a streams application's `TaskStatus`. */
export interface QueryTask {
  readonly task: string;
  readonly lag: number | undefined;
  readonly watermark: number | undefined;
  readonly waitingFor: string | undefined;
  readonly late: number;
  readonly failed: number;
  readonly lost: number;
}

export interface SourceDescription {
  readonly name: string;
  readonly type: 'STREAM' | 'TABLE';
  /** True for a materialized view, whose `type` is TABLE. */
  readonly isView?: true | undefined;
  readonly windowType: string | null;
  readonly readQueries: readonly QueryInfo[];
  readonly writeQueries: readonly QueryInfo[];
  readonly fields: readonly Field[];
  /**
   * `key` is the name of the first key column, and `timestamp` the column that the TIMESTAMP property names. Each is empty if there is
   * none.
   */
  readonly key: string;
  readonly timestamp: string;
  readonly keyFormat: string;
  readonly valueFormat: string;
  readonly format: string;
  readonly topic: string;
  /** The CREATE statement that declared the source. Empty for a plain topic, which has no declaration. */
  readonly statement: string;
  /** The streams and tables whose queries prevent this source from being dropped. */
  readonly sourceConstraints: readonly string[];
  /** Whether EXTENDED was asked for. If not, the following fields are empty or 0. */
  readonly extended: boolean;
  readonly statistics: string;
  readonly errorStats: string;
  readonly partitions: number;
  readonly replication: number;
}

export interface TopicInfo {
  readonly name: string;
  /** The number of replicas of each partition. */
  readonly replicaInfo: readonly number[];
  /** Only present with EXTENDED. */
  readonly consumerCount?: number | undefined;
  readonly consumerGroupCount?: number | undefined;
}

export type FunctionKind = 'SCALAR' | 'AGGREGATE' | 'TABLE';

/** One overload of an SQL function, as DESCRIBE FUNCTION lists it. */
export interface FunctionVariant {
  readonly arguments: readonly {
    readonly name: string;
    readonly type: string;
    readonly description: string;
    readonly isVariadic: boolean;
  }[];
  readonly returnType: string;
  readonly description: string;
}

/** The outcome of a statement that changes the catalog, such as CREATE or TERMINATE, in ksqlDB's format. */
export interface CommandStatus {
  readonly status: 'SUCCESS' | 'TERMINATED';
  readonly message: string;
  readonly queryId?: string | null | undefined;
}

export interface ConnectorStatus {
  readonly name: string;
  readonly type: string;
  readonly connector: { readonly state: string; readonly worker_id: string; readonly trace?: string | undefined };
  readonly tasks: readonly {
    readonly id: number;
    readonly state: string;
    readonly worker_id: string;
    readonly trace?: string | undefined;
  }[];
}

/** The results that statements can have. Each key is an `@type` in the response of `/ksql`, and its value has that result's fields. */
export interface Entities {
  /**
   * The result of CREATE, DROP, ALTER, INSERT INTO … SELECT, TERMINATE, PAUSE and RESUME. Flotilla's DELETE also returns it, with a
   * `commandSequenceNumber` of -1.
   */
  readonly currentStatus: { readonly commandId: string; readonly commandStatus: CommandStatus; readonly commandSequenceNumber: number };
  /** The result when IF EXISTS or IF NOT EXISTS has left nothing to do. */
  readonly warning_entity: { readonly message: string };
  readonly streams: { readonly streams: readonly SourceInfo[] };
  readonly tables: { readonly tables: readonly SourceInfo[] };
  readonly materialized_views: { readonly views: readonly ViewInfo[] };
  readonly queries: { readonly queries: readonly QueryInfo[] };
  readonly kafka_topics: { readonly topics: readonly TopicInfo[] };
  readonly kafka_topics_extended: { readonly topics: readonly TopicInfo[] };
  readonly type_list: { readonly types: Readonly<Record<string, TypeSchema & Pick<Field, 'typeText'>>> };
  readonly function_names: {
    readonly functions: readonly { readonly name: string; readonly type: FunctionKind; readonly category: string }[];
  };
  readonly variables: { readonly variables: readonly { readonly name: string; readonly value: string }[] };
  readonly properties: {
    readonly properties: readonly { readonly name: string; readonly scope: string; readonly value: string | null }[];
    readonly overwrittenProperties: readonly string[];
    readonly defaultProperties: readonly string[];
  };
  readonly sourceDescription: { readonly sourceDescription: SourceDescription };
  /** SHOW STREAMS EXTENDED, DESCRIBE STREAMS, and the same for tables. */
  readonly source_descriptions: { readonly sourceDescriptions: readonly SourceDescription[] };
  readonly queryDescription: { readonly queryDescription: QueryDescription };
  /** SHOW QUERIES EXTENDED. */
  readonly query_descriptions: { readonly queryDescriptions: readonly QueryDescription[] };
  readonly describe_function: {
    readonly name: string;
    readonly description: string;
    readonly author: string;
    readonly version: string;
    readonly path: string;
    readonly type: FunctionKind;
    readonly functions: readonly FunctionVariant[];
  };
  readonly assert_topic: { readonly topicName: string; readonly exists: boolean };
  readonly assert_schema: { readonly subject: string | null; readonly id: number | null; readonly exists: boolean };
  /** CREATE CONNECTOR. */
  readonly connector_info: {
    readonly info: {
      readonly name: string;
      readonly type: string;
      readonly config: Readonly<Record<string, string>>;
      readonly tasks: readonly unknown[];
    };
  };
  readonly drop_connector: { readonly connectorName: string };
  readonly connector_list: {
    readonly connectors: readonly { readonly name: string; readonly type: string; readonly className: string; readonly state: string }[];
  };
  readonly connector_plugins_list: {
    readonly connectorsPlugins: readonly { readonly className: string; readonly type: string; readonly version: string }[];
  };
  readonly connector_description: {
    readonly connectorClass: string;
    readonly status: ConnectorStatus;
    readonly sources: readonly SourceDescription[];
    readonly topics: readonly string[];
  };
}

/** A statement's result of one `@type`, with the fields that all results share. */
export type EntityOf<Type extends keyof Entities> = Entities[Type] & {
  readonly '@type': Type;
  readonly statementText: string;
  readonly warnings: readonly { readonly message: string }[];
};

/** The result of one statement. INSERT VALUES, SET, UNSET, DEFINE and UNDEFINE have no result. */
export type Entity = { [Type in keyof Entities]: EntityOf<Type> }[keyof Entities];

export interface CatalogColumn {
  readonly name: string;
  /** The column's type, as SQL writes it. */
  readonly type: string;
  readonly role: 'key' | 'value' | 'header';
}

/** The response of `GET /ksql/catalog` (Flotilla's extension). It lists only what the caller may see. */
export interface SqlCatalog {
  readonly sources: readonly (SourceInfo & { readonly columns: readonly CatalogColumn[]; readonly statement: string })[];
  readonly types: readonly { readonly name: string; readonly type: string }[];
  readonly functions: readonly {
    readonly name: string;
    readonly type: FunctionKind;
    readonly category: string;
    readonly doc: string;
    /** Such as `(STRING, INTEGER) => STRING`. */
    readonly signatures: readonly string[];
  }[];
  /** The persistent queries. */
  readonly queries: readonly {
    readonly id: string;
    readonly statement: string;
    readonly state: QueryState;
    readonly error: string | null;
    /** The principal with whose rights the query runs. */
    readonly owner?: string | undefined;
    /** The query's statistics, which are up to 5 seconds old. `failed` counts rows since each task last started. */
    readonly lag: number;
    readonly recordsPerSecond: number;
    readonly failed: number;
    /** `target` is the stream or table that the query writes or maintains. `sources` are the declared streams and tables that it reads. */
    readonly target: string;
    readonly sources: readonly string[];
    readonly readTopics: readonly string[];
    readonly writtenTopics: readonly string[];
    /** Set if the query ends only when `target` is dropped. The query of a source table cannot be paused either. */
    readonly keeps?: 'source-table' | 'view' | undefined;
  }[];
  readonly topics: readonly string[];
  /** The settings that SET accepts. */
  readonly settings: readonly { readonly name: string; readonly doc: string }[];
}

/** Flotilla's extension: the response of `PUT /ksql/queries/ID/owner`. The request has only `owner`. */
export interface QueryOwner {
  readonly id: string;
  readonly owner: string;
}

/** `GET /info`. */
export interface ServerInfo {
  readonly KsqlServerInfo: {
    readonly version: string;
    readonly kafkaClusterId: string;
    readonly ksqlServiceId: string;
    readonly serverStatus: 'RUNNING';
  };
}
