import { expect, test } from 'vitest';
import { SHOP, textOf, World } from './world.ts';

test.each([
  ["WHERE id = 'bob'", 1, 'ann, cat'],
  ["WHERE city = 'Oslo'", 2, 'ann'],
  ["WHERE city = 'Rome'", 0, 'ann, bob, cat'],
  ['WHERE age + 1 > 0', 2, 'cat'],
  ['WHERE users.id NOT IN (SELECT user_id FROM orders)', 0, 'ann, bob, cat'],
  ['WHERE users.id NOT IN (SELECT user_id FROM orders WHERE user_id IS NOT NULL)', 1, 'ann, bob'],
  ['WHERE RANDOM() < 2', 3, ''],
  ['', 3, ''],
])('DELETE FROM users %s', async (where, count, left) => {
  const world = await World.of(SHOP);
  expect(await world.run(`DELETE FROM users ${where};`)).toBe(count);
  expect(textOf(await world.rows('SELECT id FROM users'))).toBe(left);
  expect(world.logs.get('users')?.flat()).toHaveLength(4 + count);
  expect(await world.run(`DELETE FROM users ${where};`)).toBe(0);
});

test('each record that compaction would keep gets a tombstone with its own key bytes, in its own partition', async () => {
  const world = await World.of(
    "CREATE TABLE t (a INT PRIMARY KEY, b INT PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='t', FORMAT='JSON', PARTITIONS=3);",
  );
  const lower = '{"a":1,"b":2}';
  const spaced = '{"b": 2, "a": 1}';
  const gone = '{"a":1, "b":2}';
  world.put('t', { partition: 0, key: gone, value: { v: 0 } }, { partition: 0, key: gone, value: null });
  world.put('t', { partition: 0, key: lower, value: { v: 1 } }, { partition: 0, key: spaced, value: { v: 2 } });
  world.put('t', { partition: 2, key: lower, value: { v: 3 }, timestamp: 5 }, { partition: 1, key: '{"a":7,"b":7}', value: { v: 2 } });
  const before = world.logs.get('t')?.map(({ length }) => length) ?? [];
  expect(await world.run('DELETE FROM t WHERE v = 3;')).toBe(1);
  const added = world.logs
    .get('t')
    ?.map((log, at) => log.slice(before[at]).map(({ key, value }) => value ?? new TextDecoder().decode(key as Uint8Array)));
  expect(added).toEqual([[lower, spaced], [], [lower]]);
  expect(textOf(await world.rows('SELECT * FROM t'))).toBe('7 7 2');
  await world.run('INSERT INTO t VALUES (1, 2, 9);');
  expect(textOf(await world.rows('SELECT * FROM t WHERE a = 1'))).toBe('1 2 9');
});

test.each([
  ['DELETE FROM orders;', 'DELETE needs a table'],
  ['DELETE FROM user;', 'Did you mean USERS?'],
  ['DELETE FROM users WHERE age;', 'WHERE needs a BOOLEAN'],
  ['DELETE FROM users WHERE age > (SELECT amount FROM orders);', 'gave several rows'],
  ['CREATE TABLE copy AS SELECT * FROM users; DELETE FROM copy;', 'first TERMINATE CTAS_COPY_0'],
  [
    "CREATE TABLE copy AS SELECT * FROM users; CREATE TABLE t (id STRING PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='COPY', VALUE_FORMAT='JSON'); DELETE FROM t;",
    'A query writes T',
  ],
  ["CREATE SOURCE TABLE t (id STRING PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='users', VALUE_FORMAT='JSON'); DELETE FROM t;", 'is a SOURCE'],
])('%s is refused', async (script, message) => {
  const world = await World.of(SHOP);
  await expect(world.run(script)).rejects.toThrow(message);
  expect(world.logs.get('users')?.flat()).toHaveLength(4);
});

test.each(['read', 'write'])('it needs the right to %s the topic', async (operation) => {
  const world = await World.of(SHOP);
  world.denied.add(`${operation} users`);
  await expect(world.run('DELETE FROM users;')).rejects.toThrow(`may not ${operation}`);
  expect(world.logs.get('users')?.flat()).toHaveLength(4);
});
