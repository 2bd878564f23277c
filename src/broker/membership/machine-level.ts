/** A broker with `broker.machine` registers only when the metadata can hold its machine. Else it would count as a machine of its own. */
import { MACHINES_LEVEL } from '../../metadata/records.ts';

/** Why a broker on this machine can't register. Undefined: it can, or the level is not known yet (0). */
export function machineTooEarly(machine: string | undefined, featureLevel: number): string | undefined {
  if (machine === undefined || featureLevel === 0 || featureLevel >= MACHINES_LEVEL) return undefined;
  return (
    `broker.machine and broker.processes need feature level ${MACHINES_LEVEL}, and the cluster is at ${featureLevel}. ` +
    'Start this broker without them, upgrade all brokers, run flotilla feature upgrade, and then set them'
  );
}
