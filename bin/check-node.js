// Ends the process if Node is too old. An old Node must be able to parse this file, and each file that imports it.
import version from './node-version.cjs';

if (version.refusal !== undefined) {
  console.error(version.refusal);
  process.exit(1);
}
