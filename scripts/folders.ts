/** The folders of `src`, and the imports between them. test/tidy.test.ts enforces them, and docs/internals/ARCHITECTURE.md shows them. */
import { globSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { table } from './markdown.ts';
import { root } from './repository.ts';

/** From the bottom up: each folder's job, and the other folders that it may import. */
export const FOLDERS: readonly (readonly [name: string, job: string, mayImport: string])[] = [
  ['gen', 'Code generated from the `.proto` files', ''],
  ['base', 'Ids, errors, assertions, and the interfaces for clocks, timers and disks', ''],
  ['contracts', 'The formats and the vocabulary that parts share which must not load each other', 'base'],
  ['record', "Kafka's record batch format (RecordBatch v2)", 'base'],
  ['entry', "An entry of a Raft log: its encoding, its chain of hashes, and a group's configuration", 'base'],
  ['security', 'ACL decisions, SCRAM, certificate names and the choice of a quota', 'base'],
  ['schema', 'Avro, JSON Schema and Protobuf', 'base record'],
  ['values', 'One model of types and values, and the formats that turn it into bytes', 'base schema'],
  ['java', "Java's regular expressions, date patterns, time zones and numbers, for Connect, streams and SQL", 'base values'],
  ['registry', "The schema registry, with Confluent's API and storage format", 'base schema'],
  [
    'platform',
    "Node's clock, timers and files, LevelDB, object stores, and native CRC and compression",
    'base record schema values registry',
  ],
  ['storage', 'The write-ahead log, segments, snapshots and recovery', 'base record entry'],
  ['raft/core', 'The Raft protocol for one group, without I/O', 'base entry'],
  ['raft', 'Runs many Raft groups on one loop and one write-ahead log', 'base entry raft/core storage'],
  ['rsm', 'Runs a replicated state machine on a Raft log', 'base raft entry raft/core'],
  ['queue', "The replicated state of a partition's queues and schedules", 'base contracts rsm'],
  ['metadata', "The cluster's metadata: an immutable image, and the records that change it", 'base contracts security rsm'],
  ['coordinator', 'The state machines for consumer groups and transactions', 'base raft entry raft/core rsm metadata record'],
  ['bucket', 'The formats of the objects in a bucket, and requests and reads there', 'base contracts record storage rsm metadata'],
  ['browser', 'The SDK for web pages', 'base'],
  ['rpc/types', 'The interfaces for channels, streams and services (one file, `src/rpc/types.ts`)', ''],
  [
    'controller',
    'Forms the cluster, and decides on topics, placement and preferred leaders',
    'base contracts security gen rpc/types raft entry raft/core rsm metadata',
  ],
  [
    'broker',
    'The core of a broker: its partitions, and the operations that it offers',
    'base contracts security gen rpc/types record raft entry raft/core storage rsm queue metadata controller coordinator schema registry bucket',
  ],
  [
    'features',
    'Queues, schedules, links, tiers and backups, and the whole broker that has them',
    'base contracts security gen rpc/types record raft entry raft/core storage rsm queue metadata controller coordinator schema registry bucket broker',
  ],
  ['port', 'A listener: TLS, protocol detection and connection limits', 'base security'],
  ['rpc', 'The gRPC transport for clients and between brokers', 'base gen raft rpc/types port'],
  [
    'http-server',
    'The HTTP server of brokers and workers: connections, limits, errors and WebSockets',
    'base contracts security platform port',
  ],
  ['kafka', "Kafka's wire protocol", 'base contracts security record metadata port broker features'],
  ['client', 'The SDK', 'base contracts security gen record schema values rpc/types'],
  [
    'admin',
    "Administrative tasks that the command line, REST, Connect and SQL share. They all use only the SDK's public exports.",
    'base contracts security schema client',
  ],
  [
    'http',
    "Probes, the REST API, the registry's endpoints and the console's files",
    'base contracts security gen record schema values registry platform port http-server rpc/types metadata controller broker features client admin',
  ],
  [
    'connect',
    "Connectors' API, converters, transforms, tasks, and Kafka Connect's REST API",
    'base contracts schema values java client admin',
  ],
  ['streams', 'Stream processing: topologies, tasks, stores and queries', 'base contracts record values java client admin'],
  [
    'sql',
    "SQL: from text to a checked plan to a topology, and ksqlDB's HTTP API",
    'base contracts schema values java client admin streams',
  ],
  ['console', 'The web console, which runs in a browser', 'base contracts browser sql'],
  [
    'worker',
    'The process that runs connectors and SQL: its threads, its plugins, its limits and its HTTP listener',
    'base contracts security record platform port http-server client admin connect streams sql',
  ],
  [
    'testing',
    "Whole clusters in one process with a simulated clock, network and disks, for users' tests and Flotilla's own",
    'base security gen record platform rpc rpc/types client broker features metadata raft storage schema registry admin connect worker',
  ],
  [
    'server',
    'Builds the production broker, and supervises several on one machine',
    'base security record platform port rpc http kafka broker features admin client',
  ],
  [
    'cli',
    'The command line and the demo',
    'base contracts security record platform client admin bucket broker features controller storage metadata schema values server connect sql worker',
  ],
];

export function folderTable(): string {
  const listOf = (names: string) => (names === '' ? 'nothing' : `\`${names.replaceAll(' ', '`, `')}\``);
  return table(
    ['folder', 'what it does', 'may import'],
    FOLDERS.map(([name, job, mayImport]) => [`\`${name}\``, job, listOf(mayImport)]),
  );
}

/**
 * Sorts the subfolders of a folder, such as `src/broker`, so that each imports only earlier ones.
 * @throws if some of them import each other.
 */
export function layersOf(parent: string): string[] {
  const subfolderOf = (path: string) => /^([^./]+)\//.exec(posix.relative(parent, path))?.[1];
  const imported = new Map<string, Set<string>>();
  for (const file of globSync(`${parent}/*/**/*.ts`, { cwd: root }).sort()) {
    const path = file.replaceAll('\\', '/');
    const own = subfolderOf(path) as string;
    const targets = imported.getOrInsert(own, new Set());
    for (const [, specifier = ''] of readFileSync(`${root}/${path}`, 'utf8').matchAll(/(?:from |import\()'(\.[^']+)'/g)) {
      const target = subfolderOf(posix.join(path, '..', specifier));
      if (target !== undefined && target !== own) targets.add(target);
    }
  }
  const layers = new Set<string>();
  while (layers.size < imported.size) {
    const left = [...imported].filter(([name]) => !layers.has(name));
    const next = left.find(([, targets]) => targets.isSubsetOf(layers));
    if (next === undefined)
      throw new Error(`Some of these folders of ${parent} import each other: ${left.map(([name]) => name).join(', ')}`);
    layers.add(next[0]);
  }
  return [...layers];
}

export function layerTable(): string {
  return table(
    ['folder', 'its subfolders, from the bottom up'],
    ['src/broker', 'src/features'].map((parent) => [`[\`${parent}\`](../../${parent}/README.md)`, `\`${layersOf(parent).join('`, `')}\``]),
  );
}
