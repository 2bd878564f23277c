/** The rows of the hazard table that have no mutant yet, and what they wait for. */

/** B01 to B43. */
export const HAZARDS = 43;

export const WAITING: Readonly<Record<string, string>> = {};
