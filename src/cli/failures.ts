/** How a command ends: exit 0 done, 1 failed, 2 wrong usage; and what a person is told to do next. */
import { type ErrorCode, FlotillaError, messageOf } from '../base/errors.ts';
import { count, integerText } from './output/format.ts';

export const Exit = { done: 0, failed: 1, usage: 2 } as const;

/** The command line itself is wrong: exit 2. The message says what is right. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** The command did not do all that was asked: exit 1. The message says what to do. */
export class Failure extends Error {
  override readonly name = 'Failure';
}

/** The input was sent up to a line that was not right. The message says what was acknowledged, so that somebody can go on from there. */
export class StoppedAtLine extends Error {
  override readonly name = 'StoppedAtLine';
  readonly line: number;
  readonly acknowledged: number;
  readonly reason: unknown;

  /** `acknowledged`: records before the line, and behind it. */
  constructor(line: number, reason: unknown, { before, behind }: { readonly before: number; readonly behind: number }) {
    const told =
      before === 0
        ? 'No record before it was acknowledged'
        : `${count(before, 'record')} before it ${before === 1 ? 'was' : 'were'} acknowledged`;
    const rest = behind === 0 ? 'and nothing behind it was sent' : `and ${integerText(behind)} behind it that were under way`;
    super(`Line ${line}: ${messageOf(reason).replace(/\.$/, '')}. ${told}, ${rest}.`, { cause: reason });
    this.line = line;
    this.acknowledged = before + behind;
    this.reason = reason;
  }
}

const nextSteps: Partial<Record<ErrorCode, string>> = {
  NETWORK_EXCEPTION: 'Is the cluster up? `flotilla dev` starts one here; --bootstrap host:port,… names another.',
  BROKER_NOT_AVAILABLE: 'Is the cluster up? `flotilla dev` starts one here; --bootstrap host:port,… names another.',
  UNKNOWN_TOPIC_OR_PARTITION: '`flotilla topic list` shows the topics, `flotilla topic create NAME` makes one.',
  BROKER_ID_NOT_REGISTERED: '`flotilla cluster describe` shows the brokers.',
  TOPIC_ALREADY_EXISTS: '`flotilla topic describe NAME` shows it.',
  INVALID_REPLICATION_FACTOR: '`flotilla cluster describe` shows the brokers.',
  REQUEST_TIMED_OUT: '`flotilla cluster describe` shows who is alive; then try again.',
  GROUP_ID_NOT_FOUND: '`flotilla group list` shows the groups.',
  NON_EMPTY_GROUP: '`flotilla group describe NAME` shows its members and where they run.',
  GROUP_SUBSCRIBED_TO_TOPIC: '`flotilla group describe NAME` shows its members and where they run.',
  TRANSACTIONAL_ID_NOT_FOUND: '`flotilla txn list --all` shows the transactional ids.',
  INVALID_TXN_STATE: '`flotilla txn describe ID` shows which partitions it still waits for.',
  NOT_ENOUGH_REPLICAS: '`flotilla cluster describe` shows who is alive; then try again.',
  NOT_CONTROLLER: '`flotilla cluster describe` shows who leads the metadata quorum; then try again.',
  OFFSET_OUT_OF_RANGE:
    '`flotilla topic describe NAME` shows the offsets there are; --from beginning always works. A time has an @ before it.',
  RESOURCE_NOT_FOUND: '`flotilla user list` shows the users.',
  SCHEMA_NOT_FOUND: '`flotilla schema list` shows the subjects, `flotilla schema list SUBJECT` the versions of one.',
  MESSAGE_TOO_LARGE: 'Raise message.max.bytes on the brokers, or send smaller records.',
};

/** What went wrong and what to do about it, as lines for stderr. */
export function explain(error: unknown): string {
  const reason = error instanceof StoppedAtLine ? error.reason : error;
  if (reason instanceof FlotillaError) {
    // A broker tells a wrong address, and the message itself says what to do.
    const next = reason.code === 'NETWORK_EXCEPTION' && !reason.retriable ? undefined : nextSteps[reason.code];
    return next === undefined ? messageOf(error) : `${messageOf(error)}\n  ${next}`;
  }
  if (reason instanceof UsageError || reason instanceof Failure || isSystemError(reason)) return messageOf(error);
  return `${messageOf(error)}\n  This is a defect of Flotilla; please report it with what follows.\n${reason instanceof Error ? reason.stack : ''}`;
}

/** The same for `--json`: one object a line. */
export function explainJson(error: unknown): string {
  const reason = error instanceof StoppedAtLine ? error.reason : error;
  const code = reason instanceof FlotillaError ? reason.code : reason instanceof UsageError ? 'USAGE' : 'FAILED';
  const retriable = reason instanceof FlotillaError && reason.retriable;
  const place = error instanceof StoppedAtLine && { line: error.line, acknowledged: error.acknowledged };
  const why = reason instanceof FlotillaError && 'differences' in reason && { differences: reason.differences };
  return JSON.stringify({ error: { code, retriable, message: messageOf(error), ...place, ...why } });
}

function isSystemError(error: unknown): error is NodeJS.ErrnoException {
  return error instanceof Error && typeof (error as NodeJS.ErrnoException).syscall === 'string';
}
