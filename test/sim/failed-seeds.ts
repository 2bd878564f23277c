/** Seeds that once failed. A change to the simulator changes what a seed does, so a seed does not replace a test of its bug. */

/** CI runs these broker seeds with `--tiers off`. With the next ones they draw every kind of fault, which failed-seeds.test.ts checks. */
export const CI_SEEDS = [26, 27, 253443, 300041, 9002087, 9003410, 9006210, 81000132];

/** CI runs these with `--tiers on`. */
export const CI_TIER_SEEDS = [220, 1384];

/** The step `long-seeds` runs these broker seeds with `--tiers off`. */
export const OLDER_SEEDS = [
  43, 536, 3034, 154062, 200151, 300009, 302467, 349469, 8903080, 9000355, 9001088, 9002095, 9002245, 9002330, 9003012, 9003400, 9003427,
  9003779, 9003780, 9005114, 9006431, 9006465, 9006851, 9006952,
];

export const CORE_SEEDS = [783, 485689];
