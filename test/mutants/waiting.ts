/** The hazards that have no mutant yet, each with the feature that it waits for. */

/** B01 to B47. */
export const HAZARDS = 47;

export const WAITING: Readonly<Record<string, string>> = {};
