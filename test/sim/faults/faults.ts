import { addressFaults } from './addresses.ts';
import { copyFaults } from './copies.ts';
import { diskFaults } from './disk.ts';
import type { Fault } from './fault.ts';
import { pauseTwice } from './freezes.ts';
import { logFaults } from './log.ts';
import { membershipFaults } from './membership.ts';
import { networkFaults } from './network.ts';
import { processFaults } from './process.ts';
import { rackOutage } from './racks.ts';
import { stepFaults } from './steps.ts';
import { storeFaults } from './store.ts';

/** The faults that every world draws from. Their order affects the draws. Add new faults last in their file. Doing so changes all seeds. */
const drawn = [...processFaults, ...networkFaults, ...diskFaults, ...membershipFaults, ...logFaults, ...addressFaults, ...copyFaults];

export const COMMON_FAULTS: readonly string[] = drawn.map(({ name }) => name);

/** All faults by name. */
export const FAULTS: ReadonlyMap<string, Fault> = new Map(
  [...drawn, pauseTwice, rackOutage, ...stepFaults, ...storeFaults].map((fault) => [fault.name, fault]),
);
