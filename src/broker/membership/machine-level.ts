/**
 * A broker with `broker.machine` registers only when the metadata can store its machine. Otherwise it would count as a separate machine.
 */
import { MACHINES_LEVEL } from '../../metadata/feature-levels.ts';

/**
 * Returns the reason that a broker on this machine cannot register, without a final full stop. Returns undefined if it can, or if the level
 * is not known yet (0).
 */
export function machineTooEarly(machine: string | undefined, featureLevel: number): string | undefined {
  if (machine === undefined || featureLevel === 0 || featureLevel >= MACHINES_LEVEL) return undefined;
  return (
    `broker.machine and broker.processes need feature level ${MACHINES_LEVEL}, and the cluster is at ${featureLevel}. ` +
    'Start this broker without them, upgrade all brokers, run flotilla feature upgrade, and then set them'
  );
}
