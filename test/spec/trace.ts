/**
 * A trace records what Raft replicas did, with one event per step of a core. README.md specifies the format. An entry is identified by its
 * index, term and chain hash, which covers all earlier entries. Payloads are omitted, except for configurations.
 */

import type { Configuration } from '../../src/entry/types.ts';
import type { AppendRequest, Message, PullResponse, Role } from '../../src/raft/core/types.ts';

export interface TraceEntry {
  readonly index: number;
  readonly term: number;
  readonly kind: number;
  readonly chainHigh: number;
  readonly chainLow: number;
  /** Set for a `config` entry that is new in a log. */
  readonly configuration?: Configuration;
}

/** A message, its entries as {@link TraceEntry}. */
export type TraceMessage =
  | Exclude<Message, AppendRequest | PullResponse>
  | (Omit<AppendRequest, 'entries'> & { readonly entries: readonly TraceEntry[] })
  | (Omit<PullResponse, 'entries'> & { readonly entries: readonly TraceEntry[] });

/** A whole log, summarized by its terms. */
export interface TraceLog {
  /** First index of each term. */
  readonly terms: readonly { readonly term: number; readonly index: number }[];
  readonly lastIndex: number;
  /** In ascending order. The first was in force at or before the replica's commit index. Index 0 is the group's initial configuration. */
  readonly configurations: readonly { readonly index: number; readonly configuration: Configuration }[];
}

export type TraceStep =
  /** A core was created from the contents of its disk. */
  | {
      readonly type: 'start';
      readonly log: TraceLog;
      readonly electionTicks: number;
      /** The probation number, set if the replica cannot prove what its disk held. */
      readonly probation?: number;
    }
  | { readonly type: 'receive'; readonly message: TraceMessage }
  | { readonly type: 'send'; readonly message: TraceMessage }
  /** A call from the clock, the owner or the host. */
  | { readonly type: 'call'; readonly name: string }
  /** A write was handed to the host, with the new entries and any truncation before them. */
  | {
      readonly type: 'write';
      readonly token: number;
      readonly truncateTo?: number;
      readonly firstIndex?: number;
      readonly lastIndex?: number;
      readonly hardState?: { readonly term: number; readonly vote: number; readonly commit: number };
    }
  /** The write with this token, and all before it, are durable. */
  | { readonly type: 'written'; readonly token: number };

/** A replica's observable state after the step. */
export interface Observed {
  readonly role: Role;
  readonly term: number;
  readonly vote: number;
  readonly leader: number;
  readonly commit: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly durable: number;
  /** The group has nothing to do, and no clock runs. */
  readonly quiesced: boolean;
  /** Its log conflicts with a majority, so it no longer participates. */
  readonly isDamaged: boolean;
}

export interface TraceEvent {
  /** Undefined if there is only one group. */
  readonly group?: string;
  readonly replica: number;
  readonly what: TraceStep;
  /** Ticks since the previous event. A tick without effect is not an event. */
  readonly ticks?: number;
  /** The step truncated the log above `truncatedTo`, and then appended these entries. */
  readonly log?: { readonly truncatedTo?: number; readonly appended: readonly TraceEntry[] };
  readonly after: Observed;
}

const DROPPED = new Set(['header', 'payload', 'nextOffset', 'recordCount', 'payloadChecksum']);

/** Serializes the event as a line, without the newline. */
export function lineOf(event: TraceEvent): string {
  return JSON.stringify(event, (key, value: unknown) => (DROPPED.has(key) ? undefined : value));
}

/** Throws if the line is not an event. */
export function parseLine(line: string): TraceEvent {
  const event = JSON.parse(line) as Partial<TraceEvent>;
  if (typeof event.replica !== 'number' || typeof event.what?.type !== 'string' || event.after === undefined)
    throw new Error(`no event: ${line}`);
  return event as TraceEvent;
}
