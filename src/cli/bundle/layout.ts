/** What the builder of a bundle and its loader agree on. */
import { fileURLToPath } from 'node:url';

/** The commands that run from a bundle, each from its own. */
export const BUNDLED_COMMANDS = ['start', 'dev'] as const;
export type BundledCommand = (typeof BUNDLED_COMMANDS)[number];

/** `src` of a clone, or the folder of the package. */
export const ROOT_URL = new URL('../../', import.meta.url).href;
export const ROOT = fileURLToPath(ROOT_URL);
export const EXTENSION = import.meta.url.endsWith('.ts') ? 'ts' : 'js';

/** The part with the code that the command always runs. Each other part that ends in `.js` is loaded at its first use. */
export const MAIN_PART = 'main.js';
/** JSON: the inputs (inputs.ts). */
export const INPUTS_PART = 'inputs';
/** The sources of that part of the code: their paths from the root, one a line. */
export const filesPart = (part: string): string => `${part}.files`;
/** Two u16 for each line of that part: which of its files the line is from, and which line there; 0: the bundler wrote it. */
export const linesPart = (part: string): string => `${part}.lines`;
export const LINE_BYTES = 4;

/** Where the package and the Docker image have the bundle that was made with them. */
export function shippedBundle(root: string, command: BundledCommand): string {
  return `${root}cli/bundle/${command}.bundle`;
}
