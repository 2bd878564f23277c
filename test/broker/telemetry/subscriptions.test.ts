import { describe, expect, it } from 'vitest';
import { type ClientTraits, checkSubscription, MAX_TRAIT_LENGTH, matchSubscriptions } from '../../../src/broker/telemetry/subscriptions.ts';

type Settings = Readonly<Record<string, string>>;

const CLIENT: ClientTraits = {
  client_instance_id: 'b69cc35a7a544790aa69cA',
  client_id: 'billing-1',
  client_software_name: 'apache-kafka-java',
  client_software_version: '4.3.1',
  client_source_address: '10.0.0.1',
  client_source_port: '40000',
};

const settingsOf = (settings: Settings) => new Map(Object.entries(settings));
const all = (...each: Settings[]) => new Map(each.map((settings, at) => [`s${at}`, settingsOf(settings)]));

describe('what is wanted of a client', () => {
  it('is the union of the matching subscriptions, at their shortest interval', () => {
    const subscriptions = all(
      { metrics: 'b.x, a.', 'interval.ms': '30s', match: 'client_id = billing-.*, client_software_version=4\\..*' },
      { metrics: 'b., a.', 'interval.ms': '60000' },
      { metrics: '*', 'interval.ms': '100', match: 'client_id=billing' },
      { metrics: '*', match: 'client_id=billing-.*,client_source_port=1' },
    );
    expect(matchSubscriptions(subscriptions, CLIENT)).toEqual({ metrics: ['a.', 'b.'], intervalMs: 30_000 });
    expect(matchSubscriptions(subscriptions, { ...CLIENT, client_id: 'billing' })).toEqual({ metrics: ['*'], intervalMs: 100 });
  });

  it('is asked for again within 5 minutes', () => {
    expect(matchSubscriptions(all(), CLIENT)).toEqual({ metrics: [], intervalMs: 300_000 });
    expect(matchSubscriptions(all({ metrics: '*', 'interval.ms': '1h' }), CLIENT).intervalMs).toBe(300_000);
  });

  it('is found for a pattern on which backtracking would never end', () => {
    const client = { ...CLIENT, client_id: 'a'.repeat(MAX_TRAIT_LENGTH) };
    expect(matchSubscriptions(all({ metrics: '*', match: 'client_id=(a+)+(a|aa)*b' }), client).metrics).toEqual([]);
  });
});

describe('a subscription', () => {
  it.each<[Settings, string, RegExp]>([
    [{ metric: 'a' }, 'INVALID_REQUEST', /no setting 'metric'/],
    [{ 'interval.ms': '99' }, 'INVALID_REQUEST', /100 to 3600000/],
    [{ 'interval.ms': 'soon' }, 'INVALID_CONFIG', /not valid/],
    [{ metrics: 'a,,b' }, 'INVALID_CONFIG', /none of them empty/],
    [{ metrics: 'a,'.repeat(100).concat('a') }, 'INVALID_CONFIG', /at most 100 prefixes/],
    [{ metrics: 'a'.repeat(10_001) }, 'INVALID_CONFIG', /at most 10000 characters/],
    [{ match: 'user=alice' }, 'INVALID_CONFIG', /SELECTOR=PATTERN/],
    [{ match: 'client_id=a{1,2}' }, 'INVALID_CONFIG', /without a comma/],
    [{ match: 'client_id=a,client_id=b' }, 'INVALID_CONFIG', /twice/],
    [{ match: 'client_id=(a)\\1' }, 'INVALID_CONFIG', /not a valid RE2/],
    [{ match: `client_id=${'a'.repeat(1_001)}` }, 'INVALID_CONFIG', /1000 characters/],
    [{ match: 'client_id=(?i)[a-\\x{ffff}]' }, 'INVALID_CONFIG', /only ASCII/],
    [{ match: 'client_id=(abcdefgh){1000}' }, 'INVALID_CONFIG', /Shorten them/],
    [{ match: `client_id=((${'.'.repeat(900)}){10}){100}` }, 'INVALID_CONFIG', /Shorten them/],
  ])('is refused: case %#', (settings, code, message) => {
    expect(() => checkSubscription(all(), 'one', settingsOf(settings))).toThrow(
      expect.objectContaining({ code, message: expect.stringMatching(message) }),
    );
  });

  it('shares the limit on patterns with the others', () => {
    const large = { match: 'client_id=(abc){300}' };
    expect(() => checkSubscription(all(large), 's0', settingsOf(large))).not.toThrow();
    expect(() => checkSubscription(all(large), 'other', settingsOf(large))).toThrow(/Shorten them/);
  });
});
