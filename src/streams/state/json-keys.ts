/**
 * Keys in JSON. An object or an array has many *spellings*, which differ in their spaces, escapes and order of properties. Its id is the
 * one with sorted properties and no spaces. State is placed by the id, and outputs get the spelling back. A string has
 * no place to keep its spelling, so it is written without needless escapes.
 */
import type { Serde } from '../../client/index.ts';
import { invalid } from '../topology/quantities.ts';
import { binaryOf, bytesOf } from './binary.ts';
import { canonicalJson, isContainer, JsonTemplates, withValues } from './canonical-json.ts';
import { type KeyFormat, serdeKeys } from './keys.ts';

const MAX_FORMS = 1_000;
const ESCAPED_LETTER = /\\u(?!00[0-7])/;
const RAW_LETTER = /[\x80-\xff]/;

/** A base class whose constructor returns the given object, so that a subclass can add a private field to any object. */
class ExistingObject {
  constructor(object: object) {
    // biome-ignore lint/correctness/noConstructorReturn: a subclass then adds its private fields to this object.
    return object;
  }
}

/**
 * Attaches to a decoded JSON key the exact text that it was read from (its spelling), in a private field that user code cannot see. A
 * WeakMap would cost far more for each record.
 */
class SpelledKey extends ExistingObject {
  #spelling = '';

  static set(key: object, spelling: string): void {
    (#spelling in key ? key : new SpelledKey(key)).#spelling = spelling;
  }

  static get(key: unknown): string | undefined {
    return typeof key === 'object' && key !== null && #spelling in key ? key.#spelling : undefined;
  }
}

/**
 * Returns whether a serde reads JSON, by letting it decode a sample. The SDK's `json()` is recognized by its `toText` property instead,
 * because with a schema it would refuse the sample. The only other serde with `toText` is `string()`.
 */
function isJsonSerde(serde: Serde<unknown, never>): boolean {
  if (serdeKeys(serde).isText) return false;
  try {
    return 'toText' in serde.encode || JSON.stringify(serde.decode(bytesOf('{ "a": [1] }'))) === '{"a":[1]}';
  } catch {
    return false;
  }
}

/** The formats of the keys in one application's topics. */
export class TopicKeys {
  readonly #formats = new Map<object, KeyFormat>();
  readonly #templates = new JsonTemplates();
  /** The first form that was seen of each canonical layout, and of letters beyond ASCII. A layout is a key's text with 0 for each value. */
  readonly #forms = new Map<string, string>();
  /** Knows the layouts that have passed the check of their spelling. */
  readonly #passed = new JsonTemplates();
  /** See {@link comparesBytes}. Undefined before the first deploy. */
  #comparesBytes: boolean | undefined;

  /**
   * True if JSON keys are compared by their raw bytes, and not by their canonical form. That is so for state that an older release created
   * (manifest format 1).
   */
  get comparesBytes(): boolean {
    return this.#comparesBytes === true;
  }

  /** Returns the key format for a serde. The same serde always gives the same object. */
  of(serde: Serde<unknown, never>): KeyFormat {
    return this.#formats.getOrInsertComputed(serde, () => (isJsonSerde(serde) ? this.#jsonKeys(serdeKeys(serde)) : serdeKeys(serde)));
  }

  /**
   * Chooses how JSON keys are compared, given the manifest format under which the state was created. State from format 1 is stored under
   * the keys' raw bytes, so keys stay compared by bytes, for as long as they are all spelled in one way.
   * @throws FlotillaError STREAMS_INVALID_TOPOLOGY
   */
  fitTo(firstFormat: number): void {
    const comparesBytes = firstFormat === 1;
    if (this.#comparesBytes === !comparesBytes && [...this.#formats.values()].some(({ spelling }) => spelling !== undefined))
      throw invalid('This definition has run on state that compares JSON keys in another way. Call defineStreams again for this state.');
    this.#comparesBytes = comparesBytes;
  }

  /**
   * For state that compares keys by their bytes, checks that a JSON key is spelled like the earlier ones, and returns it.
   * @throws FlotillaError STREAMS_INVALID_TOPOLOGY if equal keys could have different bytes
   */
  checked(key: Uint8Array): Uint8Array {
    this.#checkSpelling(binaryOf(key));
    return key;
  }

  #checkSpelling(spelling: string): void {
    if (this.#passed.knows(spelling)) return;
    if (ESCAPED_LETTER.test(spelling)) this.#noteForm('letters', '"\\u00e9"');
    if (RAW_LETTER.test(spelling)) this.#noteForm('letters', '"é"');
    if (!isContainer(spelling)) return;
    const layout = withValues(spelling, () => '0');
    this.#noteForm(canonicalJson(layout), layout);
    this.#passed.canonical(spelling);
  }

  #jsonKeys(plain: KeyFormat): KeyFormat {
    const note = (key: unknown, spelling: string) => {
      if (typeof key === 'object' && key !== null && !this.#comparesBytes) SpelledKey.set(key, spelling);
      return key;
    };
    return {
      isText: false,
      idOf: (key) => (this.#comparesBytes ? plain.idOf(key) : this.#idOf(plain.idOf(key))),
      keyOf: (spelling) => note(plain.keyOf(spelling), spelling),
      spelling: { of: (key, id) => (id === undefined ? plain.idOf(key) : (SpelledKey.get(key) ?? id)), idOf: this.#idOf, note },
    };
  }

  readonly #idOf = (spelling: string): string => {
    if (!this.#comparesBytes) return this.#templates.canonical(spelling);
    this.#checkSpelling(spelling);
    return spelling;
  };

  /** Notes the form in which a feature of keys is written. Throws if it has been seen in another form. */
  #noteForm(feature: string, form: string): void {
    const known = this.#forms.get(feature);
    if (known === undefined && this.#forms.size < MAX_FORMS) this.#forms.set(feature, form);
    if (known === undefined || known === form) return;
    throw invalid(
      `JSON keys are written both as ${known} and as ${form}, but this state compares them by their bytes, so equal keys would miss each other. Compute it again: run flotilla streams reset, or in SQL create the query anew.`,
    );
  }
}
