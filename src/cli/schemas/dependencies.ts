/** Reads a schema file together with the files that it uses, and looks those up in the registry. It registers nothing. */

import { realpath, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { printable, quoted } from '../../base/format-value.ts';
import { reachable } from '../../base/reachable.ts';
import type { RegisteredSchema, SchemaAdmin, SchemaReference, SchemaType, SchemaVersion } from '../../client/index.ts';
import { loadFormat } from '../../schema/formats.ts';
import { referencedSubject, sourceOf } from '../../schema/sources.ts';
import type { NamedSource, ParsedSchema } from '../../schema/types.ts';
import { Failure, UsageError } from '../failures.ts';
import type { Session } from '../session.ts';
import { type FileOptions, readSchemaFile, shownPath } from './files.ts';
import type { Finder, FoundFile, Need, SchemaFile } from './finder.ts';
import { unlessMissing } from './parsing.ts';

/** The version in a reference to a dependency that the registry does not have yet. */
export const UNREGISTERED = 0;

/** The schema registry's client, together with the session of the command that uses it. */
export interface Registry {
  readonly session: Session;
  readonly schemas: SchemaAdmin;
}

/** How to read a schema file together with the files that it imports. `includePath` lists the directories to search for those. */
export interface TreeOptions extends FileOptions {
  readonly includePath?: readonly string[] | undefined;
  readonly normalize?: boolean | undefined;
  /**
   * The references of an existing version, which are used for dependencies that cannot be found in files. If the files yield no reference
   * that differs from these, this list is kept unchanged.
   */
  readonly inherited?: readonly SchemaReference[] | undefined;
}

/** A file that a schema uses, with the subject under which it is registered. */
export interface Dependency {
  readonly name: string;
  /** The dependency's subject, in the context of the schema that uses it. */
  readonly subject: string;
  readonly path: string;
  readonly spec: RegisteredSchema;
  /** Undefined if the registry does not have this file yet. */
  readonly registered: SchemaVersion | undefined;
}

/** A schema, together with all the files that it depends on. */
export interface SchemaTree {
  readonly spec: RegisteredSchema;
  /** The files that the schema uses, directly or not. Each comes after those that it uses. */
  readonly dependencies: readonly Dependency[];
}

export async function readSchemaTree(registry: Registry, subject: string, file: string, options: TreeOptions): Promise<SchemaTree> {
  const given = await readSchemaFile(registry.session, registry.schemas, file, options);
  const inherited = options.reference === undefined ? (options.inherited ?? []) : [];
  const finder = await createFinder(given.type, await Promise.all((options.includePath ?? []).map(includeDirectory)));
  // Fall back to the given path if it resolves to no file, such as /dev/fd/63 from the shell's <(…).
  const root = { path: file === '-' ? file : await realpath(file).catch(() => resolve(file)), text: given.schema };
  const reader = finder && new TreeReader({ ...registry, ...options, subject, finder, given, inherited });
  const found = (await reader?.referencesOf([root])) ?? [];
  const isUnchanged = found.every((each) => inherited.some((other) => isSame(each, other)));
  const references = inherited.length > 0 && isUnchanged ? inherited : [...new Set([...given.references, ...found])];
  return { spec: { ...given, references }, dependencies: reader?.dependencies ?? [] };
}

/** Parses the tree's schema or one of its dependencies, whether or not its references are registered. */
export async function parseInTree(
  { session, schemas }: Registry,
  { dependencies }: SchemaTree,
  subject: string,
  spec: RegisteredSchema,
): Promise<ParsedSchema> {
  const source = await sourceOf(spec, subject, async (name, which) => {
    const local = which.version === UNREGISTERED ? dependencies.find((each) => each.subject === name) : undefined;
    return local?.spec ?? schemas.get(name, { ...session.call, ...which });
  });
  return (await loadFormat(spec.type)).parse(source);
}

export function hasUnregistered({ references }: RegisteredSchema): boolean {
  return references.some(({ version }) => version === UNREGISTERED);
}

/** What is needed to find the files that one schema depends on, and to look them up in the registry. */
interface TreeContext extends Registry, Pick<TreeOptions, 'normalize'> {
  readonly subject: string;
  readonly finder: Finder;
  /** The schema itself, with the references of the command line. */
  readonly given: RegisteredSchema;
  readonly inherited: readonly SchemaReference[];
}

/** Follows a schema's imports through its files, and collects each dependency once, with its version in the registry. */
class TreeReader {
  readonly dependencies: Dependency[] = [];
  readonly #reading: TreeContext;
  readonly #byName = new Map<string, { readonly file: FoundFile; readonly reference: SchemaReference }>();
  readonly #offers = new Map<SchemaReference, ReadonlySet<string>>();
  #latest: Promise<SchemaVersion | undefined> | undefined;

  constructor(reading: TreeContext) {
    this.#reading = reading;
  }

  /** Returns the references that the last file in `users` needs. `users` is the chain of imports that leads to it. */
  async referencesOf(users: readonly SchemaFile[]): Promise<SchemaReference[]> {
    const references = new Set<SchemaReference>();
    for (const need of this.#needsOf(users))
      references.add((await this.#offering(need, this.#reading.given.references)) ?? (await this.#fromFileOrInherited(need, users)));
    return [...references];
  }

  #needsOf(users: readonly SchemaFile[]): Need[] {
    const { path, text } = users.at(-1) as SchemaFile;
    try {
      return [...new Map(this.#reading.finder.needsOf(text).map((need) => [need[0], need])).values()];
    } catch (error) {
      if (!(error instanceof FlotillaError)) throw error;
      // Ignore a parse error in the root schema, and let the registry judge it. It may be a Protobuf descriptor.
      if (users.length === 1) return [];
      throw new FlotillaError(error.code, `${shownPath(path)}: ${sentenceOf(error)}`);
    }
  }

  /**
   * Finds the reference that provides a needed import or type. It prefers a reference with exactly that name, and otherwise takes one whose
   * schema defines it. Returns undefined if there is none.
   */
  async #offering(need: Need, references: readonly SchemaReference[]): Promise<SchemaReference | undefined> {
    const named = references.find(({ name }) => name === need[0]);
    if (named !== undefined) return named;
    for (const reference of references) {
      const offered = this.#offers.get(reference) ?? (await this.#offeredBy(reference));
      this.#offers.set(reference, offered);
      if (need.some((name) => offered.has(name))) return reference;
    }
    return undefined;
  }

  async #offeredBy(reference: SchemaReference): Promise<Set<string>> {
    const { session, schemas, subject, finder } = this.#reading;
    const source = await sourceOf({ schema: '', references: [reference] }, subject, (name, which) =>
      schemas.get(name, { ...session.call, ...which }),
    );
    const reached = reachable<NamedSource>(source.references, (each) => each.source.references);
    return new Set(reached.flatMap((each) => finder.namesOf(each)));
  }

  async #fromFileOrInherited(need: Need, users: readonly SchemaFile[]): Promise<SchemaReference> {
    const { session, finder, inherited } = this.#reading;
    try {
      return await this.#fromFile(await finder.find(need, users), users);
    } catch (error) {
      const reference = await this.#offering(need, inherited);
      if (reference === undefined) throw error;
      session.note(printable(`${need[0]} is taken from version ${reference.version} of ${reference.subject}, not from a file.`));
      return reference;
    }
  }

  async #fromFile(file: FoundFile, users: readonly SchemaFile[]): Promise<SchemaReference> {
    const { name, path } = file;
    const start = users.findIndex((user) => user.path === path);
    if (start >= 0) {
      const cycle = [...users.slice(start), file].map((each) => shownPath(each.path)).join(' -> ');
      throw new FlotillaError(
        'INVALID_SCHEMA',
        `These files use each other, so none can be registered first: ${cycle}. Define their types in one file.`,
      );
    }
    const known = this.#byName.get(name);
    if (known?.file.text === file.text || known?.file.path === path) return known.reference;
    if (known !== undefined) {
      const both = `${shownPath(known.file.path)} and ${shownPath(path)}`;
      throw new FlotillaError(
        'INVALID_SCHEMA',
        `The name ${quoted(name)} leads to both ${both}. Choose one with --include-path or --reference.`,
      );
    }
    const subject = referencedSubject(name, this.#reading.subject);
    if (subject === this.#reading.subject)
      throw new FlotillaError(
        'INVALID_SCHEMA',
        `${shownPath(path)} needs the subject ${quoted(subject)} for itself. Choose another subject for the schema.`,
      );
    const spec = { type: this.#reading.given.type, schema: file.text, references: await this.referencesOf([...users, file]) };
    const found = hasUnregistered(spec) ? undefined : await this.#lookUp(file, spec);
    const reference = { name, subject: found?.subject ?? name, version: found?.registered.version ?? UNREGISTERED };
    this.#byName.set(name, { file, reference });
    this.dependencies.push({ name, subject: found?.registered.subject ?? subject, path, spec, registered: found?.registered });
    return reference;
  }

  /**
   * Finds a dependency's file in the registry. If the main schema's latest version has a reference with this name, that reference's subject
   * is tried first. A schema whose files are unchanged then keeps its references, and gets no new version.
   */
  async #lookUp({ name, path }: FoundFile, spec: RegisteredSchema) {
    const { session, schemas, subject, normalize } = this.#reading;
    this.#latest ??= unlessMissing(schemas.get(subject, session.call));
    const earlier = (await this.#latest)?.references.filter((each) => each.name === name) ?? [];
    for (const each of new Set([...earlier.map((reference) => reference.subject), name])) {
      const lookUp = schemas.lookUp(referencedSubject(each, subject), spec, { ...session.call, normalize });
      const registered = await unlessMissing(lookUp).catch((error: unknown) => inFile(path, error));
      if (registered !== undefined) return { registered, subject: each };
    }
    return undefined;
  }
}

/** Rethrows an error about a dependency, with the name of its file. */
export function inFile(path: string, error: unknown): never {
  if (error instanceof FlotillaError) error.message = `${shownPath(path)}: ${error.message}`;
  throw error;
}

async function createFinder(type: SchemaType, includePaths: readonly string[]): Promise<Finder | undefined> {
  if (type === 'AVRO') return new (await import('./avro-finder.ts')).AvroFinder(includePaths);
  if (type === 'PROTOBUF') return new (await import('./proto-finder.ts')).ProtoFinder(includePaths);
  if (includePaths.length === 0) return undefined;
  throw new UsageError('--include-path works for Avro and Protobuf. For each $ref of a JSON Schema, give --reference.');
}

async function includeDirectory(path: string): Promise<string> {
  if ((await stat(path).catch(() => undefined))?.isDirectory()) return realpath(path);
  throw new Failure(`There is no directory ${resolve(path)}. Give --include-path once for each directory.`);
}

function isSame(one: SchemaReference, other: SchemaReference): boolean {
  return one.name === other.name && one.subject === other.subject && one.version === other.version;
}
