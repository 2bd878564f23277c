import { defineTopic, json, string } from 'flotilla/client';
import { defineStreams, session } from 'flotilla/streams';

type Payment = { city: string; cents: number; at: number };
type Spree = { cities: Set<string>; cents: number };

export const payments = defineTopic('payments', { key: string(), value: json<Payment>() });
export const alerts = defineTopic('alerts', {
  key: string(),
  value: json<{ cities: string[]; cents: number; from: number; to: number }>(),
});

export const fraud = defineStreams(
  'fraud',
  (from) =>
    from
      .stream(payments, { time: (payment) => payment.at })
      .groupByKey()
      .window(session('10m', { grace: '1m' }))
      .aggregate<Spree>('sprees', {
        initial: () => ({ cities: new Set(), cents: 0 }),
        add: (spree, { city, cents }) => ({ cities: spree.cities.add(city), cents: spree.cents + cents }),
        merge: (a, b) => ({ cities: new Set([...a.cities, ...b.cities]), cents: a.cents + b.cents }),
        emit: 'final',
      })
      .toStream()
      .flatMap((spree, { key, start, end }) =>
        spree !== null && spree.cities.size >= 3
          ? [{ key, value: { cities: [...spree.cities], cents: spree.cents, from: start, to: end } }]
          : [],
      )
      .to(alerts),
  { idleAfter: '1m', onLate: { deadLetter: 'late-payments' } },
);
