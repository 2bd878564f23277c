/** Records and options as the REST API has them. */

export type Format = 'auto' | 'text' | 'json' | 'base64';

export interface RecordToSend {
  /** A string is text, a Uint8Array is bytes, and anything else is JSON. Default: none. */
  readonly key?: unknown;
  /** As `key`. Null deletes the key in a compacted topic. */
  readonly value: unknown;
  readonly headers?: Readonly<Record<string, string | null>> | readonly Header[] | undefined;
  /** Default: by the key. */
  readonly partition?: number | undefined;
  /** Milliseconds since 1970. Default: now. */
  readonly timestamp?: number | Date | undefined;
}

export interface SendOptions {
  /** Encode keys with this schema of the subject TOPIC-key. */
  readonly keySchema?: 'latest' | `version:${number}` | `id:${number}` | undefined;
  /** Encode values with this schema of the subject TOPIC-value. */
  readonly valueSchema?: SendOptions['keySchema'];
  readonly signal?: AbortSignal | undefined;
}

/** Where a record went. */
export interface SentRecord {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
}

export interface Header {
  readonly key: string;
  readonly value: string | null;
  /** Only if the value is no text. */
  readonly format?: 'base64' | undefined;
}

/** `Value` is not checked. */
export interface ReadRecord<Value = unknown> extends SentRecord {
  readonly topic: string;
  readonly key: unknown;
  /** Null, a string or any JSON, as `valueFormat` says. */
  readonly value: Value;
  readonly headers: readonly Header[];
  readonly keyFormat: 'null' | 'text' | 'json' | 'base64' | 'avro' | 'json-schema' | 'protobuf';
  readonly valueFormat: ReadRecord['keyFormat'];
  readonly keySchemaId?: number | undefined;
  readonly valueSchemaId?: number | undefined;
  /** Why it is not decoded as it says or as was asked. */
  readonly keyProblem?: string | undefined;
  readonly valueProblem?: string | undefined;
  /** The exact bytes, with `withBytes`. */
  readonly keyBase64?: string | null | undefined;
  readonly valueBase64?: string | null | undefined;
}

export interface DecodeOptions {
  /** Default: auto. That is by its schema, else a JSON object or array, text, or base64. */
  readonly keyFormat?: Format | undefined;
  readonly valueFormat?: Format | undefined;
  readonly withBytes?: boolean | undefined;
  /** Default: read_uncommitted. */
  readonly isolation?: 'read_uncommitted' | 'read_committed' | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Give at most one of `from`, `offset`, `time` and `cursor`. Default: the newest records. */
export interface ReadOptions extends DecodeOptions {
  readonly from?: 'beginning' | 'end' | undefined;
  readonly offset?: number | undefined;
  /** Milliseconds since 1970. */
  readonly time?: number | Date | undefined;
  /** `older` or `newer` of an earlier page. */
  readonly cursor?: string | undefined;
  /** Default: all. */
  readonly partition?: number | readonly number[] | undefined;
  readonly untilOffset?: number | undefined;
  readonly untilTime?: number | Date | undefined;
  /** Only records with exactly this key. */
  readonly key?: string | undefined;
  /** Only records that contain this text, in any case. */
  readonly text?: string | undefined;
  /** A CEL expression, such as `value.total > 100`. */
  readonly filter?: string | undefined;
  /** 1 to 1,000. Default: 50. */
  readonly limit?: number | undefined;
}

export interface RecordPage<Value = unknown> {
  /** Oldest first. */
  readonly records: readonly ReadRecord<Value>[];
  /** The cursor for the records before these. Null: there are none. */
  readonly older: string | null;
  /** The cursor for the records after these, also for those that come later. */
  readonly newer: string;
  readonly hasNewer: boolean;
  /** Anything but `end`: the cursor may lead to more. */
  readonly stoppedBy: 'end' | 'limit' | 'size' | 'time' | 'bytes';
}
