/** What `connect` takes from plain JavaScript, and what it says to the rest. */
import { describe, expect, it } from 'vitest';
import { checkConnect } from '../../src/client/connect-options.ts';
import { refusalOf } from '../refusal.ts';
import { ScriptedBrokers } from './scripted-brokers.ts';

const bootstrap = 'a:9092';
const silence = { debug() {}, info() {}, warn() {}, error() {} };

it('what is null or undefined is left out', () => {
  const options = { bootstrap, signal: null, logger: undefined, connectTimeoutMs: null, openTelemetry: undefined, codecs: null };
  expect(checkConnect(options)).toEqual({ bootstrap: [bootstrap], warnings: [] });
  expect(checkConnect({ bootstrap, ssl: false, 'security.protocol': 'PLAINTEXT' }).warnings).toHaveLength(1);
});

describe('is refused:', () => {
  const addresses = 'host:port of one broker or more, with commas between them';
  it.each<[unknown, string]>([
    [undefined, `bootstrap is ${addresses}, not undefined`],
    [{ bootstrap: undefined }, `bootstrap is ${addresses}, not undefined`],
    [{ brokers: [bootstrap] }, `bootstrap is ${addresses}, not undefined: 'brokers' is called bootstrap here`],
    [{ 'bootstrap.servers': bootstrap }, `bootstrap is ${addresses}, not undefined: 'bootstrap.servers' is called bootstrap here`],
    [bootstrap, "what connect takes as its options is an object with bootstrap, signal, connectTimeoutMs, …, not 'a:9092' (a string)"],
    [{ bootstrap, connectTimeoutMs: '5000' }, "connectTimeoutMs is a number of milliseconds, not '5000' (a string)"],
    [{ bootstrap, connectTimeoutMs: Number.NaN }, 'connectTimeoutMs is a number of milliseconds, not NaN (a number)'],
    [{ bootstrap, signal: new AbortController() }, "signal is an AbortSignal: take the controller's `signal`, not an AbortController"],
    [{ bootstrap, signal: 5 }, 'signal is an AbortSignal, not 5 (a number)'],
    [{ bootstrap, logger: () => {} }, 'logger is an object with debug, info, warn and error, such as console, not a function'],
    [{ bootstrap, openTelemetry: { trace: {} } }, "openTelemetry is the module '@opentelemetry/api' as a whole, not an object with trace"],
    [{ bootstrap, codecs: 'lz4' }, "codecs is a list of codecs, not 'lz4' (a string)"],
    [{ bootstrap, codecs: [{}] }, 'codecs[0] is a codec with name, compress and decompress, not an empty object'],
  ])('%j', (options, message) => {
    expect(refusalOf(() => checkConnect(options))).toBe(`INVALID_REQUEST: ${message}`);
  });
});

it('a logger hears of options that there are not, also one with no more than `warn`', async () => {
  const warnings: string[] = [];
  const warn = (event: string) => void warnings.push(event);
  for (const logger of [{ ...silence, warn }, { warn } as never]) {
    const client = await new ScriptedBrokers().client({ logger, group: 'x', timeout: 5 } as object);
    await client.close();
  }
  const warning = "connect has no option 'group' (subscribe has it), 'timeout': it has no effect";
  expect(warnings).toEqual([warning, warning]);
});
