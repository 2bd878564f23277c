/** Runs one broker in this process: starts it, serves until it is told to stop or is removed, and stops it. */
import { flushCompileCache } from 'node:module';
import { FlotillaError, messageOf } from '../base/errors.ts';
import { type Broker, RemovedDirectory } from '../broker/broker.ts';
import type { BrokerConfig } from '../broker/config/config.ts';
import { PodVolume } from '../broker/maintenance/pod-volume.ts';
import { HttpGuard } from '../http/guard.ts';
import { Probes } from '../http/probes.ts';
import { NodeDisk } from '../platform/disk/disk.ts';
import type { ProcessLogger } from '../platform/logger.ts';
import { crcLibrary, lz4Library, snappyLibrary } from '../platform/native/napi-library.ts';
import { watchBuffers } from '../platform/process/buffer-watch.ts';
import { releaseSpareMemory } from '../platform/process/idle-heap.ts';
import { composeBroker } from './compose.ts';
import { closeDataFolders, explainDirectory } from './data-directory.ts';
import type { Parent } from './processes/parent.ts';

/** How long after the broker is ready Node's compile cache is saved. The delay keeps the saving from slowing the start. */
const SAVE_COMPILED_MS = 2_000;
/** How long after the broker is ready the memory of its start is freed. By then, the recovered entries are in segments. */
const RELEASE_MEMORY_MS = 3_000;
/**
 * On a broker whose memory budgets are scaled to this fraction or less, buffers are garbage-collected early. Garbage could otherwise take
 * more memory than all budgets together.
 */
const COLLECTS_EARLY_SCALE = 1 / 4;

/** What {@link runBroker} needs to run one broker in this process. */
export interface BrokerRun {
  readonly config: BrokerConfig;
  readonly log: ProcessLogger;
  readonly parent: Parent | undefined;
  /** Asks `flotilla dev` for a worker. */
  readonly needsWorker: (() => void) | undefined;
  /** Fires when the broker is to stop. */
  readonly signal: AbortSignal;
  /** The link to the machine's supervisor. Not set if there is none. */
  readonly supervision?: Supervision;
}

/** The callbacks through which a broker process talks to its machine's supervisor. */
export interface Supervision {
  /** Why other processes of the machine are not ready. */
  others(): readonly string[];
  started(broker: Broker): void;
  removed(): void;
}

/** Runs a broker, and resolves after a clean stop. Rejects if the broker cannot start listening. A later error exits the process. */
export async function runBroker(run: BrokerRun): Promise<void> {
  const { config, log, parent, signal, supervision } = run;
  const { podId, dataDirectory } = config;
  const volume = podId === undefined || supervision !== undefined ? undefined : new PodVolume(new NodeDisk(), dataDirectory, podId);
  const fail = (thrown: unknown) => endWith(explainDirectory(thrown, dataDirectory), run);
  let discarding: Promise<never> | undefined;
  const fatal = (thrown: unknown): void => {
    // If the cluster has removed the broker of this data directory, mark the Kubernetes volume as discarded before exiting. The same
    // refusal causes further fatal errors, which must not end the process until the mark is written.
    if (volume !== undefined && thrown instanceof RemovedDirectory) discarding ??= discardVolume(volume, thrown).then(fail, fail);
    if (discarding === undefined) fail(thrown);
  };
  // Records on the Kubernetes volume that this pod has joined the cluster. A failure is only logged, because a broker with a full disk must
  // still run. At worst, its pod joins again after it was decommissioned.
  const recordMember = () => volume?.recordMember().catch((error: unknown) => log.warn('pod.not-recorded', { reason: messageOf(error) }));
  process.on('uncaughtException', fatal);
  process.on('unhandledRejection', fatal);
  if (config.budgetScale <= COLLECTS_EARLY_SCALE) watchBuffers();
  // Refuse to start without these packages. Queues, compaction and lookups by time must be able to read every stored batch.
  for (const load of [crcLibrary, lz4Library, snappyLibrary]) load();
  try {
    const guard = new HttpGuard(config);
    const probes = await Probes.open(config, guard, supervision?.others);
    if (await volume?.emptyIfDiscarded()) log.info('pod.volume-emptied', { directory: dataDirectory });
    await closeDataFolders(dataDirectory);
    const broker = await composeBroker(config, log, fatal, guard, probes, run.needsWorker);
    supervision?.started(broker);
    const ready = broker.ready(signal).then(
      () => {
        log.info('broker.ready', { brokerId: broker.brokerId, addresses: [...broker.addresses.values()], pid: process.pid });
        parent?.ready();
        // Node saves the compile cache only on a clean exit, but a killed broker should restart just as fast.
        setTimeout(flushCompileCache, SAVE_COMPILED_MS).unref();
        setTimeout(releaseSpareMemory, RELEASE_MEMORY_MS).unref();
        return recordMember();
      },
      (error: unknown) => (signal.aborted ? undefined : fatal(error)),
    );
    // A broker that was removed from its cluster stops normally. This is not a failure.
    await Promise.race([interrupted(signal), broker.removed.then(() => supervision?.removed())]);
    await broker.stop(config.shutdownTimeoutMs);
    await ready;
    // Records the membership again, because the broker may have been removed before it was ready.
    if (!signal.aborted) await recordMember();
    await probes.close();
  } catch (thrown) {
    throw explainDirectory(thrown, dataDirectory);
  }
}

/**
 * Marks the volume as discarded if it was inherited from an earlier pod, and returns the error to exit with. The next process empties the
 * volume, because this process has files open in it.
 */
async function discardVolume(volume: PodVolume, refusal: RemovedDirectory): Promise<FlotillaError> {
  const message = (await volume.discardIfInherited())
    ? 'The volume belongs to a broker that was decommissioned. When the container restarts, it empties the volume and joins as a new broker.'
    : 'The broker of this pod was decommissioned. Lower the number of replicas to remove the pod, or delete the pod to let it join as a new broker.';
  return new FlotillaError('DATA_DIRECTORY', message, { cause: refusal });
}

/** Logs the error, reports it to the parent, and exits the process. */
export function endWith(error: unknown, { log, parent, supervision }: Pick<BrokerRun, 'log' | 'parent' | 'supervision'>): never {
  if (supervision !== undefined && error instanceof RemovedDirectory) {
    log.info('broker.removed', { reason: 'The broker was decommissioned while it was offline.' });
    supervision.removed();
    process.exit(0);
  }
  parent?.failed(messageOf(error), error instanceof FlotillaError ? error.code : undefined);
  log.error('broker.failed', error instanceof FlotillaError ? { reason: error.message, code: error.code } : { error });
  process.exit(1);
}

function interrupted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
}
