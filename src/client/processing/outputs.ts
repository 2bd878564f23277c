/** What one attempt of a handler of `process` writes. */
import { FlotillaError } from '../../base/errors.ts';
import { isTopicName } from '../../base/group-name.ts';
import { shown } from '../../base/shown.ts';
import { type EncodedRecord, encoded, type RecordToSend } from '../topics/records.ts';
import { usesRegistry } from '../topics/schema-ids.ts';
import { encodeRecord, type SendableTopic, type TypedRecord, wrongTopic } from '../topics/topic.ts';
import type { HandlerContext } from './options.ts';
import type { ProcessContext } from './process-options.ts';

export interface Output {
  readonly topic: string;
  readonly record: EncodedRecord;
  /** Set if the topic has a serde of the registry: the record still lacks its ids. */
  readonly typed?: SendableTopic;
}

/** Encodes at once, so that a record that is wrong fails its handler and not the transaction of many. */
export function outputOf(topic: string | SendableTopic, record: RecordToSend | TypedRecord): Output {
  if (typeof topic !== 'string') {
    const plain = encodeRecord(topic, record);
    const output = outputOf(topic.name, plain);
    return usesRegistry(topic) ? { ...output, typed: topic } : output;
  }
  if (!isTopicName(topic)) throw wrongTopic(topic);
  return { topic, record: encoded(record as RecordToSend) };
}

/** The handler's context. Few handlers ask for `signal` or `send`, so both are made on demand. */
export class Outputs implements ProcessContext {
  readonly attempt: number;
  readonly #context: HandlerContext;
  readonly #outputs: Output[] = [];
  #hasEnded = false;

  constructor(context: HandlerContext) {
    this.attempt = context.attempt;
    this.#context = context;
  }

  get signal(): AbortSignal {
    return this.#context.signal;
  }

  get send(): ProcessContext['send'] {
    return (topic: string | SendableTopic, record: RecordToSend | TypedRecord) => {
      if (this.#hasEnded)
        throw new FlotillaError(
          'INVALID_TXN_STATE',
          'the handler has ended, and this record is not written: await all work that calls send',
        );
      this.#outputs.push(outputOf(topic, record));
    };
  }

  /** What was sent, and then what the handler returned. */
  with(to: string | SendableTopic | undefined, returned: unknown): readonly Output[] {
    if (returned === undefined || returned === null) return this.#outputs;
    for (const record of Array.isArray(returned) ? returned : [returned]) {
      if (to === undefined)
        throw new FlotillaError('INVALID_RECORD', `the handler returned ${shown(record)}, and process has no option 'to' to write it to`);
      this.#outputs.push(outputOf(to, record));
    }
    return this.#outputs;
  }

  end(): void {
    this.#hasEnded = true;
  }
}
