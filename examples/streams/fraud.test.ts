import { defineTopic } from 'flotilla/client';
import { expect, test } from 'vitest';
import { alerts, fraud, payments } from './fraud.ts';

const MINUTE = 60_000;
const paid = (card: string, city: string, minute: number) => ({ key: card, value: { city, cents: 100, at: minute * MINUTE } });

test('a card that pays in three cities within minutes gives one alert, also on a quiet topic', () => {
  const driver = fraud.test();
  driver.send(payments, paid('card-1', 'Oslo', 0), paid('card-2', 'Rome', 1), paid('card-1', 'Lima', 8), paid('card-1', 'Pune', 4));
  expect(driver.read(alerts)).toEqual([]);

  driver.advanceClock('12m');
  expect(driver.read(alerts)).toMatchObject([{ key: 'card-1', value: { cities: ['Oslo', 'Lima', 'Pune'], cents: 300, to: 8 * MINUTE } }]);

  driver.send(payments, paid('card-1', 'Kyiv', 5));
  expect(driver.read(defineTopic('late-payments'))).toHaveLength(1);
});
