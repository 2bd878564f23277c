/** Fails if the `.proto` files would break a program that was generated from those of the previous release. */
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkOut } from '../test/upgrade/base.ts';
import { root, tool } from './repository.ts';

/** The previous release. */
const BASE = 'a01e9643c4e159619361289d72900b0bb44426c7';

using directory = mkdtempDisposableSync(join(tmpdir(), 'flotilla-proto-'));
const [node = '', ...buf] = tool('@bufbuild/buf', 'buf');
const args = [...buf, 'breaking', '--against', checkOut(BASE, directory.path)];
process.exitCode = spawnSync(node, args, { cwd: root, stdio: 'inherit' }).status ?? 1;
