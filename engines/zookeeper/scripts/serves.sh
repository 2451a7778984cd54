#!/bin/bash
exec 3<> /dev/tcp/127.0.0.1/2181
echo srvr >&3
if grep -q ^Mode <&3; then echo 1; else echo 0; fi
