/** What Kafka's clients are told of errors: the code that makes them do the right thing, and where there is room, the message. */
import type { Logger } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import { failureOf } from '../broker/operations/failures.ts';

export const NO_ERROR = 0;

export interface KafkaError {
  readonly errorCode: number;
  readonly errorMessage: string;
  /** What it was made from. */
  readonly cause: FlotillaError;
}

/** Our own codes begin here. Kafka's clients don't know them. */
const OWN_CODES = 1_000;

/** Anything thrown, for a Kafka client. A broken invariant ends the process; a defect of ours is logged. */
export function kafkaError(broker: { readonly log: Logger; readonly fatal: (error: Error) => void }, error: unknown): KafkaError {
  const cause = failureOf(broker, error);
  return { errorCode: codeOf(cause), errorMessage: cause.message, cause };
}

/** Of one of many things in a request: what an operation says of it, which threw nothing. */
export function outcomeOf(error: FlotillaError | undefined): { readonly errorCode: number; readonly errorMessage: string | null } {
  return error === undefined ? { errorCode: NO_ERROR, errorMessage: null } : { errorCode: codeOf(error), errorMessage: error.message };
}

/**
 * BROKER_NOT_AVAILABLE is a code of brokers among themselves: Java's clients take it for final, and a producer that asks for its id ends with it.
 *
 * Of a defect and of a call that was given up, nobody knows whether it was carried out. Java's producers take UNKNOWN_SERVER_ERROR for "was not", and give the next
 * batch the same sequence number (KAFKA-14034, hazard B32). After REQUEST_TIMED_OUT they try the same batch again.
 */
function codeOf({ code, number }: FlotillaError): number {
  const isTriedAgain = number >= OWN_CODES || code === 'UNKNOWN_SERVER_ERROR' || code === 'BROKER_NOT_AVAILABLE';
  return isTriedAgain ? new FlotillaError('REQUEST_TIMED_OUT', '').number : number;
}
