/** The post-processors of MongoDB's own connector, which change a record's key and value before it is written. */
import { DataError } from 'flotilla/connect';
import type { DocumentFields } from '../bson.ts';
import { simpleName } from '../settings.ts';
import { projection, within } from './projection.ts';

/** The keys that the processors read. */
interface Config {
  readonly 'post.processor.chain': readonly string[];
  readonly 'document.id.strategy': string | undefined;
  readonly 'key.projection.list': readonly string[];
  readonly 'value.projection.list': readonly string[];
  readonly 'field.renamer.mapping': string;
}

type RecordSide = 'key' | 'value';
/** One step that changes a record's key or value before it is written, such as by dropping or renaming fields. */
export type Processor = (document: DocumentFields) => DocumentFields;

const ID_ADDER = 'DocumentIdAdder';
const PROJECTOR = /^(AllowList|Whitelist|BlockList|Blacklist)(Key|Value)Projector$/;

export function chainProblem(classes: readonly string[]): string | undefined {
  const isKnown = (name: string) => PROJECTOR.test(name) || [ID_ADDER, 'RenameByMapping', 'NullFieldValueRemover'].includes(name);
  const unknown = classes.map(simpleName).find((name) => !isKnown(name));
  return unknown && `${unknown} is not supported. Change the records with transforms, such as ReplaceField and InsertField.`;
}

function parseRenames(mapping: string): Map<string, string> | undefined {
  try {
    const pairs: [unknown, unknown][] = JSON.parse(mapping || '[]').map((each: Record<string, unknown>) => [
      each['oldName'],
      each['newName'],
    ]);
    return pairs.flat().every((name) => typeof name === 'string') ? new Map(pairs as [string, string][]) : undefined;
  } catch {
    return undefined;
  }
}

export function mappingProblem(mapping: string): string | undefined {
  return parseRenames(mapping) ? undefined : 'Expected JSON with double quotes, such as [{"oldName": "value.zip", "newName": "code"}].';
}

/**
 * Returns the configuration keys that are set although no configured class reads them. They deserve a warning, because the user may believe
 * that they remove a sensitive field.
 */
export function unusedKeys(config: Config): string[] {
  const classes = [...config['post.processor.chain'], config['document.id.strategy'] ?? ''].map(simpleName).join();
  return [
    config['key.projection.list'].length > 0 && !/KeyProjector|PartialKey/.test(classes) ? 'key.projection.list' : [],
    config['value.projection.list'].length > 0 && !/ValueProjector|PartialValue/.test(classes) ? 'value.projection.list' : [],
    parseRenames(config['field.renamer.mapping'])?.size && !/RenameByMapping/.test(classes) ? 'field.renamer.mapping' : [],
  ].flat();
}

/**
 * Builds the post-processors for a record's key or value. `before` runs those that precede `DocumentIdAdder` in the chain, and `after`
 * those that follow it.
 */
export function buildProcessors(config: Config, part: RecordSide): { readonly before: Processor; readonly after: Processor } {
  const names = config['post.processor.chain'].map(simpleName);
  const adder = names.indexOf(ID_ADDER);
  const chain = (some: readonly string[]): Processor => {
    const processors = some.flatMap((name) => processorOf(config, name, part) ?? []);
    return (document) => processors.reduce((result, process) => process(result), document);
  };
  return { before: chain(names.slice(0, Math.max(0, adder))), after: chain(names.slice(adder + 1)) };
}

function processorOf(config: Config, name: string, part: RecordSide): Processor | undefined {
  if (name === 'NullFieldValueRemover') return part === 'value' ? withoutNulls : undefined;
  if (name === 'RenameByMapping') {
    const renames = parseRenames(config['field.renamer.mapping']) ?? new Map();
    return (document) => renameFields(document, part, renames);
  }
  const [, kind = '', own = ''] = PROJECTOR.exec(name) ?? [];
  return own.toLowerCase() === part ? projection(/^[AW]/.test(kind), config[`${part}.projection.list`]) : undefined;
}

function withoutNulls(document: DocumentFields): DocumentFields {
  return new Map([...document].flatMap(([name, value]) => (value === null ? [] : [[name, within(value, withoutNulls)]])));
}

/** Renames fields. As in MongoDB's own connector, a renamed field moves to the end, and the paths of its children use its new name. */
function renameFields(document: DocumentFields, path: string, renames: ReadonlyMap<string, string>): DocumentFields {
  const kept: DocumentFields = new Map();
  const moved: DocumentFields = new Map();
  for (const [name, value] of document) {
    const newName = renames.get(`${path}.${name}`) ?? name;
    if (newName !== name && (document.has(newName) || moved.has(newName)))
      throw new DataError(`${path}.${name} cannot be renamed, because ${newName} exists too. Change field.renamer.mapping.`);
    (newName === name ? kept : moved).set(newName, value instanceof Map ? renameFields(value, `${path}.${newName}`, renames) : value);
  }
  return new Map([...kept, ...moved]);
}
