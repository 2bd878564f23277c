/** Fails if the `.proto` files would break a program that was generated from an earlier version of them. */
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkOut } from '../test/upgrade/base.ts';
import { root, tool } from './repository.ts';

/** The commit to compare with. It passed this check itself, so it stands for the earlier ones. Move it on when the files have grown. */
const BASE = '90637509a02c2ad2eef41aefdafd4d8fc9aa0a11';

using directory = mkdtempDisposableSync(join(tmpdir(), 'flotilla-proto-'));
const [node = '', ...buf] = tool('@bufbuild/buf', 'buf');
const args = [...buf, 'breaking', '--against', checkOut(BASE, directory.path)];
process.exitCode = spawnSync(node, args, { cwd: root, stdio: 'inherit' }).status ?? 1;
