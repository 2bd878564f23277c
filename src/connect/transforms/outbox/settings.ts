/** The configuration keys of the outbox router. */
import { quoted } from '../../../base/format-value.ts';
import { ignored } from '../../api/keys.ts';
import { patternProblem } from '../../api/pattern.ts';
import type { ConfigOf, Problem } from '../../api/settings.ts';
import { ADJUSTMENTS } from '../avro-names.ts';
import { replacementProblems } from '../routers.ts';

/**
 * A column that goes into the record besides the payload: as a header or a field of the envelope called `name`, or as the record's
 * partition number.
 */
export interface Placement {
  readonly column: string;
  readonly place: 'header' | 'envelope' | 'partition';
  readonly name: string;
}

export const PLACEMENTS = 'table.fields.additional.placement';
const PLACEMENT = /^([^:]+?)\s*:\s*(header|envelope|partition)(?:\s*:\s*([^:]*))?$/i;
const NO_TRACING = ignored('The worker records no spans. To pass a trace on, place its column in a header.');

export const OUTBOX = {
  'table.field.event.id': { type: 'string', default: 'id', doc: 'The column for the header `id`.' },
  'table.field.event.key': {
    type: 'string',
    default: 'aggregateid',
    aliases: ['table.field.event.payload.id'],
    importance: 'medium',
    doc: "The column for the record's key.",
  },
  'table.field.event.payload': { type: 'string', default: 'payload', importance: 'medium', doc: "The column for the record's value." },
  'table.field.event.timestamp': {
    type: 'string',
    default: '',
    doc: "The column for the record's timestamp. Default: the `ts_ms` of the change event.",
  },
  'table.field.event.schema.version': { type: 'string', default: '', doc: "The column for the version of the envelope's schema." },
  'table.field.event.type': ignored(`As in Debezium. To pass the column on, name it in \`${PLACEMENTS}\`.`),
  [PLACEMENTS]: {
    type: 'list',
    default: [],
    importance: 'high',
    doc: 'More columns, each as `COLUMN:PLACE` or `COLUMN:PLACE:NAME`. The place is `header`, `envelope` or `partition`.',
    check(entries: readonly string[]) {
      const wrong = entries.find((entry) => !PLACEMENT.test(entry));
      return wrong && `Expected a column and header, envelope or partition, as in type:header:eventType, not ${quoted(wrong)}.`;
    },
  },
  'table.field.additional.missing': {
    type: 'enum',
    values: ['error', 'ignore'],
    default: 'error',
    doc: 'What to do if the table lacks one of those columns.',
  },
  'table.fields.additional.error.on.missing': {
    type: 'boolean',
    default: true,
    doc: 'With false, it is like `table.field.additional.missing=ignore`.',
  },
  'table.op.invalid.behavior': {
    type: 'enum',
    values: ['warn', 'error', 'fatal'],
    default: 'warn',
    aliases: ['debezium.op.invalid.behavior'],
    doc: 'An update makes no event. `warn` counts it as ignored, `error` counts it as skipped, and `fatal` makes it a bad record.',
  },
  'table.expand.json.payload': {
    type: 'boolean',
    default: false,
    aliases: ['debezium.expand.json.payload'],
    importance: 'high',
    doc: 'Whether a payload that is the text of a JSON object or array becomes that object or array.',
  },
  'table.json.payload.null.behavior': {
    type: 'enum',
    values: ['ignore', 'optional_bytes'],
    default: 'optional_bytes',
    doc: 'Whether an expanded field that is null is left out and counted, or kept with the type bytes.',
  },
  'table.json.payload.empty.array.behavior': {
    type: 'enum',
    values: ['ignore', 'optional_string'],
    default: 'optional_string',
    doc: 'Whether an expanded field that is an empty array is left out and counted, or kept as an array of strings.',
  },
  'field.name.adjustment.mode': {
    type: 'enum',
    values: ADJUSTMENTS,
    default: 'none',
    doc: 'How characters that Avro forbids are replaced in the names of expanded fields.',
  },
  'route.by.field': { type: 'string', default: 'aggregatetype', importance: 'high', doc: 'The column that chooses the topic.' },
  'route.topic.regex': {
    type: 'string',
    default: '(?<routedByValue>.*)',
    doc: "A Java regular expression for that column's text. A text that does not match is the topic itself.",
    check: patternProblem,
  },
  'route.topic.replacement': {
    type: 'string',
    default: `outbox.event.\${routedByValue}`,
    importance: 'high',
    doc: `The topic. \`$1\` and \`\${name}\` stand for groups of \`route.topic.regex\`.`,
  },
  'route.tombstone.on.empty.payload': { type: 'boolean', default: false, doc: 'Whether a null or blank payload makes a tombstone.' },
  'tracing.span.context.field': NO_TRACING,
  'tracing.operation.name': NO_TRACING,
  'tracing.with.context.field.only': NO_TRACING,
} as const;

/** The parsed settings of the outbox router. */
export type OutboxConfig = ConfigOf<typeof OUTBOX>;

export function parsePlacements(config: OutboxConfig): Placement[] {
  return config[PLACEMENTS].map((entry) => {
    const [, column = '', place = '', name] = PLACEMENT.exec(entry) ?? [];
    return { column, place: place.toLowerCase() as Placement['place'], name: name || column };
  });
}

export function outboxProblems(config: OutboxConfig): Problem[] {
  const problems = replacementProblems('route.topic.replacement', config['route.topic.regex'], config['route.topic.replacement']);
  const fields = ['payload', ...parsePlacements(config).flatMap(({ place, name }) => (place === 'envelope' ? name : []))];
  const twice = fields.find((name, at) => fields.indexOf(name) < at);
  if (twice !== undefined) problems.push({ key: PLACEMENTS, message: `The envelope would have two fields ${quoted(twice)}. Rename one.` });
  return problems;
}
