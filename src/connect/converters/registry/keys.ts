/** The keys of Confluent's converters. */
import type { ConfigOf, Setting, Settings } from '../../api/settings.ts';
import { COMMON_KEYS } from '../keys.ts';

const STRATEGIES = ['TopicNameStrategy', 'RecordNameStrategy', 'TopicRecordNameStrategy'] as const;
const SERIALIZERS = 'io.confluent.kafka.serializers.';
const NO_RULES = 'Rules, tags and metadata of schemas are not applied.';

/** Declares several ignored or unsupported keys with one setting. They are left out of the type, because they have no values. */
function alike(setting: Setting, names: string): Record<never, never> {
  return Object.fromEntries(names.split(/\s+/).map((name) => [name, setting]));
}

function flag(fallback: boolean, doc: string) {
  return { type: 'boolean', default: fallback, doc } as const;
}

function only(accepted: string, doc: string) {
  return { type: 'unsupported', accepts: [accepted], doc } as const;
}

function strategy(parts: string) {
  const values = [...STRATEGIES, ...STRATEGIES.map((name) => `${SERIALIZERS}subject.${name}`)];
  const doc = `Names the subject of ${parts} after the topic, the schema's name, or both.`;
  return { type: 'enum', values, default: 'TopicNameStrategy', doc } as const;
}

function idPlace(part: string) {
  const doc = `The header \`__${part}_schema_id\` names the schema, or else the start of the ${part}. \`PrefixSchemaIdDeserializer\` ignores the header.`;
  return { type: 'string', default: 'DualSchemaIdDeserializer', doc } as const;
}

function urlProblem(urls: readonly string[]): string | undefined {
  if (!urls.every((url) => /^https?:\/\//i.test(url) && URL.canParse(url))) return 'Each address must begin with http:// or https://.';
  try {
    for (const { username, password } of urls.map((url) => new URL(url))) decodeURIComponent(`${username}:${password}`);
    return undefined;
  } catch {
    return 'In the login of an address, write % as %25. Or set basic.auth.user.info.';
  }
}

const CONNECTION = {
  'schema.registry.url': {
    type: 'list',
    default: [],
    check: urlProblem,
    importance: 'medium',
    doc: "The addresses of another schema registry. Default: the cluster's own.",
  },
  'basic.auth.user.info': {
    type: 'password',
    default: null,
    aliases: ['schema.registry.basic.auth.user.info'],
    doc: '`USER:PASSWORD` for that registry. Default: those in its address.',
  },
  'basic.auth.credentials.source': { type: 'unsupported', accepts: ['URL', 'USER_INFO'], doc: 'Set `basic.auth.user.info`.' },
  'bearer.auth.token': { type: 'password', default: null, doc: 'A token for that registry.' },
  'bearer.auth.credentials.source': only('STATIC_TOKEN', 'Set `bearer.auth.token`.'),
  'bearer.auth.': { type: 'unsupported', doc: 'Set `bearer.auth.token`, and other headers with `request.header.`.' },
  'request.header.': { type: 'prefix', doc: 'More headers for that registry.' },
  'http.connect.timeout.ms': { type: 'int', default: 60_000, min: 1, doc: 'Milliseconds to connect to that registry.' },
  'http.read.timeout.ms': { type: 'int', default: 60_000, min: 1, doc: 'Milliseconds for a whole request to that registry.' },
  'schema.registry.ssl.truststore.certificates': {
    type: 'string',
    default: null,
    doc: "The certificate authorities, as PEM. Default: Node's.",
  },
  'schema.registry.ssl.keystore.certificate.chain': { type: 'string', default: null, doc: "The client's certificate, as PEM." },
  'schema.registry.ssl.keystore.key': { type: 'password', default: null, doc: "The client's private key, as PEM." },
  'schema.registry.ssl.key.password': { type: 'password', default: null, doc: 'The password of that key.' },
  'schema.registry.ssl.': {
    type: 'unsupported',
    accepts: ['PEM', 'https', 'TLS'],
    doc: 'Give PEM text in `schema.registry.ssl.truststore.certificates`, `schema.registry.ssl.keystore.certificate.chain` and `schema.registry.ssl.keystore.key`.',
  },
  'proxy.': only('-1', 'The worker connects to the registry directly.'),
  ...alike(
    { type: 'ignored', doc: 'The addresses are tried in their order, and `errors.retry.timeout` limits the wait for an outage.' },
    'schema.registry.url.randomize max.retries retries.wait.ms retries.max.wait.ms',
  ),
} as const satisfies Settings;

export const REGISTRY_KEYS = {
  ...COMMON_KEYS,
  ...CONNECTION,
  'auto.register.schemas': flag(true, "Registers a record's schema if its subject does not have it."),
  'normalize.schemas': flag(false, 'Schemas that differ only in order or spelling count as the same.'),
  'use.latest.version': flag(
    false,
    "Writes with the subject's latest schema when the task started. It needs `auto.register.schemas=false`.",
  ),
  'use.schema.id': {
    type: 'int',
    default: -1,
    min: -1,
    doc: 'Writes with the schema that has this id. It needs `auto.register.schemas=false`.',
  },
  'latest.compatibility.strict': flag(true, "Refuses a record if the latest schema cannot read the record's own schema."),
  'id.compatibility.strict': flag(true, "Refuses a record if the schema of `use.schema.id` cannot read the record's own schema."),
  'key.subject.name.strategy': strategy('keys'),
  'value.subject.name.strategy': strategy('values'),
  'key.schema.id.deserializer': idPlace('key'),
  'value.schema.id.deserializer': idPlace('value'),
  'ignore.default.for.nullables': flag(true, "Writes the null in an optional field, and not the field's default."),
  'generalized.sum.type.support': only('false', "Unions and enums have their format's own names."),
  'latest.cache.ttl.sec': only('-1', 'Restart the task to use a newer version.'),
  'context.name.strategy': only(`${SERIALIZERS}context.NullContextNameStrategy`, 'Put the context in `schema.registry.url`.'),
  'use.schema.guid': { type: 'unsupported', doc: 'Set `use.schema.id`.' },
  ...alike(
    only(`${SERIALIZERS}schema.id.PrefixSchemaIdSerializer`, 'The id is in the record.'),
    'key.schema.id.serializer value.schema.id.serializer',
  ),
  ...alike(only('false', NO_RULES), 'use.latest.with.metadata propagate.schema.tags rule. schema.backup.enabled'),
  'validation.rules.': only('DISABLED', NO_RULES),
  ...alike(
    { type: 'ignored', doc: 'A task remembers its last 1,000 schemas.' },
    'schemas.cache.config max.schemas.per.subject latest.cache.size',
  ),
  ...alike({ type: 'ignored', doc: 'It makes no Java objects.' }, 'schema.format schema.reflection'),
} as const satisfies Settings;

const SCRUB = flag(false, 'Replaces the characters that the format does not allow in a name.');
const SINGLETONS = only('true', 'A union of one type is that type.');

export const AVRO_KEYS = {
  ...REGISTRY_KEYS,
  'connect.meta.data': flag(true, "Keeps Connect's names, versions, parameters and defaults in the Avro schema."),
  'enhanced.avro.schema.support': flag(false, "Writes enums as enums, and names a union's fields by their full names."),
  'scrub.invalid.names': SCRUB,
  'allow.optional.map.keys': flag(false, 'Writes a map whose keys are optional strings as an Avro map, and not as a list of entries.'),
  'flatten.singleton.unions': SINGLETONS,
  'discard.type.doc.default': only('false', 'Docs and defaults are kept in parameters.'),
  ...alike({ type: 'ignored', doc: 'It makes no Java objects, and always refuses bytes after the value.' }, 'avro. specific.avro.'),
} as const satisfies Settings;

export const PROTOBUF_KEYS = {
  ...REGISTRY_KEYS,
  'enhanced.protobuf.schema.support': flag(false, 'Keeps the package in the names of messages and enums.'),
  'scrub.invalid.names': SCRUB,
  'int.for.enums': flag(false, 'Reads an enum as its number, and not as its symbol.'),
  'optional.for.nullables': {
    type: 'boolean',
    default: null,
    doc: 'Whether fields that may be null are `optional`. By default they are, unless they are wrappers. With false, a null is written as zero.',
  },
  'optional.for.proto2': flag(true, 'Reads an unset optional field of proto2 as null, and not as its default.'),
  'wrapper.for.nullables': flag(false, 'Optional scalars are wrappers such as `google.protobuf.StringValue`.'),
  'wrapper.for.raw.primitives': flag(true, 'Reads a wrapper as its scalar, also if it is the whole record.'),
  'generate.struct.for.nulls': flag(false, 'Reads an unset field as its default or as an empty message, and not as null.'),
  'generate.index.for.unions': flag(true, "Adds its position to the name of a oneof's field, as in `choice_0`."),
  'flatten.unions': flag(false, 'Reads the members of a oneof as fields of their message.'),
  'time.precision.mode': {
    type: 'enum',
    values: ['connect', 'isostring'],
    default: null,
    doc: 'Reads a time in whole milliseconds, or as ISO text with all digits. By default, digits below a millisecond make a bad record.',
  },
  'skip.known.types': only('true', 'The well-known files are never registered.'),
  ...alike(
    { type: 'ignored', doc: 'The schemas that it writes import only well-known files, and it makes no Java objects.' },
    'reference.lookup.only reference.subject.name.strategy specific.protobuf. derive.type',
  ),
} as const satisfies Settings;

export const JSON_SCHEMA_KEYS = {
  ...REGISTRY_KEYS,
  'decimal.format': {
    type: 'enum',
    values: ['BASE64', 'NUMERIC'],
    default: 'BASE64',
    doc: 'Writes a decimal as its bytes or as a number.',
  },
  'object.additional.properties': flag(true, 'Whether the objects in the schemas that it writes allow other properties.'),
  'use.optional.for.nonrequired': flag(
    false,
    'Reads each property that is not required as optional, also in a schema that a converter wrote.',
  ),
  'json.fail.invalid.schema': flag(false, 'Validates each record against its schema, in both directions.'),
  'flatten.singleton.unions': SINGLETONS,
  'preserve.additional.properties': only('false', 'A property that the schema does not name is dropped.'),
  'json.indent.output': only('false', 'The JSON has no white space.'),
  ...alike({ type: 'ignored', doc: 'It reads every draft, and makes no Java objects.' }, 'json. type.property ignore.modern.dialects'),
} as const satisfies Settings;

/** The validated values of the configuration keys that {@link REGISTRY_KEYS} declares. */
export type RegistryConfig = ConfigOf<typeof REGISTRY_KEYS>;
/** The validated values of the configuration keys that {@link AVRO_KEYS} declares. */
export type AvroConfig = ConfigOf<typeof AVRO_KEYS>;
/** The keys that decide how a schema is mapped. */
export type AvroStyle = Pick<
  AvroConfig,
  'connect.meta.data' | 'enhanced.avro.schema.support' | 'scrub.invalid.names' | 'allow.optional.map.keys' | 'ignore.default.for.nullables'
>;
/** The validated values of the configuration keys that {@link PROTOBUF_KEYS} declares. */
export type ProtobufConfig = ConfigOf<typeof PROTOBUF_KEYS>;
/** The validated values of the configuration keys that {@link JSON_SCHEMA_KEYS} declares. */
export type JsonSchemaConfig = ConfigOf<typeof JSON_SCHEMA_KEYS>;
