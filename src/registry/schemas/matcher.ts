/**
 * Finds the version that has a schema, regardless of how its text is formatted. Another registry may have stored it in a different
 * canonical form.
 */
import { Refusal } from '../errors.ts';
import type { RegistryState, Version } from '../log/state.ts';
import { qualified } from '../names.ts';
import { type Content, isSameJson, type Md5, type Reference } from './content.ts';
import { propertyOf, VERSION_PROPERTY, withoutVersion } from './metadata.ts';
import { asOutcome, type Parser } from './parser.ts';
import type { ValidatedSchema } from './validated.ts';

/** A schema to look up among the registered versions. With `normalize`, differences in order and spelling are ignored. */
export interface SchemaQuery {
  readonly content: Content;
  readonly parsed: ValidatedSchema;
  readonly normalize: boolean;
}

/** The text by which schemas are compared. `canonical` ignores white space, and `normalized` also ignores order and spelling. */
type Form = 'canonical' | 'normalized';

const encoder = new TextEncoder();

export class Matcher {
  readonly #parser: Parser;
  readonly #md5: Md5;
  /**
   * For each stored version, the MD5 of its canonical or normalized text, so that it is parsed only once. The digest is empty if the
   * version cannot be parsed.
   */
  readonly #digests = new WeakMap<Version, Map<string, string>>();

  constructor(parser: Parser, md5: Md5) {
    this.#parser = parser;
    this.#md5 = md5;
  }

  /** Returns the last of `versions` that matches the query. */
  async find(
    state: RegistryState,
    versions: readonly Version[],
    { content, parsed, normalize }: SchemaQuery,
  ): Promise<Version | undefined> {
    const form = normalize ? 'normalized' : 'canonical';
    const candidates = versions.filter((version) => hasSameAttributes(version.content, content)).reverse();
    const text = await parsed.text(form);
    const exact = candidates.find((version) => version.content.schema === text && hasReferences(version, content.references));
    if (exact !== undefined) return exact;
    const digest = this.#digestOf(text);
    for (const version of candidates) {
      // A version with other references can still match an Avro schema that has none, because Avro's serializers inline the referenced
      // types.
      const isInlined = !hasReferences(version, content.references);
      if (isInlined && (content.references.length > 0 || content.schemaType !== 'AVRO')) continue;
      if ((await this.#storedDigest(state, version, form, isInlined)) === digest) return version;
    }
    return undefined;
  }

  async #storedDigest(state: RegistryState, version: Version, form: Form, isInlined: boolean): Promise<string> {
    const digests = this.#digests.getOrInsertComputed(version, () => new Map<string, string>());
    const key = `${form} ${isInlined}`;
    const known = digests.get(key);
    if (known !== undefined) return known;
    const parsed = await this.#parse(state, version, isInlined).catch(asOutcome);
    const digest = parsed instanceof Refusal ? '' : this.#digestOf(await parsed.text(form));
    digests.set(key, digest);
    return digest;
  }

  async #parse(state: RegistryState, version: Version, isInlined: boolean): Promise<ValidatedSchema> {
    const parsed = await this.#parser.stored(state, version);
    if (!isInlined) return parsed;
    const schema = (await parsed.formatted('resolved')) ?? '';
    return this.#parser.stored(state, { ...version, content: { ...version.content, schema, references: [] } });
  }

  #digestOf(text: string): string {
    return this.#md5(encoder.encode(text)).toHex();
  }
}

/** Compares the type, the rules and the metadata. A version number in the metadata counts only if both have one. */
function hasSameAttributes(one: Content, other: Content): boolean {
  if (one.schemaType !== other.schemaType || !isSameJson(one.ruleSet ?? {}, other.ruleSet ?? {})) return false;
  if (one.metadata === other.metadata) return true;
  const [first, second] = [one, other].map(({ metadata }) => propertyOf(metadata, VERSION_PROPERTY));
  if (first !== undefined && second !== undefined && first !== second) return false;
  return isSameJson(withoutVersion(one.metadata), withoutVersion(other.metadata));
}

/** Returns whether the version has exactly these references, in any order. */
function hasReferences({ content, context }: Version, references: readonly Reference[]): boolean {
  const spelled = (list: readonly Reference[]) =>
    list.map(({ name, subject, version }) => JSON.stringify([name, qualified(subject, context), version])).sort();
  return content.references.length === references.length && isSameJson(spelled(content.references), spelled(references));
}
