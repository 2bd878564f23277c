import { expect, test } from 'vitest';
import { messageOf } from '../../../src/base/errors.ts';
import type { ReplicaId } from '../../../src/base/ids.ts';
import type { RaftReplica } from '../../../src/raft/replica/replica.ts';
import { installSnapshot, type SnapshotInstallOptions } from '../../../src/raft/snapshot/install.ts';
import { groupKey } from './cluster.ts';

/** A replica with `writes` writes in flight, which complete when the log is drained. Events are recorded in order. */
function world(writes: number, { mayInstall = true, hasCommitted = false, failing = '' } = {}) {
  const failIn = (step: string) => {
    if (failing === step) throw new Error(`${step} failed`);
  };
  const events: string[] = [];
  let left = writes;
  const replica = {
    group: groupKey(0),
    replicaId: 7 as ReplicaId,
    options: { settings: {} },
    closed: false,
    paused: false,
    mayInstall: () => mayInstall,
    hasCommitted: () => hasCommitted,
    replace: async () => {
      failIn('owner');
      events.push(`replaced${replica.paused ? ', paused' : ''}`);
    },
  };
  const options = {
    storage: {
      installSnapshot: async () => {
        failIn('storage');
        events.push(`installed with ${left} writes under way`);
        return { log: {} };
      },
      discardStaged: async () => void events.push('discarded'),
    },
    loop: {
      isIdle: () => left === 0,
      schedule: () => {},
      drained: async () => {
        left--;
      },
      guard: (inputs: () => void) => {
        try {
          inputs();
        } catch (error) {
          events.push(`the process ends: ${messageOf(error)}`);
        }
      },
    },
    scheduler: { nextTurn: (task: () => void) => setImmediate(task) },
    schedule: () => void events.push(`goes on${replica.paused ? ', paused' : ''}`),
    newCore: () => ({}),
    replaced: () => {},
    abandon: async () => {
      events.push('abandoned');
      replica.closed = true;
    },
  };
  const install = () =>
    installSnapshot(options as unknown as SnapshotInstallOptions, replica as unknown as RaftReplica, { lastIndex: 9, lastTerm: 2 });
  return { events, replica, install };
}

test('a snapshot replaces the log after its writes have ended, while the replica is paused (B27)', async () => {
  const { events, install } = world(3);
  await expect(install()).resolves.toBe(true);
  expect(events).toEqual(['installed with 0 writes under way', 'replaced, paused', 'goes on']);
});

test('a snapshot is not installed on a replica that may lead, or that already has its entries', async () => {
  const leads = world(1, { mayInstall: false });
  await expect(leads.install()).resolves.toBe(false);
  expect(leads.events).toEqual(['goes on']);
  const whole = world(1, { hasCommitted: true });
  await expect(whole.install()).resolves.toBe(true);
  expect(whole.events).toEqual(['discarded', 'goes on']);
});

test('a snapshot is not installed on a replica that is closed meanwhile', async () => {
  const { events, replica, install } = world(2);
  const installed = install();
  replica.closed = true;
  await expect(installed).resolves.toBe(false);
  expect(events).toEqual([]);
});

test('during an install, an owner failure closes the replica and a storage failure ends the process', async () => {
  const owner = world(1, { failing: 'owner' });
  await expect(owner.install()).resolves.toBe(false);
  expect(owner.events).toEqual(['installed with 0 writes under way', 'abandoned']);
  const storage = world(1, { failing: 'storage' });
  await expect(storage.install()).resolves.toBe(false);
  expect(storage.events).toContain('the process ends: storage failed');
  expect(storage.replica.paused).toBe(false);
});
