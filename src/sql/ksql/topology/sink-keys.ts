/** Derives from a plan how the keys of its results relate to the keys by which rows were partitioned. */
import type { Windowed } from '../../../streams/state/keys.ts';
import type { OrderedSink } from '../../../streams/topology/node.ts';
import { columnsIn, type Source } from '../../catalog/source.ts';
import { RowError } from '../../errors.ts';
import { type Key, valuesOfKey } from '../../execution/keys.ts';
import type { Value } from '../../types.ts';
import { hasNullGroups, type Step } from '../plan/steps.ts';

/**
 * The key encoding of a repartition topic. A string key is written as in the KAFKA format, and other keys match no format of a user's
 * topic.
 */
const COMPUTED = 'KAFKA STRING';

const NULL_GROUP_ADVICE = "Create the table again WITH (KEY_FORMAT='JSON'), or give the key a value with COALESCE.";

/**
 * Says how the sink's keys relate to the keys by which the input was partitioned among tasks: `kept` if they have the same bytes, `new` if
 * not, and `none` if the sink has no key.
 */
export function sinkKeysOf(root: Step, sink: Source): OrderedSink['keys'] {
  if (columnsIn(sink, 'key').length === 0) return 'none';
  return placementOf(root) === encodingOf(sink) ? 'kept' : 'new';
}

/**
 * Returns a name for a source's key encoding, such as `KAFKA STRING`. Two sources with the same name may still encode a key differently, so
 * this is weaker than the planner's check for joins. That is safe here, because each task checks its output keys at run time. If a key
 * belongs to another task's partition, the topology is planned again with a stage that merges the outputs.
 */
function encodingOf(source: Source): string {
  return [source.key.format.name, ...columnsIn(source, 'key').map(({ type }) => type.kind)].join(' ');
}

/** Returns the key encoding by which the step's rows were assigned to tasks, or undefined if they are not partitioned by their key. */
function placementOf(step: Step): string | undefined {
  switch (step.kind) {
    case 'source':
      if (step.isPlaced) return encodingOf(step.source);
      return step.source.kind === 'TABLE' ? COMPUTED : undefined;
    case 'aggregate':
      return step.moves ? COMPUTED : placementOf(step.input);
    case 'join': {
      const staying = step.isForeign ? step.left : [step.left, step.right].find(({ moves }) => !moves);
      return staying === undefined ? COMPUTED : placementOf(staying.input);
    }
    case 'rekey':
    case 'rank':
      return undefined;
    default:
      return placementOf(step.input);
  }
}

/**
 * Returns a check that throws a RowError for a group with a null key that the sink's key format cannot write. Returns undefined if no such
 * group can occur.
 */
export function nullGroupCheckOf(root: Step, sink: Source): ((key: Key) => void) | undefined {
  const columns = columnsIn(sink, 'key');
  const { name, nullableRepresentation } = sink.key.format;
  const holdsNulls = columns.length > 1 && (!name.startsWith('PROTOBUF') || nullableRepresentation !== undefined);
  if (sink.kind === 'STREAM' || sink.hasNullKey || holdsNulls || !hasNullGroups(root)) return undefined;
  return (key) => {
    const inner = sink.window === undefined ? (key as Value) : (key as Windowed<Value>).key;
    const column = columns[valuesOfKey(inner, columns.length).indexOf(null)];
    if (column === undefined) return;
    const error = new RowError(
      `The topic ${sink.topic} lacks the group whose ${column.name} is null, because no key stands for it. ${NULL_GROUP_ADVICE}`,
    );
    throw Object.assign(error, { isOfKey: true });
  };
}
