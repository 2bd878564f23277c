/** Seeds that once failed. A change to the simulator changes what a seed does, so a seed does not replace a test of its bug. */

/** CI runs these broker seeds. Together they draw every kind of fault, which failed-seeds.test.ts checks. */
export const CI_SEEDS = [302467, 300009, 300041, 253443, 200151, 349469, 154062, 9006952, 9006431, 9005114, 9003410];

/** The step `long-seeds` runs these broker seeds. */
export const OLDER_SEEDS = [
  26, 43, 536, 3034, 9000355, 9001088, 9002087, 9002095, 9002245, 9002330, 9003012, 9003400, 9003427, 9003779, 9003780, 9006210, 9006465,
  9006851, 81000132,
];

export const CORE_SEEDS = [783, 485689];
