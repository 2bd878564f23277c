#!/usr/bin/env bash
# Usage: add-user.sh NAME PASSWORD_FILE
# Gives a worker its login, with the rights in docs/connect/security.md. The FLOTILLA_ variables name the cluster and an administrator.
# A user that exists only gets the password, so rights that you have narrowed stay narrow.
set -euo pipefail
user=$1 password=$2

if env -u FLOTILLA_PASSWORD flotilla user whoami --user "$user" --password-file "$password" 2>/dev/null; then exit 0; fi
# On a first installation, the brokers start at the same time.
for attempt in {1..20}; do
  users=$(flotilla user list --json) && break
  ((attempt < 20)) || exit 1
  sleep 2
done
# The user comes last, so that the next run finishes an interrupted one.
if ! grep -qF "\"name\":\"$user\"" <<<"$users"; then
  flotilla acl add "$user" read,write,create,describe-configs topic:'__flotilla_*'
  flotilla acl add "$user" read group:'__flotilla_*'
  flotilla acl add "$user" write transactional-id:'__flotilla_*'
  flotilla acl add "$user" describe cluster
  flotilla acl add "$user" read,write,create,describe-configs topic:'*'
  flotilla acl add "$user" read,delete group:'*'
fi
flotilla user add "$user" --replace --new-password-file "$password"
