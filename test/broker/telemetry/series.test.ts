import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeSeries, type SeriesRules } from '../../../src/broker/telemetry/series.ts';
import { otlpOf, type TestPoint } from '../../kafka/otlp.ts';

const identity = { client_id: 'billing', client_instance_id: 'one' };
const RULES: SeriesRules = { metrics: ['*'], identity, maxFields: 1_000, maxPoints: 100, maxSeries: 100 };

function read(points: readonly TestPoint[], rules: Partial<SeriesRules> = {}, resource = {}) {
  const { series, dropped } = decodeSeries(otlpOf(points, resource), { ...RULES, ...rules });
  return { series, dropped: Object.fromEntries(dropped) };
}

describe('a push', () => {
  it("becomes series with Prometheus' names, and with the labels of the client, the resource and the point", () => {
    const points: TestPoint[] = [
      { name: 'org.apache.kafka.consumer.lag.max', value: 1.5, labels: { topic: 'orders', partition: 3, 'is.new': true, rack: '' } },
      { name: 'org.apache.kafka.consumer.commit.total', kind: 'counter', value: 2n ** 40n },
      { name: 'app.errors', kind: 'counter', value: -0, labels: { group_id: 'own' } },
      { name: 'app.latency.avg', value: Number.NaN },
    ];
    const labels = { ...identity, group_id: 'billing' };
    expect(read(points, {}, { group_id: 'billing' })).toEqual({
      series: [
        { name: 'kafka_client_consumer_lag_max', value: 1.5, labels: { ...labels, topic: 'orders', partition: '3', is_new: 'true' } },
        { name: 'kafka_client_consumer_commit_total', value: 2 ** 40, labels },
        { name: 'kafka_client_app_errors_total', value: -0, labels: { ...labels, group_id: 'own' } },
      ],
      dropped: {},
    });
  });

  it('cannot set the labels that identify a client, or those that Prometheus reserves', () => {
    const labels = JSON.parse('{"client.id": "other", "__name__": "up", "__proto__": "x", "1st": "y"}');
    expect(read([{ name: 'a', value: 1, labels }]).series[0]?.labels).toEqual({
      ...identity,
      exported_client_id: 'other',
      exported___name__: 'up',
      exported___proto__: 'x',
      exported_1st: 'y',
    });
  });

  it.each<[string, readonly TestPoint[], Partial<SeriesRules>?]>([
    ['max_series', [{ name: 'b', value: 1 }], { maxSeries: 1 }],
    ['max_points', [{ name: 'b', value: 1 }], { maxPoints: 1 }],
    ['not_subscribed', [{ name: 'b', value: 1 }], { metrics: ['a.'] }],
    ['duplicate', [{ name: 'a-b', value: 1, labels: { y: '2', x: '1', z: '' } }]],
    ['too_long', [{ name: 'b'.repeat(201), value: 1 }]],
    ['too_long', [{ name: 'b', value: 1, labels: { x: 'x'.repeat(1_024) } }]],
    ['too_long', [{ name: 'b', value: 1, labels: Object.fromEntries(Array.from({ length: 17 }, (_, at) => [`x${at}`, at])) }]],
    ['unsupported', [{ name: 'b', kind: 'histogram', value: 1 }]],
    ['unsupported', [{ name: 'b', kind: 'delta', value: 1 }]],
  ])('counts a point that it drops as %s, and keeps the rest', (reason, points, rules = {}) => {
    const { series, dropped } = read([{ name: 'a.b', value: 7, labels: { x: '1', y: '2' } }, ...points], rules);
    expect([series.map(({ value }) => value), dropped]).toEqual([[7], { [reason]: 1 }]);
  });

  it('of very many fields is not read to its end', () => {
    const emptyResources = Buffer.alloc(2_002, Uint8Array.of(10, 0));
    expect(decodeSeries(emptyResources.subarray(2), RULES).series).toEqual([]);
    expect(() => decodeSeries(emptyResources, RULES)).toThrow(expect.objectContaining({ code: 'MESSAGE_TOO_LARGE' }));
  });

  it('with any texts gives valid names, and with damaged bytes either does so or throws', async () => {
    const text = fc.string({ unit: fc.constantFrom(...'aZ0_.-"\\\n\0 {é😀'), maxLength: 6 });
    const point = fc.record({ name: text, value: fc.double(), labels: fc.dictionary(text, text, { maxKeys: 3 }) });
    await fc.assert(
      fc.property(fc.array(point, { maxLength: 5 }), fc.option(fc.tuple(fc.nat(), fc.nat(255))), (points, damage) => {
        const bytes = otlpOf(points);
        if (damage !== null) bytes[damage[0] % bytes.length] = damage[1];
        let names: string[] = [];
        try {
          names = decodeSeries(bytes, RULES).series.flatMap(({ name, labels }) => [name, ...Object.keys(labels)]);
        } catch (error) {
          if (damage === null) throw error;
        }
        expect(names.filter((name) => !/^[a-zA-Z][a-zA-Z0-9_]*$/.test(name))).toEqual([]);
      }),
    );
  });
});
