/** Renders the chart's workers with Helm. test/kubernetes/real runs them. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ServiceMonitor } from '@kubernetes-models/prometheus-operator/monitoring.coreos.com/v1/ServiceMonitor';
import { Deployment } from 'kubernetes-models/apps/v1/Deployment';
import { PodDisruptionBudget } from 'kubernetes-models/policy/v1/PodDisruptionBudget';
import { Service } from 'kubernetes-models/v1/Service';
import { describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { RELEASE } from '../../src/base/release.ts';
import { readWorkerConfig } from '../../src/cli/worker/config.ts';
import { type Manifest, ofKind, selects } from '../kubernetes/cluster.ts';
import { TemporaryDirectory } from '../processes.ts';
import { CHART, render } from './chart.ts';
import { STATE_DIRECTORY } from './queries.ts';

const worker = {
  enabled: true,
  replicas: 3,
  fileRoots: ['/files', '/secrets'],
  allowedHosts: ['*.example.com', 'db:5432'],
  allowedVariables: ['DB_*'],
  config: { 'value.converter': 'avro', 'flotilla.connect.host.names': 'connect.example.com' },
  env: [{ name: 'DB_USER', value: 'shop' }],
  envFrom: [{ secretRef: { name: 'db' } }],
  volumes: [{ name: 'files', emptyDir: {} }],
  volumeMounts: [{ name: 'files', mountPath: '/files' }],
  pod: { priorityClassName: 'streaming' },
};

const isOfWorkers = ({ metadata }: Manifest) => metadata.name.startsWith('flotilla-worker');
const deploymentIn = (all: readonly Manifest[]) => new Deployment(all.find(({ kind }: { kind: string }) => kind === 'Deployment') as never);

describe.each([false, true])('with security.enabled=%s', (enabled) => {
  const others = { security: { enabled }, prometheus: { monitor: true } };
  const all = render({ ...others, worker });
  const own = all.filter(isOfWorkers);
  const pod = deploymentIn(own).spec?.template;
  const [container] = pod?.spec?.containers ?? [];

  test("workers change none of the brokers' manifests", () => {
    expect(all.filter((each) => !isOfWorkers(each))).toEqual(render(others));
  });

  test('the manifests are valid against the Kubernetes schemas', () => {
    const models = { Deployment, Service, PodDisruptionBudget, ServiceMonitor };
    expect(new Set(own.map(({ kind }) => kind))).toEqual(new Set(Object.keys(models)));
    for (const each of own) new models[each.kind as keyof typeof models](each as never).validate();
  });

  test("the workers' selectors match them, and the brokers' do not", () => {
    const labels = pod?.metadata?.labels ?? {};
    const matching = [
      ...ofKind(all, 'Service').filter(({ spec }) => selects(spec.selector, labels)),
      ...ofKind(all, 'PodDisruptionBudget').filter(({ spec }) => selects(spec.selector.matchLabels, labels)),
    ];
    expect(matching).toEqual([...ofKind(own, 'Service'), ...ofKind(own, 'PodDisruptionBudget')]);
    const scraped = ofKind(all, 'ServiceMonitor').map(({ spec }) =>
      ofKind(all, 'Service').flatMap(({ metadata }) => (selects(spec.selector.matchLabels, metadata.labels) ? metadata.name : [])),
    );
    expect(scraped).toEqual([['flotilla-headless'], ['flotilla-worker-headless']]);
  });

  test('a worker accepts its keys, and the probes use its protocol', async () => {
    const environment = Object.fromEntries(container?.env?.map(({ name, value }) => [name, value]) ?? []);
    const set = container?.args?.slice(1).map((arg) => arg.replace('--set=', '')) ?? [];
    const { keys, listener, warnings } = await readWorkerConfig({ set }, environment);
    expect(warnings).toEqual([]);
    expect(keys).toMatchObject({
      'value.converter': 'avro',
      'flotilla.connect.file.roots': worker.fileRoots,
      'flotilla.connect.allowed.hosts': worker.allowedHosts,
      'flotilla.connect.allowed.variables': worker.allowedVariables,
      'flotilla.connect.host.names': expect.arrayContaining(['flotilla-worker', 'connect.example.com']),
    });
    expect(listener).toMatchObject({ scheme: enabled ? 'https' : 'http', port: container?.ports?.[0]?.containerPort });
    for (const probe of [container?.readinessProbe, container?.livenessProbe])
      expect(probe?.httpGet?.scheme).toBe(listener.scheme.toUpperCase());
  });

  test("a worker can write SQL's state", () => {
    const { name, readOnly } = container?.volumeMounts?.find(({ mountPath }) => mountPath === STATE_DIRECTORY) ?? {};
    expect([readOnly, pod?.spec?.volumes?.find((volume) => volume.name === name)?.emptyDir]).toEqual([undefined, expect.anything()]);
  });

  test("a worker gets nothing from the brokers' Secret but the CA certificate", () => {
    expect(JSON.stringify(container)).not.toContain('flotilla-security');
    const sources = pod?.spec?.volumes?.flatMap(({ projected }) => projected?.sources ?? []) ?? [];
    const keys = sources.flatMap(({ secret }) => (secret?.name === 'flotilla-security' ? secret.items?.map(({ key }) => key) : []));
    expect(keys).toEqual(enabled ? ['ca.crt'] : []);
  });

  test('the values of an older release, which `--reuse-values` keeps, give the same manifests', () => {
    using chart = new TemporaryDirectory();
    cpSync(CHART, chart.path, { recursive: true });
    const { worker: _, ...older } = parse(readFileSync(join(CHART, 'values.yaml'), 'utf8')) as Record<string, unknown>;
    writeFileSync(chart.join('values.yaml'), stringify(older));
    for (const values of [others, { ...others, worker: { enabled: true } }]) expect(render(values, chart.path)).toEqual(render(values));
  });
});

test('0 replicas and addUser=false are not taken for missing values', () => {
  const { spec } = deploymentIn(
    render({ security: { enabled: true }, worker: { enabled: true, replicas: 0, security: { addUser: false } } }),
  );
  expect([spec?.replicas, spec?.template.spec?.initContainers]).toEqual([0, undefined]);
});

test.each([
  [{ config: { listeners: 'http://:1' } }, false, /listeners/],
  [{ fileRoots: ['files'] }, false, /fileRoots/],
  [{ security: { secret: 'keys' } }, false, /security is off/],
  [{ security: { user: 'admin' } }, true, /is a super user/],
])('%j is refused', (wrong, enabled, message) => {
  expect(() => render({ security: { enabled }, worker: { enabled: true, ...wrong } })).toThrow(message);
});

test("the default images have the release's version, and given images stay as they are", () => {
  const imagesOf = (values: object) => JSON.stringify(render(values)).match(/(?<="image":")[^"]+/g);
  expect(new Set(imagesOf({ worker }))).toEqual(new Set([`flotilla:${RELEASE}`, `flotilla-worker:${RELEASE}`]));
  expect(new Set(imagesOf({ image: 'a', worker: { ...worker, image: 'b:1' } }))).toEqual(new Set(['a', 'b:1']));
});
