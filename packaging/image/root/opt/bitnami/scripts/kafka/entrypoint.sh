#!/bin/bash
# Bitnami's entry point, for custom commands that call it. run.sh needs no setup.
exec "$@"
