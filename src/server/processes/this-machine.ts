/** The plan for the machine that this process runs on. */
import { availableParallelism, totalmem } from 'node:os';
import { type BrokerConfig, loadConfig } from '../../broker/config/config.ts';
import type { ConfigSources } from '../../broker/config/sources.ts';
import { findProcesses } from './directories.ts';
import { type Plan, type PlannedProcess, planProcesses } from './plan.ts';

/** Throws INVALID_CONFIG or DATA_DIRECTORY. */
export function planThisMachine(config: BrokerConfig): Plan {
  // Both values respect the limits of a container or a systemd unit. Without a limit, `constrainedMemory` returns 0 or a huge number.
  const resources = { cores: availableParallelism(), memoryBytes: Math.min(totalmem(), process.constrainedMemory() || totalmem()) };
  return planProcesses(config, resources, findProcesses(config.dataDirectory));
}

export function sourcesOf(sources: ConfigSources, { set }: PlannedProcess): ConfigSources {
  return { ...sources, set: [...(sources.set ?? []), ...set] };
}

/** Throws INVALID_CONFIG. */
export function configOf(sources: ConfigSources, planned: PlannedProcess): BrokerConfig {
  return loadConfig(sourcesOf(sources, planned));
}
