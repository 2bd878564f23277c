/**
 * Builds the change stream's settings and pipeline. The server filters out most uncaptured collections, and the connector filters the rest.
 */
import type { Document } from 'mongodb';
import { compile, compileFilter } from '../../common/debezium/filters.ts';
import type { DocumentFields } from '../bson.ts';
import { REMOVALS } from '../capture/collections.ts';
import { SPLIT, type Stage, type WatchOptions } from '../capture/watch.ts';
import type { MongoDriver } from '../connection.ts';
import { DocumentConverter } from '../documents.ts';
import { type Config, entriesOf, FILTERS, LISTS } from './settings.ts';

/** The `operationType` of an event whose documents are beyond `cursor.oversize.skip.threshold`. */
export const OVERSIZE = 'oversize';
/** Debezium's operations, by `operationType`. */
export const OPERATIONS = new Map<unknown, 'c' | 'u' | 'd'>([
  ['insert', 'c'],
  ['update', 'u'],
  ['replace', 'u'],
  ['delete', 'd'],
]);

/**
 * Matches the regular expressions that mean the same in Java's syntax and in MongoDB's, so that the server can filter by them. They have no
 * flags, no nested classes, and only the usual escapes.
 */
const PORTABLE = /^(?:[\w.*+?|)^$-]|\((?!\?)|\\[.dw-]|\[\^?[\w-]+\])*$/;
const ADVICE = {
  copyAgain: 'stop the connector, reset its offsets, and use snapshot.mode=initial',
  tooLarge: 'Set cursor.oversize.handling.mode to split.',
  timeSeries: { key: 'collection.exclude.list', remedy: 'Leave it out with collection.exclude.list or collection.include.list.' },
};

export function buildWatchOptions(library: MongoDriver, config: Config): WatchOptions {
  const { 'capture.scope': scope, 'capture.mode': mode } = config;
  const [database = '', collection = ''] = scope === 'deployment' ? [] : config['capture.target'].split(/\.(.*)/s);
  const documents = new DocumentConverter(library);
  const captures = namespaceFilter(config);
  const isInSnapshot = compileFilter(config['snapshot.include.collection.list'], '');
  const filterFor = (namespace: string) => (config[FILTERS].includes(namespace) ? config[`${FILTERS}.`][namespace] : undefined);
  const full = config['capture.mode.full.update.type'] === 'post_image' ? 'whenAvailable' : 'updateLookup';
  return {
    database,
    collection,
    keys: { database: scope === 'deployment' ? 'capture.scope' : 'capture.target', collection: 'capture.target' },
    showsExpandedEvents: false,
    warnsOfRemovals: false,
    stages: buildPipeline(config, documents.parse(config['cursor.pipeline'] || '[]') as DocumentFields[]),
    after: mode.includes('update_full') ? full : 'default',
    before: mode.endsWith('pre_image') ? 'whenAvailable' : 'default',
    batchSize: config['max.batch.size'],
    idleMs: config['heartbeat.interval.ms'] || undefined,
    captures,
    copies: (namespace) => captures(namespace) && isInSnapshot(namespace),
    copyStages(namespace) {
      const filter = filterFor(namespace);
      return { documents: filter === undefined ? [] : [{ $match: documents.parse(filter) }], events: [] };
    },
    advice: ADVICE,
  };
}

/** Returns a test for each entry of a list, by the entry's text. */
export function matchersOf(config: Config, key: (typeof LISTS)[number]): Map<string, (namespace: string) => boolean> {
  const nameIn = (namespace: string) => (key.startsWith('database') ? (namespace.split('.', 1)[0] ?? '') : namespace);
  return new Map(
    entriesOf(config, key).map((entry) => {
      const pattern = config['filters.match.mode'] === 'regex' ? compile(entry) : { matches: (name: string) => name === entry };
      return [entry, (namespace) => pattern.matches(nameIn(namespace))];
    }),
  );
}

function namespaceFilter(config: Config): (namespace: string) => boolean {
  const lists = LISTS.map((key) => ({ includes: key.includes('include'), matchers: [...matchersOf(config, key).values()] }));
  return (namespace) =>
    namespace.includes('.') &&
    lists.every(({ includes, matchers }) => matchers.length === 0 || matchers.some((matches) => matches(namespace)) === includes);
}

/** Widens a user's `$match`, so that it does not hide the events that make a collection stale. */
function withRemovals(stage: DocumentFields): Stage {
  return stage.has('$match') ? { $match: { $or: [stage.get('$match'), { operationType: { $in: [...REMOVALS] } }] } } : stage;
}

function buildPipeline(config: Config, given: readonly DocumentFields[]): Stage[] {
  const users = given.map(withRemovals);
  const { 'cursor.pipeline.order': order, 'cursor.oversize.handling.mode': oversize } = config;
  const skipped = [...OPERATIONS].flatMap(([type, op]) => (config['skipped.operations'].includes(op) ? [type] : []));
  // Let every rename through, because a rename into a captured collection replaces its documents.
  const own = {
    $match: { operationType: { $nin: skipped }, $expr: { $or: [isCaptured(config), { $eq: ['$operationType', 'rename'] }] } },
  };
  return [
    ...(order === 'internal_first' ? [own, ...users] : order === 'user_first' ? [...users, own] : users),
    ...(oversize === 'skip' ? [withoutOversize(config['cursor.oversize.skip.threshold'])] : []),
    ...(oversize === 'split' ? [{ [SPLIT]: {} }] : []),
  ];
}

function isCaptured(config: Config): Document {
  const conditions = LISTS.flatMap((key) => {
    const entries = entriesOf(config, key);
    const isLiteral = config['filters.match.mode'] === 'literal';
    if (entries.length === 0 || !(isLiteral || entries.every((entry) => PORTABLE.test(entry)))) return [];
    const input = key.startsWith('database') ? '$ns.db' : { $concat: ['$ns.db', '.', '$ns.coll'] };
    const regex = { $literal: `^(?:${entries.join('|')})$` };
    const matches = isLiteral ? { $in: [input, { $literal: entries }] } : { $regexMatch: { input, regex, options: 'i' } };
    return key.includes('include') ? matches : { $not: [matches] };
  });
  return { $and: conditions };
}

/**
 * Builds a stage that replaces an oversized event with a small marker, so that the loss can be reported. Debezium drops such events
 * silently.
 */
function withoutOversize(maxBytes: number): Document {
  const sizes = ['$fullDocument', '$fullDocumentBeforeChange'].map((field) => ({ $gt: [{ $bsonSize: field }, maxBytes] }));
  const marker = { _id: '$_id', operationType: OVERSIZE, ns: '$ns', documentKey: '$documentKey' };
  return { $replaceRoot: { newRoot: { $cond: [{ $or: sizes }, marker, '$$ROOT'] } } };
}
