/** A worker's port: Kafka Connect's REST API, probes and metrics. */
import { openPorts } from '../../port/port.ts';
import type { ListenerOptions } from './options.ts';

export type { ListenerOptions, ListenerTls, StartedWorker } from './options.ts';

export interface WorkerListener {
  /** The actual port, also if port 0 was requested. */
  readonly port: number;
  /** Stops accepting connections, lets calls finish until the deadline, and closes the rest. */
  close(deadlineMs: number): Promise<void>;
}

/** Open it before the runtime starts, because the worker's URL needs the port. @throws FlotillaError LISTENER, INVALID_CONFIG */
export async function openListener({ address, tls, log }: ListenerOptions): Promise<WorkerListener> {
  // Provisional: it binds the port, and serves nothing yet.
  const ports = await openPorts({ listeners: [{ name: 'worker', ...address }], protocols: () => [], tls: () => tls, log });
  return { port: Number(ports.addresses.get('worker')?.split(':').at(-1)), close: (deadlineMs) => ports.close(deadlineMs) };
}
