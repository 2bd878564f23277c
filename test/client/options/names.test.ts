import { describe, expect, it } from 'vitest';
import type { LogFields } from '../../../src/base/environment.ts';
import { suggestOption, warnOfUnknownOptions } from '../../../src/client/options/names.ts';
import { Observer } from '../../../src/client/telemetry/observer.ts';
import { logLine } from '../log-line.ts';

const known = ['group', 'from', 'graceMs', 'commitIntervalMs', 'rack'];

it.each([
  ['groupId', 'group'],
  ['group.id', 'group'],
  ['GROUP_ID', 'group'],
  ['fromBeginning', 'from'],
  ['auto.offset.reset', 'from'],
  ['graceMS', 'graceMs'],
  ['commitInterval', 'commitIntervalMs'],
  ['gruop', 'group'],
  ['form', 'from'],
  // An option of another call.
  ['brokers', undefined],
  ['colour', undefined],
  ['constructor', undefined],
  ['x', undefined],
])('the suggestion for %s is %s', (name, meant) => {
  expect(suggestOption(name, known)).toBe(meant);
});

describe('a warning', () => {
  const warnings: string[] = [];
  const log = {
    debug() {},
    info() {},
    warn: (event: string, fields?: LogFields) => void warnings.push(logLine(event, fields)),
    error() {},
  };

  it('names all unknown options, once per client', () => {
    const observer = new Observer(log);
    for (let call = 0; call < 3; call++) warnOfUnknownOptions(observer, 'subscribe', { groupId: 'g', from: 'end', colour: 1 }, known);
    warnOfUnknownOptions(observer, 'subscribe', { group: 'g', rack: undefined }, known);
    warnOfUnknownOptions(observer, 'consumer', { colour: 1, constructor: 2, retry: 3 }, known);
    expect(warnings).toEqual([
      "option.ignored: subscribe has no option 'groupId' (did you mean group?), 'colour'. It has no effect.",
      "option.ignored: consumer has no option 'colour', 'constructor', 'retry' (it belongs to run). It has no effect.",
    ]);
  });
});
