# shellcheck shell=bash
use_snap_env() { PATH=$SNAP/bin:$REAL_PATH; }
