import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { nameOwner } from './owner.ts';

const ROOT = mkdtempSync(join(tmpdir(), 'owner-'));
after(() => rmSync(ROOT, { recursive: true }));

function checkOut(origin: string): string {
  const root = mkdtempSync(join(ROOT, 'clone-'));
  const remotes = `[remote "fork"]\r\n\turl = git@example.com:ann/shop\r\n[remote "origin"]\r\n\turl = ${origin}\r\n`;
  mkdirSync(join(root, '.git'));
  writeFileSync(join(root, '.git/config'), remotes);
  return root;
}

test('all clones of a repository give a folder one name, which has no credentials', () => {
  for (const origin of [
    'https://example.com/acme/shop',
    'https://gitlab-ci-token:s3cret@example.com:8443/Acme/shop.git',
    'git@example.com:acme/shop.git',
    'ssh://git@example.com:2222/acme/shop.git/',
  ])
    assert.equal(
      nameOwner(join(checkOut(origin), 'deploy/config/')),
      'example.com/acme/shop/deploy/config',
      origin,
    );
});

test('a worktree has the name of its clone', () => {
  const gitFolder = join(checkOut('git@example.com:acme/shop'), '.git/worktrees/fix');
  const worktree = mkdtempSync(join(ROOT, 'worktree-'));
  mkdirSync(gitFolder, { recursive: true });
  writeFileSync(join(gitFolder, 'commondir'), '../..\n');
  writeFileSync(join(worktree, '.git'), `gitdir: ${gitFolder}\n`);

  assert.equal(nameOwner(join(worktree, 'config')), 'example.com/acme/shop/config');
});

test('without a remote origin, the name has the host', () => {
  const name = `file://${hostname()}/srv/shop/config`;
  assert.deepEqual(
    [nameOwner('/srv/shop/config'), nameOwner(join(checkOut('/srv/shop/.git'), 'config'))],
    [name, name],
  );
});

test("a namespace's subfolder is a part of its folder, and a folder for another namespace is not", () => {
  assert.equal(nameOwner('/srv/config/prod', 'prod'), nameOwner('/srv/config'));
  assert.notEqual(nameOwner('/srv/config', 'prod'), nameOwner('/srv/config'));
});
