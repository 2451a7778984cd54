#!/bin/sh
# Keeps Redis from starting while a restore has moved only some of its files. It changes nothing.
. ../../shared/old-data.sh

. ../../shared/half-swapped.sh

refuse_any_half_swapped
exit 0
