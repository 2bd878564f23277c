import { describe, expect, it } from 'vitest';
import { type LogFields, silentLogger } from '../../../src/base/environment.ts';
import { Audit, MAX_TEXT, MAX_WAITING_CHANGES } from '../../../src/broker/access/authorization/audit.ts';
import { MAX_REPEATED } from '../../../src/broker/access/authorization/audit-repeats.ts';
import { loadConfig } from '../../../src/broker/config/config.ts';
import type { Acl } from '../../../src/security/acl.ts';
import { BROKER } from '../../../src/security/principal.ts';
import { ManualEnvironment } from '../manual-environment.ts';

const open = loadConfig({ set: ['node.id=1'] });
const ann = { principal: 'User:ann', host: '10.0.0.1', clientId: 'shop', listener: 'CLIENT' };
const acl: Acl = {
  resourceType: 'topic',
  resourceName: 'or',
  patternType: 'prefixed',
  principal: 'User:ann',
  host: '*',
  operation: 'write',
  permission: 'allow',
};
const allowed = { allowed: true, reason: 'acl', acl } as const;
const denied = { allowed: false, reason: 'no-match' } as const;

function auditOf(eventsPerSecond: number, hasAuthorizer = true) {
  const environment = new ManualEnvironment();
  const lines: (LogFields & { readonly event: string })[] = [];
  const disk = { isFull: false };
  const configOf = (rate: number) => ({
    nodeId: open.nodeId,
    security: { ...open.security, hasAuthorizer, audit: { file: undefined, eventsPerSecond: rate } },
  });
  const write = (event: string, fields: LogFields, lost: () => void) => (disk.isFull ? lost() : void lines.push({ event, ...fields }));
  const audit = new Audit({
    config: configOf(eventsPerSecond),
    environment,
    log: silentLogger,
    auditOutput: { write, close: async () => {} },
  });
  const wait = (seconds: number) => {
    for (let second = 0; second < seconds; second++) environment.advance(1000);
  };
  return { audit, lines, wait, environment, disk, configOf };
}

describe('the audit log', () => {
  it('records who did what to which resource, and by which rule', () => {
    const { audit, lines } = auditOf(100);
    audit.access(ann, 'produce', 'orders', allowed);
    const what = { action: 'produce', operation: 'write', resourceType: 'topic', resourceName: 'orders' };
    expect(lines).toEqual([{ event: 'audit.access', brokerId: 1, ...ann, ...what, ...allowed, count: 1 }]);
  });

  it('logs repeats once a minute with their count, and stops its timer when they end', () => {
    const { audit, lines, wait, environment } = auditOf(100);
    for (let second = 0; second < 90; second++) {
      for (let n = 0; n < 10; n++) audit.access(ann, 'produce', 'orders', allowed);
      wait(1);
    }
    wait(100);
    expect(lines.map(({ count }) => count)).toEqual([1, 599, 300]);
    expect(environment.timers).toBe(0);
  });

  it('does not count an event as a repeat if its caller, action, resource or reason differs', () => {
    const { audit, lines } = auditOf(100);
    const others = [{}, { principal: 'User:bob' }, { host: '10.0.0.2' }, { clientId: 'till' }, { listener: 'OTHER' }];
    for (const other of others) audit.access({ ...ann, ...other }, 'produce', 'orders', allowed);
    audit.access({ ...ann, clientId: 'sshop' }, 'produce', 'order', allowed);
    audit.access(ann, 'fetch', 'orders', allowed);
    audit.access(ann, 'produce', 'orders', { ...allowed, acl: { ...acl, operation: 'all' } });
    audit.access(ann, 'produce', 'orders', { allowed: true, reason: 'super-user' });
    expect(lines).toHaveLength(9);
  });

  it('keeps to its rate limit, and still logs changes during a flood of routine events and denials', () => {
    const { audit, lines, wait } = auditOf(9);
    for (let second = 0; second < 5; second++) {
      for (let n = 0; n < 100; n++) {
        audit.access(ann, 'produce', `topic-${second}-${n}`, allowed);
        audit.login({ principal: `User:guess-${second}-${n}`, host: '10.0.0.9', listener: 'CLIENT', mechanism: 'PLAIN', allowed: false });
      }
      for (let n = 0; n < 3; n++) audit.access(ann, 'delete-topic', 'orders', allowed);
      const told = lines.splice(0);
      expect(told).toHaveLength(9);
      expect(told.filter(({ action }) => action === 'delete-topic')).toHaveLength(3);
      wait(1);
    }
  });

  it('logs a burst of changes in order, each with the time at which it was made', () => {
    const { audit, lines, wait } = auditOf(10);
    for (let n = 0; n < 25; n++) audit.changed(ann, 'acl-created', { n });
    expect(lines).toHaveLength(10);
    wait(2);
    expect(lines.map(({ details }) => details)).toEqual(Array.from({ length: 25 }, (_, n) => ({ n })));
    expect(new Set(lines.map(({ at }) => at)).size).toBe(1);
  });

  it('reports the number of dropped events in a log line and in the metric', () => {
    const { audit, lines, wait } = auditOf(3);
    for (let n = 0; n < MAX_REPEATED + 5; n++) audit.access(ann, 'fetch', `topic-${n}`, denied);
    for (let n = 0; n < MAX_WAITING_CHANGES + 2 + 7; n++) audit.changed(ann, 'acl-created', {});
    wait(2);
    expect(lines.filter(({ event }) => event === 'audit.left-out')).toEqual([{ event: 'audit.left-out', brokerId: 1, count: 12 }]);
    expect(audit.dropped).toBe(12);
  });

  it('reports how many events a full disk lost once there is space again', () => {
    const { audit, lines, wait, disk } = auditOf(100);
    disk.isFull = true;
    audit.changed(ann, 'user-removed', {});
    audit.access(ann, 'produce', 'orders', allowed);
    wait(5);
    disk.isFull = false;
    wait(5);
    expect(lines).toEqual([{ event: 'audit.left-out', brokerId: 1, count: 2 }]);
  });

  it('writes pending events when the broker stops, and leaves no timer', async () => {
    const { audit, lines, environment } = auditOf(1);
    for (let n = 0; n < 3; n++) audit.access(ann, 'produce', 'orders', allowed);
    audit.changed(ann, 'user-removed', {});
    await audit.stop();
    audit.changed(ann, 'too-late', {});
    expect(lines.map(({ event, count }) => `${event} ${count}`)).toEqual(['audit.access 1', 'audit.change 1', 'audit.access 2']);
    expect(environment.timers).toBe(0);
  });

  it('truncates long strings, including those nested in the details of a change', () => {
    const { audit, lines } = auditOf(100);
    const long = 'x'.repeat(100_000);
    const cut = `${'x'.repeat(MAX_TEXT)}…`;
    audit.access({ ...ann, clientId: long }, 'fetch', long, denied);
    audit.changed(ann, 'quota-set', { entity: { user: long } });
    expect(lines).toMatchObject([{ clientId: cut, resourceName: cut }, { details: { entity: { user: cut } } }]);
  });

  it('applies a rate limit that changes while the broker runs', () => {
    const { audit, lines, configOf } = auditOf(0);
    audit.access(ann, 'produce', 'orders', allowed);
    expect(lines).toEqual([]);
    audit.follow(() => configOf(10));
    audit.access(ann, 'produce', 'orders', allowed);
    expect(lines).toHaveLength(1);
  });

  it('logs nothing if security is off, or for requests that a broker forwards', () => {
    const unsecured = auditOf(100, false);
    unsecured.audit.access(ann, 'delete-topic', 'orders', allowed);
    const secured = auditOf(100);
    secured.audit.changed({ ...ann, principal: BROKER }, 'acl-created', {});
    expect([...unsecured.lines, ...secured.lines]).toEqual([]);
    expect(unsecured.environment.timers).toBe(0);
  });
});
