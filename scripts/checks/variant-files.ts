/**
 * Whole files that are variants (test/variants.ts), each with the file that takes its path in CI. Most repeat with real processes what a
 * simulation checks.
 */
export const VARIANT_FILES: Readonly<Record<string, string>> = {
  'test/broker/controllers-chaos.sim.test.ts': 'test/broker/membership/controllers.sim.test.ts',
  'test/console/rights.e2e.test.ts': 'test/console/secured.e2e.test.ts',
  'test/console/values.e2e.test.ts': 'test/console/records.e2e.test.ts',
  'test/interop/go/go.e2e.test.ts': 'test/interop/java/clients.e2e.test.ts',
  'test/interop/java/connect.e2e.test.ts': 'test/interop/java/clients.e2e.test.ts',
  'test/interop/java/odd-batches.e2e.test.ts': 'test/broker/operations/batch-validator.test.ts',
  'test/interop/java/security-tools.e2e.test.ts': 'test/kafka/security-apis.sim.test.ts',
  'test/interop/java/tools.e2e.test.ts': 'test/interop/java/clients.e2e.test.ts',
  'test/interop/kcat/kcat.e2e.test.ts': 'test/interop/python/python.e2e.test.ts',
  'test/operations/closing.e2e.test.ts': 'test/broker/access/brokers.sim.test.ts',
  'test/operations/config.e2e.test.ts': 'test/broker/live-config.sim.test.ts',
  'test/operations/controllers.e2e.test.ts': 'test/broker/membership/controllers.sim.test.ts',
  'test/operations/drain.e2e.test.ts': 'test/broker/decommission.sim.test.ts',
  'test/operations/health.e2e.test.ts': 'test/broker/rpc/health.sim.test.ts',
  'test/operations/placement.e2e.test.ts': 'test/broker/membership/reassignments.sim.test.ts',
  'test/operations/pods.e2e.test.ts': 'test/docker/compose.e2e.test.ts',
  'test/operations/sdk.e2e.test.ts': 'test/operations/commands.e2e.test.ts',
  'test/operations/separate-copy.e2e.test.ts': 'test/operations/copies.e2e.test.ts',
  'test/operations/wrong-address.e2e.test.ts': 'test/client/cluster/reachability.sim.test.ts',
  'test/sim/compacted.sim.test.ts': 'test/sim/failed-seeds.test.ts',
  'test/sql/cluster/faults.sim.test.ts': 'test/streams/faults.sim.test.ts',
  'test/streams/shipping.e2e.test.ts': 'test/streams/manual.sim.test.ts',
};
