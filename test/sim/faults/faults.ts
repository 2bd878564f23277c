import { copyFaults } from './copies.ts';
import { diskFaults } from './disk.ts';
import type { Fault } from './fault.ts';
import { logFaults } from './log.ts';
import { membershipFaults } from './membership.ts';
import { networkFaults } from './network.ts';
import { placeFaults } from './places.ts';
import { processFaults } from './process.ts';
import { stepFaults } from './steps.ts';

/** What every world draws from. The order decides what a seed draws: new ones come last in their file, and change all seeds. */
const drawn = [...processFaults, ...networkFaults, ...diskFaults, ...membershipFaults, ...logFaults, ...placeFaults, ...copyFaults];

export const COMMON_FAULTS: readonly string[] = drawn.map(({ name }) => name);

/** Every fault that there is, by name. */
export const FAULTS: ReadonlyMap<string, Fault> = new Map([...drawn, ...stepFaults].map((fault) => [fault.name, fault]));
