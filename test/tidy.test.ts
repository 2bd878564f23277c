import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { FOLDERS, layersOf } from '../scripts/folders.ts';
import { readConnectorManifest } from '../src/worker/plugins/connector-manifest.ts';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const source = join(root, 'src');

const allowed = Object.fromEntries(FOLDERS.map(([name, , mayImport]) => [name, mayImport.split(' ')]));
/** Composition roots: the only file of a folder that may also import impure folders. */
const composition: Record<string, readonly string[]> = {
  'client/connect.ts': ['platform', 'rpc'],
  'client/schemas/index.ts': ['platform'],
  'client/topics/serdes.ts': ['platform'],
  'connect/index.ts': ['platform', 'security'],
  'streams/application.ts': ['platform'],
  'worker/system/kafka-client.ts': ['kafka'],
};
/**
 * Folders that may use Node directly. All others get clocks, timers, disks and sockets by injection, so that the production broker runs in
 * simulation.
 */
const impure = ['platform', 'server', 'worker', 'cli', 'port', 'rpc', 'http-server', 'http', 'kafka'];
/** This file replaces Node's clock and timers when a user's code is simulated. */
const IN_PLACE_OF_NODE = join(source, 'testing/process-time.ts');

function files(directory: string): string[] {
  return readdirSync(directory).flatMap((name) => {
    const path = join(directory, name);
    if (statSync(path).isDirectory()) return files(path);
    return path.endsWith('.ts') ? [path] : [];
  });
}

function folderOf(path: string): string {
  const place = relative(source, path).replaceAll('\\', '/');
  if (place.startsWith('raft/core/')) return 'raft/core';
  if (place === 'rpc/types.ts') return 'rpc/types';
  return place.split('/')[0] as string;
}

const sources = files(source);
const imports = sources.flatMap(importsOf);

function importsOf(path: string): { path: string; target: string }[] {
  const whole = readFileSync(path, 'utf8');
  // The console imports the types of the API's responses from their declarations. Browsers never load those files.
  const text = folderOf(path) === 'console' ? whole.replaceAll(/^import type [^;]*\/(?:http|client|registry)\/[^;]*;/gm, '') : whole;
  return [...text.matchAll(/(?:from|import)\s*\(?\s*'([^']+)'/g)].map((match) => ({ path, target: match[1] as string }));
}

/** Finds the import cycles among the files of a folder, including type imports. */
function circles(folder: string): string[][] {
  const paths = files(folder).filter((path) => !relative(folder, path).includes('node_modules'));
  const targets = new Map<string, string[]>(paths.map((path) => [path, []]));
  for (const { path, target } of paths.flatMap(importsOf))
    if (target.startsWith('.')) targets.get(path)?.push(resolve(dirname(path), target));
  const found: string[][] = [];
  const order = new Map<string, number>();
  const stack: string[] = [];
  // Tarjan's strongly connected components. Returns the lowest file on the stack that is reachable from this one.
  const visit = (path: string): number => {
    const own = order.size;
    order.set(path, own);
    stack.push(path);
    let lowest = own;
    for (const target of targets.get(path) ?? []) {
      const known = order.get(target);
      if (known === undefined) lowest = Math.min(lowest, visit(target));
      else if (stack.includes(target)) lowest = Math.min(lowest, known);
    }
    if (lowest === own) {
      const circle = stack.splice(stack.indexOf(path));
      if (circle.length > 1) found.push(circle.map((each) => relative(root, each)).sort());
    }
    return lowest;
  };
  for (const path of paths) if (!order.has(path)) visit(path);
  return found;
}

/** Lints the text with one of the plugins in `scripts/`, and returns the numbers of the lines that it reports. */
function linesRejectedBy(plugin: string, text: string): number[] {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-lint-'));
  try {
    writeFileSync(join(directory, 'a.ts'), text);
    const config = { plugins: [join(root, 'scripts', plugin)], linter: { rules: { preset: 'none' } } };
    writeFileSync(join(directory, 'biome.json'), JSON.stringify(config));
    const biome = join(root, 'node_modules/@biomejs/biome/bin/biome');
    const { stdout, stderr } = spawnSync(process.execPath, [biome, 'lint', 'a.ts'], { cwd: directory, encoding: 'utf8' });
    return [...`${stdout}${stderr}`.matchAll(/a\.ts:(\d+):\d+ plugin/g)].map(([, line]) => Number(line));
  } finally {
    rmSync(directory, { recursive: true });
  }
}

describe('the house is in order', () => {
  test.each(['src', 'connectors'])('%s has no import cycles, not even of types', (folder) => {
    expect(circles(join(root, folder))).toEqual([]);
  });

  test.each(['src/broker', 'src/features'])('the subfolders of %s import in one direction', (folder) => {
    expect(() => layersOf(folder)).not.toThrow();
  });

  test('a folder may import only folders above it in the table', () => {
    const names = FOLDERS.map(([name]) => name);
    expect(names.filter((name, at) => allowed[name].some((target) => names.indexOf(target) >= at))).toEqual([]);
  });

  test('operations are protocol-independent and do not import protobuf or gRPC', () => {
    const wrong = imports.filter(({ path, target }) => {
      return (
        /(?:broker|features).*[\\/](?:operations|links[\\/]controller)[\\/]/.test(relative(source, path)) &&
        /(?:^@bufbuild|[\\/](?:gen|rpc)[\\/])/.test(target)
      );
    });
    expect(wrong.map(({ path, target }) => `${relative(root, path)} imports ${target}`)).toEqual([]);
  });

  test('imports point one way', () => {
    const wrong = imports.flatMap(({ path, target }) => {
      if (!target.startsWith('.')) return [];
      const from = folderOf(path);
      const to = folderOf(resolve(dirname(path), target));
      const extra = composition[relative(source, path).replaceAll('\\', '/')] ?? [];
      if (from === to || (allowed[from] ?? []).includes(to) || extra.includes(to)) return [];
      return [`${relative(root, path)} imports ${target}: ${from} may import only ${(allowed[from] ?? []).join(', ')}`];
    });
    expect(wrong).toEqual([]);
  });

  test('the command line, HTTP and their shared tasks use only the public exports of the SDK', () => {
    const entries = ['client/index.ts', 'client/schemas/index.ts'].map((entry) => join(source, entry));
    const wrong = imports.filter(({ path, target }) => {
      // The test cluster ships in the SDK's package.
      if (!target.startsWith('.') || ['client', 'testing'].includes(folderOf(path))) return false;
      const imported = resolve(dirname(path), target);
      return folderOf(imported) === 'client' && !entries.includes(imported);
    });
    expect(wrong.map(({ path, target }) => `${relative(root, path)} imports ${target}; import it from src/client/index.ts`)).toEqual([]);
  });

  test('the NestJS module uses only the public exports of the SDK, and nothing else imports it or NestJS', () => {
    const folder = join(source, 'client/nestjs');
    const wrong = imports.filter(({ path, target }) => {
      const imported = resolve(dirname(path), target);
      if (dirname(path) !== folder) return target.startsWith('@nestjs/') || dirname(imported) === folder;
      return target.startsWith('..') && imported !== join(source, 'client/index.ts');
    });
    expect(wrong.map(({ path, target }) => `${relative(root, path)} imports ${target}`)).toEqual([]);
  });

  test('the console imports only the syntax from SQL, because brokers serve nothing else of it', () => {
    const ofConsole = imports.filter(({ path, target }) => folderOf(path) === 'console' && target.startsWith('.'));
    const targets = ofConsole.map(({ path, target }) => relative(source, resolve(dirname(path), target)).replaceAll('\\', '/'));
    expect(targets.filter((target) => /^sql\/(?!syntax\/|errors\.ts)/.test(target))).toEqual([]);
  });

  test('production code has no fault injection hooks and imports nothing from test/ or src/testing', () => {
    const outside = imports.filter(
      ({ path, target }) => target.startsWith('.') && relative(source, resolve(dirname(path), target)).startsWith('..'),
    );
    expect(outside.map(({ path, target }) => `${relative(root, path)} imports ${target}`)).toEqual([]);
    const hooks =
      /\b(?:fail-?points?|inject(?:ed)?-?(?:faults?|errors?|failures?)|fault-?injection|nemesis|chaos|sabotage|Sim(?:Disk|Network|Cluster))\b/i;
    const inProduction = sources.filter((path) => folderOf(path) !== 'testing');
    const hooked = inProduction.filter((path) => hooks.test(readFileSync(path, 'utf8')));
    expect(hooked.map((path) => relative(root, path))).toEqual([]);
    expect(Object.keys(allowed).filter((folder) => allowed[folder]?.includes('testing'))).toEqual([]);
  });

  test("a connector imports only Connect's API, Node, its own and the common files, and the libraries that it pins", () => {
    const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
    const common = join(root, 'connectors', 'common');
    const wrong = readdirSync(join(root, 'connectors')).flatMap((name) => {
      const folder = join(root, 'connectors', name);
      const dependencies = readConnectorManifest(folder)?.dependencies ?? {};
      const isPinned = (target: string) => {
        const [library = ''] = /^(?:@[^/]+\/)?[^/]+/.exec(target) ?? [];
        const locked = packages[`connectors/${name}/node_modules/${library}`] ?? packages[`node_modules/${library}`];
        return library in dependencies && dependencies[library] === locked?.version;
      };
      return files(folder).flatMap((path) => {
        const text = readFileSync(path, 'utf8');
        // No library is installed for the common folder, so it may name only their types.
        const code = folder === common ? text.replaceAll(/^import type [^;]+ from '[^.][^']*';|typeof import\('[^.][^']*'\)/gm, '') : text;
        const targets = [...code.matchAll(/(?:\bfrom |\bimport\()'([^' ]+)'[;)]/g)].map(([, target = '']) => target);
        const isOwn = (target: string) =>
          target.startsWith('.') && [folder, common].some((each) => resolve(dirname(path), target).startsWith(each));
        const foreign = targets.filter((target) => !(/^(?:flotilla\/connect$|node:)/.test(target) || isOwn(target) || isPinned(target)));
        return foreign.map((target) => `${relative(root, path)} imports ${target}`);
      });
    });
    expect(wrong).toEqual([]);
  });

  test('every folder is in the import table', () => {
    expect([...new Set(sources.map(folderOf))].filter((folder) => allowed[folder] === undefined)).toEqual([]);
  });

  test('only platform, the edges to the network, the server and the command line use Node', () => {
    const wrong = imports.filter(
      ({ path, target }) => target.startsWith('node:') && !impure.includes(folderOf(path)) && path !== IN_PLACE_OF_NODE,
    );
    expect(
      wrong.map(({ path, target }) => `${relative(root, path)} imports ${target}; take it by injection (src/base/environment.ts)`),
    ).toEqual([]);
  });

  test('no clock, timer, random number or AbortSignal.any (see base/linked-signals.ts) outside src/platform and the edges to the network', () => {
    const pattern =
      /\b(?:Date\.now|new Date\(\)|Math\.random|set(?:Timeout|Interval|Immediate)|performance\.now|AbortSignal\.(?:timeout|any))\b/;
    const wrong = sources
      .filter(
        (path) =>
          !['platform', 'server', 'worker', 'cli', 'gen', 'port', 'http-server', 'http', 'browser', 'console'].includes(folderOf(path)) &&
          !/rpc[\\/](?:grpc-|single-stream)|kafka[\\/](?:connection|protocol)\.ts/.test(path) &&
          path !== IN_PLACE_OF_NODE,
      )
      .filter((path) => pattern.test(readFileSync(path, 'utf8').replaceAll(/\/\*[\s\S]*?\*\/|\/\/.*$/gm, '')));
    expect(wrong.map((path) => relative(root, path))).toEqual([]);
  });

  test('the wall clock is used only for timestamps, record age, due times, clock skew reports and token expiry (hazard B20)', () => {
    const broker = [
      'broker/partition/partition.ts',
      'broker/operations/produce/plain-records.ts',
      'broker/operations/topics/change-effect.ts',
      'features/queues/dead-letter-copier.ts',
      'broker/coordinators/schemas/log.ts',
      ...['cluster', 'topic'].map((name) => `features/backups/restore/operations/${name}.ts`),
      'features/tiers/audit.ts',
      'features/tiers/auditor.ts',
      'features/tiers/expiry.ts',
      'broker/time/steady-clock.ts',
      'broker/time/trusted-clock.ts',
    ];
    const client = ['client/health/fetch-reports.ts', 'client/login/credentials.ts', 'client/producer/topic-queues.ts'];
    const delays = ['client/topics/records.ts', 'client/topics/schedule.ts'];
    const streams = ['operators/processor', 'query/wire', 'runtime/follower', 'runtime/task-loop', 'task/task', 'memory-run'];
    const allowed = [
      'base/environment.ts',
      'broker/access/authorization/audit.ts',
      'broker/access/logins/logins.ts',
      // The times of backups, and the age at which a pack is written again. Deletions use the trusted clock.
      ...['backups', 'cut', 'pack-audit', 'series', 'verifier'].map((name) => `features/backups/backup/${name}.ts`),
      ...broker,
      ...client,
      ...delays,
      // The timestamps of an upload are checked before it is sent.
      'http/api/local-broker.ts',
      // Retry-After may be a date.
      'connect/api/oauth.ts',
      'connect/storage/partitioner.ts',
      'connect/storage/sink.ts',
      'connect/task/attempt.ts',
      'connect/task/losses.ts',
      'connect/task/preview.ts',
      'connect/task/stall.ts',
      'connect/transforms/timestamp-converter.ts',
      'controller/controller.ts',
      ...['catalog-log', 'failure-log', 'maintenance', 'open-queries', 'options', 'processing-log', 'push'].map(
        (name) => `sql/cluster/${name}.ts`,
      ),
      'sql/pull/query.ts',
      'sql/pull/run/execution.ts',
      'sql/functions/definition.ts',
      'sql/functions/standard/times/index.ts',
      'sql/functions/times/index.ts',
      'sql/rest/server.ts',
      'sql/statements/backlog.ts',
      'sql/statements/insert.ts',
      'sql/views/run/aged-records.ts',
      'sql/views/run/operator.ts',
      'sql/views/run/temporal-filter.ts',
      'streams/merge/merge.ts',
      // The deadline of an erasure must outlast a restart. A clock that jumps ahead makes old records late, but changes no result.
      'streams/operators/row-versions.ts',
      'streams/runtime/local-state.ts',
      'streams/runtime/instance.ts',
      'streams/runtime/waits.ts',
      'admin/flows/queries.ts',
      'admin/flows/queues.ts',
      'admin/flows/streams.ts',
      'admin/flows/groups.ts',
      'admin/flows/ledger.ts',
      'admin/flows/survey.ts',
      'admin/flows/unread.ts',
      'broker/assembly/context.ts',
      'features/backups/restore/seeder.ts',
      'broker/time/peer-clocks.ts',
      'features/links/mirrors/mirror.ts',
      'features/links/mirrors/status.ts',
      'broker/operations/groups/group-positions.ts',
      'broker/metrics/groups.ts',
      'features/backups/health.ts',
      'features/links/controller/group-offsets.ts',
      'features/links/controller/rules/transactions.ts',
      'features/links/controller/cuts/keeper.ts',
      'features/links/controller/cuts/rewind.ts',
      'streams/task/time-bound.ts',
      'streams/task/topic-limits.ts',
      'worker/aws/keys.ts',
      'kafka/client/iam.ts',
      ...streams.map((path) => `streams/${path}.ts`),
    ];
    const readers = sources
      .filter((path) => /\bwallMs\b/.test(readFileSync(path, 'utf8')))
      .map((path) => relative(source, path).replaceAll('\\', '/'));
    expect(readers.filter((path) => !/^(?:platform|testing)\//.test(path)).sort()).toEqual(allowed.sort());
  });

  test('the linter rejects a read-modify-write across an await, and nothing else', { timeout: 60_000 }, () => {
    const statements = ['this.n += await more();', 'this.n = this.n + (await more());', 'const m = await more();', 'this.n += 1;'];
    const text = `export class A { n = 0; async add(more: () => Promise<number>) {\n${statements.join('\n')}\nreturn m; } }`;
    expect(linesRejectedBy('await-first.grit', text)).toEqual([2, 3]);
  });

  test('the linter rejects parallel assignments other than swaps', { timeout: 60_000 }, () => {
    const rejected = ['let [a, b] = [1, 2];', '[a, b] = [b, a + b];', 'const [c, d] = [1, 2] as const;'];
    const accepted = ['[a, b] = [b, a];', '[c.x, d.x] = [d.x, c.x];', 'const [e, f] = pair();', 'const [first] = [...set];'];
    expect(linesRejectedBy('one-assignment.grit', [...rejected, ...accepted].join('\n'))).toEqual([1, 2, 3]);
  });

  test.each([
    ['base/backoff.ts', /(?:Ms|_MS|\d0) \* 2 \*\* [(a-zA-Z]/],
    ['base/json/scanner.ts', /function endOfString\b|\{ source = '' \}/],
    ['base/pause.ts', /\bfunction pause\b/],
    [
      'base/base64.ts',
      /function fromLenientBase64\b|Buffer\.from\(\w+, 'base64'\)|ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789\+/,
    ],
  ])('no file repeats what %s does', (home, pattern) => {
    const found = sources.filter((path) => pattern.test(readFileSync(path, 'utf8')));
    expect(found.map((path) => relative(source, path).replaceAll('\\', '/'))).toEqual([home]);
  });

  test('every folder has a README', () => {
    const folders = readdirSync(source).filter((name) => name !== 'gen' && statSync(join(source, name)).isDirectory());
    const missing = [...folders, 'raft/core'].filter((folder) => !readdirSync(join(source, folder)).includes('README.md'));
    expect(missing).toEqual([]);
  });

  test('no test is skipped, and no file has a vague name', () => {
    const names = sources.map((path) => relative(source, path)).filter((path) => /(?:utils?|helpers?|manager|impl)\b/i.test(path));
    expect(names).toEqual([]);
    const skipped = files(join(root, 'test')).filter((path) =>
      /\b(?:it|test|describe)\.(?:skip|only|todo)\(/.test(readFileSync(path, 'utf8')),
    );
    expect(skipped.map((path) => relative(root, path))).toEqual([]);
  });
});
