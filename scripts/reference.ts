/**
 * `node scripts/reference.ts` generates the API reference of the SDK, Connect, streams and their test kits in dist/reference, from the
 * source comments. It fails on a broken link, or on a type that the API uses but does not export (typedoc.json).
 *
 * TypeDoc needs the compiler API of a TypeScript before version 7, which cannot share a lock file with ours. npm therefore fetches both on
 * demand.
 */
import { runOrExit } from './repository.ts';

const PACKAGES = ['typedoc@0.28.20', 'typescript@6.0.3'];

runOrExit(['npm', 'exec', '--yes', ...PACKAGES.map((name) => `--package=${name}`), '--', 'typedoc']);
