// Compares the running Node with `engines` in package.json. Each package also has a copy of this file in `lib`, for its entry points.
const MAJOR = 26;
const MINOR = 15;

const { node, bun, deno } = process.versions;
const [major, minor] = node.split('.').map(Number);
// Bun and Deno report a version of Node that says little about their features.
const isTooOld = !bun && !deno && (major < MAJOR || (major === MAJOR && minor < MINOR));

/** The sentence that refuses this Node, or undefined if it is new enough. */
exports.refusal = isTooOld ? `Flotilla needs Node ${MAJOR}.${MINOR} or newer, and this is Node ${node} (${process.execPath}).` : undefined;
