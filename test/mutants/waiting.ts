/** The hazards that have no mutant yet, each with the feature that it waits for. */

/** B01 to B45. */
export const HAZARDS = 45;

export const WAITING: Readonly<Record<string, string>> = {};
