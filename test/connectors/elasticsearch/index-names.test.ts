import { expect, it } from 'vitest';
import { targetOf } from '../../../connectors/elasticsearch/action.ts';
import { type Config, SETTINGS } from '../../../connectors/elasticsearch/settings.ts';

const DEFAULTS = Object.entries(SETTINGS).map(([key, setting]) => [key, 'default' in setting ? setting.default : undefined]);
const indexOf = (topic: string) => targetOf(Object.fromEntries(DEFAULTS) as Config, topic).index;

it("names an index as Confluent's connector does", () => {
  expect(['Orders.V1', '_a', '-a', '.', '..', 'a'.repeat(300)].map(indexOf)).toEqual([
    'orders.v1',
    'a',
    'a',
    'dot',
    'dotdot',
    'a'.repeat(255),
  ]);
});

it.each(['_', '__all', '+a', 'a*', 'a,b', 'a/b', 'a b', 'remote:a', '<a-{now}>', 'é'.repeat(128)])('refuses the topic %s', (topic) => {
  expect(() => indexOf(topic)).toThrow('cannot be the name of an index');
});
