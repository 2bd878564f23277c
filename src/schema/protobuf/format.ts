/** Parses, prints and compares Protobuf schemas, behind the `SchemaFormat` interface that all schema languages share. */
import { clone, create, createFileRegistry, type DescFile, type FileRegistry, toBinary } from '@bufbuild/protobuf';
import { base64Encode } from '@bufbuild/protobuf/wire';
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { assert, must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { Difference, ParsedSchema, SchemaFormat, SchemaSource } from '../types.ts';
import { ProtobufCodec } from './codec.ts';
import { type CompiledSchema, compile } from './compile.ts';
import { differencesOf } from './differences.ts';
import { print, type Style } from './printer.ts';
import { invalidSchema } from './proto-file.ts';

export const protobufFormat: SchemaFormat = { type: 'PROTOBUF', parse: (source) => new ProtobufSchema(source) };

export class ProtobufSchema implements ParsedSchema {
  readonly type = 'PROTOBUF';
  readonly canonical: string;
  readonly #compiled: CompiledSchema;
  readonly #texts = new Map<string, string>();
  #types: { readonly registry: FileRegistry; readonly file: DescFile } | undefined;
  #codec: ProtobufCodec | undefined;

  constructor(source: SchemaSource) {
    const given = compile(source);
    this.canonical = print(given, 'canonical');
    // A registry stores only the canonical text. Deriving everything else from that text makes a schema behave the same after a restart.
    this.#compiled = this.canonical === source.schema ? given : compile({ schema: this.canonical, references: source.references });
  }

  get normalized(): string {
    return this.#text('normalized');
  }

  formatted(format: string): string | undefined {
    const name = format.toLowerCase();
    return name === 'serialized' || name === 'ignore_extensions' ? this.#text(name) : undefined;
  }

  differences(writer: ParsedSchema): readonly Difference[] {
    assert(writer instanceof ProtobufSchema, 'a Protobuf schema is compared with one of another type', writer.type);
    return differencesOf(this.#load().file, writer.#load().file);
  }

  codec(): ProtobufCodec {
    this.#codec ??= new ProtobufCodec(this.#load().registry, this.#load().file);
    return this.#codec;
  }

  #text(style: Style | 'serialized'): string {
    return this.#texts.getOrInsertComputed(style, () => (style === 'serialized' ? this.#serialize() : this.#print(style)));
  }

  #serialize(): string {
    // Sets the file name that Confluent's registry uses, because a schema has none of its own.
    const proto = Object.assign(clone(FileDescriptorProtoSchema, this.#compiled.file.proto), { name: 'default' });
    return base64Encode(toBinary(FileDescriptorProtoSchema, proto));
  }

  #print(style: Style): string {
    try {
      return print(this.#compiled, style);
    } catch (error) {
      // Falls back to the canonical text if full names make this one longer than a schema may be.
      if (error instanceof FlotillaError) return this.canonical;
      throw error;
    }
  }

  #load(): { readonly registry: FileRegistry; readonly file: DescFile } {
    if (this.#types !== undefined) return this.#types;
    const registry = registryOf(this.#compiled);
    const own = must(registry.getFile(''), 'the registry lacks the schema');
    // As in Confluent's registry, a file that only re-exports another file stands for that file.
    const isAlias =
      own.messages.length + own.enums.length === 0 && own.dependencies.length === 1 && own.proto.publicDependency.length === 1;
    this.#types = { registry, file: (isAlias ? own.dependencies[0] : undefined) ?? own };
    return this.#types;
  }
}

function registryOf({ files }: CompiledSchema): FileRegistry {
  try {
    return createFileRegistry(create(FileDescriptorSetSchema, { file: files.map(({ proto }) => proto) }));
  } catch (error) {
    throw invalidSchema((error as Error).message);
  }
}
