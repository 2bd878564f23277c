/** Runs the Helm chart's pods as containers, with the restrictions in the manifest and the host names that Kubernetes would assign. */
import { execFile } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { environmentOf, manifestsIn, ofKind, secretOf } from '../kubernetes/cluster.ts';
import { run, TemporaryDirectory, until } from '../processes.ts';
import { buildBrokerImage, IMAGE } from './images.ts';

const NETWORK = `flotilla-test-pods-${process.pid}`;
const IDS = [1, 2, 3];
const nameOf = (id: number | string) => `${NETWORK}-${id}`;

async function docker(...args: string[]): Promise<string> {
  return (await promisify(execFile)('docker', args)).stdout.trim();
}

const flotilla = (id: number, ...args: string[]) => docker('exec', nameOf(id), 'flotilla', ...args);
const healthy = (id: number) => flotilla(id, 'cluster', 'health', '--wait', '--timeout', '120');
const addressOf = (id: number) => docker('inspect', '--format', '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}', nameOf(id));

beforeAll(buildBrokerImage);

describe.each(['deploy/kubernetes/flotilla.yaml', 'test/kubernetes/secure.yaml'])('%s', (file) => {
  const [set] = ofKind(manifestsIn(file), 'StatefulSet');
  if (set === undefined) throw new Error('no StatefulSet');
  const [container] = set.spec.template.spec.containers;
  const directory = new TemporaryDirectory();
  const secretFolder = directory.join('secret');

  const startPod = async (id: number) => {
    const variables = Object.entries(environmentOf(set, id, 'a', secretOf(secretFolder)));
    const environment = variables.flatMap(([name, value]) => ['--env', `${name}=${value}`]);
    const host = ['--network', NETWORK, '--network-alias', `${set.metadata.name}-${id}.${set.spec.serviceName}.events.svc`];
    const allowed = ['--user', '1000:1000', '--read-only', '--cap-drop', 'ALL', '--security-opt', 'no-new-privileges'];
    const volumes = container.volumeMounts.flatMap(({ name, mountPath }) => [
      '--volume',
      name === 'data' ? `${nameOf(id)}:${mountPath}` : `${secretFolder}:${mountPath}:ro`,
    ]);
    await docker('run', '--detach', '--name', nameOf(id), ...host, ...allowed, ...volumes, ...environment, IMAGE, ...container.args);
  };

  beforeAll(async () => {
    expect((await run(['security', 'init', directory.path, '--kubernetes', 'events', '--names', '*.example.com'])).code).toBe(0);
    // Kubernetes lets the pod's group read it.
    chmodSync(directory.join('secret', 'tls.key'), 0o644);
    await docker('network', 'create', NETWORK);
    for (const id of IDS) await startPod(id);
  });

  afterAll(async () => {
    await docker('rm', '--force', '--volumes', ...[...IDS, 'other'].map(nameOf));
    await docker('volume', 'rm', '--force', ...IDS.map(nameOf));
    await docker('network', 'rm', NETWORK);
    directory[Symbol.dispose]();
  });

  test('pods form a cluster by host name, and find a pod that restarts at another IP address', async () => {
    // Two brokers report a healthy cluster before the third has registered.
    await until(async () => (await healthy(1)).includes('3 brokers'));
    await flotilla(1, 'topic', 'create', 'orders', '--partitions', '6');
    const before = await addressOf(2);
    await docker('exec', nameOf(2), ...container.lifecycle.preStop.exec.command);
    await docker('stop', '--time', '30', nameOf(2));
    await docker('rm', nameOf(2));
    // Let another container take the address.
    await docker('run', '--detach', '--name', nameOf('other'), '--network', NETWORK, '--entrypoint', 'sleep', IMAGE, '600');
    await startPod(2);
    expect(await addressOf(2)).not.toBe(before);
    expect(await healthy(1)).toContain('3 brokers');
  });

  test('the probes need no login', async () => {
    const ask = 'fetch(process.argv[1]).then(({ status }) => console.log(status))';
    for (const { httpGet } of [container.readinessProbe, container.livenessProbe]) {
      expect(await docker('exec', nameOf(1), 'node', '--eval', ask, `http://${await addressOf(3)}:7180${httpGet.path}`)).toBe('200');
    }
  });
});
