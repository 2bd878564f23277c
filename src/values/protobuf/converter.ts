/** Converts between Protobuf messages and typed values, using Protobuf's own JSON form as the intermediate step. */
import type { Registry } from '@bufbuild/protobuf';
import { concat } from '../../base/bytes.ts';
import { isObject, withNumbers } from '../../base/json/exact.ts';
import { Mismatch } from '../../schema/mismatch.ts';
import type { ProtobufCodec } from '../../schema/protobuf/codec.ts';
import { checked } from '../check.ts';
import { Decimal } from '../decimal.ts';
import { ValueError } from '../errors.ts';
import type { Converter, Spelling } from '../json/forms.ts';
import { fromJson } from '../json/read.ts';
import { toJson } from '../json/write.ts';
import { decodeJson, encodeJson } from './json.ts';
import { LOGICAL_MESSAGES } from './logical.ts';
import { type Rewriter, rewrite } from './rewrite.ts';
import { messageType } from './types.ts';
import { ANY, showUnknownAny, withWrapper, wrapUnknownAny } from './unknown-any.ts';

const READABLE: Spelling = { form: 'readable' };
const registries = new WeakMap<ProtobufCodec, Registry>();

/**
 * Creates the converter for a Protobuf schema. `name` is the message that it writes, by default the first. `toJson` reads any of its
 * messages.
 */
export function protobufConverter(codec: ProtobufCodec, name: string | undefined): Converter {
  const registry = registries.getOrInsertComputed(codec, () => withWrapper(codec.registry));
  const show = (body: Uint8Array, spelling: Spelling, useProtoFieldName: boolean) => {
    const { message, bytes } = codec.open(body);
    const json = decodeJson(registry, message, bytes, useProtoFieldName);
    const isUnchanged = spelling.form !== 'readable' && spelling.exact === undefined && registry === codec.registry;
    return isUnchanged ? json : rewrite(message, json, outputRewriter(registry, spelling));
  };
  const encode = (json: unknown) => {
    const message = codec.messageNamed(name);
    // Pass all numbers as strings, which the library accepts without losing digits.
    const stored = rewrite(message, withNumbers(json, String), inputRewriter(registry));
    return concat([codec.prefixOf(name), encodeJson(registry, message, stored)]);
  };
  const typeOf = () => messageType(codec.messageNamed(name));
  return {
    get type() {
      return typeOf();
    },
    read(body) {
      const held = codec.open(body).message;
      const own = codec.messageNamed(name);
      if (held !== own) throw new ValueError(new Mismatch(`expected the message ${own.typeName}, got ${held.typeName}`));
      return fromJson(typeOf(), show(body, READABLE, true), READABLE);
    },
    write: (value) => encode(toJson(typeOf(), checked(typeOf(), value), READABLE)),
    toJson: (body, spelling = {}) => show(body, spelling, false),
    fromJson: encode,
  };
}

function outputRewriter(registry: Registry, { form, exact = String }: Spelling): Rewriter {
  return {
    registry,
    int64: (digits) => exact(digits as string),
    message({ typeName }, json) {
      if (!isObject(json)) return undefined;
      if (typeName === ANY) return showUnknownAny(json);
      const logical = form === 'readable' ? LOGICAL_MESSAGES.get(typeName) : undefined;
      const text = logical?.toText(json);
      return text !== undefined && logical?.type.kind === 'decimal' ? exact(text) : text;
    },
  };
}

/**
 * Returns the rewriter that prepares JSON for encoding. It always accepts a decimal, a date or a time both as a text and as its message's
 * fields, because the two cannot be confused.
 */
function inputRewriter(registry: Registry): Rewriter {
  return {
    registry,
    // Pass an unsafe integer as its decimal digits: 1.2345e18 means exactly that, not the nearest double.
    int64: (json) => (typeof json === 'number' && !Number.isSafeInteger(json) ? (Decimal.parse(String(json))?.toString() ?? json) : json),
    message({ typeName }, json) {
      if (isObject(json)) return typeName === ANY ? wrapUnknownAny(registry, json) : undefined;
      return typeof json === 'string' || typeof json === 'number' ? LOGICAL_MESSAGES.get(typeName)?.fromText(String(json)) : undefined;
    },
  };
}
