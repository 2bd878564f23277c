import { afterEach, expect, it, vi } from 'vitest';
import { processWarnings } from '../../../src/platform/process/diagnostics.ts';

afterEach(() => vi.restoreAllMocks());

it('warnings and errors become Node warnings, and other events are dropped', () => {
  const emit = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  processWarnings.debug();
  processWarnings.info();
  processWarnings.warn('option.unknown');
  processWarnings.error('assignor.failed', { error: new Error('x is undefined') });
  expect(emit.mock.calls).toEqual(['option.unknown', 'assignor.failed: x is undefined.'].map((text) => [text, 'FlotillaWarning']));
});

it.each([
  ['only the advice', { advice: 'Create it.' }, 'Create it.'],
  ['the error, then the advice', { error: new Error('No such topic.'), advice: 'Create it.' }, 'No such topic. Create it.'],
  ['a full stop after an error that lacks one', { error: 'No such topic', advice: 'Create it.' }, 'No such topic. Create it.'],
  [
    'the error once if the advice quotes it',
    { error: new Error('no such topic'), advice: 'Stalled: no such topic.' },
    'Stalled: no such topic.',
  ],
])('a warning has %s', (_, fields, text) => {
  const emit = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  processWarnings.warn('consumer.waiting', fields);
  expect(emit.mock.calls).toEqual([[`consumer.waiting: ${text}`, 'FlotillaWarning']]);
});
