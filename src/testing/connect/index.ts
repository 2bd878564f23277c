/** `flotilla/connect/testing` runs connectors inside a unit test. */
export type { ConnectorView, JobView, TaskView } from '../../connect/cluster/view.ts';
export type { Validation } from '../../connect/task/inspector.ts';
export { checkSink, checkSource, type SinkCheck, type SourceCheck } from './checks.ts';
export { type GivenConfig, TestConnect, type TestConnectOptions } from './test-connect.ts';
