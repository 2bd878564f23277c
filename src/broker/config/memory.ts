/**
 * Fits a broker's memory budgets to the memory that it may use. Each budget has a full size, and all of them shrink by one factor. A
 * single factor keeps their proportions, on which backpressure relies: producers wait before Raft refuses or drops anything.
 */

import { FULL_BUDGET_BYTES } from '../../base/budget.ts';
import { type ConfigKey, INT32_MAX, parseConfigValue } from './value.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

/** The memory that one broker process may use. */
export interface MemoryLimits {
  /** The process's share of the container's limit, or of the machine's memory. */
  readonly processBytes: number;
  /** V8's limit on the JavaScript heap. */
  readonly heapBytes: number;
}

/** From this much memory on, the budgets have their full size. */
const FULL_BUDGETS_BYTES = 2048 * MIB;
/**
 * The factor for memory budgets is rounded to eighths. Machines of the same size then get the same budgets, although each reports slightly
 * less memory than it has.
 */
const SCALE_STEPS = 8;

/**
 * Memory limits that are large enough for full budgets. They apply to a simulated broker, and to a configuration that is read without
 * running a broker.
 */
export const AMPLE_MEMORY: MemoryLimits = { processBytes: 65_536 * MIB, heapBytes: 65_536 * MIB };

/**
 * What each replica needs, and what the broker needs besides (docs/reference/sizing.md). The figures for the heap leave room for garbage
 * and requests, because a broker that has been given more replicas than its heap holds cannot even start again.
 */
const HEAP = { replicaBytes: 14 * KIB, otherBytes: 64 * MIB };
const PROCESS = { replicaBytes: 11.5 * KIB, otherBytes: 40 * MIB };
/** The lowest default limit on replicas, so that even the smallest broker accepts the internal topics and a few others. */
const MIN_DEFAULT_REPLICAS = 1_000;

export const memoryKeys = [
  {
    key: 'flotilla.broker.replicas.max',
    type: 'int',
    default: undefined,
    min: 1,
    max: INT32_MAX,
    dynamic: true,
    doc: "The most partition replicas that this broker accepts. Replicas that it already has are kept. The default is as many as fit into its memory and into Node's heap limit.",
  },
] as const satisfies readonly ConfigKey[];

/** Returns the factor for all memory budgets, from 1/8 with 256 MiB or less to 1 with 2 GiB or more. */
export function budgetScaleOf({ processBytes }: MemoryLimits): number {
  const steps = Math.round((processBytes / FULL_BUDGETS_BYTES) * SCALE_STEPS);
  return Math.min(Math.max(steps, 1), SCALE_STEPS) / SCALE_STEPS;
}

/** The memory budgets of a broker that have no setting. They are fixed while it runs. */
export interface MemoryBudgets {
  /** The factor by which memory budgets without a setting of their own shrink on a small machine, from 1/8 to 1. */
  readonly budgetScale: number;
  /** What one request may expand to (base/budget.ts). */
  readonly requestBudgetBytes: number;
}

/** A request may use a quarter of the heap, which Node limits to half of the process's memory. */
export function memoryBudgetsOf(limits: MemoryLimits): MemoryBudgets {
  const budgetScale = budgetScaleOf(limits);
  return { budgetScale, requestBudgetBytes: Math.min(FULL_BUDGET_BYTES * budgetScale, limits.heapBytes / 4) };
}

/** Returns the default of a setting for a broker with these limits, as a user would write it. */
export function defaultFor(row: ConfigKey, limits: MemoryLimits): string | undefined {
  if (row.key === 'flotilla.broker.replicas.max') return String(defaultMaxReplicas(limits));
  if (row.followsMemory !== true || row.default === undefined) return row.default;
  const full = parseConfigValue(row, row.default) as number;
  const scaled = full * budgetScaleOf(limits);
  return row.type === 'bytes' ? `${Math.ceil(scaled / MIB)}MiB` : String(Math.ceil(scaled));
}

function defaultMaxReplicas({ processBytes, heapBytes }: MemoryLimits): number {
  const fitting = (bytes: number, { replicaBytes, otherBytes }: typeof HEAP) => Math.floor((bytes - otherBytes) / replicaBytes);
  return Math.max(Math.min(fitting(heapBytes, HEAP), fitting(processBytes, PROCESS)), MIN_DEFAULT_REPLICAS);
}
