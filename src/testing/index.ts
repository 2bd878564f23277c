/** `flotilla/testing` runs a cluster inside a unit test. */
export type { Clock, Duration } from './clock.ts';
export type { FaultName } from './nemesis.ts';
export type { TextRecord } from './records.ts';
export { type Scenario, type SimulateOptions, SimulationError, type SimulationSummary, simulate } from './simulate.ts';
export { type RecordsOptions, TestCluster, type TestClusterOptions } from './test-cluster.ts';
export type { SeededRandom } from './world/random.ts';
