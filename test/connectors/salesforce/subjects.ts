import { onTestFinished } from 'vitest';
import { salesforceEventSource, salesforceQuerySource } from '../../../connectors/salesforce/index.ts';
import { type SourceSubject, WRONG_PASSWORD } from '../faults.ts';
import type { SourceQuestions } from '../questions.ts';
import { SalesforceMock } from './mock.ts';

export const PLAIN = { 'value.converter.schemas.enable': false };
export const QUICK = { 'salesforce.object': 'account', 'poll.interval.ms': 100, 'salesforce.delay.ms': 0 };
const SHIPMENT = {
  type: 'record',
  name: 'Shipment__e',
  fields: [
    { name: 'id', type: 'long' },
    { name: 'more', type: ['null', 'string'], default: null },
  ],
};

export async function startMock(): Promise<SalesforceMock> {
  const mock = await SalesforceMock.start();
  onTestFinished(() => mock[Symbol.asyncDispose]());
  return mock;
}

/** Runs a mock of Salesforce for each test. */
export function withSalesforceMock() {
  /** The kit asks for the port first, and each of its tests gets a new org. */
  let current: SalesforceMock;
  const questions: Omit<SourceQuestions, 'proof'> = {
    refusal: {
      begin() {
        current.isAvailable = false;
        current.endSessions();
        return () => {
          current.isAvailable = true;
        };
      },
    },
    history: {
      replace() {
        current.orgId = '00D000000000002AAA';
      },
      fails: /is now the org 00D000000000002AAA.*reset its offsets/,
    },
    neighbour: (first) => ({ ...first, config: { ...first.config, 'kafka.topic': 'second' }, topic: 'second' }),
    values: {},
    login: () => ({
      key: 'salesforce.consumer.secret',
      config: { 'salesforce.consumer.secret': setSecret('old-sesame') },
      change: () => setSecret('new-sesame'),
    }),
  };
  const setSecret = (secret: string) => {
    current.secret = secret;
    current.endSessions();
    return secret;
  };
  const shared = {
    async port() {
      current = await startMock();
      return current.port;
    },
    place: '127.0.0.1:',
    wrongLogin: { config: () => ({ 'salesforce.consumer.secret': WRONG_PASSWORD }), key: 'salesforce.consumer.secret' },
  };

  const eventSource: SourceSubject = {
    source: salesforceEventSource,
    ...shared,
    questions: { ...questions, proof: { after: { 'salesforce.initial.start': 'latest' } } },
    async prepare(port) {
      const { events } = current;
      events.channel('/event/Shipment__e');
      const own = { 'salesforce.platform.event.name': 'Shipment__e', 'salesforce.initial.start': 'all', 'kafka.topic': 'events' };
      const config = { ...current.configAt(port), 'salesforce.pubsub.url': `http://127.0.0.1:${port}`, ...own, ...PLAIN };
      return { config, topic: 'events', add: async (rows) => events.publish('/event/Shipment__e', SHIPMENT, rows) };
    },
  };

  const querySource: SourceSubject = {
    source: salesforceQuerySource,
    ...shared,
    questions: { ...questions, proof: { after: { 'salesforce.fields': 'Name,Description', 'salesforce.since': '2030-01-01' } } },
    polls: true,
    rowOf: (value) => ({ id: Number(JSON.parse(value).Name), more: JSON.parse(value).Description }),
    async prepare(port) {
      const mock = current;
      const config = { ...mock.configAt(port), ...QUICK, 'kafka.topic': 'accounts', ...PLAIN };
      return {
        config,
        topic: 'accounts',
        add: async (rows) => mock.save(rows.map(({ id, more }) => ({ Name: String(id), Description: more }))),
      };
    },
  };

  return { eventSource, querySource };
}
