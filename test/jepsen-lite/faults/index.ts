/** All faults by name. */
import { balancing } from './balancing.ts';
import { clocks } from './clocks.ts';
import { copies } from './copies.ts';
import { disks } from './disks.ts';
import type { Fault } from './fault.ts';
import { load } from './load.ts';
import { members } from './members.ts';
import { network } from './network.ts';
import { processes } from './processes.ts';
import { store } from './store.ts';

const byName = { ...processes, ...network, ...disks, ...clocks, ...members, ...copies, ...load, ...store, ...balancing };

export type FaultName = keyof typeof byName;

export const faults: Readonly<Record<FaultName, Fault>> = byName;
export const faultNames = Object.keys(byName) as readonly FaultName[];
