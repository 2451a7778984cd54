#!/bin/bash
# Prints `secondary`, `arbiter` or `other`. The primary adds its term: `primary 3`. A standalone server counts as a primary.
set -eu
. ./client.sh
. ./checks.sh

print_role
