#!/bin/sh
# Stands in for the script that stops RKE2 with its pods.
exec systemctl stop rke2-server "pod-*"
