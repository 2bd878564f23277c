/** Interprets manifests as Kubernetes would, as far as the tests need. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { root } from '../../scripts/repository.ts';

type Labels = Readonly<Record<string, string>>;

interface Metadata {
  readonly name: string;
  readonly labels: Labels;
  readonly annotations?: Labels;
}

interface SecretKey {
  readonly name: string;
  readonly key: string;
}

export interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly fieldRef?: { readonly fieldPath: string }; readonly secretKeyRef?: SecretKey };
}

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
}

export interface Container {
  readonly image: string;
  readonly args: readonly string[];
  readonly env: readonly Variable[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly readinessProbe: Probe;
  readonly livenessProbe: Probe;
  readonly lifecycle: { readonly preStop: { readonly exec: { readonly command: readonly string[] } } };
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
}

export interface StatefulSet {
  readonly kind: 'StatefulSet';
  readonly apiVersion: string;
  readonly metadata: Metadata;
  readonly spec: {
    readonly serviceName: string;
    readonly replicas: number;
    readonly ordinals: { readonly start: number };
    readonly selector: { readonly matchLabels: Labels };
    readonly template: {
      readonly metadata: { readonly labels: Labels };
      readonly spec: {
        readonly terminationGracePeriodSeconds: number;
        readonly topologySpreadConstraints: readonly {
          readonly labelSelector: { readonly matchLabels: Labels };
          readonly nodeTaintsPolicy?: string;
        }[];
        readonly containers: readonly [Container];
        readonly volumes?: readonly {
          readonly name: string;
          readonly secret: { readonly secretName: string; readonly items: readonly { readonly key: string; readonly path: string }[] };
        }[];
      };
    };
    readonly volumeClaimTemplates: readonly { readonly metadata: { readonly name: string } }[];
  };
}

export interface Service {
  readonly kind: 'Service';
  readonly apiVersion: string;
  readonly metadata: Metadata;
  readonly spec: {
    readonly clusterIP?: string;
    readonly selector: Labels;
    readonly ports: readonly { readonly name: string; readonly port: number; readonly targetPort: string }[];
  };
}

export interface DisruptionBudget {
  readonly kind: 'PodDisruptionBudget';
  readonly apiVersion: string;
  readonly metadata: Metadata;
  readonly spec: { readonly maxUnavailable: number; readonly selector: { readonly matchLabels: Labels } };
}

export interface ServiceMonitor {
  readonly kind: 'ServiceMonitor';
  readonly apiVersion: string;
  readonly metadata: Metadata;
  readonly spec: {
    readonly jobLabel: string;
    readonly selector: { readonly matchLabels: Labels };
    readonly endpoints: readonly {
      readonly port: string;
      readonly scheme?: string;
      readonly tlsConfig?: { readonly serverName: string; readonly ca: { readonly secret: SecretKey } };
    }[];
  };
}

export interface PrometheusRule {
  readonly kind: 'PrometheusRule';
  readonly apiVersion: string;
  readonly metadata: Metadata;
  readonly spec: unknown;
}

export type Manifest = StatefulSet | Service | DisruptionBudget | ServiceMonitor | PrometheusRule;

export function manifestsIn(file: string): readonly Manifest[] {
  return parseAllDocuments(readFileSync(join(root, file), 'utf8')).map((document) => {
    if ('errors' in document && document.errors.length > 0) throw document.errors[0];
    return ('toJS' in document ? document.toJS() : undefined) as Manifest;
  });
}

export function ofKind<K extends Manifest['kind']>(manifests: readonly Manifest[], kind: K): Extract<Manifest, { kind: K }>[] {
  return manifests.filter((manifest): manifest is Extract<Manifest, { kind: K }> => manifest.kind === kind);
}

export function selects(selector: Labels, labels: Labels): boolean {
  return Object.entries(selector).every(([name, value]) => labels[name] === value);
}

/** Returns the Secret that `kubectl create secret generic --from-file` creates from a folder. */
export function secretOf(folder: string): Labels {
  return Object.fromEntries(readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), 'utf8')]));
}

/** Returns the environment of the pod with this ordinal. Resolves pod fields, Secret keys and `$(NAME)` references to earlier variables. */
export function environmentOf(set: StatefulSet, ordinal: number, zone: string, secret: Labels = {}): Record<string, string> {
  const fields: Labels = {
    'metadata.name': `${set.metadata.name}-${ordinal}`,
    'metadata.namespace': 'events',
    'metadata.uid': `uid-of-pod-${ordinal}`,
    "metadata.labels['apps.kubernetes.io/pod-index']": String(ordinal),
    "metadata.labels['topology.kubernetes.io/zone']": zone,
  };
  const environment: Record<string, string> = {};
  for (const { name, value, valueFrom } of set.spec.template.spec.containers[0].env) {
    const text = value ?? fields[valueFrom?.fieldRef?.fieldPath ?? ''] ?? secret[valueFrom?.secretKeyRef?.key ?? ''];
    if (text === undefined) throw new Error(`${name} is from a field that no pod has, or from a key that the Secret lacks`);
    environment[name] = text.replaceAll(/\$\((\w+)\)/g, (all, variable: string) => environment[variable] ?? all);
  }
  return environment;
}
