/**
 * Whole files that are variants (test/variants.ts), each with the file that takes its path in CI. Most repeat with real processes what a
 * simulation checks.
 */
export const VARIANT_FILES: Readonly<Record<string, string>> = {
  'test/interop/go/go.e2e.test.ts': 'test/interop/java/clients.e2e.test.ts',
  'test/interop/java/connect.e2e.test.ts': 'test/interop/java/clients.e2e.test.ts',
  'test/operations/closing.e2e.test.ts': 'test/broker/access/brokers.sim.test.ts',
  'test/operations/config.e2e.test.ts': 'test/broker/live-config.sim.test.ts',
  'test/operations/controllers.e2e.test.ts': 'test/broker/membership/controllers.sim.test.ts',
  'test/operations/drain.e2e.test.ts': 'test/broker/decommission.sim.test.ts',
  'test/operations/placement.e2e.test.ts': 'test/broker/membership/reassignments.sim.test.ts',
  'test/operations/pods.e2e.test.ts': 'test/docker/compose.e2e.test.ts',
  'test/operations/separate-copy.e2e.test.ts': 'test/operations/copies.e2e.test.ts',
  'test/sim/compacted.sim.test.ts': 'test/sim/failed-seeds.test.ts',
  'test/sql/cluster/faults.sim.test.ts': 'test/streams/faults.sim.test.ts',
  'test/streams/shipping.e2e.test.ts': 'test/streams/manual.sim.test.ts',
};
