/** The cluster that the Kafka clients connect to: three Flotilla brokers, or the cluster in `KAFKA_BOOTSTRAP` for comparison. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DevCluster } from '../dev-cluster.ts';
import { until } from '../processes.ts';
import { endRunning } from './running.ts';

const { KAFKA_BOOTSTRAP } = process.env;

/** False if another cluster is tested, which may support more than Flotilla. */
export const isFlotilla = KAFKA_BOOTSTRAP === undefined;

let own: DevCluster | undefined;
let names = 0;

export async function startCluster(): Promise<void> {
  if (isFlotilla) own = await DevCluster.start();
}

export async function endCluster(): Promise<void> {
  await endRunning();
  await own?.[Symbol.asyncDispose]();
  own = undefined;
}

/** Returns the broker addresses for clients. The cluster must be up. */
export function brokers(): string[] {
  const bootstrap = KAFKA_BOOTSTRAP ?? own?.bootstrap;
  if (bootstrap === undefined) throw new Error('the cluster is not up yet');
  return bootstrap.split(',');
}

/** Kills a Flotilla broker with SIGKILL. */
export async function kill(broker: number): Promise<void> {
  await own?.end(broker, 'SIGKILL');
}

/** Starts a broker, and resolves once it is ready. No other broker may be killed until then. */
export async function start(broker: number): Promise<void> {
  own?.start(broker);
  await allReady();
}

/** Waits until all brokers are ready. Some clients give up at once if a known broker refuses them. */
export async function allReady(): Promise<void> {
  for (const address of isFlotilla ? brokers() : []) {
    await until(() =>
      fetch(`http://${address}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
  }
}

/** Returns the end of each Flotilla broker's log. */
export function lastLogLines(): string {
  if (own === undefined) return '';
  const { directory } = own;
  const endOf = (log: string) => `${log}:\n${readFileSync(join(directory, log), 'utf8').split('\n').slice(-15).join('\n')}`;
  return Array.from({ length: own.brokers }, (_, at) => endOf(`broker-${at + 1}.log`)).join('\n');
}

/** Returns a unique name for a topic or group, even on a cluster that outlives this run. */
export function fresh(kind: string): string {
  return `${kind}-${process.pid.toString(36)}-${Date.now().toString(36)}-${++names}`;
}
