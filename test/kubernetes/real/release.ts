/** Installs Flotilla with only helm and kubectl, in its own namespace under the `restricted` Pod Security Standard. */
import { execFile } from 'node:child_process';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { parse } from 'yaml';
import { root } from '../../../scripts/repository.ts';
import { IMAGE, loadImage } from './image.ts';

const CHART = 'deploy/helm/flotilla';
const NAME = 'flotilla';
const READY_WITHIN = '5m';
/** The context is required, because kubectl would otherwise use its current cluster. */
const context = process.env['KUBERNETES_TEST_CONTEXT'] || fail('Set KUBERNETES_TEST_CONTEXT to the kubectl context of a test cluster.');

function fail(message: string): never {
  throw new Error(message);
}

async function run(file: string, args: readonly string[], input?: string): Promise<string> {
  const running = promisify(execFile)(file, args, { cwd: root, maxBuffer: 2 ** 26 });
  running.child.stdin?.end(input);
  return (await running).stdout.trim();
}

/** The fields of `kubectl get pod --output json` that the tests use. */
export interface Pod {
  readonly metadata: { readonly name: string; readonly uid: string };
  readonly spec: { readonly nodeName?: string };
  readonly status: { readonly phase: string };
}

export class Release implements AsyncDisposable {
  readonly namespace: string;

  private constructor(namespace: string) {
    this.namespace = namespace;
  }

  /** Creates the namespace without installing anything. */
  static async open(name: string): Promise<Release> {
    loadImage();
    const release = new Release(`flotilla-test-${name}-${process.pid}`);
    await release.kubectl('create', 'namespace', release.namespace);
    await release.kubectl('label', 'namespace', release.namespace, 'pod-security.kubernetes.io/enforce=restricted');
    return release;
  }

  /** Installs the chart with settings in the format of `--set`. Resolves when all brokers are ready. */
  async install(...settings: string[]): Promise<void> {
    await this.#helm('install', NAME, CHART, '--wait', '--timeout', READY_WITHIN, ...sets([`image=${IMAGE}`, ...settings]));
  }

  /** Does not wait for the pods. */
  upgrade(...settings: string[]): Promise<void> {
    return this.upgradeWithin(READY_WITHIN, ...settings);
  }

  /** Like {@link upgrade}, with a time limit for the hooks, such as `30s`. */
  async upgradeWithin(timeout: string, ...settings: string[]): Promise<void> {
    await this.#helm('upgrade', NAME, CHART, '--reuse-values', '--timeout', timeout, ...sets(settings));
  }

  /** Renders the drain hook without access to the cluster, as Argo CD does, and runs it. Returns its log once it has succeeded. */
  async runRenderedHook(...settings: string[]): Promise<string> {
    const job = `job/${NAME}-drain`;
    await this.kubectl('delete', job, '--ignore-not-found');
    const only = ['--kube-version', '1.28.0', '--show-only', 'templates/drain.yaml'];
    await this.apply(parse(await this.#helm('template', NAME, CHART, ...only, ...sets([`image=${IMAGE}`, ...settings]))));
    await this.kubectl('wait', job, '--for=condition=Complete', `--timeout=${READY_WITHIN}`);
    return this.kubectl('logs', job);
  }

  /** Reverts the last upgrade. */
  async rollback(): Promise<void> {
    await this.#helm('rollback', NAME);
  }

  #helm(...args: string[]): Promise<string> {
    return run('helm', ['--kube-context', context, '--namespace', this.namespace, ...args]);
  }

  kubectl(...args: string[]): Promise<string> {
    return run('kubectl', ['--context', context, '--namespace', this.namespace, ...args]);
  }

  async apply(manifest: unknown): Promise<void> {
    await run('kubectl', ['--context', context, '--namespace', this.namespace, 'apply', '--filename', '-'], JSON.stringify(manifest));
  }

  /** Runs the CLI in the pod of broker 1. */
  flotilla(...args: string[]): Promise<string> {
    return this.kubectl('exec', `${NAME}-1`, '--', 'flotilla', ...args);
  }

  /** Resolves when every pod matches the current chart and every replica is in sync. */
  async settled(): Promise<void> {
    await this.kubectl('rollout', 'status', `statefulset/${NAME}`, `--timeout=${READY_WITHIN}`);
    const healthy = () => this.flotilla('cluster', 'health', '--wait', '--timeout', '240').then(() => true);
    // Just after a node loses power, Kubernetes still considers it available and its pods ready.
    await until(() => healthy().catch((error: Error) => (/Internal error occurred/.test(error.message) ? false : Promise.reject(error))));
  }

  /** Returns the pods of the brokers or of the workers, sorted by name. */
  async pods(of: 'flotilla' | 'flotilla-worker' = 'flotilla'): Promise<readonly Pod[]> {
    const selector = `app.kubernetes.io/instance=${NAME},app.kubernetes.io/name=${of}`;
    const { items } = JSON.parse(await this.kubectl('get', 'pods', '--selector', selector, '--output', 'json')) as {
      items: readonly Pod[];
    };
    return items;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // If all brokers stopped gracefully at once, each would wait for a healthy cluster until its timeout.
    await this.kubectl('delete', 'statefulset,deployment,replicaset,job', '--all', '--cascade=orphan');
    await this.kubectl('delete', 'pod', '--all', '--force', '--grace-period=0');
    await this.kubectl('delete', 'namespace', this.namespace, '--timeout=4m');
  }
}

function sets(settings: readonly string[]): string[] {
  return settings.flatMap((setting) => ['--set', setting]);
}

export async function until(condition: () => Promise<boolean>): Promise<void> {
  while (!(await condition())) await setTimeout(500);
}

/** Powers a node off or on with the command that the test machine provides. */
export async function power(node: string, isOn: boolean): Promise<void> {
  const command = process.env[isOn ? 'KUBERNETES_TEST_START_NODE' : 'KUBERNETES_TEST_STOP_NODE'] ?? '';
  await run('sh', ['-c', command.replaceAll('{node}', node)]);
}
