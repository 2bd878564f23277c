/**
 * The Iceberg sink's configuration keys: those of Apache's sink, the upsert keys of its predecessor by Tabular, and a few of Flotilla's
 * own.
 */
import {
  type ConfigOf,
  ignored,
  type Problem,
  patternProblem,
  type Settings,
  tlsSettings,
  unsupported,
  urlProblem,
} from 'flotilla/connect';
import { UNAVAILABLE_VALUE } from '../common/placeholder.ts';
import { sseTypeProblem, usesKms } from './catalog/encryption.ts';
import { locationProblem } from './catalog/locations.ts';
import { isGlue, isSigV4Type } from './catalog/signing.ts';
import { partitionByProblem } from './rows/partition-by.ts';
import { tableNameProblem } from './table-names.ts';

const catalog = { group: 'Catalog', default: null } as const;
const storage = { group: 'S3', default: null } as const;
const ONLY_REST = 'The sink needs a REST catalog. Glue, Nessie and Hive have one: give its address in iceberg.catalog.uri.';
const UNKNOWN_AUTH_TYPE =
  'Use sigv4, oauth2 or none. For another login, set iceberg.catalog.token or iceberg.catalog.header.Authorization.';
const NO_COORDINATOR = ignored('Each task commits by itself, so there is no coordinator and no control topic.');
const regionProblem = (region: string) => (/^[\w-]+$/.test(region) ? undefined : 'Write it as eu-central-1.');

const TABLES = {
  'iceberg.tables': {
    type: 'list',
    default: [],
    importance: 'high',
    check: (names) => names.map(tableNameProblem).find((problem) => problem !== undefined),
    doc: `The tables, such as \`shop.orders\`. \`\${topic}\` stands for the record's topic, with \`_\` for each \`.\` and \`-\`.`,
  },
  'iceberg.tables.auto-create-enabled': {
    type: 'boolean',
    default: null,
    doc: 'Creates a missing table and its namespace. Default: true, unless the records name their tables (`iceberg.tables.dynamic-enabled`).',
  },
  'iceberg.tables.evolve-schema-enabled': {
    type: 'boolean',
    default: true,
    doc: 'Adds columns, gives them types that hold new values, and makes them optional. Otherwise a field without a column is left out, and counted.',
  },
  'iceberg.tables.upsert-mode-enabled': {
    type: 'boolean',
    default: null,
    importance: 'high',
    doc: 'A record replaces the row with its key, and a tombstone deletes it. Default: true for captured tables and views.',
  },
  'iceberg.tables.default-id-columns': {
    type: 'list',
    default: [],
    importance: 'medium',
    doc: "The columns that identify a row. Default: the table's identifier fields, or else the fields of the record's key.",
  },
  'iceberg.tables.default-partition-by': {
    type: 'string',
    default: '',
    importance: 'medium',
    check: partitionByProblem,
    doc: 'The partitions of a new table, such as `region, day(created), bucket(id, 16)`.',
  },
  'iceberg.tables.cdc-field': {
    type: 'string',
    default: null,
    doc: 'A field of the value that says what the record does: `D` deletes the row, and `I`, `U`, `C` and `R` upsert it.',
  },
  'iceberg.tables.apply-change-events': {
    type: 'boolean',
    default: true,
    doc: "With false, Debezium's change events are appended as they are, with their `before`, `after` and `op`.",
  },
  'iceberg.tables.metadata-column': {
    type: 'string',
    default: '_kafka',
    doc: "The column for the record's topic, partition, offset, timestamp, key and headers. A new table gets it, unless this is empty.",
  },
  'iceberg.tables.schema-force-optional': {
    type: 'boolean',
    default: false,
    doc: 'Makes all columns of a new table optional, except its ids.',
  },
  'iceberg.tables.default-commit-branch': { type: 'string', default: 'main', doc: 'The branch to commit to.' },
  'iceberg.tables.route-field': { type: 'string', default: null, doc: 'The field of the value that chooses the table. It may have dots.' },
  'iceberg.tables.dynamic-enabled': { type: 'boolean', default: false, doc: "The route field has the table's name." },
  'iceberg.table.': {
    type: 'prefix',
    doc: 'Keys for one table: `NAME.route-regex`, and `NAME.id-columns`, `NAME.partition-by` and `NAME.commit-branch` in place of the defaults.',
  },
  'iceberg.tables.auto-create-props.': {
    type: 'prefix',
    doc: 'The properties of a new table. With `format-version` set to 3, it gets deletion vectors in place of position deletes.',
  },
  'iceberg.tables.write-props.': {
    type: 'prefix',
    doc: "They take the place of the table's `write.parquet.compression-codec`, `write.target-file-size-bytes` and `write.data.path`.",
  },
  'iceberg.tables.maintenance-enabled': {
    type: 'boolean',
    default: true,
    doc: 'Compacts files, expires snapshots and deletes orphan files. Turn it off if the catalog does that.',
  },
  'iceberg.control.commit.interval-ms': {
    type: 'int',
    default: 60_000,
    min: 0,
    importance: 'medium',
    doc: "The least time between a task's commits, unless it has a large backlog.",
  },
  'unavailable.value.placeholder': {
    type: 'string',
    default: UNAVAILABLE_VALUE,
    doc: 'What the source sends for a large value that an update left alone. The row keeps its value then.',
  },
  'iceberg.tables.schema-case-insensitive': ignored('A field without a column of its exact name takes one that differs only in case.'),
  'iceberg.tables.replace-null-with-default': ignored('A null stays null.'),
  'iceberg.control.': NO_COORDINATOR,
  'iceberg.coordinator.': NO_COORDINATOR,
  'iceberg.connect.group-id': NO_COORDINATOR,
  'iceberg.kafka.': NO_COORDINATOR,
  'iceberg.hadoop.': unsupported('Set the keys iceberg.catalog.s3.* instead.'),
  'iceberg.hadoop-conf-dir': unsupported('Set the keys iceberg.catalog.s3.* instead.'),
} as const satisfies Settings;

const CATALOG = {
  'iceberg.catalog.uri': { type: 'string', group: 'Catalog', check: urlProblem, doc: 'The REST catalog, without its `/v1`.' },
  'iceberg.catalog.warehouse': { type: 'string', ...catalog, importance: 'medium', doc: 'The warehouse to ask the catalog for.' },
  'iceberg.catalog.prefix': {
    type: 'string',
    ...catalog,
    doc: "What follows `/v1/` in the catalog's paths, if it does not say so itself.",
  },
  'iceberg.catalog.default-location': {
    type: 'string',
    ...catalog,
    check: locationProblem,
    doc: "A folder such as `s3://bucket/lake`. A new table is created in `NAMESPACE/TABLE` below it. Default: the catalog chooses, and in Glue it is the namespace's location.",
  },
  'iceberg.catalog.token': { type: 'password', ...catalog, importance: 'medium', doc: 'A bearer token.' },
  'iceberg.catalog.credential': { type: 'password', ...catalog, importance: 'medium', doc: "OAuth's client credentials, as `ID:SECRET`." },
  'iceberg.catalog.oauth2-server-uri': { type: 'string', ...catalog, check: urlProblem, doc: "Default: the catalog's `/v1/oauth/tokens`." },
  'iceberg.catalog.scope': { type: 'string', group: 'Catalog', default: 'catalog', doc: "OAuth's scope." },
  'iceberg.catalog.audience': { type: 'string', ...catalog, doc: "OAuth's audience." },
  'iceberg.catalog.header.': { type: 'prefix', group: 'Catalog', doc: 'Headers for each request to the catalog.' },
  'iceberg.catalog.rest.auth.type': {
    type: 'string',
    ...catalog,
    doc: "`sigv4` signs the catalog's requests with the login for S3, as Glue and S3 Tables want. Tested only against a mock. With `oauth2` or `none`, the sink uses the token or the credential, if there is one.",
  },
  'iceberg.catalog.rest.sigv4-enabled': {
    type: 'boolean',
    group: 'Catalog',
    default: false,
    doc: 'The older spelling of `iceberg.catalog.rest.auth.type=sigv4`.',
  },
  'iceberg.catalog.rest.signing-name': {
    type: 'string',
    ...catalog,
    doc: 'The service in a signature. Default: `glue` or `s3tables` for their addresses, or else `execute-api`.',
  },
  'iceberg.catalog.rest.signing-region': {
    type: 'string',
    ...catalog,
    check: regionProblem,
    doc: 'Default: the region in the address of Glue or S3 Tables, or else that of S3.',
  },
  'iceberg.catalog.type': unsupported(ONLY_REST, 'rest'),
  'iceberg.catalog.catalog-impl': unsupported(ONLY_REST, 'org.apache.iceberg.rest.RESTCatalog'),
  'iceberg.catalog': ignored('The catalog needs no name.'),
  ...tlsSettings('iceberg.catalog.'),
} as const satisfies Settings;

const STORAGE = {
  'iceberg.catalog.client.region': {
    type: 'string',
    ...storage,
    aliases: ['iceberg.catalog.s3.region'],
    check: regionProblem,
    importance: 'medium',
    doc: "The bucket's region. Default: what the catalog says, or else `us-east-1`.",
  },
  'iceberg.catalog.s3.endpoint': {
    type: 'string',
    ...storage,
    check: urlProblem,
    importance: 'medium',
    doc: "Another server than Amazon's. Default: what the catalog says.",
  },
  'iceberg.catalog.s3.path-style-access': {
    type: 'boolean',
    ...storage,
    doc: "Whether the bucket is in the path, and not in the host's name. Default: what the catalog says, or else true with an endpoint.",
  },
  'iceberg.catalog.s3.access-key-id': {
    type: 'string',
    ...storage,
    importance: 'medium',
    doc: "The id of an access key. Default: the key that the catalog hands out, or else the worker's identity if its operator allows that.",
  },
  'iceberg.catalog.s3.secret-access-key': { type: 'password', ...storage, importance: 'medium', doc: 'The secret of that key.' },
  'iceberg.catalog.s3.session-token': { type: 'password', ...storage, doc: 'The token of a temporary key.' },
  'iceberg.catalog.io-impl': unsupported(
    "The table's files must be in S3, or in a server like it.",
    'org.apache.iceberg.aws.s3.S3FileIO',
    'org.apache.iceberg.io.ResolvingFileIO',
  ),
  'iceberg.catalog.s3.sse.type': {
    type: 'string',
    ...storage,
    check: sseTypeProblem,
    doc: "The server-side encryption that each upload asks for: `s3`, `kms`, `dsse-kms`, or `none` for the bucket's default. Default: what the catalog says, or else `none`.",
  },
  'iceberg.catalog.s3.sse.key': {
    type: 'string',
    ...storage,
    doc: "The KMS key for `kms` and `dsse-kms`. Default: what the catalog says, or else Amazon's key `aws/s3`.",
  },
  'iceberg.catalog.s3.sse.md5': unsupported('It belongs to the type `custom`. Use a key in KMS.', 'none'),
  'iceberg.catalog.s3.remote-signing-enabled': unsupported('Give an access key, or let the catalog hand one out.', 'false'),
  'iceberg.catalog.client.assume-role.': unsupported("Give an access key, or use the worker's identity."),
} as const satisfies Settings;

export const SETTINGS = { ...TABLES, ...CATALOG, ...STORAGE } as const;
/** The validated values of the configuration keys that {@link SETTINGS} declares. */
export type Config = ConfigOf<typeof SETTINGS>;

const TABLE_KEY = /^(.+)\.(route-regex|id-columns|partition-by|commit-branch)$/;

/** Returns the keys for one table, with the defaults. */
export function tableConfigOf(config: Config, table: string) {
  const own = (key: string) => config['iceberg.table.'][`${table}.${key}`]?.trim();
  const ids = own('id-columns')?.split(',');
  return {
    idColumns: ids?.flatMap((name) => name.trim() || []) ?? config['iceberg.tables.default-id-columns'],
    partitionBy: own('partition-by') ?? config['iceberg.tables.default-partition-by'],
    branch: own('commit-branch') || config['iceberg.tables.default-commit-branch'] || 'main',
  };
}

export function createsTables(config: Config): boolean {
  return config['iceberg.tables.auto-create-enabled'] ?? !config['iceberg.tables.dynamic-enabled'];
}

export function configProblems(config: Config): Problem[] {
  const isDynamic = config['iceberg.tables.dynamic-enabled'];
  const hasTables = config['iceberg.tables'].length > 0;
  const routeField = config['iceberg.tables.route-field'];
  const problems = Object.entries(config['iceberg.table.']).map(([key, value]) => ({
    key: `iceberg.table.${key}`,
    message: tableKeyProblem(TABLE_KEY.exec(key)?.[2], value),
  }));
  const unrouted = config['iceberg.tables'].find((table) => routeField && config['iceberg.table.'][`${table}.route-regex`] === undefined);
  const when = (condition: unknown, key: keyof Config, message: string) => problems.push({ key, message: condition ? message : undefined });
  const id = config['iceberg.catalog.s3.access-key-id'];
  const secret = config['iceberg.catalog.s3.secret-access-key']?.reveal();
  when(!isDynamic && !hasTables, 'iceberg.tables', 'Name a table, such as shop.orders.');
  when(isDynamic && hasTables, 'iceberg.tables', 'Leave it out with iceberg.tables.dynamic-enabled.');
  when(isDynamic && !routeField, 'iceberg.tables.route-field', 'This key is required with iceberg.tables.dynamic-enabled.');
  when(unrouted, 'iceberg.tables', `No record would reach ${unrouted}. Set iceberg.table.${unrouted}.route-regex.`);
  when(id && !secret, 'iceberg.catalog.s3.secret-access-key', 'This key is required with iceberg.catalog.s3.access-key-id.');
  when(secret && !id, 'iceberg.catalog.s3.access-key-id', 'This key is required with iceberg.catalog.s3.secret-access-key.');
  const lacksKms = config['iceberg.catalog.s3.sse.key'] && !usesKms(config['iceberg.catalog.s3.sse.type']);
  when(lacksKms, 'iceberg.catalog.s3.sse.type', 'Set it to kms or dsse-kms, or leave out iceberg.catalog.s3.sse.key.');
  when(lacksLogin(config), 'iceberg.catalog.rest.auth.type', UNKNOWN_AUTH_TYPE);
  const nested = isGlue(config) && config['iceberg.tables'].find((table) => table.split('.').length > 2);
  when(nested, 'iceberg.tables', `Glue has only one level of namespaces, so write ${nested} as DATABASE.TABLE.`);
  return problems.flatMap(({ key, message }) => (message === undefined ? [] : { key, message }));
}

/** Whether the configuration asks for a type of login that the sink does not have, and gives no other login. */
function lacksLogin(config: Config): boolean {
  const type = config['iceberg.catalog.rest.auth.type'];
  if (!type || isSigV4Type(type) || /^(?:none|oauth2)$/i.test(type)) return false;
  const hasHeader = Object.keys(config['iceberg.catalog.header.']).some((name) => name.toLowerCase() === 'authorization');
  const hasToken = config['iceberg.catalog.token']?.reveal() || config['iceberg.catalog.credential']?.reveal();
  return !hasHeader && !hasToken && !config['iceberg.catalog.rest.sigv4-enabled'];
}

function tableKeyProblem(ending: string | undefined, value: string): string | undefined {
  if (ending === undefined) return "A table's keys end with route-regex, id-columns, partition-by or commit-branch.";
  if (ending === 'route-regex') return patternProblem(value.trim());
  return ending === 'partition-by' ? partitionByProblem(value) : undefined;
}
