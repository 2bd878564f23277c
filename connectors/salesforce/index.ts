/** Confluent's sources for Salesforce. docs/connect/salesforce.md is the manual. */
export { salesforceEventSource } from './events.ts';
export { salesforceQuerySource } from './query.ts';
