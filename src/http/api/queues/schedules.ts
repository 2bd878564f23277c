/** The endpoints of schedules. */
import * as v from 'valibot';
import { MISSED_TICKS } from '../../../contracts/schedules.ts';
import * as s from '../admin/shapes.ts';
import { type Endpoint, endpoint } from '../endpoint.ts';
import { readJson } from '../input.ts';
import { Decoder } from '../records/decoding.ts';
import { encoders, schemaEncoder } from '../records/encoding.ts';
import { parseBody } from '../records/json-body.ts';
import { decodingInput, schemaToSend, sendFormats, shownRecord } from '../records/shapes.ts';

const tag = 'Schedules';
const path = '/api/schedules/{topic}/{name}';
const named = { topic: v.string(), name: v.string() };

const timing = {
  cron: s.noted(v.optional(v.string()), 'Five fields, six with the seconds first, or a name such as `@daily`.'),
  everyMs: s.noted(v.optional(s.integer(1, Number.MAX_SAFE_INTEGER)), 'An interval in place of `cron`, from 1,000 ms to 366 days.'),
};

const schedule = v.object({
  ...named,
  ...timing,
  timeZone: v.string(),
  missed: v.picklist(MISSED_TICKS),
  owner: v.string(),
  isPaused: v.boolean(),
  nextTickAt: s.noted(v.optional(v.number()), 'Milliseconds since 1970. Not set while it is paused.'),
  lastTickAt: s.noted(v.optional(v.number()), 'The last tick that was sent.'),
  sent: v.number(),
  skipped: s.noted(v.number(), 'The missed ticks that were not sent.'),
  problem: s.noted(v.optional(v.string()), 'Why it sends nothing.'),
});
const scheduleList = v.object({ schedules: v.array(schedule), total: s.total });
export type ScheduleList = v.InferOutput<typeof scheduleList>;

const format = s.noted(v.optional(v.picklist(sendFormats), 'auto'), 'With `auto`, a string is text and anything else is JSON.');

const scheduleToSet = v.strictObject({
  ...timing,
  timeZone: s.noted(v.optional(v.string()), 'An IANA name. Default: UTC.'),
  missed: s.noted(v.optional(v.picklist(MISSED_TICKS)), 'Which of the ticks that are over a minute late are sent. Default: latest.'),
  key: v.optional(v.unknown()),
  value: v.unknown(),
  headers: v.optional(v.record(v.string(), v.nullable(v.string()))),
  keyFormat: format,
  valueFormat: format,
  keySchema: v.optional(schemaToSend),
  valueSchema: v.optional(schemaToSend),
});

const scheduleChanges = v.strictObject({ ...scheduleToSet.entries, value: v.optional(v.unknown()) });

function storing(verb: 'set' | 'create' | 'edit', method: 'PUT' | 'POST' | 'PATCH', summary: string, description: string) {
  const shape = verb === 'edit' ? scheduleChanges : scheduleToSet;
  return endpoint({
    id: `${verb}Schedule`,
    method,
    path,
    tag,
    summary,
    description,
    input: named,
    body: shape,
    consumes: ['application/json'],
    response: schedule,
    handle: async (request) => {
      const { client, input, exchange, signal } = request;
      // Parse with `parseBody`, so that the numbers in the record keep all their digits.
      const body = await readJson(exchange, shape, parseBody);
      const bytesOf = async (part: 'key' | 'value') => {
        const json = body[part];
        const schema = body[`${part}Schema`];
        if (json === undefined || json === null) return json;
        return (schema ? await schemaEncoder(request, input.topic, part, schema) : encoders[body[`${part}Format`]]).encode(json);
      };
      const { cron, everyMs, timeZone, missed, headers } = body;
      const key = await bytesOf('key');
      const value = await bytesOf('value');
      const spec = { cron, everyMs, timeZone, missed, headers, key };
      const { schedules } = client.admin;
      if (verb === 'edit') return schedules.edit(input.topic, input.name, value === undefined ? spec : { ...spec, value }, { signal });
      return schedules[verb](input.topic, input.name, { ...spec, value: value ?? null }, { signal });
    },
  });
}

const switching = (action: 'pause' | 'resume', summary: string) =>
  endpoint({
    id: `${action}Schedule`,
    method: 'POST',
    path: `${path}/${action}`,
    tag,
    summary,
    input: named,
    response: schedule,
    handle: ({ client, input, signal }) => client.admin.schedules[action](input.topic, input.name, { signal }),
  });

export const scheduleEndpoints: readonly Endpoint[] = [
  endpoint({
    id: 'listSchedules',
    method: 'GET',
    path: '/api/schedules',
    tag,
    summary: "List the caller's schedules, and those of the topics that it may read or alter",
    input: { ...s.paging, topic: s.noted(v.optional(v.string()), 'Default: all topics.') },
    response: scheduleList,
    handle: async ({ client, input, signal }) => {
      const all = await client.admin.schedules.list({ topic: input.topic, signal });
      const { page, total } = s.pageOf(all, ({ topic, name }) => `${topic} ${name}`, input);
      return { schedules: page, total };
    },
  }),
  storing(
    'set',
    'PUT',
    'Create or replace a schedule, which sends a record to the topic at each tick',
    'The caller becomes its owner. With the same timing as before, no tick moves.',
  ),
  storing('create', 'POST', 'Create a schedule', 'The status is 409 if it exists.'),
  storing('edit', 'PATCH', 'Change some fields of a schedule', 'The other fields and the owner stay. `headers` replaces all headers.'),
  endpoint({
    id: 'describeSchedule',
    method: 'GET',
    path,
    tag,
    summary: 'Describe a schedule, with its record if the caller may read the topic',
    input: { ...named, ...decodingInput },
    response: v.object({ ...schedule.entries, record: v.optional(v.omit(shownRecord, ['topic', 'partition', 'offset', 'timestamp'])) }),
    handle: async (request) => {
      const { client, input, signal } = request;
      const { record, ...described } = await client.admin.schedules.describe(input.topic, input.name, { signal });
      const stored = record === undefined ? [] : [{ ...record, topic: input.topic, partition: 0, offset: 0, timestamp: 0 }];
      const shown = await (await Decoder.open(request, input)).show(stored);
      return { ...described, record: shown.map(({ topic, partition, offset, timestamp, ...content }) => content)[0] };
    },
  }),
  switching('pause', 'Pause a schedule'),
  switching('resume', 'Let a schedule continue with its next tick'),
  endpoint({
    id: 'setScheduleOwner',
    method: 'PUT',
    path: `${path}/owner`,
    tag,
    summary: 'Give a schedule a new owner',
    input: named,
    body: v.strictObject({ owner: s.noted(v.optional(v.string()), 'Default: the caller.') }),
    response: schedule,
    handle: ({ client, input, body, signal }) => client.admin.schedules.setOwner(input.topic, input.name, { ...body, signal }),
  }),
  endpoint({
    id: 'deleteSchedule',
    method: 'DELETE',
    path,
    tag,
    summary: 'Delete a schedule. The records that it has sent stay',
    input: named,
    handle: ({ client, input, signal }) => client.admin.schedules.delete(input.topic, input.name, { signal }),
  }),
];
