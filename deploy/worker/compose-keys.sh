#!/usr/bin/env bash
# Prepares the worker of docker-compose.secure.yaml: a new certificate on every run, and a password on the first.
set -euo pipefail
umask 077
cd /security
flotilla security issue . --worker secure-worker
[ -s worker/password ] || od -An -N16 -tx1 /dev/urandom | tr -d ' \n' >worker/password
# add-user.js needs the network, so it gets this password without the authority's key.
cp client/password /run/flotilla-admin/password
