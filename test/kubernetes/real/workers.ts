/** Runs a file source and a query in the chart's workers. The file comes from a ConfigMap, and the name of the topic from a Secret. */
import { expect } from 'vitest';
import { expectWordsCounted } from '../../deploy/queries.ts';
import { loadWorkerImage, WORKER_IMAGE } from './image.ts';
import type { Release } from './release.ts';

const SLOWLY = { interval: 1_000, timeout: 180_000 };

/** Creates what the workers need, and returns the settings that turn them on. */
export async function workerSettings(release: Release): Promise<string[]> {
  loadWorkerImage();
  await release.kubectl('create', 'configmap', 'lines', '--from-literal', 'lines=1\n2\n3\n');
  await release.kubectl('create', 'secret', 'generic', 'lines', '--from-literal', 'LINES_TOPIC=lines');
  return [
    `worker.enabled=true,worker.image=${WORKER_IMAGE},worker.resources.requests.cpu=10m`,
    'worker.volumes[0].name=lines,worker.volumes[0].configMap.name=lines',
    'worker.volumeMounts[0].name=lines,worker.volumeMounts[0].mountPath=/files,worker.fileRoots={/files}',
    'worker.envFrom[0].secretRef.name=lines,worker.allowedVariables={LINES_*}',
  ];
}

/** Creates the connector and the query through a broker, and then replaces all workers. */
export async function expectConnectorToOutliveWorkers(release: Release): Promise<void> {
  const rolledOut = () => release.kubectl('rollout', 'status', 'deployment/flotilla-worker', '--timeout=5m');
  await rolledOut();
  const topic = `\${env:LINES_TOPIC}`;
  const config = { 'connector.class': 'FileStreamSource', file: '/files/lines', topic, 'value.converter': 'string' };
  const create = ['bash', '-c', 'flotilla connect create - --timeout 120 <<<"$0"', JSON.stringify({ name: 'lines', config })];
  await release.kubectl('exec', 'flotilla-1', '--', ...create);
  const read = () => release.flotilla('consume', 'lines', '--from', 'beginning', '--until-end');
  await expect.poll(read, SLOWLY).toBe('1\n2\n3');
  const flotilla = release.flotilla.bind(release);
  await expectWordsCounted(flotilla, 1);
  await release.kubectl('delete', 'pod', '--selector', 'app.kubernetes.io/name=flotilla-worker');
  await rolledOut();
  await release.flotilla('connect', 'restart', 'lines', '--timeout', '120');
  expect(await read()).toBe('1\n2\n3');
  await expectWordsCounted(flotilla, 2);
}
