/** Brings the inputs of one step into the same partitions, with their keys written the same way. */

import { FlotillaError } from '../../base/errors.ts';
import { computedKeys, type KeyFormat } from '../state/keys.ts';
import type { Codec } from '../state/values.ts';
import type { Item } from '../topology/item.ts';
import type { Node, Operator, Step } from '../topology/node.ts';
import type { Flow } from './graph.ts';
import { byKey } from './topics.ts';

/** One input of a step that needs its inputs co-partitioned, such as one side of a join. */
export interface StepInput {
  readonly flow: Flow;
  /** The name and the value codec of the repartition topic, if this side needs one. */
  readonly name: string;
  readonly values: Codec;
  readonly needsKey: boolean;
}

/** The inputs of a step after co-partitioning: their common key format, and the nodes that deliver them. */
export interface CopartitionedInputs {
  readonly keys: KeyFormat;
  readonly parents: readonly Node[];
  /** Wraps the step's operator, so that it stops the task if two inputs write the same key differently. */
  checked(create: (step: Step) => Operator): (step: Step) => Operator;
}

/**
 * Makes the inputs of a step co-partitioned. It repartitions each input whose keys were changed upstream, or are certainly encoded
 * differently from the common key format. That format is `given`, or else the format of the first input that has one.
 */
export function copartition(sides: readonly StepInput[], given?: KeyFormat): CopartitionedInputs {
  const keys = given ?? sides.find(({ flow }) => flow.keys !== undefined)?.flow.keys ?? computedKeys;
  const flows = sides.map(({ flow, name, values, needsKey }) =>
    byKey(flow.keys?.isText === keys.isText ? flow : { ...flow, keys: undefined }, name, { keys, values, needsKey }),
  );
  const checked: CopartitionedInputs['checked'] = (create) => (step) => {
    const operator = create(step);
    // The inputs whose key format is a different object than the common one. They may still encode keys alike, as the serdes from two calls
    // of `json()` do, so the first key of each is compared at run time.
    const unchecked = new Set(flows.flatMap((flow, input) => (flow.keys === keys || keys.isText ? [] : input)));
    if (unchecked.size === 0) return operator;
    return checkingItems(operator, (item, input) => {
      if (unchecked.size > 0 && item.id !== undefined && unchecked.delete(input)) checkKey(step, keys, flows[input]?.keys ?? keys, item);
    });
  };
  return { keys, parents: flows.map(({ node }) => node), checked };
}

/** Makes the operator pass each item to `check` before it processes the item. `check` throws to refuse it. */
export function checkingItems(operator: Operator, check: Operator['process']): Operator {
  const process = operator.process.bind(operator);
  operator.process = (item, input) => {
    check(item, input);
    process(item, input);
  };
  return operator;
}

function checkKey({ name }: Step, keys: KeyFormat, own: KeyFormat, { key }: Item): void {
  let cause: unknown;
  try {
    if (keys.idOf(key) === own.idOf(key)) return;
  } catch (error) {
    cause = error;
  }
  const message = `The inputs of the step '${name}' have serdes that write the same key differently, so their records would never meet. Give the tables among them the option repartition, or put selectKey((_, key) => key) before one stream.`;
  throw new FlotillaError('STREAMS_INVALID_TOPOLOGY', message, { cause });
}
