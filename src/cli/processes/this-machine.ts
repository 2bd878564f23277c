/** The plan for the machine that this process runs on. */
import { availableParallelism, totalmem } from 'node:os';
import { type BrokerConfig, loadConfig } from '../../broker/config/config.ts';
import type { ConfigSources } from '../../broker/config/sources.ts';
import { findProcesses } from './directories.ts';
import { type Plan, type PlannedProcess, planProcesses } from './plan.ts';

/** Errors: INVALID_CONFIG, DATA_DIRECTORY. */
export function planThisMachine(config: BrokerConfig): Plan {
  // Both obey the limits of a container or a systemd unit. Without a limit, the memory is 0 or huge.
  const resources = { cores: availableParallelism(), memoryBytes: Math.min(totalmem(), process.constrainedMemory() || totalmem()) };
  return planProcesses(config, resources, findProcesses(config.dataDirectory));
}

export function sourcesOf(sources: ConfigSources, { set }: PlannedProcess): ConfigSources {
  return { ...sources, set: [...(sources.set ?? []), ...set] };
}

/** Errors: INVALID_CONFIG. */
export function configOf(sources: ConfigSources, planned: PlannedProcess): BrokerConfig {
  return loadConfig(sourcesOf(sources, planned));
}
