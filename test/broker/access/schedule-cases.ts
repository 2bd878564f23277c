/** The cases of authorization-cases.ts for schedules. They run in this order, on one topic. */
import { loadCron } from '../../../src/features/schedules/calendar.ts';
import { Schedules } from '../../../src/gen/flotilla/v1/schedule_pb.ts';
import { type AuthorizationCase, grpc, type Subject } from './authorization-cases.ts';

await loadCron();

const { method } = Schedules;
const named = ({ name }: Subject) => ({ topic: name, name: 'report' });

export const scheduleCases: readonly AuthorizationCase[] = [
  grpc(method.setSchedule, 'write topic', (subject) => ({ ...named(subject), cron: '@yearly' })),
  grpc(method.createSchedule, 'write topic', (subject) => ({ ...named(subject), name: 'new', cron: '@yearly' })),
  grpc(method.editSchedule, 'write topic', (subject) => ({ ...named(subject), missed: 'all' })),
  grpc(method.changeSchedule, 'write topic', (subject) => ({ ...named(subject), change: 'pause' })),
  grpc(method.listSchedules, 'describe topic', named),
  grpc(method.listScheduledTopics, 'describe topic', () => ({}), { lists: 'name' }),
];
