#!/bin/sh
# Flags go to the server; anything else is a command of its own.
case ${1:--} in
  -*) exec nats-server "$@" ;;
  *) exec "$@" ;;
esac
