/** Compiles application.ts as Nest's users do, and checks it as a process. package.e2e.test.ts calls this, because it packs the SDK. */
import { spawnSync } from 'node:child_process';
import { cpSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { root, tool } from '../../../scripts/repository.ts';
import { connect } from '../../../src/client/index.ts';
import type { DevCluster } from '../../dev-cluster.ts';
import { TemporaryDirectory } from '../../processes.ts';
import { Program } from '../../program.ts';

interface Setting {
  readonly project: TemporaryDirectory;
  readonly cluster: DevCluster;
  /** Of the topics and groups. */
  readonly prefix: string;
}

export function compileNestApplication(packedSdk: string, type: 'commonjs' | 'module'): TemporaryDirectory {
  const project = new TemporaryDirectory();
  cpSync(packedSdk, project.join('node_modules/@flotilla/client'), { recursive: true });
  for (const scope of ['@bufbuild', '@grpc', '@nestjs', '@types'])
    symlinkSync(join(root, 'node_modules', scope), project.join('node_modules', scope));
  cpSync(join(import.meta.dirname, 'application.ts'), project.join('main.ts'));
  const compilerOptions = {
    module: 'nodenext',
    target: 'ES2023',
    types: ['node'],
    strict: true,
    skipLibCheck: true,
    isolatedModules: true,
    experimentalDecorators: true,
    emitDecoratorMetadata: true,
  };
  writeFileSync(project.join('package.json'), JSON.stringify({ type }));
  writeFileSync(project.join('tsconfig.json'), JSON.stringify({ compilerOptions, files: ['main.ts'] }));
  const [command = '', ...args] = tool('typescript', 'tsc');
  expect(spawnSync(command, [...args, '-p', project.path], { encoding: 'utf8' })).toMatchObject({ stdout: '', status: 0 });
  return project;
}

async function prepare({ cluster, prefix }: Setting) {
  const client = await connect({ bootstrap: cluster.bootstrap });
  for (const name of ['orders', 'emails']) await client.admin.createTopic({ name: `${prefix}.${name}`, partitions: 1 });
  return { client, order: (id: string) => client.send(`${prefix}.orders`, { value: JSON.stringify({ id }) }) };
}

const start = ({ project, cluster, prefix }: Setting) =>
  new Program(process.execPath, [project.join('main.js'), cluster.bootstrap, prefix], { NO_COLOR: '1' });
const eventsOf = ({ output }: Program) => [...output.matchAll(/^event (?!listening)(.*)$/gm)].map(([, event]) => event);

export async function checkLifecycle(setting: Setting): Promise<void> {
  const { client, order } = await prepare(setting);
  await using _ = client;
  await order('early');
  await using first = start(setting);
  const [, url] = await first.printed(/listening at (\S+)/);
  await first.printed(/mailed early/);
  expect(eventsOf(first)[0]).toBe('billing opened');
  await expect.poll(async () => (await fetch(`${url}/ready`)).json()).toEqual({ ready: true, state: 'ready' });
  expect(first.output).toMatch(/LOG \[Flotilla\] partitions\.assigned \{"group":/);
  expect(first.output).toMatch(/\[Flotilla\] \S+ \{.*"offset":0.*\nError: mail failed\n[\s\S]*Caused by: Error: connection refused/);

  await order('slow order');
  await client.send(`${setting.prefix}.emails`, { value: 'slow job' });
  const response = fetch(`${url}/late`, { method: 'POST' });
  for (const event of [/billing slow order/, /mailing slow job/, /request began/]) await first.printed(event);
  expect(await first.end('SIGTERM'), first.output).toEqual({ code: null, signal: 'SIGTERM' });
  expect(eventsOf(first).slice(-4, -2).sort()).toEqual(['billed slow order', 'mailed slow job']);
  expect(eventsOf(first).slice(-2)).toEqual(['billing closed', 'database closed']);
  expect((await response).status).toBe(201);
  expect(first.output).not.toContain('ERROR');

  // The next process gets only what was sent during the shutdown.
  await using second = start(setting);
  for (const event of [/mailed late/, /mailed slow order/]) await second.printed(event);
  await second.end('SIGTERM');
  const done = eventsOf(second).filter((event) => /^(?:billed|mailed)/.test(event!));
  expect(done.sort()).toEqual(['billed late', 'mailed late', 'mailed slow order']);
}

export async function checkFailedRun(setting: Setting): Promise<void> {
  const { client, order } = await prepare(setting);
  await using _ = client;
  await order('poison');
  await using application = start(setting);
  expect(await application.ended, application.output).toEqual({ code: 1, signal: null });
  expect(application.output).toMatch(/ERROR \[Flotilla\] handler\.ended \{"handler":"Billing\.bill"\}\n.*the card is poisoned/);
}
